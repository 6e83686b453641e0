//go:build mariadb

package maker

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/backup/archive"
	"holdfast/backup/restore"
	"holdfast/backup/server"
	"holdfast/internal/system/binlog"
	"holdfast/tests/mariadbtest"
)

// TestEncryptedAfterLossOfAllNodes restores encrypted tables and binary logs on a node that has never had their keys.
func TestEncryptedAfterLossOfAllNodes(t *testing.T) {
	for _, algorithm := range []string{"aes_cbc", "aes_ctr"} {
		t.Run(algorithm, func(t *testing.T) { testEncrypted(t, algorithm) })
	}
}

func testEncrypted(t *testing.T, algorithm string) {
	keys := mariadbtest.Directory(t)
	const create = `echo sesame >password; echo "1;$(openssl rand -hex 32)" | openssl enc -aes-256-cbc -md sha1 -pass file:password -out keys`
	if out, err := exec.Command("sh", "-ec", "cd "+keys+"; umask 022; "+create).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	lost := startNode(t, "plugin_load_add = file_key_management", "file_key_management_filename = "+keys+"/keys", "encrypt_binlog = ON",
		"file_key_management_filekey = FILE:"+keys+"/password", "file_key_management_encryption_algorithm = "+algorithm,
		"innodb_encrypt_tables = ON", "innodb_encrypt_log = ON")
	lost.check(t, lost.backUp(t), false, "is proven")
	lost.Query(t, "ALTER TABLE shop.t ADD v LONGTEXT; INSERT INTO shop.t VALUES (2, REPEAT('plain secret', 50000)); FLUSH BINARY LOGS")
	lost.check(t, lost.backUp(t), false, "replayed 3 transactions", "equal in the schema")
	backup := lost.checkAlarms(t).Newest
	lost.Query(t, "INSERT INTO shop.t VALUES (3, 'plain secret'); SET sql_log_bin = 1; DROP TRIGGER IF EXISTS shop.none; INSERT INTO shop.t VALUES (4, '')")
	position := lost.Query(t, "SHOW MASTER STATUS")
	position = strings.TrimSpace(position) + "\t" + lost.Query(t, "SELECT @@gtid_binlog_pos") + "\n"
	lost.check(t, lost.archive(t), false)
	logs, _ := binlog.List(lost.database.Directory + "/logs")
	if text, err := os.ReadFile(logs[len(logs)-1]); err != nil || bytes.Contains(text, []byte("plain secret")) {
		t.Errorf("the binary log is not encrypted: %v", err)
	}
	var found int
	err := archive.Archiver{Host: lost.Host}.FindStatements(t.Context(), "plain secret", lost.checkAlarms(t).NewestTime.AddDate(0, 0, -1),
		func(binlog.Statement) { found++ })
	if err != nil || found != 2 {
		t.Errorf("found %d statements, %v; want 2", found, err)
	}
	lost.Stop()
	lost.check(t, lost.archive(t), false)
	original, _ := os.ReadFile(keys + "/keys")
	if err := os.RemoveAll(keys); err != nil {
		t.Fatal(err)
	}

	n, point := startNode(t), restore.Point{Backup: backup}
	n.Store = lost.Store
	run := func(args ...string) func() error {
		return func() error {
			return restore.Restorer{Host: n.Host}.Restore(t.Context(), args, restore.Options{Point: point})
		}
	}
	n.check(t, n.restoreTable(t, "back", point), false)
	n.checkRows(t, "back", "1,2,3,4")
	files, restored := mariadbtest.Directory(t), t.TempDir()
	n.check(t, run("files", files), false)
	if got, err := server.ReadInfo(files, "binlog_info"); got != position {
		t.Errorf("the restored data are at %q, %v; want %q", got, err, position)
	}
	if left, _ := filepath.Glob(files + "/*keys*"); len(left) > 0 {
		t.Errorf("the keys are beside the encrypted data: %s", left)
	}
	n.check(t, run("keys", restored), false, "80-keys.cnf")
	if got, err := os.ReadFile(restored + keys + "/keys"); err != nil || !bytes.Equal(got, original) {
		t.Errorf("another key file was restored: %v", err)
	}
	if out, err := exec.Command("sh", "-ec", "cp -r "+restored+keys+" "+keys+"; chown -R mysql "+keys).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	options, _ := os.ReadFile(restored + "/etc/mysql/mariadb.conf.d/80-keys.cnf")
	n.Configure(t, string(options))
	n.Restart(t)
	n.Query(t, "CREATE TABLE shop.secret (id INT PRIMARY KEY) ENCRYPTED=YES")
}
