package check

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/findings"
)

func TestBackupChecks(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
	file := filepath.Join(t.TempDir(), "status.json")
	if found := checkBackup(file, now); len(found) != 0 {
		t.Errorf("without a status file: %v, want no finding", found)
	}
	statusWithBackup := func(hours time.Duration) backupstatus.Status {
		at := now.Add(-hours * time.Hour)
		return backupstatus.Status{Checked: now, Newest: "a", NewestTime: at, LateAfter: at.Add(48 * time.Hour)}
	}
	failed, late, unread := statusWithBackup(5), statusWithBackup(60), statusWithBackup(30)
	failed.Problem, late.Problem, unread.Checked = "no space", "no space", now.Add(-30*time.Hour)
	for _, c := range []struct {
		status backupstatus.Status
		want   findings.Grade
		output string
	}{
		{statusWithBackup(5), findings.OK, "was made on 2026-03-10"},
		{backupstatus.Status{Checked: now}, findings.Error, "there is no proven backup"},
		{statusWithBackup(60), findings.Error, "the newest proven backup (tested by a restore) is too old: 2 days"},
		{late, findings.Error, "days; the last run on this node failed: no space"},
		{failed, findings.Warning, "failed: no space"},
		{unread, findings.Warning, "has not read the backup store for 30 h"},
	} {
		writeBackupStatus(t, file, c.status)
		if found := checkBackup(file, now); len(found) != 1 || found[0].Grade != c.want || !strings.Contains(found[0].What, c.output) {
			t.Errorf("%+v: %v, want %s and %q", c.status, found, c.want, c.output)
		}
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if found := checkBackup(file, now); len(found) != 1 || found[0].Grade != findings.Error {
		t.Errorf("an empty file: %v", found)
	}
}

func TestBackupAlarmsAndNotes(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.Local)
	file := filepath.Join(t.TempDir(), "status.json")
	for name, c := range map[string]struct {
		age           time.Duration
		alarms, notes []string
		want          []string
	}{
		"a note is no problem": {0, nil, []string{"keep the key"},
			[]string{"ok the newest proven backup was made on 2026-03-10 12:00:00", "ok note: keep the key"}},
		"each alarm is an error": {0, []string{"no logs", "a gap"}, []string{"keep the key"},
			[]string{"error no logs", "error a gap", "ok note: keep the key"}},
		"the age does not hide an alarm": {72 * time.Hour, []string{"a gap"}, nil,
			[]string{"error the newest proven backup (tested by a restore) is too old: 3 days", "error a gap"}},
	} {
		at := now.Add(-c.age)
		writeBackupStatus(t, file, backupstatus.Status{Checked: now, Newest: "a", NewestTime: at, LateAfter: at.Add(48 * time.Hour), Alarms: c.alarms, Notes: c.notes})
		var got []string
		for _, f := range checkBackup(file, now) {
			got = append(got, string(f.Grade)+" "+f.What)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func writeBackupStatus(t *testing.T, file string, s backupstatus.Status) {
	t.Helper()
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
}
