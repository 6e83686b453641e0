package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/cluster/movein/compare"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
)

// beginSnapshot has a savepoint at which a session forgets its tables. ALTER TABLE would wait for it, or end it.
var beginSnapshot = []string{oldserver.BeginSnapshot, "SAVEPOINT begun"} //nolint:gochecknoglobals // constant

// compareFirst compares everything before the pause, unless an earlier switch has done so, and has left the old server
// closed: the applications then wait.
func (c *cutover) compareFirst(ctx context.Context) error {
	rows, err := c.control.Query(ctx, "SELECT @@global.read_only AND @@global.tx_read_only")
	if err == nil && rows[0][0] == "1" && !c.Options.DryRun {
		err = c.withTurn(ctx, func(*follow.Turn) error { return nil })
		c.isClosed = c.Reopen != ""
	}
	const rounds = 4
	defer func() { c.mayRepeat = false }()
	for round := 1; round <= rounds && err == nil && !c.isClosed && (round == 1 || slices.ContainsFunc(c.tables, c.isUncompared)); round++ {
		c.mayRepeat = round < rounds
		err = c.compareWhileWriting(ctx)
	}
	return err
}

// isUncompared reports whether the rows of a table have not been compared yet.
func (c *cutover) isUncompared(t *compare.Table) bool {
	_, hasCost := c.costs[t.Name.Quoted()]
	return !hasCost && !t.IsSequence
}

// compareWhileWriting compares the definitions, and the rows that are not compared yet, in two snapshots of the same position. The cluster follows on meanwhile.
func (c *cutover) compareWhileWriting(ctx context.Context) error {
	var sums map[*compare.Table]rowsum.Sum
	err := c.withTurn(ctx, func(t *follow.Turn) (err error) {
		if err := c.readTables(ctx, t); err != nil {
			return err
		}
		if sums, err = c.beginOldSnapshot(ctx); err != nil {
			return err
		}
		position, err := applyTo(ctx, t, c.old)
		if c.Position = position.String(); err != nil {
			return err
		}
		return cmp.Or(c.compareDefinitions(ctx), c.cluster.Exec(ctx, beginSnapshot...))
	})
	if err != nil {
		return err
	}
	var rest []*compare.Table
	for _, t := range c.tables {
		if c.isUncompared(t) && t.HasSnapshot {
			rest = append(rest, t)
		}
	}
	for t, want := range sums {
		got, err := t.Sum(ctx, c.cluster)
		if err := c.judgeRows(t, want, got, err); err != nil {
			return err
		}
	}
	if err := c.compareRows(ctx, rest); err != nil {
		return err
	}
	return cmp.Or(c.old.Exec(ctx, "ROLLBACK"), c.cluster.Exec(ctx, "ROLLBACK"), c.judge())
}

// readTables lists the tables of the old server. They have at least the statements that a turn has applied.
func (c *cutover) readTables(ctx context.Context, t *follow.Turn) (err error) {
	c.statements = t.Statements
	c.tables, err = compare.ReadTables(ctx, c.old)
	return err
}

// beginOldSnapshot begins the snapshot of the old server, and reads the tables that have none. Their writers wait meanwhile.
func (c *cutover) beginOldSnapshot(ctx context.Context) (map[*compare.Table]rowsum.Sum, error) {
	sums := map[*compare.Table]rowsum.Sum{}
	var names []sqltext.TableName
	for _, t := range c.tables {
		if c.isUncompared(t) && !t.HasSnapshot {
			sums[t], names = rowsum.Sum{}, append(names, t.Name)
		}
	}
	err := c.control.Exec(ctx, oldserver.LockStatements(names)...)
	if err != nil {
		return nil, fmt.Errorf("lock the tables of the old server that are not InnoDB: %w", err)
	}
	if err := c.old.Exec(ctx, beginSnapshot...); err != nil {
		return nil, fmt.Errorf("begin a snapshot of the old server: %w", err)
	}
	for t := range sums {
		begin := time.Now()
		if sums[t], err = t.Sum(ctx, c.control); err != nil {
			return nil, err
		}
		c.costs[t.Name.Quoted()] = time.Since(begin)
	}
	return sums, c.control.Exec(ctx, "UNLOCK TABLES")
}

