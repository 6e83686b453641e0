package equal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
)

// duty is what the holder may repair without an operator. It ends when the floating IP moves.
type duty struct {
	reference string
	objects   []equality.Object // in which DDL has made nodes differ from the reference, which has answered it
	untried   []equality.Object // those of them for which no statement was tried yet
	columns   map[equality.Object][]string
	strays    []equality.Object // new tables that may have another engine, and exist on one node
	since     time.Time         // of the last of these
	found     Differences       // at the last comparison
	next      time.Time         // of the next attempt at a transfer
	replaced  []string          // the nodes that have had a transfer
}

// explain adds the differences that DDL has caused to the duty, and returns the node that is right. Nothing says who is right
// about an older difference, so a repair must not overwrite it.
func (l *leader) explain(ctx context.Context, c Comparison, records map[string]equality.Record, f *finding, h *equality.History) (
	reference string, err error,
) {
	origin, hasOwn := h.Origin(f.pulses, c.Reference, slices.Collect(maps.Keys(f.found)))
	if len(f.found) > 0 && len(records) == 0 && origin != "" && origin != c.Reference {
		c.Reference = origin
		if f.found, _, err = c.Recheck(ctx, f.found.Objects()); err != nil {
			return "", err
		}
	}
	d := &l.duty
	if all := f.found.Objects(); d.reference != c.Reference || len(records) == 0 {
		*d = duty{reference: c.Reference, columns: map[equality.Object][]string{}}
	} else if len(c.Nodes) == len(h.Last.Nodes) {
		for _, o := range all { // a client has corrected the definition, but not the rows that were written under it
			if table := definitionOf(o); slices.Contains(d.objects, table) && !slices.Contains(all, table) {
				d.objects = append(d.objects, o)
			}
		}
		d.objects = slices.DeleteFunc(d.objects, func(o equality.Object) bool { return !slices.Contains(all, o) })
	}
	d.found = f.found
	for _, o := range d.objects { // the next statement of a migration can have come before the repair of the last one
		if table := definitionOf(o); origin == c.Reference && len(f.changed[table]) > 0 {
			d.columns[table], d.untried, d.since = append(d.columns[table], f.changed[table]...), append(d.untried, o), time.Now()
		}
	}
	fresh := slices.DeleteFunc(withoutRecorded(f.found.Objects(), records), func(o equality.Object) bool {
		return o.Kind == equality.Rows && !slices.Contains(f.computed, definitionOf(o))
	})
	if len(fresh) == 0 || !h.KnowsBegin() {
		return c.Reference, nil
	}
	answers, err := c.askAll(ctx, c.Nodes, Request{Do: "changed", At: l.sampled, Objects: fresh})
	if err != nil {
		return "", err
	}
	for _, o := range fresh {
		changers := slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool {
			return !slices.Contains(answers[node].Entries, entry{Object: o})
		})
		isOnlyOrigin := slices.Equal(changers, []string{origin})
		switch {
		case len(changers) == 0: // it is older than the DDL
		case origin == c.Reference && (!hasOwn || !isOnlyOrigin):
			d.objects, d.untried, d.since, d.replaced = append(d.objects, o), append(d.untried, o), time.Now(), nil
			d.columns[definitionOf(o)] = append(d.columns[definitionOf(o)], f.changed[definitionOf(o)]...)
		case o.Kind == equality.Table && len(changers) == 1:
			d.strays, d.since = append(d.strays, o), time.Now()
		}
	}
	return c.Reference, nil
}

// repair tries statements at once.
func (l *leader) repair(ctx context.Context, c Comparison, found Differences) (err error) {
	d, before := &l.duty, found.Objects()
	if d.untried = slices.DeleteFunc(d.untried, func(o equality.Object) bool { return !slices.Contains(before, o) }); len(d.untried) == 0 {
		return nil
	}
	c.NewColumns, d.untried = d.columns, slices.Compact(slices.SortedFunc(slices.Values(d.untried), equality.Compare))
	if found, err = c.RepairWithStatements(ctx, found, d.untried); err != nil {
		return err
	}
	for _, o := range found.Objects() { // the rows that have got a default
		if o.Kind == equality.Rows && slices.Contains(d.untried, definitionOf(o)) && len(d.columns[definitionOf(o)]) > 0 {
			d.objects = append(d.objects, o)
		}
	}
	d.found, d.untried, l.nextVote = found, nil, time.Now().Add(mixedRounds*time.Second)
	return c.Record(ctx, c.Nodes, c.Reference, found)
}

