package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/base/atomicfile"
	"holdfast/internal/rules/equality"
)

// leader switches the vote, compares and repairs.
type leader struct {
	*Service
	nextVote, nextComparison time.Time
	sampled                  time.Time // the tables that have changed after this time need a sample
	view                     int64     // in which the rows of the records were last compared
	rechecked                time.Time
	comparedView             int64 // in which all nodes were last compared
	announced                bool  // ComparedFile exists
	duty                     duty
	isRestarting             atomic.Bool
}

func (l *leader) step(ctx context.Context) error {
	h := l.past()
	nodes := h.Last.Comparable(l.Name)
	isLeading := h.Last.Holder == l.Name && len(nodes) >= 2
	if l.announced && (!isLeading || h.Last.IsChanging) {
		l.announced = os.Remove(l.ComparedFile) != nil
	}
	if h.Last.Holder != l.Name { // clients may write to a node that differs, and then no node is right
		l.duty, l.comparedView = duty{}, 0
	}
	if !isLeading {
		l.sampled = time.Now().Add(-retryPause) // the holder may be lost before it has compared
		return nil
	}
	if hasSwitched, err := l.switchVote(ctx, h, nodes); hasSwitched || err != nil {
		return err
	}
	if time.Now().Before(l.nextComparison) {
		return nil
	} else if !h.IsComparisonDue() {
		return l.repairLate(ctx, h)
	}
	began := time.Now()
	err := l.compare(ctx, h, nodes)
	// Comparisons take a small part of the time, also if DDL never ends.
	if l.nextComparison = time.Now().Add(min(5*time.Since(began), 10*time.Second)); err == nil {
		return nil
	} else if !isPassing(err) {
		l.nextComparison = time.Now().Add(retryPause / 6)
	}
	return fmt.Errorf("compare the nodes: %w", err)
}

// switchVote begins the vote only after a comparison, because a majority that differs would expel the node that is right.
func (l *leader) switchVote(ctx context.Context, h *equality.History, nodes []string) (hasSwitched bool, err error) {
	state := "on"
	switch {
	case time.Now().Before(l.nextVote):
		return false, nil
	case h.MustEndVote(l.Name):
		state, err = "off", l.endVote(ctx, h.Last.Nodes, h.DesyncedWithoutDDL())
	case h.CanBeginVote(l.Name) && l.comparedView == h.Last.Pulses[l.Name].View && !h.IsComparisonDue():
		// A client often repeats DDL that has failed. If it does so while the servers switch, it costs a node.
		log, _ := l.Node.ReadLog(ctx) // without the log, only that risk remains
		if age := time.Since(equality.LastFailure(log)); age >= 0 && age < l.Patience/2 {
			l.nextVote = time.Now().Add(l.Patience/2 - age)
			return false, nil
		}
		err = l.beginVote(ctx, nodes)
	default:
		return false, nil
	}
	if l.nextVote = time.Now().Add(mixedRounds * time.Second); err == nil {
		return true, nil
	} else if !isPassing(err) {
		l.nextVote = time.Now().Add(retryPause)
	}
	return false, fmt.Errorf("switch the vote on DDL %s: %w", state, err)
}

func (l *leader) compare(ctx context.Context, h *equality.History, nodes []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l.lock.Lock()
	l.cancel = cancel
	l.lock.Unlock()
	records, err := l.Records(ctx)
	if err != nil {
		return err
	}
	c := Comparison{Cluster: l.Cluster, Nodes: nodes, Reference: equality.Reference(l.Name, nodes, records)}
	isAll := len(nodes) == len(h.Last.Nodes)
	if records[c.Reference].Count > 0 && !isAll { // these nodes may be alike, but the one that is right is missing
		l.conclude(h)
		return nil
	}
	f, err := l.find(ctx, c, records, h)
	if err != nil {
		return err
	}
	if c.Reference, err = l.explain(ctx, c, records, &f, h); err != nil {
		return err
	}
	if err := c.Record(ctx, nodes, c.Reference, f.found); err != nil {
		return err
	}
	l.conclude(h)
	if l.sampled = f.sampled; isAll {
		l.comparedView = f.pulses[l.Name].View
	}
	if len(f.found) > 0 { // the pulses do not have the records yet
		l.nextVote = time.Now().Add(mixedRounds * time.Second)
	}
	if err := l.repair(ctx, c, f.found); err != nil {
		return err
	}
	l.announced = true
	return atomicfile.ReplaceWithoutSync(l.ComparedFile, fmt.Append(nil, f.pulses[l.Name].Statements), 0o644)
}

