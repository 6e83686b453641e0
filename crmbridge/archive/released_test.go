package archive

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The sample is the store of db2 in a cluster of the released commit, after its start and a killed server. Never change it.
func TestReleasedStore(t *testing.T) {
	s := In("testdata/released/1cb452ee")
	names, err := s.List()
	if err != nil || s.JournalReadUntil().IsZero() {
		t.Fatalf("the journal was read until %v; error %v", s.JournalReadUntil(), err)
	}
	var nodes []string
	for _, name := range names {
		file, err := s.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		part, err := file.Part()
		if err != nil || len(part.Covered) != 1 || len(part.Records) < 2 || !part.Period.From.Before(part.Period.To) {
			t.Fatalf("%s is not whole: %+v, %v", name, part, err)
		}
		nodes = append(nodes, part.Node)
		var stored struct{ Records []struct{ Record any } }
		text, _ := file.unpack() // Part has succeeded
		if err := json.Unmarshal(text, &stored); err != nil {
			t.Fatal(err)
		}
		for i, want := range stored.Records {
			var got any
			text, err := json.Marshal(part.Records[i].Record)
			if err == nil {
				err = json.Unmarshal(text, &got)
			}
			if diff := cmp.Diff(want.Record, got, withoutNewFields()); err != nil || diff != "" {
				t.Errorf("%s: error %v (-want +got):\n%s", name, err, diff)
			}
		}
	}
	if !slices.Equal(nodes, []string{"db1", "db2", "db3"}) {
		t.Errorf("the store has parts of %v", nodes)
	}
}

// withoutNewFields lets a record have more values than a released one.
func withoutNewFields() cmp.Option {
	return cmp.FilterPath(func(p cmp.Path) bool {
		field, isField := p.Last().(cmp.MapIndex)
		if !isField {
			return false
		}
		stored, _ := field.Values()
		return !stored.IsValid()
	}, cmp.Ignore())
}
