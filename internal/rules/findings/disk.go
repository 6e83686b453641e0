package findings

import (
	"fmt"
	"strings"
)

// The limits for the use of a file system, in percent. The alert rules for Prometheus have the same.
const (
	DiskWarning = 80
	DiskError   = 95
)

// Disk is a file system with the data or the binary logs of a node.
type Disk struct {
	Directory string `json:"directory"` // that of the data, if both are on this file system
	Size      int64  `json:"size"`      // in bytes, without those that only root can use
	Free      int64  `json:"free"`
	Logs      int64  `json:"binary_logs"` // their bytes
	// MiddleLog is the name of a binary log before which about half of their bytes are; "" if there is only one.
	MiddleLog  string `json:"middle_log,omitempty"`
	UnusedLogs string `json:"unused_logs,omitempty"` // their directory, if the options turn them off
	IsArchived bool   `json:"archived,omitempty"`    // holdfast-backup is set up on the node
}

// Percent returns how full the file system is.
func (d Disk) Percent() int { return d.share(d.Size - d.Free) }

func (d Disk) share(bytes int64) int { return int(100 * bytes / max(d.Size, 1)) }

// Judge judges the file system of a node. All nodes write the same, so their disks fill up together, and no failover helps.
func (d Disk) Judge(node string) Finding {
	const check = "Disk"
	what := fmt.Sprintf("the disk of %s on %s is %d%% full", d.Directory, node, d.Percent())
	if d.Logs > 0 {
		what += fmt.Sprintf(", and binary logs take %d%% of it", d.share(d.Logs))
	}
	switch {
	case d.Percent() >= DiskError:
		return Fail(check, what+", so writes may stop soon", d.remedy(node))
	case d.Percent() >= DiskWarning:
		return Warn(check, what, d.remedy(node))
	}
	return Good(check, what)
}

// remedy names a file, not an age: the logs before it are closed already, so the archive has them whole, however long it takes.
func (d Disk) remedy(node string) string {
	if d.MiddleLog == "" || d.share(d.Logs) == 0 {
		return "enlarge it, or delete files that are not MariaDB's"
	}
	if d.UnusedLogs != "" {
		return "enlarge it, or once the server runs without binary logs, delete those in " + d.UnusedLogs + " on " + node
	}
	if strings.ContainsAny(d.MiddleLog, "\"'`$\\!") { // the shell or the server would read another name
		return "enlarge it"
	}
	command := `mariadb -e "PURGE BINARY LOGS TO '` + d.MiddleLog + `'"`
	if d.Free == 0 { // the server must write a file before it deletes or closes a log, and would wait for ever
		return "enlarge it, or move the logs before " + d.MiddleLog + " to another disk, and run on " + node + ": " + command
	}
	if d.IsArchived {
		command = "holdfast-backup logs && " + command
	}
	return "enlarge it, or delete the older half of the logs on " + node + ": " + command
}
