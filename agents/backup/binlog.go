package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/backup/catalog"
)

// part is a part of a binary log: the transactions of the cluster after a position. The fields
// domain, after, upTo and before select the part. The others are found by reading the log.
type part struct {
	domain uint32
	after  catalog.GTID
	upTo   catalog.GTID // the last one; zero: all
	before time.Time    // ends the part at the first transaction of that time; zero: any time

	start, end int64        // offsets; 0: there is no transaction to begin with, or to end at
	from       catalog.GTID // the file has all transactions after this one, which may have the number 0
	last       binlogEvent  // the begin of the last complete transaction before end

	current     binlogEvent // the begin of the transaction that is being read
	isCommitted bool        // its last event was read
}

// readEvent updates p, the part of a binary log to replay, from the next event. It returns false if the
// part has ended, so that the rest of the log is not needed.
//
// The part has offsets, because a failed statement leaves a gap in the GTIDs, and a server that has
// crashed writes its last transactions again. --start-position and --stop-position of
// mariadb-binlog take a GTID, too, but fail or repeat transactions in these cases.
func (p *part) readEvent(e binlogEvent) bool {
	switch e.kind {
	case gtidListEvent:
		for _, g := range e.list {
			if g.Domain == p.domain {
				p.from = g
			}
		}
	case gtidEvent:
		p.isCommitted = true // the last one, before this one begins
		p.endTransaction()
		if e.gtid.Domain == p.domain {
			return p.beginTransaction(e)
		}
	case rotateEvent, stopEvent, checkpointEvent: // between two transactions
	default:
		p.isCommitted = e.kind == xidEvent || e.kind == queryEvent
	}
	return true
}

// beginTransaction updates the part from e, the first event of a transaction of the cluster. It
// returns false if this transaction is the first one after the part.
func (p *part) beginTransaction(e binlogEvent) bool {
	if !p.hasFrom() {
		p.from = e.gtid.Before()
	}
	if e.gtid.Seqno > p.after.Seqno {
		if !p.upTo.IsZero() && e.gtid.Seqno > p.upTo.Seqno || !p.before.IsZero() && !e.time.Before(p.before) {
			p.end = e.offset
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
func (p *part) endTransaction() {
	if p.isCommitted && !p.current.gtid.IsZero() {
		p.last = p.current
	}
	p.current, p.isCommitted = binlogEvent{}, false
}

// hasFrom reports whether the field from is known.
func (p *part) hasFrom() bool { return p.from != catalog.GTID{} }

// readPart reads the binary log file, and returns p with the offsets and the last transaction of
// the part in this file.
func readPart(ctx context.Context, file string, p part) (part, error) {
	err := readEvents(ctx, file, p.readEvent)
	p.endTransaction()
	return p, err
}

// readStart returns the position after which a binary log has all transactions of the cluster.
func readStart(ctx context.Context, file string, domain uint32) (catalog.GTID, error) {
	p := part{domain: domain}
	err := readEvents(ctx, file, func(e binlogEvent) bool { return p.readEvent(e) && !p.hasFrom() })
	return p.from, err
}

// command returns the command that prints this part of a binary log file as SQL.
func (p *part) command(file string) []string {
	command := []string{"mariadb-binlog", "--skip-gtid-strict-mode", fmt.Sprintf("--do-domain-ids=%d", p.domain), fmt.Sprintf("--start-position=%d", p.start)}
	if p.end > 0 {
		command = append(command, fmt.Sprintf("--stop-position=%d", p.end))
	}
	return append(command, file)
}

var logName = regexp.MustCompile(`\.(\d{6,})$`) //nolint:gochecknoglobals // constant

// binaryLogs returns the paths of the binary logs in a directory, in their order.
func binaryLogs(directory string) ([]string, error) {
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
