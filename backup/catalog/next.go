package catalog

import (
	"fmt"
	"time"

	"holdfast/internal/rules/backupstatus"
)

// Policy has the settings for the number of backups.
type Policy struct {
	Interval   time.Duration // between two backups
	ChainTime  time.Duration // after it a new full backup begins a new chain
	KeepChains int           // see Expired
	// ReplayEvery is the number of backups from one replay of the binary logs to the next; 0: never.
	ReplayEvery int
	// IsWithoutLogs is true if the operator has turned the binary logs off for good.
	IsWithoutLogs bool
}

// timerSlack is how much earlier than the day before an hourly timer may run.
const timerSlack = 20 * time.Minute

// Source is the server that would be copied.
type Source struct {
	Node, Version string
	Started       int64
}

// Action is what a run does.
type Action int

// The actions of a run.
const (
	Wait  Action = iota // no backup is due
	Prove               // restore a backup whose run was interrupted before its proof
	Full
	Incremental
)

// Next is the decision about the next run.
type Next struct {
	Action Action
	Backup Backup // the backup to prove, or the base of an incremental one
	Reason string
}

// Next decides what a run does now, if the copy were made from source. The catalog must be that of
// the cluster of source; see [Catalog.Of].
func (c Catalog) Next(source Source, p Policy, now time.Time) Next {
	isCurrent := func(b Backup) bool { return now.Sub(b.Begun) < p.Interval-timerSlack }
	// A new backup gets the keys that one of 0.3 lacks, but it cannot move a service.
	isEnough := func(b Backup) bool { return isCurrent(b) && (b.IsProven() || b.KeyService == NodeService) }
	if newest, ok := c.newestTested(isEnough); ok {
		return Next{Action: Wait, Reason: fmt.Sprintf("the newest backup, %s, is less than %s old", newest.ID, backupstatus.FormatAge(p.Interval))}
	}
	if last := c.last(); isCurrent(last) && last.Proof.Time.IsZero() {
		return Next{Action: Prove, Backup: last, Reason: "the last run ended before it had proven this backup"}
	}
	return c.NextCopy(source, p, now)
}

// NextCopy decides whether a copy that is made now is a full or an incremental one.
func (c Catalog) NextCopy(source Source, p Policy, now time.Time) Next {
	last := c.last()
	chain, err := c.Chain(last)
	full := func(reason string) Next { return Next{Action: Full, Reason: reason} }
	switch {
	case len(c.Backups) == 0:
		return full("the store has no backup of this cluster")
	case err != nil, !last.IsTested():
		return full("the last backup is not proven")
	case last.Node != source.Node:
		return full("the last backup was made on " + last.Node)
	case last.ServerStarted != source.Started || last.Version != source.Version:
		return full("the server was restarted since the last backup")
	case now.Sub(chain[0].Begun) >= p.ChainTime-timerSlack:
		return full(fmt.Sprintf("the last full backup is %s old", backupstatus.FormatAge(now.Sub(chain[0].Begun))))
	}
	return Next{Action: Incremental, Backup: last, Reason: "it continues " + last.ID}
}

// last returns the newest backup, proven or not; the zero Backup if there is none.
func (c Catalog) last() Backup {
	if len(c.Backups) == 0 {
		return Backup{}
	}
	return c.Backups[len(c.Backups)-1]
}
