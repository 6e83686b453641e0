package causes

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/result"
	"holdfast/crmbridge/incident"
)

func TestEveryFaultIsKnown(t *testing.T) {
	for _, f := range fault.Catalogue() {
		e, known := expectationOf(f.Name)
		if !known || len(e.causes) == 0 && !e.recordOptional {
			t.Errorf("%s has no expected cause", f.Name)
		}
		for _, cause := range e.causes {
			if cause.Planned() != e.planned {
				t.Errorf("%s: expected planned %t, but for the cause %s it is always %t", f.Name, e.planned, cause, cause.Planned())
			}
		}
	}
}

// readSample returns a fault of a real campaign, and the records of that campaign.
func readSample(t *testing.T, name string) (result.Fault, History) {
	t.Helper()
	faults, err := result.ReadRepetitions("testdata", "*")
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Open("testdata/failovers.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	h := History{Nodes: []string{"db1", "db2", "db3"}, LeftOpen: map[string][]string{}}
	content, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(content).Decode(&h.Records)
	}
	for _, f := range faults {
		if err == nil && f.Name == name {
			return f, h
		}
	}
	t.Fatalf("the sample has no %s: %v", name, err)
	return result.Fault{}, h
}

func TestCheck(t *testing.T) {
	unchanged := func(*History, *incident.Record) {}
	for _, test := range []struct {
		fault  string
		change func(*History, *incident.Record)
		want   string
	}{
		{"database-kill", unchanged, ""},
		{"planned-move", unchanged, ""},
		{"power-cut", unchanged, ""},
		{"database-kill-other", unchanged, "no record"}, // an earlier record was still open
		{"database-kill", func(_ *History, r *incident.Record) { r.Cause.Kind = incident.DatabaseHung }, "no record"},
		{"database-kill", func(_ *History, r *incident.Record) { r.Cause.Node = "db4" }, "no record"},
		{"database-kill", func(_ *History, r *incident.Record) { r.Planned = true }, "has planned true"},
		{"database-kill", func(_ *History, r *incident.Record) { r.Observers = []string{"db1", "db2"} }, "missing on [db3]"},
		{"database-kill", func(h *History, r *incident.Record) { h.LeftOpen["db3"] = append(h.LeftOpen["db3"], r.ID) }, "db3 has left"},
		{"database-kill", func(_ *History, r *incident.Record) { r.Detection.At = r.Occurrence.At.Add(-time.Minute) }, "in the record"},
	} {
		f, h := readSample(t, test.fault)
		for i := range h.Records {
			test.change(&h, &h.Records[i])
		}
		if got := strings.Join(h.Check(f), "\n"); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", test.fault, got, test.want)
		}
	}
}
