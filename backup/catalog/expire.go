package catalog

import (
	"slices"
	"time"
)

// restoreTime is how long a restore can rely on what it has chosen in the store. A restore does not
// lock the store, because it would have to wait for a running backup.
const restoreTime = 12 * time.Hour

// Expired returns the ids of the restic snapshots to delete: of backups, proofs, faults and binary logs. It
// keeps the binary logs that a kept backup may need, and everything that was needed restoreTime ago. A
// restore can still choose an expired backup until the next run deletes it, and then fails.
//
// While a snapshot is unreadable, nothing expires: it may be the proof or the base of any backup.
func (c Catalog) Expired(p Policy, now time.Time) []string {
	if len(c.Unreadable) > 0 {
		return nil
	}
	expired := slices.Clone(c.orphans)
	needed := map[string]bool{}
	begin := now.Add(-restoreTime)
	for _, cluster := range c.Clusters() {
		own := c.Of(cluster)
		own.addNeeded(needed, p, now)
		own.Backups = slices.DeleteFunc(own.Backups, func(b Backup) bool { return b.Time.After(begin) })
		own.addNeeded(needed, p, begin)
	}
	var kept []Backup
	for _, b := range c.Backups {
		if needed[b.ID] || c.isRecentlyRejected(b, begin) {
			kept = append(kept, b)
		} else {
			expired = append(expired, b.snapshots...)
		}
	}
	hasProven := slices.ContainsFunc(kept, Backup.IsTested)
	covering, withChanges := coveringLogs(c.undoubtedLogs()), c.logsWithChanges(kept)
	for _, l := range c.Logs {
		if l.Archived.After(begin) || slices.Contains(withChanges, l.Snapshot) {
			continue
		}
		continuesBackup := slices.ContainsFunc(kept, func(b Backup) bool {
			return b.Cluster == l.Cluster && compareLogged(b.Cursor(), l.End()) < 0
		})
		if !slices.Contains(covering, l.Snapshot) || hasProven && !continuesBackup {
			expired = append(expired, l.Snapshot)
		}
	}
	return append(expired, c.expiredFaults(begin, kept)...)
}

// isRecentlyRejected reports whether a backup that was proven has been unusable for a short time only,
// because a later proof in its chain has failed. The cause can be in the node that made that proof, so
// the operator must have time to repeat it on another node.
func (c Catalog) isRecentlyRejected(b Backup, since time.Time) bool {
	chain, _ := c.Chain(b) // nothing can repair a chain that lacks a backup
	return slices.ContainsFunc(chain, func(part Backup) bool {
		return !part.firstProven.IsZero() && part.Proof.Problem != "" && part.Proof.Time.After(since)
	})
}

// addNeeded adds the ids of the backups to keep, all of one cluster. These are the proven backups
// of the newest chains, KeepChains in number, however old they are.
//
// They are also those of each chain that is younger than KeepChains chains of full length. Restarts
// of the server can begin a new chain every day, and must not shorten the time that can be
// restored.
//
// Of the backups after the newest proven one, it adds those without a proof, and the last one, even
// if its proof found a problem. It does not add the others, because each run would add one while a
// table is damaged.
func (c Catalog) addNeeded(needed map[string]bool, p Policy, now time.Time) {
	chains := map[string]bool{} // to keep, by their full backup
	newest := -1
	for i, b := range slices.Backward(c.Backups) {
		chain, err := c.Chain(b)
		if err != nil || !b.IsTested() {
			continue
		}
		isOld := now.Sub(chain[0].Begun) >= time.Duration(p.KeepChains)*p.ChainTime
		if isOld && len(chains) >= p.KeepChains && !chains[chain[0].ID] {
			continue
		}
		newest = max(newest, i)
		chains[chain[0].ID] = true
		for _, part := range chain {
			needed[part.ID] = true
		}
	}
	for _, b := range c.Backups[newest+1:] {
		if b.Proof.Problem == "" || b.ID == c.last().ID {
			needed[b.ID] = true
		}
	}
}

// coveringLogs returns the snapshots that are enough to have all transactions of each node. An
// archive has all binary logs that the node still had, so most of them repeat the one before.
func coveringLogs(logs []Logs) []string {
	type source struct {
		node, cluster string
		domain        uint32
		series        int // a state transfer can change the numbers of a node
	}
	sources := map[source][]Logs{}
	newest, series := map[source]Logs{}, map[source]int{}
	for _, l := range logs {
		node := source{node: l.Node, cluster: l.Cluster, domain: l.To.Domain}
		if last := newest[node].End(); last.hasSeqno() && !l.overlaps(last) {
			series[node]++
		}
		key := node
		newest[node], key.series = l, series[node]
		sources[key] = append(sources[key], l)
	}
	var covering []string
	for _, logs := range sources {
		for position, more := nextStart(logs, GTID{}); more; position, more = nextStart(logs, position) {
			for l, ok := furthest(logs, position); ok; l, ok = furthest(logs, position) {
				covering = append(covering, l.Snapshot)
				position = l.To
			}
		}
	}
	return covering
}

// nextStart returns where the first logs begin that have transactions after a position; false if
// there are none.
func nextStart(logs []Logs, position GTID) (start GTID, ok bool) {
	for _, l := range logs {
		if l.To.Seqno > position.Seqno && (!ok || l.From.Seqno < start.Seqno) {
			start, ok = l.From, true
		}
	}
	return start, ok
}

// furthest returns the logs of one node that lead furthest from a position, the newest if there are several;
// false if none continue from it.
func furthest(logs []Logs, position GTID) (Logs, bool) {
	best := Logs{To: position}
	for _, l := range logs {
		if l.From.Seqno <= position.Seqno && l.To.Seqno > position.Seqno && l.To.Seqno >= best.To.Seqno {
			best = l
		}
	}
	return best, best.Snapshot != ""
}