// onBoth calls use with the session of the old server and that of the cluster, at the same time. An error does not end the other call.
func onBoth[T any](c *cutover, use func(*mariadb.Conn) (T, error)) (old, cluster T, err error) {
	var both errgroup.Group
	both.Go(func() (err error) { old, err = use(c.old); return err })
	both.Go(func() (err error) { cluster, err = use(c.cluster); return err })
	err = both.Wait()
	return old, cluster, err
}

// compareDefinitions compares the definitions and accounts. They have no snapshot.
func (c *cutover) compareDefinitions(ctx context.Context) error {
	begin := time.Now()
	old, cluster, err := onBoth(c, func(conn *mariadb.Conn) (compare.Definitions, error) { return compare.ReadDefinitions(ctx, conn, nil) })
	if c.listingCost = time.Since(begin); c.Reopen != "" { // a switch has locked accounts
		maps.DeleteFunc(old, func(d compare.Definition, _ bool) bool { return d.Kind == compare.Lock && !cluster[d] })
	}
	if err == nil {
		c.addDifferences(compare.Differences(old, cluster)...)
	}
	return err
}

// compareRows compares the rows of tables in the snapshots.
func (c *cutover) compareRows(ctx context.Context, tables []*compare.Table) error {
	for i, t := range tables {
		c.report("compared %d of %d tables; next is %s", i, len(tables), t.Name)
		begin := time.Now()
		want, got, err := onBoth(c, func(conn *mariadb.Conn) (rowsum.Sum, error) {
			sum, err := t.Sum(ctx, conn)
			return sum, cmp.Or(conn.Exec(ctx, "ROLLBACK TO SAVEPOINT begun"), err)
		})
		c.costs[t.Name.Quoted()] = time.Since(begin)
		if err := c.judgeRows(t, want, got, err); err != nil {
			return err
		}
	}
	return nil
}

// judgeRows notes a difference between the rows of a table.
func (c *cutover) judgeRows(t *compare.Table, want, got rowsum.Sum, err error) error {
	const noSuchColumn, noSuchTable, isRebuilt = 1054, 1146, 1412
	// Either the definitions differ, or a statement has changed the table since the snapshot.
	switch isChanged := slices.Contains([]int{noSuchColumn, noSuchTable, isRebuilt}, mariadb.Number(err)); {
	case isChanged && c.mayRepeat:
		delete(c.costs, t.Name.Quoted())
	case isChanged:
		c.addDifferences(fmt.Sprintf("the rows of %s cannot be compared: %v", t.Name, errors.Unwrap(err)))
	case err != nil:
		return err
	case want != got:
		c.addDifferences(fmt.Sprintf("the rows of %s differ (the old server has %s, the cluster %s)", t.Name, want.Rows, got.Rows))
	}
	return nil
}

// addDifferences adds those that an earlier comparison has not found.
func (c *cutover) addDifferences(found ...string) {
	c.Differences = slices.Compact(slices.Sorted(slices.Values(append(c.Differences, found...))))
	if c.Differences == nil {
		c.Differences = []string{}
	}
}

// divide returns the tables that can be compared within a time, by their last comparison, and the others.
func divide(tables []*compare.Table, costs map[string]time.Duration, budget time.Duration) (within, rest []*compare.Table) {
	for _, t := range slices.SortedStableFunc(slices.Values(tables), func(a, b *compare.Table) int {
		return cmp.Compare(costs[a.Name.Quoted()], costs[b.Name.Quoted()])
	}) {
		switch cost, isKnown := costs[t.Name.Quoted()]; {
		case t.IsSequence:
		case isKnown && cost <= budget:
			within, budget = append(within, t), budget-cost
		default:
			rest = append(rest, t)
		}
	}
	return within, rest
}
