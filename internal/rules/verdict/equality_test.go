package verdict

import (
	"strings"
	"testing"

	"holdfast/internal/rules/equality"
)

func TestNodeThatDiffersIsNamed(t *testing.T) {
	n := Node{Name: "db3", Role: Promoted, Difference: equality.NewRecord("db1", []equality.Object{{Kind: "table", Database: "shop", Name: "k"}})}
	facts := NodeFacts{Name: n.Name, Report: &Report{Server: &Server{}}}
	for holder, want := range map[string]string{
		"db1": "db3 differs from db1 in the table shop.k; if this lasts",
		"db3": "db3 differs from db1 in the table shop.k, and has the floating IP, so clients do not see what db1 has;",
	} {
		if got := (judgement{holder: holder}).nodeWarnings(facts, n); len(got) != 1 || !strings.HasPrefix(got[0].Text, want) {
			t.Errorf("with the holder %s: %+v, want %q", holder, got, want)
		}
	}
}
