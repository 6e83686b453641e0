package cutover

import (
	"testing"
	"time"

	"holdfast/cluster/movein/compare"
	"holdfast/internal/base/sqltext"
)

// TestDivide checks that the pause gets neither a large table nor one of an unknown size, and that no table is left out.
func TestDivide(t *testing.T) {
	var tables []*compare.Table
	costs := map[string]time.Duration{}
	for name, cost := range map[string]time.Duration{"huge": time.Hour, "second": 600 * time.Millisecond, "third": 700 * time.Millisecond, "first": time.Millisecond, "new": 0, "sequence": 0} {
		table := &compare.Table{Name: sqltext.TableName{Database: "shop", Table: name}, IsSequence: name == "sequence"}
		if tables = append(tables, table); cost > 0 {
			costs[table.Name.Quoted()] = cost
		}
	}
	names := func(tables []*compare.Table) (text string) {
		for _, table := range tables {
			text += table.Name.Table + " "
		}
		return text
	}
	if within, rest := divide(tables, costs, time.Second); names(within) != "first second " || names(rest) != "new third huge " {
		t.Errorf("in the pause: %s; after it: %s", names(within), names(rest))
	}
}
