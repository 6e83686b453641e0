package catalog

import (
	"time"

	"holdfast/crmbridge/backup"
)

// Status returns the state of the backups.
func (c Catalog) Status(p Policy, now time.Time) backup.Status {
	s := backup.Status{Checked: now}
	newest, ok := c.newestProven(anyBackup)
	if !ok {
		return s
	}
	s.Newest, s.NewestTime, s.LateAfter = newest.ID, newest.Time, newest.Time.Add(2*p.Interval)
	s.NewestCounted, s.NewestTables = newest.Proof.Counted, newest.Proof.Tables
	for _, b := range c.Backups {
		if b.IsFull() && b.IsProven() {
			s.Chains++
		}
	}
	if until := c.RecoverableUntil(newest); until.After(newest.Time) {
		s.RecoverableUntil = until
	}
	return s
}
