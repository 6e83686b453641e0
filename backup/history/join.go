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

	"holdfast/backup/catalog"
	"holdfast/backup/shortfall"
	"holdfast/internal/system/binlog"
)

// Join writes the transactions that lead from a backup to a target into a directory, which it empties first. It
// returns the errors of [catalog.Catalog.Route], also for a gap that is found only in the files. keys are for encrypted logs.
func Join(ctx context.Context, s Store, c catalog.Catalog, base catalog.Backup, target catalog.Target, directory string, keys ...[]byte) (
	Result, error,
) {
	c = c.Usable(base)
	var ignored []string
	for { // each repetition has fewer transactions in its catalog
		route, err := c.Route(base, target)
		if err == nil {
			err = errors.Join(os.RemoveAll(directory), os.MkdirAll(directory, 0o700))
		}
		if err != nil {
			return Result{}, err
		}
		j := joiner{store: s, catalog: c, base: base, target: target, output: output{directory: directory}, result: WithoutLogs(base, route)}
		j.keys, j.result.remarks = keys, slices.Clone(ignored)
		err = j.run(ctx, route.Segments)
		d, k := defect{}, conflict{}
		switch {
		case errors.As(err, &d):
			c = c.Cut(d.logs, d.end, d.from, d.first, d.problem)
			ignored = append(ignored, fmt.Sprintf("note: on %s, %s", d.logs.Node, d.problem))
		case errors.As(err, &k):
			c = c.Reject(k.logs, k.seqno, k.Error())
			ignored = append(ignored, fmt.Sprintf("note: on %s, %s; they are not used", k.logs.Node, k))
		default:
			return j.result, err
		}
	}
}

// maxDrift is how many numbers two nodes may drift apart at one start of their servers.
const maxDrift = 100

// appendRecent appends a transaction to a list, and forgets those that are more than maxDrift before it.
func appendRecent(list []binlog.Transaction, t binlog.Transaction) []binlog.Transaction {
	return append(list[max(0, len(list)-maxDrift):], t)
}

// joiner is one attempt to follow a route.
type joiner struct {
	store   Store
	keys    [][]byte
	catalog catalog.Catalog
	base    catalog.Backup
	target  catalog.Target

	sources  []*source            // all that were opened
	recent   []binlog.Transaction // the last DDL that was written since a transaction with a seqno
	borrowed []binlog.Transaction // the last ones that were written, if they are from the logs of other nodes
	output   output
	result   Result
}

// run writes the transactions of the segments.
func (j *joiner) run(ctx context.Context, segments []catalog.Segment) (err error) {
	for i, segment := range segments {
		var hasEnded bool
		if hasEnded, err = j.copySegment(ctx, segment, i == len(segments)-1); hasEnded || err != nil {
			break
		}
	}
	err = cmp.Or(err, j.output.close())
	for _, s := range j.sources {
		s.closeFile()
		err = cmp.Or(err, os.RemoveAll(s.directory))
	}
	j.result.Files, j.result.origins = j.output.paths, j.output.origins
	return err
}

