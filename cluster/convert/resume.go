package convert

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// resume completes or undoes the work of an interrupted run. found is the listing of all nodes.
func (c *Cluster) resume(ctx context.Context, found listing) error {
	for _, t := range found.Noted {
		if _, err := c.on(ctx, c.Own.Node, job{Operation: replace, Table: t}); err != nil {
			return fmt.Errorf("clients cannot write to %s until its conversion is complete: %w, and repeat this command", t, err)
		}
		c.Say("completed the conversion of " + t.String())
	}
	for _, t := range slices.Concat(found.Frozen, found.Altered) { // after a note, there is no new table any more
		if err := c.rescue(ctx, t); err != nil {
			return err
		}
	}
	return c.undo(ctx, c.Nodes, found)
}

// rescue keeps the new table if it has more rows than each copy, because an SST has deleted the source meanwhile.
func (c *Cluster) rescue(ctx context.Context, t Table) error {
	filled, err := c.on(ctx, c.Own.Node, job{Operation: inspect, Table: beside(t, newTable)})
	if err != nil || filled.Copy == nil || filled.Copy.Rows == 0 {
		return err
	}
	copies, err := c.inspect(ctx, t)
	if err != nil || slices.ContainsFunc(slices.Collect(maps.Values(copies)), func(other Copy) bool { return other.Rows >= filled.Copy.Rows }) {
		return err
	}
	kept := beside(t, savedName(t, "rescued"))
	if _, err := c.on(ctx, c.Own.Node, job{Operation: save, Table: t, Name: kept.Table}); err != nil {
		return err
	}
	return fmt.Errorf("%s has lost rows since the interrupted conversion, as by an SST or TRUNCATE; the table %s has the %d rows that were copied before. Repeat this command, and then insert those that you need", t, kept, filled.Copy.Rows)
}

// undo drops the tables of a conversion without a note, and lets clients write again. A table that is InnoDB on some node
// stays frozen: Galera would replicate changes of rows that the other nodes lack.
func (c *Cluster) undo(ctx context.Context, nodes []string, found listing) error {
	for _, t := range found.Leftovers {
		if _, err := c.on(ctx, c.Own.Node, job{Operation: discard, Table: t}); err != nil {
			return err
		}
		if _, err := c.runJobs(ctx, sameJob(nodes, job{Operation: tidy, Table: t})); err != nil {
			return err
		}
	}
	for _, t := range found.Frozen {
		if slices.Contains(found.Altered, t) {
			continue
		}
		if _, err := c.runJobs(ctx, sameJob(nodes, job{Operation: thaw, Table: t})); err != nil {
			return err
		}
	}
	return nil
}

// abandon undoes a conversion that has failed or was interrupted, on the nodes that still answer, and returns its error.
func (c *Cluster) abandon(ctx context.Context, t Table, cause error) error {
	if ctx.Err() != nil {
		cause = errors.New("stopped by a signal")
	}
	ctx = context.WithoutCancel(ctx)
	if !c.hasAltered {
		answered, _ := c.onAll(ctx, job{Operation: begin}) // the next run finds what the other nodes have left
		nodes := slices.Sorted(maps.Keys(answered))
		found, err := c.list(ctx, nodes, []Table{t})
		if err == nil && len(found.Noted) == 0 && c.undo(ctx, nodes, found) == nil && len(nodes) == len(c.Nodes) && len(found.Altered) == 0 {
			return fmt.Errorf("%s is not converted, and has all its rows: %w; to go on, repeat this command", t, cause)
		}
	}
	return fmt.Errorf("the conversion of %s has not finished: %w; no row is lost, but the table can be read only until you repeat this command", t, cause)
}
