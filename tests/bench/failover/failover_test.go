package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/client"
	"holdfast/chaos/figures"
	"holdfast/chaos/result"
	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

func TestPlan(t *testing.T) {
	var got []string
	for _, r := range newPlan([]string{"power-cut", "planned-move"}, []lab.Variant{lab.HeartbeatTuned, lab.Holdfast}, 3) {
		got = append(got, fmt.Sprintf("%s %s %d", r.variant, r.fault, r.number))
	}
	want := []string{
		"heartbeat-tuned power-cut 1", "heartbeat-tuned planned-move 1", "holdfast power-cut 1", "holdfast planned-move 1",
		"holdfast power-cut 2", "holdfast planned-move 2", "heartbeat-tuned power-cut 2", "heartbeat-tuned planned-move 2",
		"heartbeat-tuned power-cut 3", "heartbeat-tuned planned-move 3", "holdfast power-cut 3", "holdfast planned-move 3",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestOnlyKeepalivedLacksShortWait(t *testing.T) {
	for _, v := range allVariants() {
		if command := variantCommand(v); strings.Contains(command, "short_wait=false") != (v == keepalived) {
			t.Errorf("%s has the command %q", v, command)
		}
	}
}

func TestKeepalivedHasPriorityOfTakeover(t *testing.T) {
	script, err := os.ReadFile("../../lab/prioritize-node")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(script)) {
		if words := strings.Fields(line); slices.Contains(words, "set_nice") && slices.Contains(words, "takeover") && slices.Contains(words, "keepalived") {
			return
		}
	}
	t.Error("prioritize-node does not give keepalived and takeover the same priority")
}

func TestKeepalivedHasNoPlannedMove(t *testing.T) {
	got := newPlan([]string{"power-cut", "planned-move"}, []lab.Variant{keepalived}, 1)
	if want := []repetition{{"power-cut", keepalived, 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestNoRecoveryIsMeasuredOnce(t *testing.T) {
	hang, kill := repetition{"database-hang", lab.HeartbeatTuned, 1}, repetition{"database-kill", lab.HeartbeatTuned, 1}
	rows := add(add(nil, hang, repetitionOf(64_000, 64_000)), kill, repetitionOf(3000, 3000))
	if hang.number, kill.number = 2, 2; !isDone(rows, hang) || isDone(rows, kill) {
		t.Errorf("the second repetition is done: %v for a hang, %v for a kill", isDone(rows, hang), isDone(rows, kill))
	}
}

// repetitionOf returns the result of a repetition with the interruptions of both clients in
// milliseconds.
func repetitionOf(newConnection, persistent result.Milliseconds) result.Fault {
	return result.Fault{Clients: []result.Client{
		{Kind: client.NewConnection, Interruption: newConnection}, {Kind: client.Persistent, Interruption: persistent},
	}}
}

// measured returns invented results with two repetitions of each variant.
func measured() []row {
	var rows []row
	for _, r := range newPlan([]string{"database-hang", "power-cut"}, allVariants(), 2) {
		f := repetitionOf(1000*result.Milliseconds(r.number), 1500)
		if r.fault == "database-hang" && r.variant != lab.Holdfast && r.variant != keepalived {
			f = repetitionOf(64_000, 64_000)
		}
		rows = add(rows, r, f)
	}
	return rows
}

// measuredConditions returns invented conditions for the results of measured.
func measuredConditions() conditions {
	return conditions{time.Date(2026, 12, 21, 0, 0, 0, 0, time.UTC), map[string]string{"pacemaker": "2.1.5", "galera-4": "26.4.23"}}
}

func TestResultsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bench", "failover.json")
	r := repetition{"power-cut", lab.Holdfast, 1}
	f := repetitionOf(1093.46, 60_000)
	f.Lost, f.Unverified = 2, []string{"db1"}
	if err := testbed.WriteJSON(file, add(nil, r, f)); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var got []map[string]any
	if err := json.Unmarshal(content, &got); err != nil {
		t.Fatal(err)
	}
	want := []map[string]any{{"fault": "power-cut", "variant": "holdfast", "interruption_ms": []any{1093.5}, "persistent_ms": []any{nil}, "lost": 2.0, "unverified": 1.0}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	// A continued run adds the next repetition.
	var rows []row
	if err := readJSON(file, &rows); err != nil || !isDone(rows, r) || isDone(rows, repetition{"power-cut", lab.Holdfast, 2}) || isDone(rows, repetition{"power-cut", lab.HeartbeatTuned, 1}) {
		t.Errorf("read %+v, %v", rows, err)
	}
	if rows = add(rows, r, f); len(rows) != 1 || rows[0].Lost != 4 || len(rows[0].Interruption) != 2 {
		t.Errorf("after a second repetition: %+v", rows)
	}
}

func TestInterruption(t *testing.T) {
	gap := func(from, to result.Milliseconds) result.Gap { return result.Gap{From: from, To: to} }
	for _, test := range []struct {
		name   string
		client result.Client
		want   result.Milliseconds // 0 for no recovery
	}{
		{"short", result.Client{Interruption: 25}, 25},
		{"the longest of two", result.Client{Interruption: 1400, Gaps: []result.Gap{gap(0, 1400), gap(5000, 5300)}}, 1400},
		{"no recovery within a minute", result.Client{Interruption: 66_000, Gaps: []result.Gap{gap(0, 66_000)}}, 0},
		{"no recovery at all", result.Client{Interruption: 300_000, Open: true, Gaps: []result.Gap{gap(0, 300_000)}}, 0},
		{"a short gap at the end", result.Client{Interruption: 110, Open: true, Gaps: []result.Gap{gap(0, 900), gap(9000, 9110)}}, 900},
		{"a gap at the end after no recovery", result.Client{Interruption: 110, Open: true, Gaps: []result.Gap{gap(0, 70_000), gap(90_000, 90_110)}}, 0},
	} {
		test.client.Kind = client.NewConnection
		got := interruption(result.Fault{Clients: []result.Client{{Kind: client.Persistent, Interruption: 1}, test.client}}, client.NewConnection)
		if test.want == 0 && got != nil || test.want > 0 && (got == nil || *got != test.want) {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

func TestTable(t *testing.T) {
	rows := measured()
	rows[7].Unverified = 1
	got := formatTable(rows, measuredConditions())
	want := `Measured on 2026-12-21 with galera-4 26.4.23, pacemaker 2.1.5.

fault          variant            n  median  longest  persistent  lost
database-hang  holdfast           2  1.50 s  2.00 s   1.50 s      0
database-hang  keepalived         2  1.50 s  2.00 s   1.50 s      0
database-hang  heartbeat-tuned    2  never   never    never       0
database-hang  heartbeat-default  2  never   never    never       0
power-cut      holdfast           2  1.50 s  2.00 s   1.50 s      0
power-cut      keepalived         2  1.50 s  2.00 s   1.50 s      0
power-cut      heartbeat-tuned    2  1.50 s  2.00 s   1.50 s      0
power-cut      heartbeat-default  2  1.50 s  2.00 s   1.50 s      0 (1 repetitions not verified)

`
	if !strings.HasPrefix(got, want) {
		t.Errorf("got\n%s", got)
	}
}

func TestPage(t *testing.T) {
	text := formatPage(measured()[:5], measuredConditions())
	for _, want := range []string{"| `database-hang` | 1.50 s | 1.50 s | never | never |\n", "| `power-cut` | 1.50 s | - | - | - |\n", "Measured on 2026-12-21 with "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	page, err := os.ReadFile("../../../" + pageFile)
	if err != nil {
		t.Fatal(err)
	}
	if _, found := figures.Replace(string(page), pageBegin, pageEnd, text); !found {
		t.Errorf("%s has no place for the results", pageFile)
	}
}

func TestParse(t *testing.T) {
	got, err := parse([]string{"--repeat", "2", "--faults", "", "--variants", " holdfast heartbeat-tuned", "--continue"})
	want := options{repeat: 2, faults: defaultFaults(), variants: []lab.Variant{lab.Holdfast, lab.HeartbeatTuned}, resume: true, results: failoverResults}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, args := range [][]string{{"--repeat", "0"}, {"--faults", "power"}, {"--variants", "heartbeat"}, {"power-cut"}} {
		if _, err := parse(args); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

func TestIsMeasured(t *testing.T) {
	for _, test := range []struct {
		fault result.Fault
		want  bool
	}{
		{result.Fault{Error: "the cluster is not healthy: waited 120 s for a healthy cluster: db1 is not online", Unhealthy: true}, true},
		{result.Fault{Error: "inject database-kill: script on db1: exit status 1"}, false},
	} {
		if got := isMeasured(test.fault); got != test.want {
			t.Errorf("%q: %v", test.fault.Error, got)
		}
	}
}

func TestVersions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "conditions.json")
	first := measuredConditions().Started
	for i, test := range []struct {
		now map[string]string
		ok  bool
	}{
		{map[string]string{"pacemaker": "2.1.5"}, true},
		{map[string]string{"pacemaker": "2.1.5", "corosync": "3.1.7"}, true},
		{map[string]string{"pacemaker": "2.1.5"}, true},
		{map[string]string{"corosync": "3.1.8"}, false},
	} {
		if err := checkVersions(file, conditions{first.Add(time.Duration(i) * time.Hour), test.now}); (err == nil) != test.ok {
			t.Errorf("%v: %v", test.now, err)
		}
	}
	var got conditions
	if err := readJSON(file, &got); err != nil || !got.Started.Equal(first) {
		t.Errorf("the repetitions began at %v, want %v: %v", got.Started, first, err)
	}
}
