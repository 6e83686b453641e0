package catalog

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/rules/backupstatus"
)

// archiveLimit is how long the store may get no binary logs. Each node archives them every five minutes.
const archiveLimit = 30 * time.Minute

// Status returns the state of the backups.
func (c Catalog) Status(p Policy, now time.Time) backupstatus.Status {
	s := backupstatus.Status{Checked: now}
	if len(c.Unreadable) > 0 {
		s.Alarms = append(s.Alarms, c.DescribeUnreadable()+"; "+UnreadableRemedy)
	}
	tested, _ := c.newestTested(anyBackup)
	for _, alarm := range []string{c.backupFailure(tested), tested.keyAlarm()} {
		if alarm != "" {
			s.Alarms = append(s.Alarms, alarm)
		}
	}
	newest, ok := c.newestTested(Backup.IsProven)
	if !ok {
		return s
	}
	s.Newest, s.NewestTime, s.LateAfter = newest.ID, newest.Time, newest.Time.Add(2*p.Interval)
	s.NewestCounted, s.NewestTables = newest.Proof.Counted, newest.Proof.Tables
	s.Notes = newest.Notes()
	for _, b := range c.Backups {
		if b.IsFull() && b.IsProven() {
			s.Chains++
		}
		if b.Replay.Outcome == Passed {
			s.ReplayedUntil = b.Time
		}
	}
	c = c.Of(newest.Cluster)
	base, _ := c.Choose(time.Time{}, GTID{}) // there is a proven backup
	if until := c.RecoverableUntil(base); until.After(newest.Time) {
		s.RecoverableUntil = until
	}
	const withoutLogs = "the cluster has no binary logs, so only the backups themselves can be restored; see BINARY LOGS in holdfast-backup(8)"
	switch {
	case p.IsWithoutLogs:
		s.Notes = append(s.Notes, withoutLogs)
		return s
	case !c.NeedsLogs(p):
		s.Alarms = append(s.Alarms, withoutLogs+", or set BINARY_LOGS=no in backup.conf on every node")
		return s
	}
	if r, _ := c.Route(base, Target{}); r.IsOld {
		s.Notes = append(s.Notes, EarlierRelease)
	}
	replay := newest.Replay
	if _, obstacle := c.ReplayBase(newest, p, false); replay.Outcome == "" && obstacle != "" {
		replay = Replay{Outcome: Skipped, Detail: obstacle}
	}
	s.Replay = replay.Describe(newest.ID)
	if last := c.lastReplayed(); last.Replay.Outcome == Failed {
		s.Alarms = append(s.Alarms, last.Replay.Describe(last.ID))
	}
	s.Alarms = append(s.Alarms, c.logAlarms(base, now)...)
	return s
}

// NeedsLogs reports whether it is a fault if a node archives no binary logs. The catalog must be that of
// one cluster.
func (c Catalog) NeedsLogs(p Policy) bool {
	return !p.IsWithoutLogs && (len(c.Logs) > 0 || slices.ContainsFunc(c.Backups, func(b Backup) bool { return !b.GTID.IsZero() }))
}

// backupFailure returns why the last attempt to make a backup has failed; "" if it has led to newest, the
// newest proven backup.
func (c Catalog) backupFailure(newest Backup) string {
	f := c.newestFault(func(f Fault) bool { return f.Kind == FailedBackup && f.Time.After(newest.firstProven) })
	if last := c.last(); last.Proof.Problem != "" && !f.Time.After(last.Proof.Time) {
		return fmt.Sprintf("the newest backup failed: %s cannot be used: %s", last.ID, last.Proof.Problem)
	}
	if f.Kind == "" {
		return ""
	}
	return fmt.Sprintf("the newest backup failed, on %s at %s: %s", f.Node, FormatTime(f.Time), f.Problem)
}

// logAlarms returns why the writes after base, the backup with which a restore begins, are not all
// archived on all nodes.
func (c Catalog) logAlarms(base Backup, now time.Time) []string {
	var alarms, nodes []string
	for _, f := range slices.Backward(c.Faults) {
		isCurrent := f.Time.After(c.lastArchived(f.Node)) && now.Sub(f.Time) < 3*FaultRenewal
		if (f.Kind == UnsuitableLogs || f.Kind == FailedArchive) && isCurrent && !slices.Contains(nodes, f.Node) {
			alarms, nodes = append(alarms, fmt.Sprintf("%s archives no binary logs: %s", f.Node, f.Problem)), append(nodes, f.Node)
		}
	}
	const remedy = "; when all nodes archive their binary logs, make a backup: holdfast-backup run --now"
	_, err := c.Route(base, Target{})
	if gap := (GapError{}); errors.As(err, &gap) && !gap.MayClose {
		return append(alarms, fmt.Sprintf("writes after %s cannot be restored, because %s%s", FormatTime(gap.Since), gap.Fact(), remedy))
	}
	if base.GTID.IsZero() {
		return append(alarms, "writes after the newest proven backup cannot be restored, because it was made without binary logs"+remedy)
	}
	if until := c.RecoverableUntil(base); now.Sub(until) > archiveLimit {
		alarms = append(alarms, fmt.Sprintf("writes after %s cannot be restored, because no later binary logs are archived; on each node, see: systemctl status holdfast-backup-logs.timer holdfast-backup-logs", FormatTime(until)))
	}
	return alarms
}
