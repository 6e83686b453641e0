package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/history"
	"holdfast/backup/server"
	"holdfast/backup/shortfall"
)

// storeShortfalls returns a shortfall if the catalog lacks snapshots. Any of them may be the newest backup, or show that
// other ones must not be used.
func storeShortfalls(c catalog.Catalog) []shortfall.Shortfall {
	if len(c.Unreadable) == 0 {
		return nil
	}
	return []shortfall.Shortfall{{Problem: c.DescribeUnreadable(), Remedy: catalog.UnreadableRemedy}}
}

// backupShortfalls returns what is known to be wrong with a backup.
func backupShortfalls(b catalog.Backup) (found []shortfall.Shortfall) {
	switch {
	case b.Proof.Problem != "":
		found = append(found, shortfall.Shortfall{
			Problem: fmt.Sprintf("the backup %s cannot be used: %s", b.ID, b.Proof.Problem), Remedy: "choose a proven backup from: holdfast-backup list",
		})
	case !b.IsTested():
		found = append(found, shortfall.Shortfall{Problem: "the backup " + b.ID + " is not proven", Remedy: "first run: holdfast-backup verify " + b.ID})
	}
	if b.Unreplicated != "" {
		s := unreplicatedTables(b, b.Unreplicated)
		s.Tables, _ = catalog.ParseList(b.Unreplicated) // a transfer finds the others by their engines
		found = append(found, s)
	}
	return found
}

// unreplicatedTables returns the shortfall for a list of tables whose rows Galera does not replicate.
func unreplicatedTables(b catalog.Backup, list string) shortfall.Shortfall {
	return shortfall.Shortfall{Problem: fmt.Sprintf("Galera does not replicate the rows of these tables, so they have only the rows that %s had at %s: %s",
		b.Node, catalog.FormatTime(b.Time), list)}
}

// layoutShortfalls returns why the server of this node could not read the data of a backup.
func layoutShortfalls(b catalog.Backup, l server.Layout) []shortfall.Shortfall {
	if !strings.HasPrefix(b.KeyFiles, "/") || l.HasKeyFile {
		return nil
	}
	return []shortfall.Shortfall{{
		Problem: "the server of this node has no key file, so it cannot read the tables that are encrypted with " + b.KeyFiles,
		Remedy:  "first give all nodes this file, and the options of the plugin file_key_management",
	}}
}

// replayShortfalls returns what the catalog shows about the time from the backup to the end of the joined logs.
func (s source) replayShortfalls(logs history.Result) (found []shortfall.Shortfall) {
	end := s.Time // zero: there is none
	if !s.Transaction.IsZero() && !logs.Next.Time.IsZero() {
		end = logs.Next.Time.Add(time.Second) // binary logs have whole seconds
	}
	isRestored := func(at time.Time) bool { return end.IsZero() || at.Before(end) }
	base := s.backup()
	c := s.catalog.Usable(base)
	for _, b := range c.Backups {
		from, _ := c.Find(b.Replay.From)
		isBackupItself := logs.Count == 0 && !s.Transaction.IsZero()
		if b.Replay.Outcome == catalog.Failed && b.Time.After(base.Time) && isRestored(from.Time) && !isBackupItself {
			found = append(found, shortfall.Shortfall{
				Problem: b.Replay.Describe(b.ID),
				Remedy:  fmt.Sprintf("restore a point after the backup %s, or if the cause is removed, first run: holdfast-backup verify %[1]s", b.ID),
			})
		}
	}
	var lists []string
	for _, l := range c.Logs {
		if !l.Local.Follow(base) || !isRestored(l.Local.First) || slices.Contains(lists, l.Local.Tables) {
			continue
		}
		lists = append(lists, l.Local.Tables)
		change := shortfall.Shortfall{
			Problem: fmt.Sprintf("a change that %s made at %s outside of replication, as with wsrep_on=0 or wsrep_OSU_method=RSU, is missing in %s",
				l.Node, catalog.FormatTime(l.Local.First), l.Local.Tables),
			Remedy: "choose an earlier point, or a backup that was made after the change",
		}
		if tables, isWhole := catalog.ParseList(l.Local.Tables); isWhole {
			change.Tables = tables
		}
		found = append(found, change)
	}
	return found
}

