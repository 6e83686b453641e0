package equal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/cluster/state"
	"holdfast/internal/equality"
	"holdfast/internal/mariadb"
	"holdfast/internal/nodestate"
)

// Recheck compares the definitions, and all rows of those objects that are rows.
func (c Comparison) Recheck(ctx context.Context, objects []equality.Object) (Differences, map[string]equality.Pulse, error) {
	found, pulses, err := c.Definitions(ctx)
	var tables []equality.Object
	if err == nil && slices.ContainsFunc(objects, func(o equality.Object) bool { return o.Kind == equality.Rows }) {
		tables, err = c.Tables(ctx)
	}
	for _, table := range tables {
		if table.Kind = equality.Rows; err == nil && slices.Contains(objects, table) {
			err = c.Rows(ctx, table, found)
		}
	}
	return found, pulses, err
}

// RepairWithStatements gives all nodes the views, triggers, defaults and values of the reference, with replicated
// statements. It leaves alone what those cannot repair, and returns the differences that remain.
func (c Comparison) RepairWithStatements(ctx context.Context, found Differences, objects []equality.Object) (Differences, error) {
	checked := found.Objects()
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
		c.Say(fmt.Sprintf("all nodes now have %s as %s has it", o, c.Reference))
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
func (c Comparison) takeBackRefused(ctx context.Context, found Differences) (hasChanged bool, err error) {
	objects := slices.DeleteFunc(found.Objects(), func(o equality.Object) bool { return o.Kind != equality.View && o.Kind != equality.Trigger })
	for _, o := range objects {
		answers, _ := c.askAll(ctx, c.Nodes, Request{Do: "refused", Objects: []equality.Object{o}}) // then the difference is reported
		i := slices.IndexFunc(c.Nodes, func(node string) bool { return answers[node].Is })
		if i < 0 {
			continue
		}
		c.Reference = c.Nodes[i]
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
	isSame := func(string, string) bool { return true }
	if err != nil || slices.ContainsFunc(c.Nodes, func(node string) bool { return !maps.EqualFunc(answers[node].Values, reference, isSame) }) {
		return false, err
	}
	for column, value := range reference {
		if slices.ContainsFunc(c.Nodes, func(node string) bool { return answers[node].Values[column] != value }) {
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
		if slices.ContainsFunc(slices.Collect(maps.Values(byNode)), func(d rowDifference) bool { return d.isInKeys }) {
			return false, errors.New("the nodes differ in its keys, or it has none")
		}
		var a Answer
		var err error
		for range 10 { // a client may have a lock
			if a, err = c.ask(ctx, c.Reference, Request{Do: "rewrite", Objects: []equality.Object{table}, Range: r}); err == nil {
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

// Transfer replaces the data of one node, whose record must show that it differs. The agent keeps the old data, and takes
// a donor without such a record. It returns when all nodes are synced again.
func (c Comparison) Transfer(ctx context.Context, node string, cause equality.Record) error {
	if err := c.RequireAll(ctx, c.Nodes); err != nil {
		return err
	}
	if _, err := c.ask(ctx, node, Request{Do: "room"}); err != nil {
		return err
	}
	// The verdict needs some seconds to follow the last join.
	for waited := 0; c.WhyNoRestart() != ""; waited++ {
		if waited == 60 || sleep(ctx, time.Second) != nil {
			return fmt.Errorf("the server of %s cannot stop now: %s", node, c.WhyNoRestart())
		}
	}
	c.Say(node + " sets its data aside, and gets a state transfer")
	now := time.Now()
	// From here on, the node gets the transfer at its next start, also if this program ends.
	err := c.Pacemaker.SetPermanent(ctx,
		nodestate.Change{Node: node, Name: nodestate.Name(state.Galera, nodestate.Inconsistent), Value: now.UTC().Format("20060102T150405Z")})
	if err == nil {
		err = c.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: node, Name: nodestate.Repaired, Value: equality.FormatNotice(now, cause.Describe(node))})
	}
	if err == nil {
		err = c.Restart(ctx, node)
	}
	for err == nil {
		attributes, readError := c.Pacemaker.Permanent(ctx)
		isAside := readError == nil && attributes[node][nodestate.Name(state.Galera, nodestate.Inconsistent)] == ""
		if isAside && c.RequireAll(ctx, c.Nodes) == nil {
			return nil
		}
		err = sleep(ctx, time.Second)
	}
	return fmt.Errorf("the state transfer to %s has not ended; see pcs status: %w", node, err)
}

// RepairWithTransfers replaces the data of one node after another, and returns the differences that remain.
func (c Comparison) RepairWithTransfers(ctx context.Context, found Differences) (Differences, error) {
	for _, node := range slices.Sorted(maps.Keys(found)) {
		if err := c.Record(ctx, c.Nodes, c.Reference, found); err != nil {
			return found, err
		}
		if err := c.Transfer(ctx, node, equality.NewRecord(c.Reference, found[node])); err != nil {
			return found, err
		}
		left, _, err := c.Recheck(ctx, found.Objects())
		if err != nil {
			return found, err
		}
		if found = left; len(found[node]) > 0 {
			return found, fmt.Errorf("%s still differs after its state transfer; see whether wsrep_sst_donor names a node that differs", node)
		}
	}
	return found, nil
}

// requireRoom returns an error unless the file system of the data has room for them twice. Otherwise the agent would leave
// the server down.
func requireRoom(ctx context.Context, conn *mariadb.Conn) error {
	rows, err := conn.Query(ctx, "SELECT @@datadir UNION SELECT @@log_bin_basename")
	if err != nil {
		return err
	}
	needed := map[syscall.Fsid]int64{}
	for i, row := range rows {
		directory := filepath.Dir(row[0]) // datadir ends with a slash
		var system syscall.Statfs_t
		if row[0] == "" || i > 0 && strings.HasPrefix(row[0], rows[0][0]) {
			continue
		} else if err := syscall.Statfs(directory, &system); err != nil {
			return fmt.Errorf("read the free space of %s: %w", directory, err)
		}
		_ = filepath.Walk(directory+"/", func(path string, info fs.FileInfo, err error) error { // files come and go
			if err == nil && info.IsDir() && slices.Contains([]string{".sst", ".snapshot"}, filepath.Ext(path)) { // earlier copies
				return fs.SkipDir
			} else if err == nil {
				needed[system.Fsid] += info.Size()
			}
			return nil
		})
		if lacking := needed[system.Fsid]*11/10 - int64(system.Bavail)*system.Frsize; lacking > 0 {
			return fmt.Errorf("%s needs %d MB more to keep its old data beside the new ones; add space", directory, lacking>>20+1)
		}
	}
	return nil
}
