package journal

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/crmbridge/incident"
)

// The writers of the released commits wrote the samples. Never change them. Each journal has records of
// recorded faults, and an event and a record with a value in every field.
const released = "testdata/released"

// releasedRecords has the number of records in the sample of each release.
var releasedRecords = map[string]int{"c57256c": 3, "81911b5d": 2}

func readReleased(t *testing.T, commit string) (*Log, []incident.Record) {
	t.Helper()
	l, err := Read(t.Context(), filepath.Join(released, commit, "journal.json"))
	if err != nil {
		t.Fatal(err)
	}
	records, err := l.Records()
	if err != nil || len(records) != releasedRecords[commit] {
		t.Fatalf("%s: %d records, %v; want %d", commit, len(records), err, releasedRecords[commit])
	}
	return l, records
}

// storedObjects returns the JSON objects that the entries have in a field, without the types of the reader.
func storedObjects(t *testing.T, l *Log, field string) []map[string]any {
	t.Helper()
	var objects []map[string]any
	for _, e := range l.entries {
		if text := e.fields[field]; text != "" {
			objects = append(objects, decodeObject(t, text))
		}
	}
	return objects
}

func decodeObject(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	dec := json.NewDecoder(strings.NewReader(text))
	dec.UseNumber() // a float64 would round nanoseconds
	if err := dec.Decode(&object); err != nil {
		t.Fatal(err)
	}
	return object
}

// checkValues checks that the JSON of read has all values of stored. It may have more.
func checkValues(t *testing.T, stored map[string]any, read any) {
	t.Helper()
	text, err := json.Marshal(read)
	if err != nil {
		t.Fatal(err)
	}
	want, got := flatten(stored), flatten(decodeObject(t, string(text)))
	for path, value := range want {
		if got[path] != value {
			t.Errorf("%T%s is %v, want %v", read, path, got[path], value)
		}
	}
}

// flatten returns the strings, numbers and booleans in a JSON value by their paths.
func flatten(value any) map[string]any {
	all := map[string]any{}
	var add func(path string, value any)
	add = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, v := range value {
				add(path+"."+name, v)
			}
		case []any:
			for i, v := range value {
				add(fmt.Sprintf("%s[%d]", path, i), v)
			}
		default:
			all[path] = value
		}
	}
	add("", value)
	return all
}

func TestReleasedChain(t *testing.T) {
	for commit, records := range releasedRecords {
		l, _ := readReleased(t, commit)
		head, err := StoredHead(filepath.Join(released, commit, "chain"))
		if err != nil {
			t.Fatal(err)
		}
		// The other entries are the begin, the event and the end.
		want := []Chain{{Node: "db2", Chain: head.Chain, First: 1, Last: uint64(records) + 3, Hash: head.Hash}}
		chains, findings := l.Verify(head)
		if diff := cmp.Diff(want, chains); diff != "" || len(findings) > 0 || head != l.Head("db2") {
			t.Errorf("%s: head %+v, findings %+v, chains (-want +got):\n%s", commit, head, findings, diff)
		}
		if runs := l.Runs(time.Time{}); len(runs) != 1 || runs[0].Crashed {
			t.Errorf("%s: runs %+v, want one with an end", commit, runs)
		}
	}
}

func TestReleasedEvents(t *testing.T) {
	for commit := range releasedRecords {
		t.Run(commit, func(t *testing.T) {
			l, _ := readReleased(t, commit)
			events, err := l.Events("db2")
			if err != nil || len(events) != 1 || events[0].Kind != incident.UnitDied || events[0].Source != incident.FromSystemd {
				t.Fatalf("events %+v, %v", events, err)
			}
			checkValues(t, storedObjects(t, l, "CRMBRIDGE_EVENT")[0], events[0])
		})
	}
}

func TestReleasedSchema2(t *testing.T) {
	l, records := readReleased(t, "81911b5d")
	for i, stored := range storedObjects(t, l, "CRMBRIDGE_RECORD") {
		checkValues(t, stored, records[i])
	}
	r := records[0]
	if r.Cause.Kind != incident.ResourceMoved || r.Outcome != incident.Restored || r.From != "db3" || r.To != "db1" ||
		r.Interruption() != 65308783*time.Nanosecond {
		t.Errorf("the record of the move is %+v", r)
	}
}

