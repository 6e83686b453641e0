// Package backupstatus describes the status file of holdfast-backup, which crmbridge and other programs
// read.
package backupstatus

import (
	"fmt"
	"time"
)

// StatusFile is written by the commands run, logs, verify and status of holdfast-backup on this node.
const StatusFile = "/var/lib/holdfast-backup/status.json"

// Status is the answer to "can the data be restored?".
type Status struct {
	Checked time.Time `json:"checked"` // when this node last read the backup store

	// Newest is the newest proven backup: one that was restored as a test, and was complete. It is ""
	// if there is none. From LateAfter on, the backup is too old.
	Newest     string    `json:"newest_backup"`
	NewestTime time.Time `json:"newest_backup_time"`
	LateAfter  time.Time `json:"late_after"`

	// The proof of the newest backup has counted and compared the rows of NewestCounted tables, of
	// NewestTables in total. The time for this is limited.
	NewestCounted int64 `json:"newest_backup_counted_tables"`
	NewestTables  int64 `json:"newest_backup_tables"`

	// RecoverableUntil is the time of the last archived binary log that continues a proven backup;
	// zero if only the backups themselves can be restored.
	RecoverableUntil time.Time `json:"recoverable_until"`

	// ReplayedUntil is the time of the newest backup that a replay of the binary logs has reproduced
	// from the backup before it; zero if there is none. Later points in time are only archived.
	ReplayedUntil time.Time `json:"replayed_until"`
	Replay        string    `json:"replay,omitempty"` // the result of the replay to the newest backup, as a sentence

	Alarms []string `json:"alarms,omitempty"` // the problems at the time Checked, apart from the age of Newest
	Notes  []string `json:"notes,omitempty"`  // what the backups cannot bring back, although all works

	Chains  int    `json:"proven_chains"`
	Problem string `json:"problem,omitempty"` // why the last run on this node failed
}

// Findings returns a sentence for each problem at the time now; none if all is well.
func (s Status) Findings(now time.Time) []string {
	if finding := s.Finding(now); finding != "" {
		return append([]string{finding}, s.Alarms...)
	}
	return s.Alarms
}

// Finding returns the sentence for an operator if the newest proven backup is missing, or too old
// at the time now; "" otherwise.
func (s Status) Finding(now time.Time) string {
	switch {
	case s.Newest == "":
		return "there is no proven backup (tested by a restore)"
	case now.After(s.LateAfter):
		return fmt.Sprintf("the newest proven backup (tested by a restore) is too old: %s", FormatAge(now.Sub(s.NewestTime)))
	}
	return ""
}

// FormatAge formats a duration for a message: in hours below two days ("47 h"), otherwise in days
// ("2 days").
func FormatAge(d time.Duration) string {
	if h := int(d.Round(time.Hour).Hours()); h < 48 {
		return fmt.Sprintf("%d h", h)
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}
