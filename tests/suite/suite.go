// Package suite selects the tests of make test and make test-all from a table, and reports and records their results.
// The table is in tests/cluster/table_test.go.
package suite

import (
	"fmt"
	"slices"
	"strings"
)

// Tier states which target runs a test.
type Tier int

// A tier includes the tiers before it.
const (
	Quick  Tier = iota // make test
	Long               // make test-all
	ByName             // only if ONLY names the test, because it takes too long or disturbs this machine
)

// Kind states what a test needs. In ONLY, a kind stands for all its tests.
type Kind string

// The kinds of tests.
const (
	Alone    Kind = "alone"    // the whole machine
	Scenario Kind = "scenario" // a lab of its own
	Routine  Kind = "routine"  // a healthy cluster, which the next test uses again
)

// Row is a test in the table.
type Row[T any] struct {
	Name string
	Tier Tier
	Kind Kind
	Test T
}

// Select returns the rows with these names or kinds, in the order of the names. Without names, it returns the
// rows of a tier.
func Select[T any](table []Row[T], tier Tier, names []string) ([]Row[T], error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(table), func(r Row[T]) bool { return r.Tier > tier }), nil
	}
	var selected []Row[T]
	for _, name := range names {
		rows := slices.DeleteFunc(slices.Clone(table), func(r Row[T]) bool {
			return r.Name != name && (string(r.Kind) != name || r.Tier == ByName)
		})
		if len(rows) == 0 {
			return nil, fmt.Errorf("there is no test %q; use one of: %s", name, strings.Join(Names(table), " "))
		}
		for _, r := range rows {
			if !slices.Contains(Names(selected), r.Name) {
				selected = append(selected, r)
			}
		}
	}
	return selected, nil
}

// Names returns the names of rows.
func Names[T any](rows []Row[T]) []string {
	var names []string
	for _, r := range rows {
		names = append(names, r.Name)
	}
	return names
}

// Batch has rows that begin in this order. At most Parallel of them run at the same time.
type Batch[T any] struct {
	Parallel int
	Rows     []Row[T]
}

// Batches puts neighbouring rows into one batch if their kinds allow the same number of parallel tests. A test
// that needs the whole machine is a batch of its own.
func Batches[T any](rows []Row[T], parallel map[Kind]int) []Batch[T] {
	var batches []Batch[T]
	for i, r := range rows {
		n := max(parallel[r.Kind], 1)
		if i == 0 || r.Kind == Alone || rows[i-1].Kind == Alone || n != batches[len(batches)-1].Parallel {
			batches = append(batches, Batch[T]{Parallel: n})
		}
		last := &batches[len(batches)-1]
		last.Rows = append(last.Rows, r)
	}
	return batches
}
