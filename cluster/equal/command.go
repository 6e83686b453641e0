package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
)

// Result is what a command has found last.
type Result struct {
	Reference   string      `json:"reference"`
	Tables      int         `json:"tables"` // whose rows were compared
	Differences Differences `json:"differences"`
	// NotCompared has the tables without a primary key that clients have changed all the time.
	NotCompared []equality.Object `json:"not_compared,omitempty"`
}

// Lines returns a clause for each node and object.
func (r Result) Lines() (lines []string) {
	for _, node := range slices.Sorted(maps.Keys(r.Differences)) {
		for _, o := range r.Differences[node] {
			lines = append(lines, fmt.Sprintf("%s differs from %s in %s", node, r.Reference, o))
		}
	}
	return lines
}

// All compares the definitions and accounts, and all rows of some tables; of all tables, if only is empty. It keeps the
// recorded differences in the rows of other tables in view, by comparing those, too.
func (c Comparison) All(ctx context.Context, only []sqltext.TableName) (r Result, err error) {
	r.Reference = c.Reference
	if err := c.RequireAll(ctx, c.Nodes); err != nil {
		return r, err
	}
	records, err := c.Records(ctx)
	if err != nil {
		return r, err
	}
	err = retry(ctx, func() (err error) {
		r.Differences, _, err = c.Definitions(ctx)
		return err
	})
	if err != nil {
		return r, err
	}
	tables, err := c.Tables(ctx)
	if err != nil {
		return r, err
	}
	for _, name := range only {
		if !slices.ContainsFunc(tables, func(o equality.Object) bool { return o.TableName() == name }) {
			return r, fmt.Errorf("%s has no InnoDB table %s; correct the name, or run holdfast-cluster convert", c.Reference, name)
		}
	}
	for _, o := range tables {
		rows := equality.Object{Kind: equality.Rows, Database: o.Database, Name: o.Name}
		isKnown := slices.ContainsFunc(c.Nodes, func(node string) bool { return slices.Contains(records[node].Objects, rows) })
		if len(only) > 0 && !isKnown && !slices.Contains(only, o.TableName()) {
			continue
		}
		switch err := retry(ctx, func() error { return c.Rows(ctx, o, r.Differences) }); {
		case err == nil:
			r.Tables++
		case errors.Is(err, ErrChanging):
			r.NotCompared = append(r.NotCompared, o)
		case !c.isDropped(ctx, o):
			return r, fmt.Errorf("compare the rows of %s: %w", o.TableName(), err)
		}
	}
	return r, nil
}

func (c Comparison) isDropped(ctx context.Context, o equality.Object) bool {
	a, err := c.ask(ctx, c.Reference, Request{Do: "reread", Objects: []equality.Object{o}})
	return err == nil && len(a.Entries) == 0
}

// retry repeats a comparison, because DDL ends the statements that read its table.
func retry(ctx context.Context, do func() error) (err error) {
	for attempt := 0; attempt < 3 || attempt < 20 && isPassing(err); attempt++ {
		if err = do(); err == nil || errors.Is(err, ErrChanging) || ctx.Err() != nil {
			break
		}
	}
	return err
}

// Repair makes the other nodes equal to the reference, and updates the result.
func (c Comparison) Repair(ctx context.Context, r *Result) error {
	if err := c.Record(ctx, c.Nodes, c.Reference, r.Differences); err != nil || len(r.Differences) == 0 {
		return err
	}
	left, err := c.RepairWithStatements(ctx, r.Differences, r.Differences.Objects())
	if err != nil {
		return err
	}
	// The rows of a table with another definition were not compared.
	for _, o := range r.Differences.Objects() {
		if o.Kind == equality.Table && !slices.Contains(left.Objects(), o) && !c.isDropped(ctx, o) {
			if err := c.Rows(ctx, o, left); err != nil && !errors.Is(err, ErrChanging) {
				return err
			}
		}
	}
	r.Differences, err = c.RepairWithTransfers(ctx, left)
	return cmp.Or(err, c.Record(ctx, c.Nodes, c.Reference, r.Differences))
}
