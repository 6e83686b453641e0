package change

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/backupstatus"
)

func TestFirstBackup(t *testing.T) {
	t.Parallel()
	const (
		list   = "holdfast-backup list"
		round  = "systemctl start --no-block holdfast-backup.service|holdfast-cluster start-backup|"
		proven = "backup first is proven"
	)
	type machine = statetest.Machine
	succeed := func(m *machine) {
		m.Print(list, `[{"id": "first", "cluster": "own", "proven": true}]`)
		m.Write(backupstatus.StatusFile, `{"newest_backup": "first"}`)
		for _, peer := range m.Peers {
			peer.BackupRun = &state.BackupRun{IsConfigured: true, Status: backupstatus.Status{Newest: "first"}}
		}
	}
	thenOn3 := func(r *state.BackupRun) func(*machine) {
		return func(m *machine) { succeed(m); m.Peers["db3"].BackupRun = r }
	}
	nothing := func(*machine) {}
	for _, test := range []struct {
		name        string
		before, run func(*machine) // run is what the units do
		want        string         // the beginning of the steps
	}{
		{"new store", nothing, succeed, "holdfast-backup init|backup store created|" + round + round + proven},
		{"empty store", func(m *machine) { m.Print(list, "[]") }, succeed, round + round + proven},
		{"done", succeed, nothing, ""},
		{"a node has not read it", thenOn3(&state.BackupRun{IsConfigured: true}), succeed, round + round + proven},
		{"store of another cluster", func(m *machine) {
			succeed(m)
			m.Print(list, `[{"id": "lost", "cluster": "other", "proven": true}]`)
		}, succeed, "the store has backups of another cluster"},
		{"store is not mounted", func(m *machine) { succeed(m); m.Fail(list, "no store") }, nothing, "the nodes have had a backup store, so no other one is created: no store"},
		{"wrong key", func(m *machine) { m.Print("check-store", `{"state": "unavailable", "text": "wrong key"}`) }, nothing,
			"wrong key\nThe cluster runs without backups."},
		{"a node is not prepared", thenOn3(&state.BackupRun{}), nothing, "db3 cannot make backups"},
		{"a node fails", func(m *machine) { m.Print(list, "[]") }, thenOn3(&state.BackupRun{HasFailed: true, Status: backupstatus.Status{Problem: "no key"}}),
			round + "the cluster is set up, but holdfast-backup has failed on db3: no key."},
		{"a node is silent", func(m *machine) { m.Print(list, "[]") }, thenOn3(nil), round + "the cluster is set up, but db3 does not report its backups"},
		{"no proof", func(m *machine) { m.Print(list, `[{"id": "first", "cluster": "own"}]`) }, nothing, round + round + "the cluster is set up, but not all nodes report a proven backup"},
	} {
		m, task := statetest.Healthy(t), Task{Settings: statetest.Settings(t, "BACKUP_STORE=/mnt/store", "BACKUP_PASSWORD=a"), Node: "db1"}
		m.EditServer("Uptime", "wsrep_cluster_state_uuid\town\nUptime")
		files, _ := plan.BackupFiles(task.Settings, m.Observe())
		for _, f := range files {
			m.Files[f.Path] = statetest.File{Text: f.Text, Mode: 0o600}
		}
		for _, peer := range m.Peers {
			peer.BackupRun = &state.BackupRun{IsConfigured: true}
		}
		test.before(m)
		var got string
		for s, rest := task.firstBackup().Next(m.Observe()); s != nil; s, rest = rest.Next(m.Observe()) {
			if s.Err != nil {
				got += fmt.Sprint(s.Err)
				break
			}
			for _, text := range []string{s.Script(), s.Message, s.Warning} {
				got += reasonIf(text != "", text+"|")
			}
			if m.Time = m.Time.Add(10 * time.Second); strings.Contains(s.Script(), BackUpCommand) {
				test.run(m)
			}
		}
		if !strings.HasPrefix(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s:\n%s\nwant\n%s", test.name, got, test.want)
		}
	}
}
