package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"holdfast/chaos/client"
	"holdfast/chaos/fault"
	"holdfast/chaos/monitor"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/chaos/target"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/slo"
)

// threeNodes returns the required options of a campaign with three nodes, followed by more.
func threeNodes(more ...string) []string {
	return append([]string{"--address", "192.0.2.70", "--node", "db1=192.0.2.71", "--node", "db2=192.0.2.72", "--node", "db3=192.0.2.73"}, more...)
}

func TestCampaignOptions(t *testing.T) {
	opt, err := parseRun(append([]string{"power-cut"}, threeNodes("--target", "lab", "planned-move", "--repeat", "5")...), withPassword)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"power-cut", "planned-move"}; !reflect.DeepEqual(opt.faults, want) || opt.campaign.repeat != 5 || len(opt.command) != 0 {
		t.Errorf("got %+v", opt)
	}
}

func TestCampaignUsage(t *testing.T) {
	own := filepath.Join(t.TempDir(), "own.json")
	if err := os.WriteFile(own, []byte(`[{"fault": "power-cut", "inject": [{"on": "each", "script": "true"}]}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want string
	}{
		{threeNodes("power-cut"), "--target"},
		{threeNodes("--target", "cloud", "power-cut"), `"cloud"`},
		{threeNodes("--target", "ssh", "power-cut"), "--inventory"},
		{threeNodes("--target", "lab", "explosion"), `"explosion"`},
		{threeNodes("--target", "lab", "--repeat", "0", "power-cut"), "--repeat"},
		{threeNodes("--target", "lab", "--continue", "power-cut"), "--out"},
		{threeNodes("--target", "lab", "--no-verify", "power-cut"), "--no-verify"},
		{threeNodes("--target", "lab", "--sample", "0s", "power-cut"), "--sample"},
		{threeNodes("--target", "lab", "power-cut", "--", "reboot"), "does not work with a command"},
		{threeNodes("--target", "lab", "--catalogue", "nowhere", "power-cut"), "nowhere"},
		{threeNodes("--target", "lab", "--catalogue", own, "power-cut"), "another name"},
		{threeNodes("--target", "lab", "--objective", "99", "power-cut"), "--objective"},
		{threeNodes("--target", "lab", "--objective", "99%", "--window", "x", "power-cut"), "--window"},
		{[]string{"--address", "a", "--node", "db1=192.0.2.71", "--target", "lab", "power-cut"}, "three nodes"},
	} {
		var stderr strings.Builder
		status := command(append([]string{"run"}, test.args...), withPassword, io.Discard, &stderr, nil)
		if status != cli.ExitUsage || !strings.Contains(stderr.String(), test.want) {
			t.Errorf("%v: status %d and %q, want %d and %q", test.args, status, stderr.String(), cli.ExitUsage, test.want)
		}
	}
}

func TestWatchOptions(t *testing.T) {
	var o options
	flags := pflag.NewFlagSet("watch", pflag.ContinueOnError)
	o.addWatchOptions(flags)
	err := errors.Join(flags.Parse([]string{"--address", "192.0.2.70", "--max-interruption", "500ms", "--objective", "99.95%"}), o.completeWatch(withPassword))
	if terms, _ := o.terms(); err != nil || o.interval != 100*time.Millisecond || terms.Window != slo.DefaultWindow {
		t.Errorf("got %+v, %v", o, err)
	}
}

// repetition returns the result of one repetition. The client with new connections has the given
// interruption, and the one with a persistent connection a 50 ms longer one.
func repetition(name string, interruption result.Milliseconds, violations ...result.Violation) result.Fault {
	return result.Fault{Name: name, Acked: 10, Indeterminate: 1, To: 1000, Violations: violations,
		Clients: []result.Client{{Kind: sla.WriterKind, Interruption: interruption}, {Kind: client.Persistent, Interruption: interruption + 50}}}
}

func TestSummary(t *testing.T) {
	broken := result.Violation{Kind: "two-primaries"}
	duplicate := repetition("a", 900)
	duplicate.DuplicateAddresses = []result.DuplicateAddress{{From: 10, To: 50}, {From: 100, To: 300}, {From: 400, To: 410}}
	stopped := repetition("b", 20)
	stopped.Error, stopped.Stopped = "it was stopped by a signal", true
	got := summaries([]result.Fault{duplicate, repetition("b", 100), repetition("a", 1100, broken), stopped})
	want := []result.Summary{
		{Fault: "a", N: 2, Interruption: []result.Milliseconds{900, 1100}, Persistent: []result.Milliseconds{950, 1150},
			DuplicateAddress: []result.Milliseconds{200, 0}, Acked: 20, Indeterminate: 2, Violations: []result.Violation{broken}},
		{Fault: "b", N: 2, Errors: 1, Interruption: []result.Milliseconds{100}, Persistent: []result.Milliseconds{150},
			DuplicateAddress: []result.Milliseconds{0, 0}, Acked: 20, Indeterminate: 2, Violations: []result.Violation{}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	var out bytes.Buffer
	if err := cli.PrintJSON(&out, summaries([]result.Fault{repetition("b", 100)})); err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{`"fault": "b"`, `"n": 1`, `"interruption_ms"`, `"persistent_ms"`, `"acked": 10`, `"lost": 0`, `"indeterminate": 1`, `"violations": []`} {
		if !strings.Contains(out.String(), field) {
			t.Errorf("summary.json has no %s:\n%s", field, out.String())
		}
	}
}

func TestCampaignVerdict(t *testing.T) {
	lost := repetition("a", 100)
	lost.Lost = 1
	unmeasured := repetition("b", 1100)
	unmeasured.Error = "inject b: it took too long"
	for _, test := range []struct {
		name   string
		faults []result.Fault
		ended  error
		limit  time.Duration
		want   int
	}{
		{"no violation", []result.Fault{repetition("a", 100)}, nil, 0, cli.ExitOK},
		{"within the limit", []result.Fault{repetition("a", 100)}, nil, time.Second, cli.ExitOK},
		{"too long", []result.Fault{repetition("a", 1100)}, nil, time.Second, exitTooLong},
		{"a violation comes before the length", []result.Fault{repetition("b", 1100), repetition("a", 100, result.Violation{Kind: "lost"})}, nil, time.Second, cli.ExitFailed},
		{"a lost write comes before the end", []result.Fault{lost}, startError("the next could not start"), 0, cli.ExitFailed},
		{"the next fault could not start", []result.Fault{repetition("a", 100)}, startError("the next could not start"), 0, exitNoStart},
		{"a repetition was not measured", []result.Fault{unmeasured, repetition("a", 100)}, nil, time.Second, cli.ExitFailed},
		{"not healthy at the end", []result.Fault{repetition("a", 100)}, monitor.ErrUnclean, 0, cli.ExitFailed},
	} {
		c := campaign{opt: options{maxInterruption: test.limit}, run: result.Run{Faults: test.faults}}
		if err := c.verdict(test.ended); cli.ExitStatus(err) != test.want {
			t.Errorf("%s: got %v with status %d, want %d", test.name, err, cli.ExitStatus(err), test.want)
		}
	}
}

func TestWatchVerdict(t *testing.T) {
	objective, err := slo.ParseObjective("99.9%")
	if err != nil {
		t.Fatal(err)
	}
	terms := sla.Terms{Objective: objective, Window: time.Hour, MaxInterruption: 2 * time.Second}
	interruption := func(d time.Duration, open bool) []sla.Interruption {
		return []sla.Interruption{{From: time.Minute, To: time.Minute + d, Open: open}}
	}
	for _, test := range []struct {
		name     string
		terms    sla.Terms
		observed sla.Observation
		want     int
	}{
		{"met", terms, sla.Observation{Length: time.Hour, Interruptions: interruption(time.Second, false)}, cli.ExitOK},
		{"too long", terms, sla.Observation{Length: time.Hour, Interruptions: interruption(3*time.Second, false)}, cli.ExitFailed},
		{"no recovery", terms, sla.Observation{Length: time.Hour, Interruptions: interruption(time.Second, true)}, exitUnmeasured},
		{"an unmeasured minute", terms, sla.Observation{Length: time.Hour, Unmeasured: time.Minute}, exitUnmeasured},
		{"no observation", terms, sla.Observation{}, exitUnmeasured},
		{"no terms", sla.Terms{}, sla.Observation{Length: time.Hour}, cli.ExitOK},
	} {
		if err := watchVerdict(sla.Evaluate(test.terms, test.observed).Result(), test.terms); cli.ExitStatus(err) != test.want {
			t.Errorf("%s: got %v with status %d, want %d", test.name, err, cli.ExitStatus(err), test.want)
		}
	}
}

func TestArtifacts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "out")
	art, err := openArtifacts(dir, io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	art.logEvent(monitor.Event{At: time.Now(), Kind: monitor.KindNode, Node: "db1", Text: "off"})
	for range 2 { // as the run grows
		if err := art.writeAll(result.Run{ID: "r", Faults: []result.Fault{repetition("a", 100)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := art.close(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		summaryFile: `"fault": "a"`, pageFile: "<svg", junitFile: "testsuite", logFile: "[NODE]", eventsFile: `"node":"db1"`, ledgerFile: "",
	} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || !strings.Contains(string(content), want) {
			t.Errorf("%s: %v, want %q in it:\n%.300s", name, err, want, content)
		}
	}
}

func TestArtifactsOnFullDisk(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	art := &artifacts{dir: t.TempDir(), console: &console{out: io.Discard}, events: full}
	art.logEvent(monitor.Event{Kind: monitor.KindNode})
	if err := art.writeError(); err == nil || !strings.Contains(err.Error(), eventsFile) {
		t.Errorf("got %v", err)
	}
}

func TestUndo(t *testing.T) {
	file := filepath.Join(t.TempDir(), "undo.json")
	var out bytes.Buffer
	if err := runUndo(file, &out, watchSignals(nil)); err != nil || out.String() != "no fault is injected\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
	_, lock, err := prepareUndoFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := prepareUndoFile(file); cli.ExitStatus(err) != exitNoStart || !errors.Is(err, target.ErrLocked) {
		t.Errorf("during another run: %v", err)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	if err := target.UndoFile(file).Write(target.Injected{Fault: "standby on db1", Target: "lab", Labctl: []string{"true"}}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := prepareUndoFile(file); cli.ExitStatus(err) != exitNoStart || !strings.Contains(err.Error(), "standby on db1 is still injected") {
		t.Errorf("while another fault is injected: %v", err)
	}
	out.Reset()
	if err := runUndo(file, &out, watchSignals(nil)); err != nil || out.String() != "undid standby on db1\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
	if _, err := target.UndoFile(file).Read(); !errors.Is(err, target.ErrNotInjected) {
		t.Errorf("the file is still there: %v", err)
	}
}

// TestUndoWithoutLogin: without a login for the node, chaos undo ends at once and keeps the undo file.
func TestUndoWithoutLogin(t *testing.T) {
	dir := t.TempDir()
	file, inventory := target.UndoFile(filepath.Join(dir, "undo.json")), filepath.Join(dir, "inventory")
	injected := target.Injected{Fault: "standby on db3", Target: "ssh", Inventory: inventory, Undo: []fault.Action{{Verb: fault.Script, Node: "db3"}}}
	if err := errors.Join(os.WriteFile(inventory, []byte("NODE=db1 root@db1"), 0o600), file.Write(injected)); err != nil {
		t.Fatal(err)
	}
	err := runUndo(string(file), io.Discard, watchSignals(nil))
	if cli.ExitStatus(err) != cli.ExitUsage || !strings.Contains(err.Error(), "db3 has no login") {
		t.Errorf("got %v", err)
	}
	if _, err := file.Read(); err != nil {
		t.Error(err)
	}
}

func TestFaultsAsJSON(t *testing.T) {
	var out bytes.Buffer
	if err := runFaults("json", &out); err != nil {
		t.Fatal(err)
	}
	var all []catalogueOutput
	if err := json.Unmarshal(out.Bytes(), &all); err != nil || len(all) < 20 {
		t.Errorf("%d faults, %v", len(all), err)
	}
}
