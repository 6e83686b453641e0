package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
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

	// HasPositions is false for an archive of an earlier release, which has neither Last nor Applied.
	HasPositions bool
	// Last is the last transaction in the logs that has a seqno; zero if there is none.
	Last Position
	// Applied is how far the server was: each transaction with a higher number has a higher seqno. It is
	// zero if the server was not a member of the cluster.
	Applied Position
}

// Position ties the number of a GTID to Galera's seqno. Each node counts its GTIDs by itself, so after a
// vote or a forced bootstrap two transactions can have the same number. Their seqnos differ.
type Position struct {
	Number uint64
	Seqno  int64
}

// String returns the value of a tag.
func (p Position) String() string { return fmt.Sprintf("%d:%d", p.Number, p.Seqno) }

// parsePosition reads the value of a tag; "" is the zero Position.
func parsePosition(text string) (p Position, err error) {
	if text == "" {
		return p, nil
	}
	number, seqno, _ := strings.Cut(text, ":")
	var seqnoError error
	p.Number, err = strconv.ParseUint(number, 10, 64)
	p.Seqno, seqnoError = strconv.ParseInt(seqno, 10, 64)
	return p, errors.Join(err, seqnoError)
}

// readLogs returns which binary logs a snapshot has, as its tags describe them.
func readLogs(s Snapshot, tags map[string]string) (Logs, error) {
	l := Logs{Node: s.Hostname, Archived: s.Time, Cluster: tags["cluster"], Snapshot: s.ID, HasPositions: tags["last"] != ""}
	var errs [5]error
	var until int64
	if until, errs[0] = strconv.ParseInt(tags["until"], 10, 64); !s.Time.IsZero() {
		l.Time = time.Unix(until, 0)
	}
	if text := tags["from"]; text != "" {
		l.From, errs[1] = ParseGTID(text)
	}
	l.To, errs[2] = ParseGTID(tags["to"])
	l.Last, errs[3] = parsePosition(tags["last"])
	l.Applied, errs[4] = parsePosition(tags["applied"])
	if err := errors.Join(errs[:]...); err != nil {
		return l, fmt.Errorf("the snapshot %s has wrong tags: %w", s.ID, err)
	}
	return l, nil
}

// Tags returns the tags of new logs.
func (l Logs) Tags() []string {
	return tags("holdfast", kindLogs, "cluster", l.Cluster, "from", l.From.String(), "to", l.To.String(),
		"until", strconv.FormatInt(l.Time.Unix(), 10), "last", l.Last.String(), "applied", l.Applied.String())
}

// continues reports whether no transaction is missing between a position and the logs. After a
// change of wsrep_gtid_domain_id, this is unknown.
func (l Logs) continues(position GTID) bool {
	return l.From.Seqno <= position.Seqno && (l.To.Domain == position.Domain || position.IsZero())
}

// furthest returns the logs that lead furthest from a position, the newest if there are several;
// false if none continue from it.
func furthest(logs []Logs, position GTID) (Logs, bool) {
	best := Logs{To: position}
	for _, l := range logs {
		if l.continues(position) && l.To.Seqno > position.Seqno && l.To.Seqno >= best.To.Seqno {
			best = l
		}
	}
	return best, best.Snapshot != ""
}

// OtherLogs returns, for each node except one, the archive that leads furthest from a position. The
// catalog must be that of one cluster.
func (c Catalog) OtherLogs(node string, position GTID) []Logs {
	var others []Logs
	for _, l := range c.usableLogs() {
		if l.Node == node || !l.continues(position) || l.To.Seqno <= position.Seqno {
			continue
		}
		switch i := slices.IndexFunc(others, func(other Logs) bool { return other.Node == l.Node }); {
		case i < 0:
			others = append(others, l)
		case l.To.Seqno >= others[i].To.Seqno:
			others[i] = l
		}
	}
	return others
}

// Reject returns the catalog without an archive whose transactions are not those of the cluster, as is
// evident at the transaction with this number. The logs have left the history of the cluster at an unknown
// point, so no part of them can be used. Neither can the earlier archives with that transaction.
func (c Catalog) Reject(l Logs, number uint64, problem string) Catalog {
	c.Logs = slices.DeleteFunc(slices.Clone(c.Logs), func(other Logs) bool {
		hasNumber := other.From.Seqno < number && number <= other.To.Seqno
		return other == l || hasNumber && other.Node == l.Node && !other.Archived.After(l.Archived)
	})
	return c.withDefect(l, problem)
}

// Cut returns the catalog in which an archive lacks the transactions after one GTID up to another one;
// a zero upTo means all later ones.
func (c Catalog) Cut(l Logs, after, upTo GTID, problem string) Catalog {
	before, rest := l, l
	before.To, before.Time, rest.From = after, time.Time{}, upTo
	parts := []Logs{before, rest}
	if upTo.IsZero() || upTo.Seqno >= l.To.Seqno {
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

// usableLogs returns the archives that no vote puts in doubt.
func (c Catalog) usableLogs() []Logs {
	return slices.DeleteFunc(slices.Clone(c.Logs), func(l Logs) bool { return slices.ContainsFunc(c.Faults, l.IsBeforeVote) })
}
