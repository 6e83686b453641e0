package check_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/backupstatus"
)

// backedUp lets all nodes report a proven backup of an age.
func backedUp(age time.Duration) func(*machine) {
	return func(m *machine) {
		made := m.Time.Add(-age)
		text, _ := json.Marshal(backupstatus.Status{Checked: m.Time, Newest: "first", NewestTime: made, LateAfter: made.Add(48 * time.Hour)})
		m.Write(backupstatus.StatusFile, string(text))
		m.CopyToPeers()
	}
}

const (
	prepareAndRestart = "run holdfast-cluster prepare on every node, and then on one: holdfast-cluster restart --all"
	withStore         = "BACKUP_STORE=/mnt/store|BACKUP_PASSWORD=xyzzy"
)

func has8GB(m *machine) { m.Write("/proc/meminfo", "MemTotal: 8388608 kB\n") }

func TestSizes(t *testing.T) {
	pool := func(bytes string) func(*machine) {
		return prints("SELECT @@GLOBAL.innodb_buffer_pool_size", bytes+"\n")
	}
	checkRows(t, "memory", []row{
		{"Debian's pool", "", has8GB, "the buffer pool has 128 MB, but this machine suits 4736 MB, so more reads wait for the disk; " + prepareAndRestart},
		{"chosen", "", all(has8GB, sets("innodb_buffer_pool_size=128M")), "WARN unless you want this, remove innodb_buffer_pool_size from " + statetest.LaterFile},
		{"chosen in the unit", "", all(has8GB, prints("ExecStart", "ExecStart={ path=/usr/sbin/mariadbd ; argv[]=/usr/sbin/mariadbd --innodb-buffer-pool-size=128M ; ignore_errors=no }\n")),
			"WARN remove innodb_buffer_pool_size from the arguments in mariadb.service"},
		{"little memory for the node", "MEMORY=1G", has8GB, ""},
		{"sized", "", all(has8GB, pool("4294967296")), ""},
		{"the machine has shrunk", "", all(has8GB, pool("17179869184")), "16384 MB of the 8192 MB of this machine, so the kernel can kill the server"},
		{"the old example", "GCACHE_SIZE=256M", all(has8GB, pool("4294967296")), "WARN this machine suits 1024M; leave the setting empty"},
		{"no answer", "", fails("SELECT @@GLOBAL.innodb_buffer_pool_size", ""), "- the server did not return innodb_buffer_pool_size"},
	})
}

func TestWhatProductionNeeds(t *testing.T) {
	noLogs := prints("SELECT @@GLOBAL.log_bin", "0\n")
	encrypted := func(flags string) func(*machine) {
		return prints("INNODB_TABLESPACES_ENCRYPTION", "shop/t\t"+flags+"\n")
	}
	oldestLog := func(event string) func(*machine) {
		return all(prints("SHOW BINARY LOGS", "db1.000001\t400\n"), prints("SHOW BINLOG EVENTS", "db1.000001\t256\t"+event+"\n"))
	}
	checkRows(t, "logs", []row{
		{"not applied", "", noLogs, "the server writes no binary logs, so a restore loses the writes since the last backup, and no replica can follow; " + prepareAndRestart},
		{"encrypted tables", "", encrypted("0\t1"), "in clear, such as those of shop/t; add encrypt_binlog=ON"},
		{"keys of a service", "", encrypted("0\t0"), "WARN keep the logs on an encrypted volume"},
		{"older logs", "", all(encrypted("1\t1"), oldestLog("Gtid_list")), "have rows in clear, such as db1.000001; on every node"},
		{"encrypted logs", "", all(encrypted("1\t1"), oldestLog("Start_encryption")), ""},
		{"chosen", "", all(noLogs, sets("skip-log-bin")), "WARN remove skip_log_bin from " + statetest.LaterFile},
	})
	checkRows(t, "zones", []row{{"none", "", prints("SELECT CONVERT_TZ", "0\n"), "WARN the server has no time zones"}})
	checkRows(t, "metrics", []row{
		{"here", "", deletes(state.MetricsFile), "WARN no metrics on db1; install the package holdfast-crmbridge"},
		{"on a peer", "", func(m *machine) { m.Peers["db3"].LacksMetrics = true }, "WARN no metrics on db3"},
	})
	onPeer := func(s *backupstatus.Status) func(*machine) { return func(m *machine) { m.Peers["db3"].Backup = s } }
	checkRows(t, "backup", []row{
		{"no store", "BACKUP_STORE=", nil, "WARN Holdfast makes no backups of this cluster"},
		{"no backups wanted", "BACKUP_STORE=none", nil, ""},
		{"not prepared", withStore, nil, "backup.password does not match the settings; run: holdfast-cluster prepare\nthere is no proven backup"},
		{"store removed from the settings", "", all(backedUp(time.Hour), func(m *machine) {
			files, _ := plan.BackupFiles(statetest.Settings(t, lines(withStore)...), m.Observe())
			m.Write(files[1].Path, files[1].Text)
		}), "BACKUP_STORE names no store, but the backups go on"},
		{"never run", "", writes(state.BackupSettingsFile, "RESTIC_REPOSITORY=/a"), "holdfast-backup has not run on any node"},
		{"too old", "", backedUp(72 * time.Hour), "the newest proven backup (tested by a restore) is too old: 3 days"},
		{"a new node", "", all(backedUp(time.Hour), onPeer(nil)), "WARN db3 has not read a backup"},
		{"a node without the store", "", all(backedUp(time.Hour), onPeer(&backupstatus.Status{Alarms: []string{"no store"}})), "db3 has not read a backup"},
	})
}

// setup does not restart servers, and an operator with a backup.conf makes the first backup afterwards.
func TestSetupOnlyWarnsOfWhatItDoesNotDo(t *testing.T) {
	m := statetest.Healthy(t)
	all(prints("SELECT @@GLOBAL.log_bin", "0\n"), writes(state.BackupSettingsFile, "RESTIC_REPOSITORY=/a"),
		prints("check-store", `{"state": "usable"}`))(m)
	found := check.AfterSetup(statetest.Settings(t), m.Observe())
	if len(found) != 2 || check.Verdict(found) != nil || slices.ContainsFunc(found, func(f check.Finding) bool { return f.Level != check.Warning }) {
		t.Errorf("found %q, want two warnings", found)
	}
}