func (l *leader) conclude(h *equality.History) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.history.Compared(h)
}

// finding is the result of one comparison.
type finding struct {
	found    Differences
	pulses   map[string]equality.Pulse
	computed []equality.Object            // the tables whose rows differ in new columns
	changed  map[equality.Object][]string // all tables that have changed, with their new columns
	sampled  time.Time
}

// withoutRecorded returns the objects that no record has, or may have.
func withoutRecorded(objects []equality.Object, records map[string]equality.Record) []equality.Object {
	for _, r := range records {
		objects = slices.DeleteFunc(objects, func(o equality.Object) bool {
			return slices.Contains(r.Objects, o) || r.Count > len(r.Objects)
		})
	}
	return objects
}

// find compares the definitions, and samples of the tables that may have been altered.
func (l *leader) find(ctx context.Context, c Comparison, records map[string]equality.Record, h *equality.History) (f finding, err error) {
	if f.found, f.pulses, err = c.Definitions(ctx); err != nil {
		return f, err
	}
	if hasChanged, err := c.takeBackRefused(ctx, withoutRecorded(f.found.Objects(), records)); err != nil || hasChanged {
		return f, cmp.Or(err, errInterrupted)
	}
	f.changed = l.Node.catalog.changedTables(l.sampled)
	c.NewColumns = f.changed
	changed := slices.SortedFunc(maps.Keys(f.changed), equality.Compare)
	var suspects []equality.Object
	if f.sampled = time.Now(); h.MayHaveAltered(l.Name, f.pulses[l.Name]) {
		if suspects, err = c.suspectSamples(ctx, changed); err != nil {
			return f, err
		}
	}
	for _, o := range suspects {
		if isInNew, err := c.rows(ctx, o, true, f.found); isInNew {
			f.computed = append(f.computed, o)
		} else if err != nil && !errors.Is(err, ErrChanging) {
			return f, err
		}
	}
	c.NewColumns = nil
	if l.comparedView == f.pulses[l.Name].View { // else a transfer may have replaced the rows, too
		var tables []equality.Object
		for _, node := range c.Nodes {
			tables = append(tables, records[node].Objects...)
		}
		tables = slices.DeleteFunc(tables, func(o equality.Object) bool { return o.Kind != equality.Table })
		if err := c.addRows(ctx, tables, f.found); err != nil && !errors.Is(err, ErrChanging) {
			return f, err
		}
	}
	return f, l.addKnownRows(ctx, c, records, f, changed, len(c.Nodes) == len(h.Last.Nodes))
}

// addKnownRows adds the rows in the records. They can be many, so it compares them again only after a change of
// their table, and if all nodes are there: after a join, and after an hour.
func (l *leader) addKnownRows(ctx context.Context, c Comparison, records map[string]equality.Record, f finding, changed []equality.Object,
	isAll bool,
) error {
	known, found, view := Differences{}, f.found, f.pulses[l.Name].View
	for node, r := range records {
		known[node] = slices.DeleteFunc(slices.Clone(r.Objects), func(o equality.Object) bool { return o.Kind != equality.Rows })
	}
	if len(known.Objects()) == 0 {
		return nil
	}
	tables, err := c.Tables(ctx)
	isDue := isAll && (view != l.view || time.Since(l.rechecked) > time.Hour)
	for _, o := range known.Objects() {
		table := equality.Object{Kind: equality.Table, Database: o.Database, Name: o.Name}
		if err != nil || !slices.Contains(tables, table) {
			continue
		}
		if isDue || slices.Contains(changed, table) {
			if err = c.Rows(ctx, o, found); !errors.Is(err, ErrChanging) {
				continue
			}
			err = nil
		}
		for _, node := range c.Nodes {
			if slices.Contains(known[node], o) && node != c.Reference && !slices.Contains(found[node], o) {
				found[node] = append(found[node], o)
			}
		}
	}
	if err == nil && isDue {
		l.view, l.rechecked = view, time.Now()
	}
	return err
}
