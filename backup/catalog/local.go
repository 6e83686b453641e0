package catalog

import (
	"slices"
	"strconv"
	"time"
)

// LocalChanges are the changes of tables that a node has made for itself since its previous archive, as with
// wsrep_on=0 or wsrep_OSU_method=RSU. Only a later backup has them.
type LocalChanges struct {
	Tables      string    // see FormatList; "": there are none
	First, Last time.Time // in whole seconds
}

// readLocalChanges returns the changes that the tags of an archive describe.
func readLocalChanges(tags map[string]string) LocalChanges {
	if tags["local"] == "" {
		return LocalChanges{}
	}
	first, _ := strconv.ParseInt(tags["local-first"], 10, 64) // without it, the changes concern more restores
	last, err := strconv.ParseInt(tags["local-last"], 10, 64)
	if err != nil {
		last, _ = strconv.ParseInt(tags["until"], 10, 64) // readLogs reports this error
	}
	return LocalChanges{Tables: unescape(tags["local"]), First: time.Unix(first, 0), Last: time.Unix(last, 0)}
}

// tags returns what readLocalChanges reads.
func (l LocalChanges) tags() []string {
	if l.Tables == "" {
		return nil
	}
	return tags("local", escape(l.Tables), "local-first", strconv.FormatInt(l.First.Unix(), 10), "local-last", strconv.FormatInt(l.Last.Unix(), 10))
}

// Follow reports whether there are changes that a backup may lack.
func (l LocalChanges) Follow(b Backup) bool { return l.Tables != "" && !l.Last.Before(b.Begun) }

// CheckedUntil returns the time before which the archives of a node have all its local changes that a backup may lack.
func (c Catalog) CheckedUntil(node string, now time.Time) time.Time {
	var until time.Time
	for _, l := range c.Logs {
		if l.Node == node && l.Time.After(until) {
			until = l.Time
		}
	}
	switch {
	case !until.IsZero():
		return until
	case len(c.Backups) > 0:
		return c.Backups[0].Begun
	}
	return now
}

// logsWithChanges returns the snapshots that are enough to show the local changes after each of the backups: between
// two backups, the first archive with each list of tables.
func (c Catalog) logsWithChanges(backups []Backup) []string {
	type key struct{ backup, tables string }
	var snapshots []string
	isShown := map[key]bool{}
	for _, l := range c.undoubtedLogs() {
		for _, b := range slices.Backward(backups) {
			if b.Cluster != l.Cluster || !l.Local.Follow(b) {
				continue
			}
			if k := (key{b.ID, l.Local.Tables}); !isShown[k] {
				snapshots, isShown[k] = append(snapshots, l.Snapshot), true
			}
			break
		}
	}
	return snapshots
}