// Schema 1 stored the parts of an interruption as phases. The reader converts them to points.
func TestReleasedSchema1(t *testing.T) {
	l, records := readReleased(t, "c57256c")
	for i, stored := range storedObjects(t, l, "CRMBRIDGE_RECORD") {
		r := records[i]
		var path []map[string]any
		var steps []any
		for _, phase := range stored["phases"].([]any) {
			if p := phase.(map[string]any); p["path"] == true {
				path = append(path, p)
			} else {
				steps = append(steps, p)
			}
		}
		checkPath(t, path, r)
		checkValues(t, map[string]any{"steps": steps}, map[string]any{"steps": r.Steps})
		delete(stored, "phases")
		checkValues(t, stored, r)
	}
	if r := records[0]; r.Cause.Kind != incident.NodeLost || r.Outcome != incident.Restored {
		t.Errorf("the record of the power cut is %+v", r)
	}
	if r := records[1]; r.Cause.Kind != incident.DatabaseHung || r.Outcome != incident.Down {
		t.Errorf("the record of the hung server is %+v", r)
	}
}

// checkPath checks that the points of the interruption of r have all values of its stored phases.
func checkPath(t *testing.T, stored []map[string]any, r incident.Record) {
	t.Helper()
	if len(stored) == 0 {
		return
	}
	if len(r.Interruptions) != 1 {
		t.Fatalf("%s has the interruptions %+v, want one", r.ID, r.Interruptions)
	}
	i := r.Interruptions[0]
	ends := map[incident.PhaseName]incident.Point{
		incident.PhaseDetection: i.Detection, incident.PhaseDecision: i.Decision, incident.PhaseRecovery: i.Address, incident.PhaseWrites: i.To,
	}
	bases := []incident.Basis{incident.Measured, incident.Logged, incident.Estimated} // the most exact first
	begin := i.From
	for _, p := range stored {
		name := incident.PhaseName(p["name"].(string))
		end := ends[name]
		checkValues(t, p, incident.Phase{
			Name: name, Begin: begin.At, End: end.At, Duration: end.At.Sub(begin.At), Path: true, Note: end.How,
			Basis: bases[max(slices.Index(bases, begin.Basis), slices.Index(bases, end.Basis), 0)],
		})
		begin = end
	}
}

// The sample has two entries of a cluster's journal: the event and the record of an early takeover.
func TestReleasedTakeover(t *testing.T) {
	l, err := Read(t.Context(), filepath.Join(released, "6fc590d1/journal.json"))
	if err != nil {
		t.Fatal(err)
	}
	records, recordsErr := l.Records()
	events, eventsErr := l.Events("db1")
	if recordsErr != nil || eventsErr != nil || len(records) != 1 || len(events) != 1 {
		t.Fatalf("%d records, %v; %d events, %v; want one of each", len(records), recordsErr, len(events), eventsErr)
	}
	checkValues(t, storedObjects(t, l, "CRMBRIDGE_RECORD")[0], records[0])
	checkValues(t, storedObjects(t, l, "CRMBRIDGE_EVENT")[0], events[0])
}

// The sample has three entries of a cluster's journal: the record of a killed server, the last event, and the end.
func TestReleasedKilledServer(t *testing.T) {
	l, err := Read(t.Context(), filepath.Join(released, "1cb452ee/journal.json"))
	if err != nil {
		t.Fatal(err)
	}
	records, recordsErr := l.Records()
	events, eventsErr := l.Events("db2")
	if recordsErr != nil || eventsErr != nil || len(records) != 1 || len(events) != 1 {
		t.Fatalf("%d records, %v; %d events, %v; want one of each", len(records), recordsErr, len(events), eventsErr)
	}
	checkValues(t, storedObjects(t, l, "CRMBRIDGE_RECORD")[0], records[0])
	checkValues(t, storedObjects(t, l, "CRMBRIDGE_EVENT")[0], events[0])
	if head, err := StoredHead(filepath.Join(released, "1cb452ee/chain")); err != nil || head != l.Head("db2") {
		t.Errorf("the stored head is %+v, %v; want %+v", head, err, l.Head("db2"))
	}
}
