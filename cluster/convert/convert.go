package convert

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Options are the choices of the operator.
type Options struct {
	Tables []Table // none means all
	RowsOf string  // the node whose rows a table gets if the nodes have different ones
	DryRun bool
}

// Result is what a run has done, or would do.
type Result struct {
	Converted []Conversion `json:"converted"`
	Refused   []Refusal    `json:"refused"`
	// IsResumed: the run has completed or undone the work of an interrupted one.
	IsResumed bool `json:"resumed"`
}

// Refusal is a table that keeps a run from converting any table.
type Refusal struct {
	Table  string `json:"table"`
	Reason string `json:"reason"` // with the remedy
}

// Run converts the tables of a cluster. It begins only if it has found no reason to refuse one of them.
func (c *Cluster) Run(ctx context.Context, o Options) (Result, error) {
	result := Result{Converted: []Conversion{}, Refused: []Refusal{}}
	c.run = rand.Text()
	defer func() { _, _ = c.onAll(context.WithoutCancel(ctx), job{Operation: end}) }() // otherwise the leases expire
	if _, err := c.onAll(ctx, job{Operation: begin}); err != nil {
		return result, err
	}
	found, err := c.list(ctx, c.Nodes, o.Tables)
	if err != nil {
		return result, err
	}
	if result.IsResumed = len(found.Frozen)+len(found.Altered)+len(found.Leftovers) > 0; result.IsResumed && o.DryRun {
		c.Say("would first complete or undo an interrupted conversion")
		found.Others = slices.DeleteFunc(found.Others, func(t Table) bool { return slices.Contains(found.Noted, t) })
	} else if result.IsResumed {
		if err := c.resume(ctx, found); err != nil {
			return result, err
		}
		if found, err = c.list(ctx, c.Nodes, o.Tables); err != nil {
			return result, err
		}
	}
	if err := c.requireTables(ctx, o.Tables, found.Others); err != nil {
		return result, err
	}
	for len(found.Others) > 0 {
		if err := c.convertAll(ctx, found, o, &result); err != nil || o.DryRun {
			return result, err
		}
		if found, err = c.list(ctx, c.Nodes, o.Tables); err != nil {
			return result, err
		}
	}
	return result, nil
}

// requireTables returns an error if no node has a table that the operator has named.
func (c *Cluster) requireTables(ctx context.Context, named, found []Table) error {
	for _, t := range named {
		if slices.Contains(found, t) {
			continue
		}
		if copies, err := c.inspect(ctx, t); err != nil {
			return err
		} else if len(copies) == 0 {
			return fmt.Errorf("no node has the table %s; holdfast-cluster convert --dry-run lists the tables", t)
		}
	}
	return nil
}

func (c *Cluster) convertAll(ctx context.Context, found listing, o Options, result *Result) error {
	// A table that is still frozen comes first, because the names of the triggers allow only one in a database.
	tables := slices.Concat(found.Altered, slices.DeleteFunc(found.Others, func(t Table) bool { return slices.Contains(found.Altered, t) }))
	var planned []Conversion
	printed := time.Now()
	for i, t := range tables {
		_, conversion, err := c.plan(ctx, t, o.RowsOf)
		if err == nil {
			_, err = c.on(ctx, conversion.Node, job{Operation: define, Table: t})
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			result.Refused = append(result.Refused, Refusal{t.String(), err.Error()})
			c.Say("refused: " + err.Error())
			if _, err := c.onAll(ctx, job{Operation: catchUp}); err != nil { // it would fail for each table
				return err
			}
		case o.DryRun:
			planned = append(planned, conversion)
			c.Say(conversion.describe("would convert"))
		case time.Since(printed) >= progressTime:
			printed = time.Now()
			c.Say(fmt.Sprintf("compared %d of %d tables", i+1, len(tables)))
		}
	}
	if result.Converted = append(result.Converted, planned...); len(result.Refused) > 0 {
		return fmt.Errorf("refused %d of %d tables, and changed none of them; follow the lines that begin with \"refused\", or name the tables to convert", len(result.Refused), len(tables))
	}
	if o.DryRun {
		return nil
	}
	for _, t := range tables {
		c.hasAltered = slices.Contains(found.Altered, t)
		conversion, err := c.convert(ctx, t, o.RowsOf)
		if err != nil {
			return c.abandon(ctx, t, err)
		}
		result.Converted = append(result.Converted, conversion)
		c.Say(conversion.describe("converted"))
	}
	return nil
}