// repairLate replaces a table or a node, if the difference has lasted and the cluster is at rest. It begins one transfer, and
// decides anew after the comparison that follows the join.
func (l *leader) repairLate(ctx context.Context, h *equality.History) error {
	d, r := &l.duty, h.Last
	isAtRest := r.IsComplete(l.Name) && l.comparedView == r.Pulses[l.Name].View && !r.IsChanging && !r.IsAltering() &&
		!l.isRestarting.Load() && h.IsQuiet(l.Patience/6)
	if len(d.found) == 0 || !isAtRest || time.Since(d.since) < l.Patience || time.Now().Before(d.next) {
		return nil
	}
	c := Comparison{Cluster: l.Cluster, Nodes: r.Nodes, Reference: d.reference}
	if strays := d.strays; len(strays) > 0 {
		d.strays = nil
		return c.replicateStrays(ctx, strays)
	}
	// A transfer also replaces what no DDL explains.
	if slices.ContainsFunc(d.found.Objects(), func(o equality.Object) bool { return !slices.Contains(d.objects, o) }) {
		return nil
	}
	d.next = time.Now().Add(l.Patience / 6)
	found, _, err := c.Recheck(ctx, d.found.Objects()) // clients may have changed the rows
	if errors.Is(err, ErrChanging) {
		found = d.found
	} else if err != nil {
		return fmt.Errorf("compare the nodes: %w", err)
	}
	if len(found) == 0 || !slices.Equal(found.Objects(), d.found.Objects()) {
		d.found = found
		return c.Record(ctx, c.Nodes, c.Reference, found)
	}
	if err := l.beginTransfer(ctx, c, found); err != nil {
		d.next = time.Now().Add(l.Patience / 2)
		return fmt.Errorf("repair with a state transfer: %w", err)
	}
	return nil
}

func (l *leader) beginTransfer(ctx context.Context, c Comparison, found Differences) error {
	nodes := slices.Sorted(maps.Keys(found))
	node := nodes[max(0, slices.IndexFunc(nodes, func(node string) bool { return node != l.Name }))] // the duty ends with the holder
	attributes, err := l.Pacemaker.Permanent(ctx)
	switch r := l.past().Last; {
	case err != nil:
		return err
	case r.Holder != l.Name, r.IsChanging, slices.ContainsFunc(c.Nodes, func(n string) bool { return attributes[n][transferMark] != "" }):
		return errInterrupted
	case slices.Contains(l.duty.replaced, node):
		l.duty.objects = nil
		return fmt.Errorf("%s still differs after its state transfer; see whether wsrep_sst_donor names a node that differs", node)
	case equality.ReadNotice(attributes[node][nodestate.Repaired], time.Now(), transferPause) != "":
		l.duty.next = time.Now().Add(10 * l.Patience)
		l.Say(node + " has had a state transfer for a repair within a day; it waits for the next one, or for holdfast-cluster repair")
		return nil
	}
	if err := c.markForTransfer(ctx, node, found[node]); err != nil {
		return err
	}
	l.duty.replaced, l.comparedView = append(l.duty.replaced, node), 0
	l.isRestarting.Store(true)
	go func() { // the other nodes are compared meanwhile
		defer l.isRestarting.Store(false)
		if err := l.Restart(ctx, node); err != nil && ctx.Err() == nil {
			l.Say(fmt.Sprintf("%s gets its state transfer at its next start, because it could not be restarted: %v", node, err))
		}
	}()
	return nil
}

// replicateStrays gives all nodes those tables of another engine that only one node has, as after CREATE TABLE ... SELECT.
func (c Comparison) replicateStrays(ctx context.Context, tables []equality.Object) error {
	for _, o := range tables {
		r := Request{Do: "reread", Objects: []equality.Object{o}}
		answers, err := c.askAll(ctx, c.Nodes, r)
		owners := slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool { return len(answers[node].Entries) == 0 })
		var a Answer
		if r.Do = "replicate"; err == nil && len(owners) == 1 && answers[owners[0]].Entries[0].Digest == otherEngine {
			if err = c.endVote(ctx, c.Nodes, nil); err == nil {
				a, err = c.ask(ctx, owners[0], r)
			}
		}
		if err != nil {
			return fmt.Errorf("give all nodes %s: %w", o, err)
		} else if a.Is {
			c.Say(fmt.Sprintf("all nodes now have %s of %s, as an InnoDB table", o, owners[0]))
		}
	}
	return nil
}