// present is what the nodes have at the begin of a restore, before this node archives its binary logs.
type present struct {
	time    time.Time
	node    string
	running string // the UUID of the cluster that runs; "": none, or unknown
	applied int64  // the last transaction of that cluster; 0: unknown

	// The other fields are set only if no cluster runs.
	clusters  map[string]string // by node, the UUID of its data
	isPartial bool              // Pacemaker does not run, so clusters has only this node
	stopped   time.Time         // when the server of this node ended; zero: unknown
	wasLast   bool              // it was the last member of its cluster
}

// lagShortfalls returns why the newest state in the store may be older than that of the cluster. isReplaced is true if
// the restored data replace those of the cluster.
func (s source) lagShortfalls(p present, isReplaced bool) []shortfall.Shortfall {
	b := s.backup()
	c := s.catalog.Usable(b)
	lag := shortfall.Shortfall{Problem: "the store has the writes until " + catalog.FormatTime(s.route.Until) + " only, "}
	failure := c.ArchiveFailure(s.route.Until)
	switch missing := p.unarchivedNodes(c, b); {
	case p.running == b.Cluster && isReplaced:
		lag.Problem += "and the cluster is running"
		lag.Remedy = "to restore an earlier state, add --before; to restore the newest one, stop all servers with \"pcs resource disable galera-clone\", " +
			"run \"holdfast-backup logs\" on every node, and repeat this command"
	case p.running == b.Cluster:
		isReached := max(b.Seqno, s.route.Seqno()) >= p.applied
		if p.applied == 0 { // only the archive of another node can show it
			isReached = s.route.Until.After(p.time)
		}
		if isReached {
			return nil
		}
		lag.Problem += "and the cluster is running"
		lag.Remedy = "choose an earlier point with --before, or run the command on a node that is synced and can archive its binary logs"
	case len(missing) > 0:
		names := strings.Join(missing, ", ")
		lag.Problem += "and there may be later ones on " + names
		lag.Remedy = "while all servers are stopped, run \"holdfast-backup logs\" on " + names + ", and repeat this command"
	case failure.Kind != "":
		lag.Problem += fmt.Sprintf("and %s could not archive later ones at %s (%s)", failure.Node, catalog.FormatTime(failure.Time), failure.Problem)
		lag.Remedy = "if a node of that cluster still has its binary logs, run there: holdfast-backup logs"
	default:
		return nil
	}
	if b.GTID.IsZero() {
		lag.Remedy = "no binary logs continue the backup; to restore the state of the backup, add: --backup " + b.ID
	}
	return []shortfall.Shortfall{lag}
}

// unarchivedNodes returns the nodes that have data of a backup's cluster, and have not archived their binary logs since
// that cluster last ran. Pacemaker does not have the position of a stopped server, so only such an archive shows it.
func (p present) unarchivedNodes(c catalog.Catalog, b catalog.Backup) (nodes []string) {
	lastRun := b.Time
	for _, l := range c.Logs {
		if l.Time.After(lastRun) {
			lastRun = l.Time
		}
	}
	isLatest := p.clusters[p.node] == b.Cluster && !p.stopped.Before(lastRun)
	if isLatest {
		lastRun = p.stopped
	}
	clusters := maps.Clone(p.clusters)
	for _, l := range c.Logs {
		if p.isPartial && p.clusters[p.node] == b.Cluster && l.Archived.After(b.Begun) {
			clusters[l.Node] = b.Cluster
		}
	}
	for node, cluster := range clusters {
		isArchived := slices.ContainsFunc(c.Logs, func(l catalog.Logs) bool {
			return l.Node == node && l.Applied.Seqno == 0 && !l.Archived.Before(lastRun)
		})
		if isBehind := isLatest && p.wasLast && node != p.node; cluster == b.Cluster && !isArchived && !isBehind {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
