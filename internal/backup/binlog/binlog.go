package binlog

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/backup/catalog"
)

// Part is a part of a binary log: the transactions of the cluster after a position. The fields
// Domain, after, UpTo and before select the part. The others are found by reading the log.
type Part struct {
	Domain uint32
	After  catalog.GTID
	UpTo   catalog.GTID // the last one; zero: all
	Before time.Time    // ends the part at the first transaction of that time; zero: any time

	start, End int64        // offsets; 0: there is no transaction to begin with, or to end at
	From       catalog.GTID // the file has all transactions after this one, which may have the number 0
	Last       Event        // the begin of the last complete transaction before end

	current     Event // the begin of the transaction that is being read
	isCommitted bool  // its last event was read
}

// readEvent updates p, the part of a binary log to replay, from the next event. It returns false if the
// part has ended, so that the rest of the log is not needed.
//
// The part has offsets, because a failed statement leaves a gap in the GTIDs, and a server that has
// crashed writes its last transactions again. --start-position and --stop-position of
// mariadb-binlog take a GTID, too, but fail or repeat transactions in these cases.
func (p *Part) readEvent(e Event) bool {
	switch e.kind {
	case gtidListEvent:
		for _, g := range e.list {
			if g.Domain == p.Domain {
				p.From = g
			}
		}
	case GTIDEvent:
		p.isCommitted = true // the last one, before this one begins
		p.endTransaction()
		if e.GTID.Domain == p.Domain {
			return p.beginTransaction(e)
		}
	case rotateEvent, stopEvent, checkpointEvent: // between two transactions
	default:
		p.isCommitted = e.kind == XIDEvent || e.kind == queryEvent
	}
	return true
}

// beginTransaction updates the part from e, the first event of a transaction of the cluster. It
// returns false if this transaction is the first one after the part.
func (p *Part) beginTransaction(e Event) bool {
	if !p.hasFrom() {
		p.From = e.GTID.Before()
	}
	if e.GTID.Seqno > p.After.Seqno {
		if !p.UpTo.IsZero() && e.GTID.Seqno > p.UpTo.Seqno || !p.Before.IsZero() && !e.Time.Before(p.Before) {
			p.End = e.offset
			return false
		}
		if p.start == 0 {
			p.start = e.offset
		}
	}
	p.current = e
	return true
}

// endTransaction makes the current transaction the last one of the part. It ignores an incomplete
// transaction, which a killed server may have left at the end of the log.
func (p *Part) endTransaction() {
	if p.isCommitted && !p.current.GTID.IsZero() {
		p.Last = p.current
	}
	p.current, p.isCommitted = Event{}, false
}

// hasFrom reports whether the field from is known.
func (p *Part) hasFrom() bool { return p.From != catalog.GTID{} }

// ReadPart reads the binary log file, and returns p with the offsets and the last transaction of
// the part in this file.
func ReadPart(ctx context.Context, file string, p Part) (Part, error) {
	err := ReadEvents(ctx, file, p.readEvent)
	p.endTransaction()
	return p, err
}

// ReadStart returns the position after which a binary log has all transactions of the cluster.
func ReadStart(ctx context.Context, file string, domain uint32) (catalog.GTID, error) {
	p := Part{Domain: domain}
	err := ReadEvents(ctx, file, func(e Event) bool { return p.readEvent(e) && !p.hasFrom() })
	return p.From, err
}

// Command returns the command that prints this part of a binary log file as SQL.
func (p *Part) Command(file string) []string {
	command := []string{"mariadb-binlog", "--skip-gtid-strict-mode", fmt.Sprintf("--do-domain-ids=%d", p.Domain), fmt.Sprintf("--start-position=%d", p.start)}
	if p.End > 0 {
		command = append(command, fmt.Sprintf("--stop-position=%d", p.End))
	}
	return append(command, file)
}

var logName = regexp.MustCompile(`\.(\d{6,})$`) //nolint:gochecknoglobals // constant

// List returns the paths of the binary logs in a directory, in their order.
func List(directory string) ([]string, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, fmt.Errorf("read the binary logs: %w", err)
	}
	number := func(path string) int {
		n, _ := strconv.Atoi(logName.FindStringSubmatch(path)[1])
		return n
	}
	var logs []string
	for _, entry := range entries {
		if logName.MatchString(entry.Name()) {
			logs = append(logs, filepath.Join(directory, entry.Name()))
		}
	}
	slices.SortFunc(logs, func(a, b string) int { return number(a) - number(b) })
	return logs, nil
}
