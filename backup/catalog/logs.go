package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/rules/gtid"
)

// Logs are an archive of the binary logs of one node. The server has logged all the time from From
// to To.
type Logs struct {
	Node     string
	Time     time.Time // the cluster had no later transaction than To at this time; zero: unknown
	Archived time.Time // when the snapshot was made; zero: unknown, see Read
	Cluster  string    // uuid: a restored cluster uses the same GTIDs again
	From, To GTID
	Snapshot string

	// HasPositions is false for an archive of an earlier release, which has none of the following fields.
	HasPositions bool
	// First and Last are the first and the last transaction in the logs that have a seqno; zero if there is none.
	First, Last Position
	// Applied is how far the server was at Time. Its number is higher than that of To if the last transactions are not in
	// the logs. It is zero if the server was not a member of the cluster.
	Applied Position

	Local LocalChanges
}

// End returns the cursor after the logs.
func (l Logs) End() Cursor {
	end := Cursor{GTID: l.To, Last: l.Last, Seqno: l.Applied.Seqno}
	end.GTID.Seqno = max(l.To.Seqno, l.Applied.Number)
	end.unlogged = end.GTID.Seqno - l.To.Seqno
	return end
}

// readLogs returns which binary logs a snapshot has, as its tags describe them.
func readLogs(s Snapshot, tags map[string]string) (Logs, error) {
	l := Logs{Node: s.Hostname, Archived: s.Time, Cluster: tags["cluster"], Snapshot: s.ID, HasPositions: tags["last"] != "", Local: readLocalChanges(tags)}
	var errs [6]error
	var until int64
	if until, errs[0] = strconv.ParseInt(tags["until"], 10, 64); !s.Time.IsZero() {
		l.Time = time.Unix(until, 0)
	}
	if text := tags["from"]; text != "" {
		l.From, errs[1] = gtid.Parse(text)
	}
	l.To, errs[2] = gtid.Parse(tags["to"])
	l.Last, errs[3] = parsePosition(tags["last"])
	l.Applied, errs[4] = parsePosition(tags["applied"])
	l.First, errs[5] = parsePosition(tags["first"])
	if err := errors.Join(errs[:]...); err != nil {
		return l, fmt.Errorf("the snapshot %s has wrong tags: %w", s.ID, err)
	}
	return l, nil
}

// Tags returns the tags of new logs.
func (l Logs) Tags() []string {
	return append(tags("holdfast", kindLogs, "cluster", l.Cluster, "from", l.From.String(), "to", l.To.String(),
		"until", strconv.FormatInt(l.Time.Unix(), 10), "first", l.First.String(), "last", l.Last.String(), "applied", l.Applied.String()), l.Local.tags()...)
}

// overlaps reports whether the logs begin at or before the last transaction with a seqno before a cursor.
func (l Logs) overlaps(c Cursor) bool { return l.First.Seqno > 0 && l.First.Seqno <= c.Last.Seqno }

// continues reports whether no transaction is missing between a cursor and the logs. Without a common seqno, only the
// numbers can show this, and they must not contradict the seqnos. After a change of wsrep_gtid_domain_id, it is unknown.
func (l Logs) continues(c Cursor) bool {
	fitsNumbers := l.From.Seqno <= c.GTID.Seqno && (!l.HasPositions || c.Last.Number <= l.From.Seqno)
	return l.To.Domain == c.GTID.Domain && (l.overlaps(c) || fitsNumbers)
}

// Locate returns a cursor in the form with which it can be found in the logs.
func (l Logs) Locate(c Cursor) Cursor {
	if l.overlaps(c) && (c.exactOn == "" || c.exactOn != l.Node) {
		return c
	}
	c.GTID.Seqno = max(c.GTID.Seqno-c.unlogged, min(l.From.Seqno, c.GTID.Seqno))
	return Cursor{GTID: c.GTID}
}

// adjoins reports whether the seqnos leave no room for a transaction between a cursor and logs that begin after it.
func (l Logs) adjoins(c Cursor) bool {
	next := cmp.Or(l.First, l.Applied)
	return next.Seqno-int64(next.Number-c.GTID.Seqno) <= max(c.Seqno, c.Last.Seqno+int64(c.GTID.Seqno-c.Last.Number))
}

