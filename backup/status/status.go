package status

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
	"holdfast/backup/disk"
	"holdfast/backup/node"
	"holdfast/backup/server"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/backupstatus"
)

// ReportStatus prints the state of the backups, as text or json. If there is a problem, the error only has the
// exit status. With updatesFile, it also writes the status file, so that its readers report the same.
func (h Reporter) ReportStatus(ctx context.Context, format string, out io.Writer, updatesFile bool) error {
	s, err := h.read(ctx)
	var writeError error
	if updatesFile && ctx.Err() == nil {
		writeError = h.write(s) // the state is of use without the file, too
	}
	if err != nil {
		return h.AddRestoration(err)
	}
	if format == "json" {
		err = cli.PrintJSON(out, s)
	} else {
		h.PrintStatus(ctx, s)
	}
	if last, readError := h.ReadRestoration(); readError != nil || last.IsUnfinished() {
		return cmp.Or(readError, fmt.Errorf("a restore on this node is not finished; %s", last.Choice()))
	}
	return cmp.Or(err, writeError, Judge(s))
}

// Judge returns an error if the status has a problem. The error only has the exit status.
func Judge(s backupstatus.Status) error {
	if len(s.Findings(s.Checked)) > 0 {
		return &cli.Failure{Status: cli.ExitFailed}
	}
	return nil
}

// PrintStatus prints the status as text.
func (h Reporter) PrintStatus(ctx context.Context, s backupstatus.Status) {
	if s.Newest != "" {
		h.Printf("newest proven backup: %s, made %s, counted %d of %d tables", s.Newest, catalog.FormatTime(s.NewestTime), s.NewestCounted, s.NewestTables)
		h.Printf("proven chains in the store: %d", s.Chains)
	}
	if !s.ReplayedUntil.IsZero() {
		h.Printf("the binary logs were replayed until %s", catalog.FormatTime(s.ReplayedUntil))
	}
	if s.Replay != "" && !slices.Contains(s.Alarms, s.Replay) {
		h.Printf("%s", s.Replay)
	}
	if !s.RecoverableUntil.IsZero() {
		h.Printf("later writes are archived until %s; the next replay tests them", catalog.FormatTime(s.RecoverableUntil))
	}
	last, _ := h.ReadRestoration() // ReportStatus returns the error
	for _, directory := range h.oldData(ctx, last) {
		h.Printf("old data: %s, %s", directory, disk.FormatBytes(disk.Size(directory)))
	}
	if s.Problem != "" && len(s.Alarms) == 0 {
		h.Printf("the last run of holdfast-backup on this node failed: %s", s.Problem)
	}
	h.PrintFindings(s)
}

// PrintFindings prints what the backups cannot bring back, and then the problems.
func (h Reporter) PrintFindings(s backupstatus.Status) {
	for _, note := range s.Notes {
		h.Printf("note: %s", note)
	}
	if finding := s.Finding(s.Checked); finding != "" {
		h.Printf("PROBLEM: %s; journalctl -u holdfast-backup on each node shows why", finding)
	}
	for _, alarm := range s.Alarms {
		h.Printf("PROBLEM: %s", alarm)
	}
}

// WriteStatus writes the status file after a run, and returns the status. runError is the result of the run,
// which the file contains. WriteStatus returns an error only if it cannot write the file.
func (h Reporter) WriteStatus(ctx context.Context, runError error) (backupstatus.Status, error) {
	s, _ := h.read(ctx) // the status has the error
	if s.Problem = ""; runError != nil {
		s.Problem = runError.Error()
	}
	return s, h.write(s)
}

// Refresh writes the status file after another command than run. It returns an error only if it cannot write the file.
func (h Reporter) Refresh(ctx context.Context) error {
	s, _ := h.read(ctx) // the status has the error
	return h.write(s)
}

// read returns the status, with the result of the last run. If the store is not available, it returns the last
// status, which is still of use, with the error as its alarm.
func (h Reporter) read(ctx context.Context) (backupstatus.Status, error) {
	c, err := archive.Archiver{Host: h.Host}.Inspect(ctx)
	last := h.ReadLast()
	if err != nil {
		last.Alarms = []string{err.Error()}
		return last, err
	}
	s := h.BackupStatus(ctx, c, time.Now())
	s.Problem = last.Problem
	return s, nil
}

// ReadLast returns the content of the status file; the zero value if there is none.
func (h Reporter) ReadLast() (last backupstatus.Status) {
	if text, err := os.ReadFile(h.path()); err == nil {
		_ = json.Unmarshal(text, &last) // the next write replaces a damaged file
	}
	return last
}

// write replaces the status file. Other programs read it, also those that do not run as root.
func (h Reporter) write(s backupstatus.Status) error { return disk.WriteJSON(h.path(), s, 0o644) }

// path returns the path of the status file.
func (h Reporter) path() string { return h.StateFile(filepath.Base(backupstatus.StatusFile)) }

// BackupStatus returns the state of the backups of this cluster. If the cluster is unknown, or new,
// these are all backups in the store.
func (h Reporter) BackupStatus(ctx context.Context, c catalog.Catalog, now time.Time) backupstatus.Status {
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
