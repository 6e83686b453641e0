package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/catalog"
)

// Join writes the transactions that lead from a backup to a target into a directory, which it empties first. It
// returns the errors of [catalog.Catalog.Route], also for a gap that is found only in the files.
func Join(ctx context.Context, s Store, c catalog.Catalog, base catalog.Backup, target catalog.Target, directory string) (Result, error) {
	c = c.Of(base.Cluster)
	var ignored []string
	for { // each repetition has fewer transactions in its catalog
		route, err := c.Route(base, target)
		if err == nil {
			err = errors.Join(os.RemoveAll(directory), os.MkdirAll(directory, 0o700))
		}
		if err != nil {
			return Result{}, err
		}
		j := joiner{store: s, catalog: c, base: base, route: route, before: target.Before, output: output{directory: directory}}
		j.result = WithoutLogs(base, route)
		j.result.ignored = ignored
		err = j.run(ctx)
		d, k := defect{}, conflict{}
		switch {
		case errors.As(err, &d):
			c = j.catalog.Cut(d.logs, d.after, d.upTo, d.problem)
			ignored = append(ignored, fmt.Sprintf("note: on %s, %s", d.logs.Node, d.problem))
		case errors.As(err, &k):
			c = j.catalog.Reject(k.logs, k.number, k.Error())
			ignored = append(ignored, fmt.Sprintf("note: on %s, %s; they are not used", k.logs.Node, k))
		default:
			return j.result, err
		}
	}
}

// conflict means that an archive has another history than a newer archive or a backup.
type conflict struct {
	logs    catalog.Logs
	number  uint64
	witness string
}

func (k conflict) Error() string {
	return fmt.Sprintf("the binary logs have another transaction with the number %d than %s, as after a vote or a forced bootstrap", k.number, k.witness)
}

// joiner is one attempt to follow a route.
type joiner struct {
	store   Store
	catalog catalog.Catalog
	base    catalog.Backup
	route   catalog.Route
	before  time.Time

	sources []*source // all that were opened
	output  output
	result  Result
}

// run writes the transactions of the route.
func (j *joiner) run(ctx context.Context) (err error) {
	for _, segment := range j.route.Segments {
		var hasEnded bool
		if hasEnded, err = j.copySegment(ctx, segment); hasEnded || err != nil {
			break
		}
	}
	err = cmp.Or(err, j.output.close())
	for _, s := range j.sources {
		s.closeFile()
		err = cmp.Or(err, os.RemoveAll(s.directory))
	}
	j.result.Files = j.output.paths
	return err
}

// copySegment writes the transactions of a segment. It returns true if it has reached the time of the target.
func (j *joiner) copySegment(ctx context.Context, segment catalog.Segment) (bool, error) {
	j.result.isOld = j.result.isOld || !segment.Logs.HasPositions
	position := segment.From
	main, err := j.open(ctx, segment.Logs, position)
	if err != nil {
		return false, err
	}
	for wasBorrowed := false; position.Seqno < segment.To.Seqno; {
		next, ok, err := main.after(ctx, position, j.check)
		if err != nil {
			return false, err
		}
		if !ok {
			next = binlog.Transaction{GTID: segment.To.Next()}
		}
		from, checkedUpTo := main, uint64(0)
		// After a borrowed transaction, the logs must agree again. Otherwise they only count differently.
		if next.GTID.Seqno > position.Seqno+1 || wasBorrowed {
			if from, next, checkedUpTo, err = j.fill(ctx, main, next, position); err != nil {
				return false, err
			}
		}
		end := min(next.GTID.Seqno-1, segment.To.Seqno)
		checked := min(end, max(checkedUpTo, position.Seqno)) - position.Seqno
		j.result.holes, j.result.unchecked = j.result.holes+checked, j.result.unchecked+end-position.Seqno-checked
		if next.GTID.Seqno > segment.To.Seqno {
			break
		}
		if j.isTooLate(next, from.logs) {
			return true, nil
		}
		if position, wasBorrowed = next.GTID, from != main; wasBorrowed {
			j.result.borrowed[from.logs.Node]++
		}
		if err := j.write(from, next); err != nil {
			return false, err
		}
	}
	return false, nil
}

// isTooLate reports whether a transaction is of the time of the target, or later. A client can set the time of
// its transactions, so a time long after the archive was made says nothing.
func (j *joiner) isTooLate(t binlog.Transaction, l catalog.Logs) bool {
	isPlausible := l.Archived.IsZero() || t.Time.Before(l.Archived.Add(time.Hour))
	return !j.before.IsZero() && !t.Time.Before(j.before) && isPlausible
}

