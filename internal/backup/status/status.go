package status

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"time"

	"holdfast/cli"
	"holdfast/crmbridge/backup"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/datadir"
	"holdfast/internal/backup/disk"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/server"
)

// ReportStatus prints the state of the backups, as text or json. If there is no proven backup, or the newest
// one is too old, the error only has the exit status.
func (h Reporter) ReportStatus(ctx context.Context, format string, out io.Writer) error {
	c, err := h.Store.Read(ctx)
	if err != nil {
		return h.AddRestoration(err)
	}
	now := time.Now()
	s := h.BackupStatus(ctx, c, now)
	finding := s.Finding(now)
	if format == "json" {
		err = cli.PrintJSON(out, s)
	} else {
		h.PrintStatus(ctx, s, finding)
	}
	if err == nil && finding != "" {
		err = &cli.Failure{Status: cli.ExitFailed}
	}
	return err
}

// PrintStatus prints the status as text. finding describes what needs attention; "" if nothing
// does.
func (h Reporter) PrintStatus(ctx context.Context, s backup.Status, finding string) {
	if s.Newest != "" {
		h.Printf("newest proven backup: %s, made %s, counted %d of %d tables", s.Newest, catalog.FormatTime(s.NewestTime), s.NewestCounted, s.NewestTables)
		h.Printf("proven chains in the store: %d", s.Chains)
	}
	switch {
	case !s.RecoverableUntil.IsZero():
		h.Printf("every point in time can be restored until %s", catalog.FormatTime(s.RecoverableUntil))
	case s.Newest != "":
		h.Printf("writes after the newest proven backup cannot be restored, because the store does not have the binary logs that follow this backup; see BINARY LOGS in holdfast-backup(8)")
	}
	last, err := h.ReadRestoration()
	if err == nil && last.IsUnfinished() {
		h.Printf("a restore on this node is not finished; %s", last.Choice())
	}
	for _, directory := range h.oldData(ctx, last) {
		h.Printf("old data: %s, %s", directory, disk.FormatBytes(disk.Size(directory)))
	}
	if finding != "" {
		h.Printf("PROBLEM: %s; journalctl -u holdfast-backup on each node shows why", finding)
	}
}

// WriteStatus writes the status file after a run. runError is the result of the run, which the
// file contains. WriteStatus returns an error only if it cannot write the file.
func (h Reporter) WriteStatus(ctx context.Context, runError error) error {
	path := h.StateFile(filepath.Base(backup.StatusFile))
	var s backup.Status
	if c, err := h.Store.Read(ctx); err == nil {
		s = h.BackupStatus(ctx, c, time.Now())
	} else if text, err := os.ReadFile(path); err == nil { // then the last state of the store is still of use
		_ = json.Unmarshal(text, &s)
	}
	s.Problem = ""
	if runError != nil {
		s.Problem = runError.Error()
	}
	return disk.WriteJSON(path, s, 0o644) // other programs read it, also those that do not run as root
}

// BackupStatus returns the state of the backups of this cluster. If the cluster is unknown, or new,
// these are all backups in the store.
func (h Reporter) BackupStatus(ctx context.Context, c catalog.Catalog, now time.Time) backup.Status {
	if cluster := h.OwnCluster(ctx); cluster != "" {
		c = c.Of(cluster)
	}
	return c.Status(h.Policy, now)
}

// Reporter reports the state of the backups on a node.
type Reporter struct{ node.Host }

// oldData returns the directories on this node with data and binary logs that the server does not use any
// more. last is the last restore.
func (h Reporter) oldData(ctx context.Context, last datadir.Restoration) []string {
	var patterns []string
	for r := &last; r != nil; r = r.Previous {
		if r.Step == datadir.Finished {
			patterns = append(patterns, r.ReplacedData()...)
		}
	}
	if l, err := h.Server.ReadLayout(ctx); err == nil {
		patterns = append(patterns, l.Datadir+server.OldDatadir)
		if l.Logs != "" {
			patterns = append(patterns, filepath.Join(l.Logs, server.OldLogs))
		}
	}
	var directories []string
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern) // the only error is a wrong pattern
		directories = append(directories, found...)
	}
	return directories
}
