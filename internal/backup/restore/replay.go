package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/scratch"
	"holdfast/internal/program"
)

// replay applies binary logs from the store to the restored data of b. It stops before the first
// transaction that was written at endTime or later; the zero time is no limit. It returns the last
// transaction that the data contain afterwards, which is that of the backup if there are no later
// ones.
func (h Restorer) replay(ctx context.Context, s *scratch.Server, b catalog.Backup, segments []catalog.Segment, endTime time.Time) (last binlog.Event, err error) {
	last.GTID = b.GTID
	if len(segments) == 0 {
		return last, nil
	}
	err = s.Pipe(ctx, program.Program{Command: s.Command("--max-allowed-packet=1G")}, func(statements io.Writer) error {
		// The server runs without accounts, and would refuse CREATE USER. FLUSH PRIVILEGES loads
		// them, and this connection keeps all its rights. Another one would need a password then,
		// so the server is restarted.
		_, err := io.WriteString(statements, "FLUSH PRIVILEGES;\n")
		for _, segment := range segments {
			if err == nil && last.GTID.Seqno >= segment.From.Seqno { // else the time came first
				last, err = h.printSegment(ctx, b, segment, endTime, statements)
			}
		}
		return err
	})
	if err != nil {
		return last, fmt.Errorf("replay the binary logs: %w", err)
	}
	return last, s.Restart(ctx)
}

// printSegment writes the statements of a segment to output, and returns the last transaction. It
// stops before the first transaction that was written at endTime or later. b is the backup to
// which the statements will be applied. If a binary log cannot be read, the error names the options
// with which the transactions before it can be restored.
func (h Restorer) printSegment(ctx context.Context, b catalog.Backup, segment catalog.Segment, endTime time.Time, output io.Writer) (binlog.Event, error) {
	files, err := h.loadLogs(ctx, b, segment)
	if err != nil {
		return binlog.Event{GTID: segment.From}, err
	}
	h.Printf("replaying the transactions of %s from %s", segment.Logs.Node, segment.From)
	last, err := h.printLogs(ctx, files, segment, endTime, output)
	if err != nil && ctx.Err() == nil {
		next := last.GTID
		next.Seqno++
		err = fmt.Errorf("only the transactions until %s can be restored, with the options --backup %s --before %s: %w", last, b.ID, next, err)
	}
	return last, cmp.Or(err, os.RemoveAll(h.Directory(node.LogsDirectory)))
}

// printLogs writes the statements of a segment to output, and returns the last transaction. files are
// the paths of its binary logs. It stops before the first transaction written at endTime or later.
func (h Restorer) printLogs(ctx context.Context, files []string, segment catalog.Segment, endTime time.Time, output io.Writer) (binlog.Event, error) {
	last := binlog.Event{GTID: segment.From}
	for _, file := range files {
		p, err := binlog.ReadPart(ctx, file, binlog.Part{Domain: segment.To.Domain, After: last.GTID, UpTo: segment.To, Before: endTime})
		if err != nil {
			return last, err
		}
		if p.From.Seqno > last.GTID.Seqno {
			return last, fmt.Errorf("the binary logs of %s have no transactions between %s and %s", segment.Logs.Node, last.GTID, p.From)
		}
		if p.Last.GTID.Seqno > last.GTID.Seqno { // else the file has no complete transaction for the replay
			if _, err := h.Run(ctx, program.Program{Command: p.Command(file), Stdout: output}); err != nil {
				return last, err
			}
			last = p.Last
		}
		if p.End > 0 || last.GTID.Seqno == segment.To.Seqno {
			return last, nil
		}
	}
	return last, fmt.Errorf("the binary logs of %s end at %s, before %s", segment.Logs.Node, last.GTID, segment.To)
}

// loadLogs loads the binary logs of a segment from the store, and returns their paths.
func (h Restorer) loadLogs(ctx context.Context, b catalog.Backup, segment catalog.Segment) ([]string, error) {
	all, err := h.Store.ListFiles(ctx, segment.Logs.Snapshot)
	if err != nil {
		return nil, err
	}
	// Files that ended before the backup are not needed, unless the clocks of the nodes differ.
	for since := b.Time.Add(-time.Hour); ; since = (time.Time{}) {
		var needed []string
		for _, f := range all {
			if f.Modified.After(since) {
				needed = append(needed, f.Name)
			}
		}
		directory := h.Directory(node.LogsDirectory)
		if err := errors.Join(os.RemoveAll(directory), h.Store.Load(ctx, segment.Logs.Snapshot, directory, needed...)); err != nil {
			return nil, err
		}
		files, err := binlog.List(directory)
		if err != nil || len(files) == 0 {
			return nil, err
		}
		from, err := binlog.ReadStart(ctx, files[0], segment.To.Domain)
		isIncomplete := err == nil && from.Seqno > segment.From.Seqno
		if !isIncomplete || since.IsZero() {
			return files, nil // printLogs returns the error of a file that cannot be read
		}
	}
}