// write appends a transaction to the result. If the backup has it already, the backup has all earlier ones,
// too: the node of the backup has not logged them.
func (j *joiner) write(from *source, t binlog.Transaction) error {
	j.result.Last = t
	if t.Seqno > 0 && t.Seqno <= j.base.Seqno {
		j.result.Count = 0
		return j.output.discard()
	}
	j.result.Count++
	return j.output.write(from.reader, t)
}

// fill returns the first transaction after a position in the logs of any node, and its source. next is that of
// main. The logs of another node were searched up to the number checkedUpTo.
func (j *joiner) fill(ctx context.Context, main *source, next binlog.Transaction, position catalog.GTID) (from *source, first binlog.Transaction, checkedUpTo uint64, err error) {
	from, first = main, next
	for _, l := range j.catalog.OtherLogs(main.logs.Node, position) {
		other, err := j.open(ctx, l, position)
		if err != nil {
			return nil, first, 0, err
		}
		t, ok, err := other.after(ctx, position, j.check)
		if err != nil {
			return nil, first, 0, err
		}
		if checkedUpTo = max(checkedUpTo, l.To.Seqno); !ok {
			continue
		}
		if areInConflict(t, next) || areInConflict(t, j.result.Last) {
			older, newer := l, main.logs
			if newer.Time.Before(older.Time) {
				older, newer = newer, older
			}
			return nil, first, 0, conflict{logs: older, number: min(t.GTID.Seqno, older.To.Seqno), witness: "the logs of " + newer.Node}
		}
		if t.GTID.Seqno < first.GTID.Seqno {
			from, first = other, t
		}
	}
	return from, first, checkedUpTo, nil
}

// areInConflict reports whether two transactions cannot be of the same history. A change of a sequence has no
// seqno and is no DDL, and healthy nodes log it under different numbers.
func areInConflict(a, b binlog.Transaction) bool {
	order := cmp.Compare(a.GTID.Seqno, b.GTID.Seqno)
	if a.Seqno > 0 && b.Seqno > 0 {
		return cmp.Compare(a.Seqno, b.Seqno) != order
	}
	return order == 0 && (a.IsDDL && b.Seqno > 0 || b.IsDDL && a.Seqno > 0)
}

// open returns the source of an archive, at a position or before it.
func (j *joiner) open(ctx context.Context, l catalog.Logs, position catalog.GTID) (*source, error) {
	if i := slices.IndexFunc(j.sources, func(s *source) bool { return s.logs == l }); i >= 0 {
		return j.sources[i], nil
	}
	directory := filepath.Join(j.output.directory, fmt.Sprint("archive", len(j.sources)))
	s := &source{logs: l, store: j.store, directory: directory, bounds: newBounds(j.catalog, j.base), last: position}
	j.sources = append(j.sources, s)
	at := j.base.Begun
	if j.result.Last.Time.After(at) {
		at = j.result.Last.Time
	}
	return s, s.open(ctx, at)
}

// check compares a transaction of a source with the recorded positions. It returns a conflict if an archive
// that the result depends on must not be used, and removes other such archives from the catalog.
func (j *joiner) check(s *source, t binlog.Transaction) error {
	if t.Seqno == 0 || t.GTID.Seqno > s.logs.To.Seqno {
		return nil
	}
	for _, b := range s.bounds.check(catalog.Position{Number: t.GTID.Seqno, Seqno: t.Seqno}) {
		if b.time.After(s.logs.Time) || b.logs == s.logs {
			return conflict{logs: s.logs, number: t.GTID.Seqno, witness: b.owner}
		}
		if !slices.Contains(j.catalog.Logs, b.logs) {
			continue
		}
		k := conflict{logs: b.logs, number: b.logs.To.Seqno, witness: "the logs of " + s.logs.Node}
		isUsed := func(l catalog.Logs) bool { return l.Node == b.logs.Node && !l.Archived.After(b.logs.Archived) }
		if slices.ContainsFunc(j.sources, func(s *source) bool { return isUsed(s.logs) }) ||
			slices.ContainsFunc(j.route.Segments, func(s catalog.Segment) bool { return isUsed(s.Logs) }) {
			return k
		}
		j.catalog = j.catalog.Reject(k.logs, k.number, k.Error())
	}
	return nil
}
