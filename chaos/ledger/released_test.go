package ledger

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The code of the released commits wrote the samples. Never change them.
func TestReleasedLedger(t *testing.T) {
	const run, largeID = "20270103T055244Z-TLOPP3AR", 1<<56 + 4 // a float64 cannot hold this ID
	at := time.Date(2027, 1, 3, 5, 52, 44, 757371094, time.UTC)
	writes := []Record{
		{Run: run, ID: 1, Verdict: "acknowledged", Node: "db1", At: at},
		{Run: run, ID: 2, Verdict: "refused", At: at.Add(10 * time.Millisecond)},
		{Run: run, ID: 3, Verdict: "indeterminate", At: at.Add(20 * time.Millisecond)},
		{Run: run, ID: largeID, Verdict: "acknowledged", Node: "db2", At: at.Add(30 * time.Millisecond)},
	}
	verdicts := map[uint64]Verdict{1: Acknowledged, 2: Refused, 3: Indeterminate, largeID: Acknowledged}
	for commit, want := range map[string]struct {
		records    []Record
		incomplete bool
	}{
		"c57256c":  {writes, true}, // this release did not record the end of a run
		"81911b5d": {append(slices.Clone(writes), Record{Run: run, Verdict: Ended, At: at.Add(time.Second)}), false},
	} {
		t.Run(commit, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("testdata/released", commit, "ledger.jsonl"))
			if err != nil {
				t.Fatal(err)
			}
			var records []Record
			for line := range bytes.Lines(text) {
				r, _, err := parse(line)
				if err != nil {
					t.Fatal(err)
				}
				records = append(records, r)
			}
			if diff := cmp.Diff(want.records, records); diff != "" {
				t.Errorf("records (-want +got):\n%s", diff)
			}
			l, name, err := Read(bytes.NewReader(text), "")
			if err != nil {
				t.Fatal(err)
			}
			if name != run || !maps.Equal(l.verdicts, verdicts) || l.incomplete != want.incomplete {
				t.Errorf("run %s has the verdicts %v, is incomplete: %v", name, l.verdicts, l.incomplete)
			}
		})
	}
}

// TestReleasedLedgerOfRun reads the ledger of a real planned move.
func TestReleasedLedgerOfRun(t *testing.T) {
	text, err := os.ReadFile("testdata/released/6fc590d1/ledger.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	l, name, err := Read(bytes.NewReader(text), "")
	if err != nil {
		t.Fatal(err)
	}
	want := Counts{Attempts: 78, Acknowledged: 73, Refused: 4, Indeterminate: 1}
	if name != "20270105T165702Z-HLR5AGGU" || l.Counts() != want || l.incomplete {
		t.Errorf("run %s has the counts %+v, is incomplete: %v", name, l.Counts(), l.incomplete)
	}
}

// TestReleasedLedgerOfKill reads the ledger of a run that has killed a server.
func TestReleasedLedgerOfKill(t *testing.T) {
	text, err := os.ReadFile("testdata/released/1cb452ee/ledger.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	l, name, err := Read(bytes.NewReader(text), "")
	if err != nil {
		t.Fatal(err)
	}
	want := Counts{Attempts: 314, Acknowledged: 278, Refused: 33, Indeterminate: 3}
	if name != "20270109T103027Z-4YLW36FA" || l.Counts() != want || l.incomplete {
		t.Errorf("run %s has the counts %+v, is incomplete: %v", name, l.Counts(), l.incomplete)
	}
}
