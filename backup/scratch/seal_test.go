//go:build mariadb

package scratch

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/tests/mariadbtest"
)

// checksums returns the checksum of each file below the directories.
func checksums(t *testing.T, directories ...string) map[string][sha256.Size]byte {
	t.Helper()
	sums := map[string][sha256.Size]byte{}
	for _, directory := range directories {
		check(t, filepath.WalkDir(directory, func(path string, entry os.DirEntry, err error) error {
			var content []byte
			if err == nil && entry.Type().IsRegular() {
				content, err = os.ReadFile(path)
			}
			sums[path] = sha256.Sum256(content)
			return err
		}))
	}
	return sums
}

// TestLivePaths: the source has files in other directories than datadir. A restore changes none of them,
// and its result works without them.
func TestLivePaths(t *testing.T) {
	tables, undo, redo := serverDirectory(t), serverDirectory(t), serverDirectory(t)
	s := newSource(t, "innodb_undo_directory = "+undo, "innodb_undo_tablespaces = 3", "innodb_log_group_home_dir = "+redo,
		"innodb_data_home_dir = "+redo, "aria_log_dir_path = "+redo, "plugin_load_add = ha_federatedx")
	names := []string{}
	create := func(suffix string) {
		s.Query(t, strings.NewReplacer("$N", suffix, "$D", "DIRECTORY = '"+tables+"'").Replace(`USE shop;
			CREATE TABLE `+"`i-$N`"+` (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT, FULLTEXT (v)) DATA $D;
			CREATE TABLE `+"`p-$N`"+` (id INT PRIMARY KEY, v TEXT) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (5) DATA $D, PARTITION b VALUES LESS THAN MAXVALUE);
			CREATE TABLE `+"`m-$N`"+` (id INT PRIMARY KEY, v TEXT) ENGINE=MyISAM DATA $D INDEX $D;`))
		names = append(names, "shop.`i-"+suffix+"`", "shop.`p-"+suffix+"`", "shop.`m-"+suffix+"`")
		for _, name := range names {
			s.Query(t, "UPDATE "+name+" SET v = '"+suffix+"'; INSERT IGNORE INTO "+name+" SELECT seq, 'new' FROM shop.seq_1_to_"+itoa(len(names)*100))
		}
	}
	s.Query(t, "CREATE DATABASE shop; CREATE TABLE shop.target (id INT PRIMARY KEY) ENGINE=MyISAM; CREATE USER remote@localhost; GRANT ALL ON shop.* TO remote@localhost;"+
		" CREATE SERVER self FOREIGN DATA WRAPPER mysql OPTIONS (USER 'remote', DATABASE 'shop', SOCKET '"+s.Directory+"/socket');"+
		" CREATE TABLE shop.remote (id INT PRIMARY KEY) ENGINE=FEDERATED CONNECTION='self/target';")
	create("full")
	s.Query(t, "SET GLOBAL innodb_log_checkpoint_now = ON") // else the copy takes the files as new ones
	s.backUp(t)
	create("incremental")
	s.backUpChanges(t)
	s.Query(t, "INSERT INTO shop.remote VALUES (1); INSERT INTO shop.remote VALUES (2); DROP TABLE shop.remote")
	create("replayed")
	s.Query(t, "ALTER TABLE shop.`i-full` FORCE; ALTER TABLE shop.`p-full` TRUNCATE PARTITION a; ALTER TABLE shop.`p-incremental` ADD n INT, FORCE;"+
		" CREATE TABLE shop.copied LIKE shop.`p-replayed`; ALTER TABLE shop.copied FORCE, ALGORITHM = COPY;"+
		" CREATE TABLE shop.p (id INT PRIMARY KEY) PARTITION BY HASH(id) (PARTITION a DATA DIRECTORY = '"+tables+"'); ALTER TABLE shop.p FORCE, ALGORITHM = COPY")
	rows := "SHOW TABLES FROM shop; SELECT * FROM shop.target; SELECT COUNT(*), SUM(CRC32(v)) FROM " + strings.Join(names, "; SELECT COUNT(*), SUM(CRC32(v)) FROM ") + ";"
	want, logs := query(t, s.client, rows), s.logs(t)

	s.Stop()
	before := checksums(t, tables, undo, redo, s.Directory)
	restored, proof := s.prove(t)
	check(t, restored.Replay(t.Context(), logs, nil))
	if got := query(t, restored.Client, rows); got != want || proof.Counted != 5 {
		t.Errorf("counted %d tables, and the rows are:\n%s\nwant 5, and:\n%s", proof.Counted, got, want)
	}
	process := "/proc/" + itoa(restored.process.Process.Pid)
	for _, path := range []string{tables, undo, redo, s.Directory, "/etc/mysql", "/root", "/run", "/proc/1"} {
		if _, err := os.Stat(process + "/root" + path); !os.IsNotExist(err) {
			t.Errorf("the scratch server sees %s: %v", path, err)
		}
	}
	if devices, err := os.ReadFile(process + "/net/dev"); err != nil || !strings.Contains(string(devices), "lo:") || sameLink(t, process+"/ns/net", "/proc/self/ns/net") {
		t.Errorf("the scratch server has the network of this machine: %v", err)
	}
	check(t, restored.Stop())
	if !maps.Equal(before, checksums(t, tables, undo, redo, s.Directory)) {
		t.Error("files of the source have changed")
	}

	if options, err := os.ReadFile(filepath.Join(restored.datadir, server.OptionFile)); err != nil || strings.Contains(string(options), undo) {
		t.Errorf("the options name a directory of the source: %s, %v", options, err)
	}
	check(t, DeleteBackupFiles(restored.datadir))
	for path := range checksums(t, restored.datadir) {
		name := strings.TrimPrefix(path, restored.datadir)
		if _, err := os.Readlink(path); err == nil || slices.ContainsFunc([]string{".isl", ".info", "/.", "scratch", "my.cnf"}, func(s string) bool { return strings.Contains(name, s) }) {
			t.Errorf("%s is left", name)
		}
	}
	check(t, os.RemoveAll(tables))
	s.Configure(t, "datadir = "+restored.datadir, "innodb_undo_tablespaces = 3", "wsrep_on = OFF")
	s.Restart(t)
	for _, name := range names {
		s.Query(t, "ALTER TABLE "+name+" FORCE; ALTER TABLE "+name+" FORCE, ALGORITHM = COPY")
	}
	if _, err := os.Stat(tables); err == nil {
		t.Errorf("a server with the restored files has created %s", tables)
	}
	if got := query(t, s.client, rows); got != want {
		t.Errorf("a server with the restored files has:\n%s\nwant:\n%s", got, want)
	}
	if left := s.Query(t, "SELECT User FROM mysql.global_priv WHERE User LIKE 'holdfast%'; SHOW ALL SLAVES STATUS"); left != "" {
		t.Errorf("the restored files have: %s", left)
	}
}

