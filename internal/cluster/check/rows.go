package check

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/cluster/state"
)

// sampleRounds is how often each node must show the same rows before a difference counts. The nodes do not read at the same
// moment, and a row can go back and forth between two values.
const sampleRounds = 6

// sumsByTable has the checksum of each node that could read a table.
type sumsByTable map[string]map[string]string

// checkEqualRows finds the effect of a schema change that has given each node its own values. MariaDB cannot refuse it.
func (c *checker) checkEqualRows() {
	if _, missing := c.o.Replicas(c.Names()); len(missing) > 0 { // a second question to a server that hangs would double the wait
		c.unknownf("%s", missing[0])
	}
	var different []string
	compared := 0
	for page, hasMore := 0, true; hasMore && len(c.findings) == 0; page++ {
		var sums sumsByTable
		sums, hasMore = c.readSamples(page)
		compared += len(sums)
		maps.DeleteFunc(sums, func(_ string, byNode map[string]string) bool {
			return len(slices.Compact(slices.Collect(maps.Values(byNode)))) == 1
		})
		for round := 1; round < sampleRounds && len(sums) > 0 && len(c.findings) == 0; round++ {
			later, _ := c.readSamples(page)
			maps.DeleteFunc(sums, func(table string, byNode map[string]string) bool { return !maps.Equal(byNode, later[table]) })
		}
		if len(c.findings) == 0 {
			different = append(different, slices.Sorted(maps.Keys(sums))...)
		}
	}
	if len(different) > 0 {
		c.wrongf(`the nodes have different rows in %s, as after ADD COLUMN with a default such as UUID() or NOW(6); see "Different rows" in schema-changes.md`, some(different, 5))
	}
	c.otherwise("the nodes have the same first %d rows in each table with a primary key (tables: %d)", state.SampledRows, compared)
}

// readSamples asks the nodes anew, and returns the tables that more than one of them has read.
func (c *checker) readSamples(page int) (sums sumsByTable, hasMore bool) {
	fresh := state.Observation{Source: c.o.Source, Node: c.o.Node, IsRoot: c.o.IsRoot}
	reports, sums := fresh.Reports(state.SamplesOf(page)), sumsByTable{}
	for _, node := range c.Names() {
		s := cmp.Or(reports[node].Samples, &state.Samples{Error: state.NoReport})
		if s.Error != "" {
			c.unknownf("%s does not report its rows: %s", node, s.Error)
		}
		hasMore = hasMore || s.HasMore
		for table, sum := range s.Sums {
			if sums[table] == nil {
				sums[table] = map[string]string{}
			}
			sums[table][node] = sum
		}
	}
	maps.DeleteFunc(sums, func(_ string, byNode map[string]string) bool { return len(byNode) < 2 })
	return sums, hasMore
}