func (v Conversion) describe(verb string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s %s from %s, with the rows of %s (%d)", verb, v.Table, v.Engine, v.Node, v.Rows)
	for _, s := range v.Saved {
		fmt.Fprintf(&text, "; the rows of %s (%d) are kept in the table %s", s.Node, s.Rows, s.Table)
	}
	return text.String()
}

// plan compares the copies of a table.
func (c *Cluster) plan(ctx context.Context, t Table, rowsOf string) (map[string]Copy, Conversion, error) {
	copies, err := c.inspect(ctx, t)
	if err != nil {
		return nil, Conversion{}, err
	}
	conversion, err := decide(t, copies, rowsOf)
	for i, s := range conversion.Saved {
		existing, err := c.inspect(ctx, beside(t, s.Table))
		if err != nil {
			return nil, conversion, err
		}
		if conversion.Saved[i].isDone = len(existing) > 0; len(existing) > 0 && c.findMismatch(existing, copies[s.Node]) != "" {
			return nil, conversion, fmt.Errorf("the rows of %s in %s need the table %s, which exists with other rows; rename that table", s.Node, t, beside(t, s.Table))
		}
	}
	return copies, conversion, err
}

// findMismatch returns a node that lacks an InnoDB table with the rows of a source, or "".
func (c *Cluster) findMismatch(copies map[string]Copy, source Copy) string {
	for _, node := range c.Nodes {
		if copies[node].Checksum != source.Checksum || copies[node].Engine != "InnoDB" {
			return node
		}
	}
	return ""
}

// convert has the steps in the comment of the package.
func (c *Cluster) convert(ctx context.Context, t Table, rowsOf string) (Conversion, error) {
	if _, err := c.onAll(ctx, job{Operation: freeze, Table: t}); err != nil {
		return Conversion{}, err
	}
	copies, conversion, err := c.plan(ctx, t, rowsOf)
	if err != nil {
		return conversion, err
	}
	for _, s := range conversion.Saved {
		if s.isDone {
			continue
		}
		if err := c.copyRows(ctx, t, s.Node, copies[s.Node]); err != nil {
			return conversion, err
		}
		if _, err := c.on(ctx, s.Node, job{Operation: save, Table: t, Name: s.Table}); err != nil {
			return conversion, err
		}
	}
	if err := c.copyRows(ctx, t, conversion.Node, copies[conversion.Node]); err != nil {
		return conversion, err
	}
	c.hasAltered = true
	if _, err := c.onAll(ctx, job{Operation: alter, Table: t}); err != nil {
		return conversion, err
	}
	later, err := c.inspect(ctx, t)
	if err != nil {
		return conversion, err
	}
	if node := findChange(copies, later); node != "" {
		return conversion, fmt.Errorf("a statement such as TRUNCATE or ALTER TABLE has changed the table on %s meanwhile", node)
	}
	last := slices.MaxFunc(slices.Collect(maps.Values(copies)), func(a, b Copy) int { return cmp.Compare(a.Counter, b.Counter) })
	if _, err := c.on(ctx, conversion.Node, job{Operation: replace, Table: t, Counter: last.Counter}); err != nil {
		return conversion, err
	}
	_, err = c.onAll(ctx, job{Operation: catchUp})
	return conversion, err
}

// copyRows fills the new table with the rows of one node, and verifies it on all nodes.
func (c *Cluster) copyRows(ctx context.Context, t Table, node string, source Copy) error {
	if _, err := c.on(ctx, node, job{Operation: create, Table: t}); err != nil {
		return err
	}
	numbered, err := c.on(ctx, node, job{Operation: number, Table: t})
	if err != nil {
		return err
	}
	for offset, printed := int64(0), time.Now(); offset < numbered.Size; offset += fillSize {
		jobs := sameJob(c.Nodes, job{Operation: catchUp})
		jobs[node] = job{Operation: fill, Table: t, Offset: offset}
		if _, err := c.runJobs(ctx, jobs); err != nil {
			return err
		}
		if time.Since(printed) >= progressTime {
			printed = time.Now()
			c.Say(fmt.Sprintf("copied %d %% of %s from %s", 100*offset/numbered.Size, t, node))
		}
	}
	if _, err := c.on(ctx, node, job{Operation: tidy, Table: t}); err != nil {
		return err
	}
	filled, err := c.inspect(ctx, beside(t, newTable))
	if other := c.findMismatch(filled, source); err == nil && other != "" {
		return fmt.Errorf("the new table on %s does not have the values that the table has on %s; run CHECK TABLE there", other, node)
	}
	return err
}
