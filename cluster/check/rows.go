package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
)

const (
	// sampleRounds is how often each node must show the same values before a difference counts. The nodes do not read at the
	// same moment, and a row can go back and forth between two values.
	sampleRounds = 6
	// namedTables is the number of different tables after which the comparison ends.
	namedTables = 5
)

// differingSums has the checksum of each node, for the tables or columns in which the nodes differ.
type differingSums map[string]map[string]string

// checkEqualRows finds the effect of a schema change that has given each node its own values, which MariaDB cannot prevent.
func (c *checker) checkEqualRows() {
	if _, missing := c.o.Replicas(c.Names()); len(missing) > 0 { // a second question to a server that hangs would double the wait
		c.unknownf("%s", missing[0])
	}
	var different []string
	damaged := map[string][]string{} // tables by node
	isOver := func() bool { return len(c.findings) > 0 || len(different) == namedTables }
	equal, changing := 0, 0
	for page, hasMore := 0, true; hasMore && !isOver(); page++ {
		suspects, count, more := c.compareSamples(state.TableSamples(page))
		equal, hasMore = equal+count, more
		for _, table := range slices.Sorted(maps.Keys(suspects)) {
			if isOver() {
				break
			}
			name, _ := sqltext.ParseTableName(table) // a node has quoted it
			for node, sum := range suspects[table] {
				if sum == state.Damaged {
					damaged[node] = append(damaged[node], name.String())
				}
			}
			if columns := c.differentColumns(table); len(columns) > 0 {
				different = append(different, fmt.Sprintf("%s (%s)", name, some(columns, 3)))
			} else {
				changing++
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(damaged)) {
		c.wrongf("%s cannot read %s, which other nodes can; put that node in standby, delete grastate.dat in its data directory, and end the standby",
			node, some(damaged[node], namedTables))
	}
	if len(different) > 0 {
		c.wrongf(`the nodes have different values in %s, as after ADD COLUMN with a default such as UUID() or NOW(6); run holdfast-cluster compare, and see equal-nodes.md`,
			some(different, namedTables))
	}
	c.otherwise("the nodes have the same first %d rows (tables: %d; those that were changing, and were compared in part: %d)", state.SampledRows, equal+changing, changing)
}

// differentColumns returns the columns of a table that differ between the nodes, and change on none. So a column that clients
// write all the time hides no other one.
func (c *checker) differentColumns(table string) []string {
	suspects, _, _ := c.compareSamples(state.ColumnSamples(table))
	for round := 1; round < sampleRounds && len(suspects) > 0 && len(c.findings) == 0; round++ {
		later, _, _ := c.compareSamples(state.ColumnSamples(table))
		maps.DeleteFunc(suspects, func(column string, byNode map[string]string) bool { return !maps.Equal(byNode, later[column]) })
	}
	if len(c.findings) > 0 {
		return nil
	}
	return slices.Sorted(maps.Keys(suspects))
}

// compareSamples reads new checksums from all nodes, and returns those that differ. equal is the number of tables or columns
// for which all nodes report the same checksum.
func (c *checker) compareSamples(q state.Question) (sums differingSums, equal int, hasMore bool) {
	reports, sums := c.newObservation().Reports(q), differingSums{}
	for _, node := range c.Names() {
		s := cmp.Or(reports[node].Samples, &state.Samples{Error: state.NoReport})
		if s.Error != "" {
			c.unknownf("%s does not report its rows: %s", node, s.Error)
		}
		hasMore = hasMore || s.HasMore
		for name, sum := range s.Sums {
			if sums[name] == nil {
				sums[name] = map[string]string{}
			}
			sums[name][node] = sum
		}
	}
	for name, byNode := range sums {
		if len(slices.Compact(slices.Collect(maps.Values(byNode)))) == 1 {
			delete(sums, name)
			if len(byNode) == len(c.Nodes) {
				equal++
			}
		}
	}
	return sums, equal, hasMore
}