// copySegment writes the transactions of a segment. It returns true if it has reached the time of the target.
func (j *joiner) copySegment(ctx context.Context, segment catalog.Segment, isLast bool) (bool, error) {
	if segment.IsUnconfirmed {
		j.result.doubts = append(j.result.doubts, shortfall.Shortfall{
			Problem: fmt.Sprintf("the binary logs of %s begin anew after %s, as after a state transfer, and the store has no other logs "+
				"that confirm that no transaction is missing there", segment.Logs.Node, segment.Logs.From),
			Remedy: archiveRemedy,
		})
	}
	if to := j.target.To; isLast && !to.GTID.IsZero() && to.Last.Seqno == 0 && j.target.Node != segment.Logs.Node {
		j.result.doubts = append(j.result.doubts, shortfall.Shortfall{
			Problem: fmt.Sprintf("the GTID of --before is read in the binary logs of %s, because those of %s in the store do not lead to it, "+
				"and nodes can count differently", segment.Logs.Node, j.target.Node),
			Remedy: fmt.Sprintf("if the GTID is from %s, write: --before %[1]s:%s", segment.Logs.Node, to.GTID.Next()),
		})
	}
	main, err := j.open(ctx, segment.Logs, segment.From)
	if err != nil {
		return false, err
	}
	// at is the end of the written transactions, in the numbers of main.
	at := catalog.Cursor{GTID: segment.Logs.To}
	if at.GTID.Seqno, err = main.seek(ctx, segment.From); err != nil {
		return false, err
	}
	// The holes at the end of the logs before may have been filled from these logs.
	skipped, err := main.skip(ctx, j.borrowed)
	if at.GTID.Seqno = max(at.GTID.Seqno, skipped); err != nil {
		return false, err
	}
	if at.Last = main.read.Last; j.result.Count == 0 && main.read.GTID.Seqno > max(segment.To.Limit(at.Last), segment.Logs.From.Seqno) {
		return false, j.base.TooLateError(segment.To.GTID)
	}
	for {
		next, err := j.findNext(ctx, main, at, segment.To)
		if err != nil {
			return false, err
		}
		isBeyond := next.source == nil || !segment.To.IsAfter(next.position, at.Last)
		if next.source != nil && next.source != main && segment.To.Last.Seqno > 0 { // its own numbers are exact
			isBeyond = !segment.To.IsAfter(next.Position(), next.source.read.Last)
		}
		if j.result.count(at.GTID.Seqno, next, segment.To.Limit(at.Last)); isBeyond || j.isTooLate(next) {
			if next.source != nil && (isLast || !isBeyond) && j.target.To.Last.Seqno == 0 {
				err = j.result.stopBefore(ctx, next)
			}
			return !isBeyond, err
		}
		if err := j.output.write(next.source, next.Transaction); err != nil {
			return false, err
		}
		j.result.End = next.source.reader.PlaceAfter(next.Transaction)
		next.source.advance()
		if at.GTID.Seqno = next.position.Number; next.Seqno > 0 {
			at.Last, j.recent = next.position, nil
		} else if next.IsDDL {
			j.recent = appendRecent(j.recent, next.Transaction)
		}
		if j.borrowed = appendRecent(j.borrowed, next.Transaction); next.source == main {
			j.borrowed = j.borrowed[:0]
		}
		j.result.add(next, next.source != main)
	}
}

// isTooLate reports whether a transaction is of the time of the target, or later. A client can set the time of
// its transactions, so a time long after the archive was made says nothing.
func (j *joiner) isTooLate(c candidate) bool {
	archived := c.source.logs.Archived
	return !j.target.Before.IsZero() && !c.Time.Before(j.target.Before) && (archived.IsZero() || c.Time.Before(archived.Add(time.Hour)))
}

// open returns the source of an archive, at a cursor or before it.
func (j *joiner) open(ctx context.Context, l catalog.Logs, c catalog.Cursor) (*source, error) {
	if i := slices.IndexFunc(j.sources, func(s *source) bool { return s.logs == l }); i >= 0 {
		return j.sources[i], nil
	}
	s := &source{logs: l, store: j.store, directory: filepath.Join(j.output.directory, fmt.Sprint("archive", len(j.sources))), check: j.checkHistory}
	s.keys, j.sources = j.keys, append(j.sources, s)
	at := j.base.Begun
	if j.result.Last.Time.After(at) {
		at = j.result.Last.Time
	}
	return s, s.open(ctx, c, at)
}

// conflict means that an archive has another history than the backup, or than a newer archive.
type conflict struct {
	logs    catalog.Logs
	seqno   int64
	witness string
}

func (k conflict) Error() string {
	return fmt.Sprintf("the binary logs have another transaction with Galera's seqno %d than %s, as after a forced bootstrap", k.seqno, k.witness)
}

// checkHistory returns a conflict if a transaction that was written after a start of the server has a seqno that the
// cluster had passed before this start, or if the logs go on there without the last transaction of the backup.
func (j *joiner) checkHistory(s *source, t binlog.Transaction, started time.Time) error {
	lacksBackup := s.read.Last.Seqno > 0 && s.read.Last.Seqno < j.base.Last.Seqno
	if (t.Seqno <= j.base.Seqno || lacksBackup) && !j.base.Time.IsZero() && j.base.Time.Before(started) {
		return conflict{logs: s.logs, seqno: t.Seqno, witness: "the backup " + j.base.ID}
	}
	for _, l := range slices.Backward(j.catalog.Logs) {
		had := l.Archived // a running server can log Last after Time
		if l.Applied.Seqno == 0 {
			had = l.Time
		}
		if t.Seqno <= l.Last.Seqno && !had.IsZero() && had.Before(started) && l != s.logs {
			return conflict{logs: l, seqno: t.Seqno, witness: "the later ones of " + s.logs.Node}
		}
	}
	return nil
}
