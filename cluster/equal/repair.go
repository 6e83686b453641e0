package equal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/rules/equality"
)

// Recheck compares the definitions, and the rows of some objects as [Comparison.addRows] does.
func (c Comparison) Recheck(ctx context.Context, objects []equality.Object) (Differences, map[string]equality.Pulse, error) {
	found, pulses, err := c.Definitions(ctx)
	if err == nil {
		err = c.addRows(ctx, objects, found)
	}
	return found, pulses, err
}

// addRows compares all rows of those objects that are rows, and of the tables among them whose definition is equal again. A node
// with another type of a column has converted the rows that it has received meanwhile.
func (c Comparison) addRows(ctx context.Context, objects []equality.Object, found Differences) error {
	var wanted []equality.Object
	differing := found.Objects()
	for _, o := range objects {
		if o.Kind == equality.Rows || o.Kind == equality.Table && !slices.Contains(differing, o) {
			wanted = append(wanted, definitionOf(o))
		}
	}
	if wanted == nil {
		return nil
	}
	tables, err := c.Tables(ctx)
	for _, table := range tables {
		if err == nil && slices.Contains(wanted, table) {
			err = c.Rows(ctx, table, found)
		}
	}
	return err
}

// RepairWithStatements gives all nodes the views, triggers, defaults and values of the reference, with replicated
// statements. It leaves alone what those cannot repair, and returns the differences that remain.
func (c Comparison) RepairWithStatements(ctx context.Context, found Differences, objects []equality.Object) (Differences, error) {
	checked := found.Objects()
	// DDL for the objects of the reference can fail on all other nodes, which would then outvote it.
	if slices.ContainsFunc(objects, func(o equality.Object) bool { return o.Kind != equality.Rows }) {
		if err := retry(ctx, func() error { return c.endVote(ctx, c.Nodes, nil) }); err != nil {
			return nil, fmt.Errorf("end the vote on DDL: %w", err)
		}
	}
	for _, o := range objects {
		var err error
		switch o.Kind {
		case equality.View, equality.Trigger:
			err = c.redefine(ctx, o)
		case equality.Table:
			var isChanged bool
			if isChanged, err = c.repairDefaults(ctx, o); isChanged { // the rows may have got the default
				o.Kind = equality.Rows
				checked, err = append(checked, o), c.repairValues(ctx, o)
			}
		case equality.Rows:
			err = c.repairValues(ctx, o)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		} else if err != nil {
			c.Say(fmt.Sprintf("no statement has repaired %s: %v", o, err))
		}
	}
	left, _, err := c.Recheck(ctx, checked)
	return left, err
}

// redefine gives all nodes a view or a trigger as the reference has it, or drops it if the reference has none.
func (c Comparison) redefine(ctx context.Context, o equality.Object) error {
	a, err := c.ask(ctx, c.Reference, Request{Do: "redefine", Objects: []equality.Object{o}})
	if err == nil && a.Is {
		c.Say(fmt.Sprintf("%s has sent %s to all nodes", c.Reference, o))
	}
	for _, node := range c.Nodes {
		if err == nil && !a.Is && node != c.Reference {
			if a, err = c.ask(ctx, node, Request{Do: "drop", Objects: []equality.Object{o}}); a.Is {
				c.Say(fmt.Sprintf("%s is dropped, because %s does not have it", o, c.Reference))
			}
		}
	}
	return err
}

// takeBackRefused repairs the triggers and views that a node has refused. Its log proves that it has answered the client, also
// after a failover, or if several nodes accept writes.
func (c Comparison) takeBackRefused(ctx context.Context, objects []equality.Object) (hasChanged bool, err error) {
	for _, o := range objects {
		if o.Kind != equality.View && o.Kind != equality.Trigger {
			continue
		}
		answers, _ := c.askAll(ctx, c.Nodes, Request{Do: "refused", Objects: []equality.Object{o}}) // then the difference is reported
		refusers := slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool { return !answers[node].Is })
		if len(refusers) != 1 { // all nodes log the text of a statement that fails everywhere, and it can look like a refusal
			continue
		}
		if err := c.endVote(ctx, c.Nodes, nil); err != nil {
			return false, err
		}
		c.Reference = refusers[0]
		if err := c.redefine(ctx, o); err != nil {
			c.Say(fmt.Sprintf("no statement has repaired %s: %v", o, err))
			continue
		}
		left, _, err := c.Definitions(ctx)
		if err != nil {
			return false, err
		}
		hasChanged = hasChanged || !slices.Contains(left.Objects(), o)
	}
	return hasChanged, nil
}

// repairDefaults does nothing unless all nodes have the same columns, so that its statement fails on none.
func (c Comparison) repairDefaults(ctx context.Context, o equality.Object) (isChanged bool, err error) {
	r := Request{Do: "defaults", Objects: []equality.Object{o}}
	answers, err := c.askAll(ctx, c.Nodes, r)
	reference := answers[c.Reference].Values
	isSame := func(a, b string) bool { return strings.SplitN(a, "\n", 2)[0] == strings.SplitN(b, "\n", 2)[0] }
	if err != nil || slices.ContainsFunc(c.Nodes, func(node string) bool { return !maps.EqualFunc(answers[node].Values, reference, isSame) }) {
		return false, err
	}
	for column, value := range reference {
		if slices.ContainsFunc(c.Nodes, func(node string) bool { return answers[node].Values[column] != value }) {
			if strings.Contains(value, "?") { // the server prints this for binary values, and for characters of four bytes
				return false, nil
			}
			r.Columns = append(r.Columns, column)
		}
	}
	if r.Do = "set defaults"; len(r.Columns) == 0 {
		return false, nil
	}
	if _, err = c.ask(ctx, c.Reference, r); err == nil {
		c.Say(fmt.Sprintf("all nodes now have the defaults of %s as %s has them", o, c.Reference))
	}
	return err == nil, err
}

// repairValues rewrites the chunks in which the nodes have the same keys, but other values.
func (c Comparison) repairValues(ctx context.Context, o equality.Object) error {
	table := equality.Object{Kind: equality.Table, Database: o.Database, Name: o.Name}
	// A node with another definition could refuse the rows, or store them in other columns.
	found, _, err := c.Definitions(ctx)
	if err != nil || slices.Contains(found.Objects(), table) {
		return err
	}
	chunks := 0
	err = c.walk(ctx, table, false, func(r keyRange, byNode map[string]rowDifference) (bool, error) {
		for _, d := range byNode {
			if d.isInKeys {
				return false, errors.New("the nodes differ in its keys, or it has none")
			} else if d.isInOld && c.NewColumns != nil {
				return false, errors.New("the nodes also differ in columns that the statement has not changed")
			}
		}
		var a Answer
		var err error
		for range 10 { // a client may have a lock
			if a, err = c.ask(ctx, c.Reference, Request{Do: "rewrite", Objects: []equality.Object{table}, Range: r}); err == nil ||
				clock.Sleep(ctx, time.Second) != nil {
				break
			}
		}
		if chunks++; err == nil && !a.Is {
			err = errors.New("the table has triggers, a history, or values that cannot be written again")
		}
		return true, err
	})
	if err == nil && chunks > 0 {
		c.Say(fmt.Sprintf("all nodes now have %s as %s has them", o, c.Reference))
	}
	return err
}
