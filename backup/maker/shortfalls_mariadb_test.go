//go:build mariadb

package maker

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/backup/restore"
	"holdfast/backup/server"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// TestRefusedRestores uses one node, because each backup takes some time.
func TestRefusedRestores(t *testing.T) {
	keys := filepath.Join(mariadbtest.Directory(t), "keys")
	writeKey := func(digit string) {
		if err := os.WriteFile(keys, []byte("1;"+strings.Repeat(digit, 64)+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	writeKey("1")
	n, newest := startNode(t, mariadbtest.StrictMode, "plugin_load_add = file_key_management", "file_key_management_filename = "+keys), restore.Point{}
	n.Query(t, "CREATE TABLE shop.secret (id INT PRIMARY KEY) ENCRYPTED=YES; INSERT INTO shop.secret VALUES (1); FLUSH TABLES shop.secret FOR EXPORT")
	n.Restart(t) // so that the copy needs no key for its redo log
	n.check(t, n.backUp(t), false)
	n.Query(t, "INSERT INTO shop.t VALUES (2)")

	t.Run("the last archive fails", func(t *testing.T) {
		restic, err := exec.LookPath("restic")
		if err != nil {
			t.Fatal(err)
		}
		executable.Replace(t, "restic", `[ $1 != backup ] || { echo "Fatal: no space left on device" >&2; exit 1; }; exec `+restic+` "$@"`)
		n.check(t, n.restoreTable(t, "old", newest), true, "the store has the writes until", "--accept-loss")
	})
	t.Run("another key", func(t *testing.T) {
		writeKey("2")
		defer writeKey("1")
		n.check(t, n.restoreFiles(t, newest), false) // with the key in the backup
	})
	t.Run("changes outside of replication", func(t *testing.T) {
		n.Query(t, "SET GLOBAL wsrep_mode = ''; CREATE TABLE shop.other (id INT PRIMARY KEY); SET wsrep_on = 0; INSERT INTO shop.other VALUES (1)")
		n.check(t, n.restoreTable(t, "healthy", newest), false)
		n.checkRows(t, "healthy", "1,2")
		n.check(t, n.restoreFiles(t, newest), true, "is missing in shop.other", "--accept-loss")
		n.Query(t, "SET wsrep_OSU_method = RSU; ALTER TABLE shop.t MODIFY id BIGINT")
		n.check(t, n.restoreTable(t, "refused", newest), true, "wsrep_OSU_method=RSU, is missing in shop.", "--accept-loss")
	})
	t.Run("damaged snapshot", func(t *testing.T) {
		c, err := n.Store.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		id := c.Logs[len(c.Logs)-1].Snapshot
		if err := os.Truncate(filepath.Join(strings.TrimPrefix(n.Store.Environment[0], "RESTIC_REPOSITORY="), "snapshots", id), 100); err != nil {
			t.Fatal(err)
		}
		n.checkAlarms(t, "cannot read the file snapshots/"+id)
		n.check(t, n.restoreTable(t, "refused", newest), true, id, "--accept-loss")
		n.check(t, n.restoreTable(t, "accepted", restore.Point{AcceptsLoss: true}), false, "WARNING: the list of the backup store is not complete")
		n.checkRows(t, "accepted", "1,2")
	})
	t.Run("a backup with another key", func(t *testing.T) {
		writeKey("2")
		defer writeKey("1")
		n.Store.Environment = mariadbtest.NewRepository(t)
		n.check(t, n.backUp(t), true, "cannot be used")
	})
	t.Run("the options of a stopped server", func(t *testing.T) {
		n.Stop()
		if l, err := (server.Client{Client: n.Client()}).ReadLayout(t.Context()); err != nil || !l.HasKeyFile {
			t.Errorf("%+v, %v; want a key file", l, err)
		}
	})
}
