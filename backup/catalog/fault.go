package catalog

import (
	"slices"
	"time"
)

// FaultKind is what has failed on a node.
type FaultKind string

// The kinds of faults. The values are in the store.
const (
	FailedBackup  FaultKind = "backup"
	FailedArchive FaultKind = "archive"
	// UnsuitableLogs means that the server runs without binary logs, or filters or encrypts them.
	UnsuitableLogs FaultKind = "logs"
	// Outvoted means that the other nodes have rejected a transaction of the node, which then had to leave.
	Outvoted FaultKind = "vote"
	// DefectiveLogs is found when the logs are read, and is not stored.
	DefectiveLogs FaultKind = "defect"
)

// FaultRenewal is how often a node records a fault of its binary logs again while the fault lasts. So the
// alarm of a node that was removed from the cluster ends by itself.
const FaultRenewal = time.Hour

// Fault is a failure that a node has recorded, so that all nodes report it.
type Fault struct {
	Kind    FaultKind `json:"kind"`
	Node    string    `json:"node"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	Problem string    `json:"problem"`

	snapshot string // "": the fault is not from the store
}

// readFault returns the fault that a snapshot and its tags describe.
func readFault(s Snapshot, tags map[string]string) Fault {
	f := Fault{Kind: FaultKind(tags["kind"]), Node: s.Hostname, Cluster: tags["cluster"], Problem: unescape(tags["problem"]), snapshot: s.ID}
	if at, err := time.Parse(time.RFC3339Nano, tags["time"]); err == nil && !s.Time.IsZero() {
		f.Time = at
	}
	return f
}

// Tags returns the tags of a new fault.
func (f Fault) Tags() []string {
	return tags("holdfast", kindFault, "kind", string(f.Kind), "cluster", f.Cluster, "time", f.Time.UTC().Format(time.RFC3339Nano), "problem", escape(f.Problem))
}

// WithFaults returns the catalog with more faults.
func (c Catalog) WithFaults(faults ...Fault) Catalog {
	c.Faults = slices.Concat(c.Faults, faults)
	slices.SortStableFunc(c.Faults, func(a, b Fault) int { return a.Time.Compare(b.Time) })
	return c
}

// newestFault returns the last fault that match accepts; the zero Fault if there is none.
func (c Catalog) newestFault(match func(Fault) bool) Fault {
	for _, f := range slices.Backward(c.Faults) {
		if match(f) {
			return f
		}
	}
	return Fault{}
}

// ArchiveFailure returns the last failure to archive binary logs after a time; the zero Fault if there is none.
func (c Catalog) ArchiveFailure(after time.Time) Fault {
	return c.newestFault(func(f Fault) bool { return f.Kind == FailedArchive && f.Time.After(after) })
}

// UnsuitableSince returns when the server of a node was last seen without suitable binary logs. It returns
// zero if it never was, or if the oldest binary log of the node, which begins after from, is known to be later.
func (c Catalog) UnsuitableSince(node string, from GTID) time.Time {
	seen := c.newestFault(func(f Fault) bool { return f.Kind == UnsuitableLogs && f.Node == node }).Time
	if slices.ContainsFunc(c.Logs, func(l Logs) bool {
		return l.Node == node && l.Archived.After(seen) && l.From.Seqno <= from.Seqno && l.From.Seqno < l.To.Seqno
	}) {
		return time.Time{}
	}
	return seen
}

// IsNews reports whether a fault has to be written to the store. A fault of the binary logs repeats every few
// minutes, and the store needs it only once in FaultRenewal, and once after each start of the server.
func (c Catalog) IsNews(f Fault, serverStarted time.Time) bool {
	last := c.newestFault(func(other Fault) bool { return other.Kind == f.Kind && other.Node == f.Node && other.snapshot != "" }).Time
	if f.Kind == Outvoted {
		return f.Time.After(last) && slices.ContainsFunc(c.Logs, func(l Logs) bool { return l.IsBeforeVote(f) })
	}
	return f.Time.Sub(last) >= FaultRenewal-timerSlack || c.lastArchived(f.Node).After(last) || serverStarted.After(last)
}

// lastArchived returns when a node has last archived its binary logs.
func (c Catalog) lastArchived(node string) (last time.Time) {
	for _, l := range c.Logs {
		if l.Node == node && l.Archived.After(last) {
			last = l.Archived
		}
	}
	return last
}

// expiredFaults returns the snapshots of the faults from before a time that explain nothing any more. kept are the
// backups that stay, the oldest first.
func (c Catalog) expiredFaults(before time.Time, kept []Backup) []string {
	var expired []string
	for i, f := range c.Faults {
		j := slices.IndexFunc(c.Faults[i+1:], func(later Fault) bool {
			return later.Kind == f.Kind && later.Node == f.Node && later.Cluster == f.Cluster && later.snapshot != ""
		})
		if j < 0 || f.snapshot == "" || !f.Time.Before(before) {
			continue
		}
		// The last record of a time without logs can be the only evidence of its gap.
		endsPause := f.Kind == UnsuitableLogs && len(kept) > 0 && f.Time.After(kept[0].Begun) && slices.ContainsFunc(c.Logs, func(l Logs) bool {
			return l.Node == f.Node && l.Archived.After(f.Time) && l.Archived.Before(c.Faults[i+1+j].Time)
		})
		if !endsPause && !slices.ContainsFunc(c.Logs, func(l Logs) bool { return l.IsBeforeVote(f) }) {
			expired = append(expired, f.snapshot)
		}
	}
	return expired
}