// sameLink reports whether two symbolic links have the same target.
func sameLink(t *testing.T, a, b string) bool {
	t.Helper()
	first, err := os.Readlink(a)
	check(t, err)
	second, err := os.Readlink(b)
	check(t, err)
	return first == second
}

func TestEncryption(t *testing.T) {
	directory := serverDirectory(t)
	keys := filepath.Join(directory, "keys")
	check(t, os.WriteFile(keys, []byte("1;"+strings.Repeat("a7", 32)+"\n"), 0o644))
	s := newSource(t, "plugin_load_add = file_key_management", "file_key_management_filename = "+keys, "innodb_encrypt_tables = ON", "innodb_encrypt_log = ON")
	s.Query(t, "CREATE DATABASE shop; CREATE TABLE shop.old (id INT PRIMARY KEY); INSERT INTO shop.old VALUES (1)")
	s.backUp(t)
	s.Query(t, "INSERT INTO shop.old VALUES (2)")
	s.backUpChanges(t)
	s.Query(t, "CREATE TABLE shop.new (v CHAR(20) PRIMARY KEY); INSERT INTO shop.new VALUES ('a plain secret')")
	if o, err := s.client.ReadOmissions(t.Context()); err != nil || !slices.Equal(o.KeyFiles, []string{keys}) {
		t.Errorf("%+v, %v; want the key file", o, err)
	}
	restored := s.replay(t)
	s.compare(t, restored, "SELECT * FROM shop.old, shop.new;")
	check(t, restored.Stop())
	if content, err := os.ReadFile(restored.datadir + "/shop/new.ibd"); err != nil || strings.Contains(string(content), "a plain secret") {
		t.Errorf("a replayed table is not encrypted: %v", err)
	}
	check(t, os.Remove(keys))
	_, err := RestoreChain(t.Context(), store.Store{}, s.chain, mariadbtest.Directory(t), keyfile.Set{})
	if text := fmt.Sprint(err); !strings.HasPrefix(text, "the key file "+keys+" cannot be read") || strings.Contains(text, "version") {
		t.Errorf("without the key file: %s", text)
	}
}

// TestLimits runs itself with the limits and the umask of a strict caller, and with a long path that has a colon.
func TestLimits(t *testing.T) {
	if os.Getenv("IS_LIMITED") == "" {
		cmd := exec.CommandContext(t.Context(), "prlimit", "--nofile=200:", os.Args[0], "-test.run=^TestLimits$")
		cmd.Env = append(os.Environ(), "IS_LIMITED=yes")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	s := newSource(t, "innodb_open_files = 50")
	s.Query(t, "CREATE DATABASE shop; CREATE TABLE shop.p (id INT PRIMARY KEY) PARTITION BY HASH(id) PARTITIONS 250; INSERT INTO shop.p SELECT seq FROM shop.seq_1_to_500")
	s.Query(t, "SET GLOBAL innodb_log_checkpoint_now = ON")
	s.backUp(t)
	s.Query(t, "UPDATE shop.p SET id = -id")
	s.backUpChanges(t)
	defer syscall.Umask(syscall.Umask(0o077))
	datadir := filepath.Join(t.TempDir(), strings.Repeat("long ", 30)+"12:00")
	m, err := RestoreChain(t.Context(), store.Store{}, s.chain, datadir, keyfile.Set{})
	check(t, err)
	restored, err := Start(t.Context(), program.Runner{}, datadir)
	check(t, err)
	if proof, err := restored.Check(t.Context(), m, s.chain[1].ID); err != nil || proof.Problem != "" || proof.Counted != 2 {
		t.Errorf("%+v, %v", proof, err)
	}
	check(t, restored.Stop())

	// A failure is no reason to advise another version.
	check(t, os.Truncate(filepath.Join(s.chain[0].Snapshot(), "ib_logfile0"), 100))
	_, err = RestoreChain(t.Context(), store.Store{}, s.chain, t.TempDir(), keyfile.Set{})
	if text := fmt.Sprint(err); !strings.Contains(text, "ib_logfile0") || strings.Contains(text, "version") {
		t.Errorf("a damaged redo log: %s", text)
	}
	s.chain[0].Version = "10.6.1"
	if _, err = RestoreChain(t.Context(), store.Store{}, s.chain, t.TempDir(), keyfile.Set{}); !strings.Contains(fmt.Sprint(err), "MariaDB 10.6.1 made the backup") {
		t.Errorf("a backup of another version: %v", err)
	}
}
