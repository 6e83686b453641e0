package check

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/findings"
)

// staleStatus is the age from which the status file of holdfast-backup says nothing about the
// backups. holdfast-backup.timer renews the file every hour, but not while a backup is made.
const staleStatus = 24 * time.Hour

const (
	backupCheck  = "Backup"
	backupRemedy = "holdfast-backup status; journalctl -t holdfast-backup on each node shows the runs"
)

// ReadBackupStatus reads the status file that holdfast-backup writes on this node. If holdfast-backup
// does not run on this node, the error is fs.ErrNotExist.
func ReadBackupStatus(path string) (s backupstatus.Status, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return s, fmt.Errorf("parse %s: %w", path, err)
	}
	return s, nil
}

// checkBackup returns an error for each problem that "holdfast-backup status" reports. Its notes follow
// with the grade OK, because they need no repair. There is no finding if holdfast-backup does not run on
// this node, because statusFile is missing then.
func checkBackup(statusFile string, now time.Time) (found []findings.Finding) {
	s, err := ReadBackupStatus(statusFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return []findings.Finding{findings.Fail(backupCheck, err.Error(), "holdfast-backup status writes the file again")}
	}
	for _, problem := range s.Findings(now) {
		if problem == s.Finding(now) && s.Problem != "" {
			problem += "; the last run on this node failed: " + s.Problem
		}
		found = append(found, findings.Fail(backupCheck, problem, backupRemedy))
	}
	if len(found) == 0 {
		found = append(found, checkLastRun(s, now))
	}
	for _, note := range s.Notes {
		found = append(found, findings.Good(backupCheck, "note: "+note))
	}
	return found
}

// checkLastRun checks that holdfast-backup works on this node, while the backups of the cluster have no
// problem.
func checkLastRun(s backupstatus.Status, now time.Time) findings.Finding {
	switch age := now.Sub(s.Checked); {
	case age > staleStatus:
		return findings.Warn(backupCheck, "this node has not read the backup store for "+backupstatus.FormatAge(age), "systemctl status holdfast-backup.timer holdfast-backup")
	case s.Problem != "":
		return findings.Warn(backupCheck, "the last run of holdfast-backup on this node failed: "+s.Problem, backupRemedy)
	}
	return findings.Good(backupCheck, "the newest proven backup was made on "+s.NewestTime.Local().Format(time.DateTime))
}
