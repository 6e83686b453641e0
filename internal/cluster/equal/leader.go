package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/equality"
)

// leader begins the vote, compares and repairs.
type leader struct {
	*Service
	nextVote, nextComparison time.Time
	sampled                  time.Time // the tables that have changed after this time need a sample
	view                     int64     // in which the rows of the records were last compared
	rechecked                time.Time
}

func (l *leader) step(ctx context.Context) error {
	h := l.past()
	nodes := h.Last.Comparable(l.Name)
	if h.Last.Holder != l.Name || len(nodes) < 2 {
		l.sampled = time.Now().Add(-retryPause) // the holder may be lost before it has compared
		return nil
	}
	if h.CanBeginVote(l.Name) && time.Now().After(l.nextVote) {
		err := l.beginVote(ctx, nodes)
		if l.nextVote = time.Now().Add(mixedRounds * time.Second); err == nil {
			l.Say("the vote on DDL is on")
			return nil
		} else if !isPassing(err) {
			l.nextVote = time.Now().Add(retryPause)
		}
		return fmt.Errorf("begin the vote on DDL: %w", err)
	}
	if !h.IsComparisonDue() || time.Now().Before(l.nextComparison) {
		return nil
	}
	if err := l.compare(ctx, h, nodes); err != nil {
		if !isPassing(err) {
			l.nextComparison = time.Now().Add(retryPause / 6)
		}
		return fmt.Errorf("compare the nodes: %w", err)
	}
	return nil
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
	c, began := Comparison{l.Cluster, nodes, equality.Reference(l.Name, nodes, records)}, time.Now()
	f, err := l.find(ctx, c, records, h)
	if err != nil {
		return err
	}
	found, origin := f.found, h.Origin(f.pulses)
	if len(found) > 0 && len(records) == 0 && origin != "" && origin != c.Reference { // the node that has answered the client is right
		c.Reference = origin
		if found, _, err = c.Recheck(ctx, found.Objects()); err != nil {
			return err
		}
	}
	if err := c.Record(ctx, nodes, c.Reference, found); err != nil {
		return err
	}
	l.lock.Lock()
	l.history.Compared(h.Last.Time)
	l.lock.Unlock()
	// Comparisons take a small part of the time, also if DDL never ends.
	l.sampled, l.nextComparison = f.sampled, time.Now().Add(min(5*time.Since(began), 10*time.Second))
	// Nothing says who is right about an older difference, and a repair must not overwrite it.
	if len(found) == 0 || origin != c.Reference {
		return nil
	}
	fresh := slices.DeleteFunc(found.Objects(), func(o equality.Object) bool {
		return o.Kind == equality.Rows && !slices.Contains(f.computed, o) || slices.ContainsFunc(slices.Collect(maps.Values(records)), func(r equality.Record) bool {
			return slices.Contains(r.Objects, o) || r.Count > len(r.Objects)
		})
	})
	if len(fresh) == 0 {
		return nil
	}
	if found, err = c.RepairWithStatements(ctx, found, fresh); err != nil {
		return err
	}
	return c.Record(ctx, nodes, c.Reference, found)
}

// finding is the result of one comparison.
type finding struct {
	found    Differences
	pulses   map[string]equality.Pulse
	computed []equality.Object // the rows that differ as they do after a statement that has computed values
	sampled  time.Time
}

// find compares the definitions, and samples of the tables that may have been altered.
func (l *leader) find(ctx context.Context, c Comparison, records map[string]equality.Record, h *equality.History) (f finding, err error) {
	if f.found, f.pulses, err = c.Definitions(ctx); err != nil {
		return f, err
	}
	if hasChanged, err := c.takeBackRefused(ctx, f.found); err != nil || hasChanged {
		return f, cmp.Or(err, errInterrupted)
	}
	changed := l.Node.catalog.changedTables(l.sampled)
	var suspects []equality.Object
	if f.sampled = time.Now(); h.MayHaveAltered(l.Name, f.pulses[l.Name]) {
		if suspects, err = c.suspectSamples(ctx, changed); err != nil {
			return f, err
		}
	}
	for _, o := range suspects {
		isMost, err := c.rows(ctx, o, true, f.found)
		if o.Kind = equality.Rows; isMost {
			f.computed = append(f.computed, o)
		} else if err != nil && !errors.Is(err, ErrChanging) {
			return f, err
		}
	}
	return f, l.addKnownRows(ctx, c, records, f, changed)
}

// addKnownRows adds the rows in the records. They can be many, so it compares them again only after a join, after a change of
// their table, and after an hour.
func (l *leader) addKnownRows(ctx context.Context, c Comparison, records map[string]equality.Record, f finding, changed []equality.Object) error {
	known, found, view := Differences{}, f.found, f.pulses[l.Name].View
	for node, r := range records {
		known[node] = slices.DeleteFunc(slices.Clone(r.Objects), func(o equality.Object) bool { return o.Kind != equality.Rows })
	}
	if len(known.Objects()) == 0 {
		return nil
	}
	tables, err := c.Tables(ctx)
	isDue := view != l.view || time.Since(l.rechecked) > time.Hour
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
