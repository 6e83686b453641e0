package result

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// released is a directory of --out that chaos of the released commit wrote, with a value in every field.
// Never change these files.
const released = "testdata/released/81911b5d"

var releasedStart = time.Date(2027, 1, 3, 5, 52, 44, 757371094, time.UTC)

var releasedRun = Run{
	ID: "20270103T055244Z-TLOPP3AR", Started: releasedStart, Ended: releasedStart.Add(time.Hour),
	Address: "192.168.205.70", Interval: 10, Deadline: 250,
	Versions:    map[string]string{"pacemaker": "2.1.5-1+deb12u1"},
	Settings:    map[string]string{"totem.token": "400"},
	Nodes:       []Node{{Name: "db1", Address: "192.168.205.71"}},
	NotInjected: []NotInjected{{Name: "cable-out", Repetition: 3, At: releasedStart.Add(time.Minute), Reason: "db2 is not Synced"}},
	SLA: &SLA{
		Objective: "99.95%", Window: "30d", MaxInterruption: 5000, Observed: 3600000, Unmeasured: 120, Interruptions: 1,
		Interrupted: 1500.5, Availability: 0.9996, Longest: 1400.5, Open: true, Budget: 1296000, Used: 1600.5, Left: 1294399.5,
		Verdict: "unknown", Reason: "the last interruption is open",
	},
}

var releasedFault = Fault{
	Name: "power-cut", Description: "the node loses power", Expected: "the floating IP moves", Repetition: 2,
	Targets: []string{"db1"}, Injected: releasedStart.Add(time.Second), From: -2000, To: 30000,
	Marks: []Mark{
		{Name: Injected}, {Name: Struck, At: 1}, {Name: FirstError, At: 2}, {Name: ViewChanged, At: 3},
		{Name: AddressMoved, At: 4, Node: "db2"}, {Name: ARPChanged, At: 5}, {Name: FirstOK, At: 6},
		{Name: Undone, At: 7}, {Name: AllPromoted, At: 8}, {Name: Synced, At: 9},
	},
	Clients: []Client{
		{
			Kind: "new-connection", Node: "db2", Interruption: 1400.5, Since: 12.25, Open: true, Gaps: []Gap{{From: 12.25, To: 1412.75}},
			Availability: 0.95, Attempts: 3200, Acked: 3040, Refused: 155, Indeterminate: 5, Errors: map[string]int{"timeout": 160},
			Latency: Latency{P50: 1.5, P95: 3.5, P99: 8.5, Max: 240},
			Dots:    []Dot{{At: 20, Latency: 250, Verdict: "indeterminate", Node: "db1", Error: "timeout"}},
		},
		{Kind: "persistent", Interruption: 1450},
	},
	Lanes:              []Lane{{Name: "db1", Spans: []Span{{From: -2000, To: 11, State: "Synced"}}}},
	DuplicateAddresses: []DuplicateAddress{{From: 1300, To: 1340, Nodes: []string{"db1", "db2"}}},
	Acked:              6080, Lost: 1, Indeterminate: 9, Unhealthy: true, Unverified: []string{"db3"},
	Violations: []Violation{{Kind: "lost", Node: "db2", At: 10.5, Detail: "write 17 is missing"}},
	Unmeasured: []string{"db3 did not answer"}, Error: "db3 was not verified", Stopped: true,
}

func TestReleasedHead(t *testing.T) {
	got, err := ReadHead(released)
	if diff := cmp.Diff(releasedRun, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestReleasedRepetition(t *testing.T) {
	got, err := ReadRepetitions(released, "power-cut")
	if diff := cmp.Diff([]Fault{releasedFault}, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestReleasedSummary(t *testing.T) {
	text, err := os.ReadFile(released + "/summary.json")
	if err != nil {
		t.Fatal(err)
	}
	var got []Summary
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	want := []Summary{{
		Fault: "power-cut", N: 2, Errors: 1, Interruption: []Milliseconds{1400.5}, Persistent: []Milliseconds{1450},
		DuplicateAddress: []Milliseconds{40, 40}, Acked: 12160, Lost: 2, Indeterminate: 18,
		Violations: []Violation{releasedFault.Violations[0], releasedFault.Violations[0]},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestReleasedRun: the results of real runs are stored again as they were. The first has no application clients.
func TestReleasedRun(t *testing.T) {
	checkReleasedRun(t, "testdata/released/6fc590d1", "planned-move")
	checkReleasedRun(t, "testdata/released/1cb452ee", "database-kill")
}

func checkReleasedRun(t *testing.T, dir, fault string) {
	t.Helper()
	head, err := ReadHead(dir)
	if err != nil {
		t.Fatal(err)
	}
	checkStoredAs(t, dir+"/"+HeadFile, head)
	repetitions, err := ReadRepetitions(dir, "*")
	if err != nil || len(repetitions) != 1 {
		t.Fatalf("%d repetitions, error %v", len(repetitions), err)
	}
	checkStoredAs(t, dir+"/repetitions/"+fault+"-1.json.gz", repetitions[0])
	var summaries []Summary
	readJSON(t, dir+"/summary.json", &summaries)
	checkStoredAs(t, dir+"/summary.json", summaries)
}

// checkStoredAs fails the test unless value has the same JSON as a file.
func checkStoredAs(t *testing.T, file string, value any) {
	t.Helper()
	var want, got any
	readJSON(t, file, &want)
	objects, isList := want.([]any)
	if !isList {
		objects = []any{want}
	}
	for _, object := range objects { // that release also wrote copies of "duplicate" and "duplicate_ms"
		maps.DeleteFunc(object.(map[string]any), func(name string, _ any) bool { return name == "doubled" || name == "doubled_ms" })
	}
	text, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(text, &got)
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%s: error %v (-want +got):\n%s", file, err, diff)
	}
}

func readJSON(t *testing.T, file string, value any) {
	t.Helper()
	text, err := os.ReadFile(file)
	var in io.Reader = bytes.NewReader(text)
	if err == nil && strings.HasSuffix(file, ".gz") {
		in, err = gzip.NewReader(in)
	}
	if err == nil {
		err = json.NewDecoder(in).Decode(value)
	}
	if err != nil {
		t.Fatal(err)
	}
}
