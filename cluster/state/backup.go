package state

import (
	"cmp"
	"encoding/json"
	"strings"

	"holdfast/internal/rules/backupstatus"
)

const (
	// BackupSettingsFile has the settings of holdfast-backup.
	BackupSettingsFile = "/etc/holdfast/backup.conf"
	// BackupUnit makes a backup if it is the turn of its node. In any case it reads the store, and writes the status file.
	BackupUnit = "holdfast-backup.service"
	// MetricsFile exists while crmbridge serves metrics.
	MetricsFile = "/run/holdfast-crmbridge/metrics-address"
)

// The questions about [BackupUnit].
const (
	BackupProgress Question = "backup"       // asks for a [BackupRun]
	StartBackup    Question = "backup start" // lets the node start the unit
)

// BackupRun is the state of [BackupUnit] on a node.
type BackupRun struct {
	IsConfigured bool                `json:"configured"` // the node has holdfast-backup and its settings
	IsRunning    bool                `json:"running"`
	HasFailed    bool                `json:"failed"`
	Status       backupstatus.Status `json:"status"`
}

func (o *Observation) backupRun() *BackupRun {
	// The job exists from the moment of the request until the program has ended, so it is read before the results.
	job := o.showSystemd(BackupUnit, "--property=Job")["Job"]
	r := BackupRun{IsConfigured: o.HasProgram("holdfast-backup") && o.Exists(BackupSettingsFile), IsRunning: job != "", HasFailed: o.Unit(BackupUnit).State == "failed"}
	_ = json.Unmarshal([]byte(o.Read(backupstatus.StatusFile)), &r.Status) // there is none before the first run
	return &r
}

// StoredBackup is a backup in the output of holdfast-backup list.
type StoredBackup struct {
	ID       string `json:"id"`
	Cluster  string `json:"cluster"` // Galera's UUID
	IsProven bool   `json:"proven"`
}

// StoredBackups returns the backups in the store, or why it cannot be read.
func (o *Observation) StoredBackups() (backups []StoredBackup, failure string) {
	r := o.Run(Command{Args: []string{"holdfast-backup", "list", "--output", "json"}, Timeout: NoLimit}) // it has its own limit
	// It also lists the backups of a damaged store, and then fails.
	if json.Unmarshal([]byte(r.Stdout), &backups) != nil {
		return nil, cmp.Or(strings.TrimPrefix(r.Tail(5), "holdfast-backup: "), "holdfast-backup list has failed")
	}
	return backups, ""
}

// NewestBackup returns the status of the node that has seen the newest backup, and has read the store last; or nil.
func NewestBackup(reports map[string]Report, nodes []string) (newest *backupstatus.Status) {
	for _, node := range nodes {
		if b := reports[node].Backup; b != nil && (newest == nil || cmp.Or(b.NewestTime.Compare(newest.NewestTime), b.Checked.Compare(newest.Checked)) > 0) {
			newest = b
		}
	}
	return newest
}