// OtherLogs returns, for each node except one, the archive that leads furthest from a cursor. The catalog must be that
// of one cluster.
func (c Catalog) OtherLogs(node string, from Cursor) []Logs {
	var others []Logs
	for _, l := range c.Logs {
		// Numbers alone are too weak to take a transaction from another node, except in the logs of an earlier release.
		canLocate := l.overlaps(from) || l.continues(from) && (!l.HasPositions || !from.hasSeqno())
		if l.Node == node || !canLocate || compareLogged(l.End(), l.Locate(from)) <= 0 {
			continue
		}
		switch i := slices.IndexFunc(others, func(other Logs) bool { return other.Node == l.Node }); {
		case i < 0:
			others = append(others, l)
		case compareApplied(l.End(), others[i].End()) >= 0:
			others[i] = l
		}
	}
	return others
}

// Reject returns the catalog without an archive whose transaction with this seqno is not that of the cluster, and
// without the earlier archives of its node that have it. The logs have left the history of the cluster at an unknown
// point, so no part of them can be used.
func (c Catalog) Reject(l Logs, seqno int64, problem string) Catalog {
	c.Logs = slices.DeleteFunc(slices.Clone(c.Logs), func(other Logs) bool {
		return other == l || other.Node == l.Node && !other.Archived.After(l.Archived) && other.First == l.First && other.Last.Seqno >= seqno
	})
	return c.withDefect(l, problem)
}

// Cut returns the catalog in which an archive ends at one cursor, and goes on with the transactions after a GTID, of
// which first is the first one with a seqno. With a zero GTID, it does not go on.
func (c Catalog) Cut(l Logs, end Cursor, from GTID, first Position, problem string) Catalog {
	before, rest := l, l
	before.To, before.Last, before.Applied, before.Time = end.GTID, end.Last, Position{}, time.Time{}
	rest.From, rest.First = from, first
	parts := []Logs{before, rest}
	if from.IsZero() || from.Seqno >= l.To.Seqno {
		parts = parts[:1]
	}
	if i := slices.Index(c.Logs, l); i >= 0 {
		c.Logs = slices.Replace(slices.Clone(c.Logs), i, i+1, parts...)
	}
	return c.withDefect(l, problem)
}

// withDefect returns the catalog with the reason why an archive is not used.
func (c Catalog) withDefect(l Logs, problem string) Catalog {
	return c.WithFaults(Fault{Kind: DefectiveLogs, Node: l.Node, Cluster: l.Cluster, Time: l.Time, Problem: problem})
}

// voteDelay is how long a node may go on with a transaction that the other nodes will reject. They vote when they
// have tried to apply it, which is usually within milliseconds.
const voteDelay = 15 * time.Minute

// IsBeforeVote reports whether the node was outvoted just after it had made this archive, which can therefore end
// with rejected transactions.
func (l Logs) IsBeforeVote(f Fault) bool {
	// The time of a vote has whole seconds.
	return f.Kind == Outvoted && f.Node == l.Node && l.Archived.Before(f.Time.Add(time.Second)) && f.Time.Sub(l.Archived) < voteDelay
}

// undoubtedLogs returns the archives that no vote puts in doubt.
func (c Catalog) undoubtedLogs() []Logs {
	return slices.DeleteFunc(slices.Clone(c.Logs), func(l Logs) bool { return slices.ContainsFunc(c.Faults, l.IsBeforeVote) })
}

// rewindSlack is how far the clocks of two nodes may differ before their archives look like a cluster that went back.
const rewindSlack = 10 * time.Second

// IsAbandoned reports whether the cluster had a seqno at a time, but was behind it at its newest archive. This follows
// a forced bootstrap from a node that lacked transactions.
func (c Catalog) IsAbandoned(seqno int64, at time.Time) bool {
	for _, newest := range slices.Backward(c.Logs) {
		if newest.Applied.Seqno > 0 {
			return newest.Applied.Seqno < seqno && newest.Time.Sub(at) > rewindSlack
		}
	}
	return false
}

// Usable returns the catalog of a backup's cluster, without the archives that can have transactions which the cluster
// has rejected or abandoned.
func (c Catalog) Usable(b Backup) Catalog {
	c = c.Of(b.Cluster)
	c.Logs = slices.DeleteFunc(c.undoubtedLogs(), func(l Logs) bool {
		return l.To.Domain != b.GTID.Domain && !b.GTID.IsZero() || c.IsAbandoned(l.Last.Seqno, l.Time)
	})
	return c
}
