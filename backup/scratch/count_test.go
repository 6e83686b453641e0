//go:build mariadb

package scratch

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/executable"
)

// TestDefaults: options of the node and the caller, and global variables, change nothing but the login.
func TestDefaults(t *testing.T) {
	s := newSource(t)
	const password = `p #a"s\s'`
	s.Query(t, `CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY) WITH SYSTEM VERSIONING; INSERT INTO shop.t VALUES (1), (2), (3);
		CREATE TABLE shop.`+"`it's \\ü\"`"+` (id INT PRIMARY KEY); CREATE TABLE shop.m (id INT) ENGINE=MyISAM; CREATE TABLE shop.a (id INT) ENGINE=Aria;
		CREATE USER admin@localhost IDENTIFIED BY 'p #a"s\\s'''; GRANT ALL ON *.* TO admin@localhost WITH GRANT OPTION;`)
	s.Configure(t, "[client]", "user = admin", `password = "p #a\"s\\s'"`, "database = mysql", "default-character-set = latin1", "host = none.invalid",
		"[mysql]", "safe-updates", "select-limit = 1", "force", "xml", "raw", "init-command = SET autocommit = 0",
		"[mariadb-backup]", "databases-exclude = shop", "stream = xbstream", "[mariabackup]", "compress", "tables-exclude = .*", "[mariadb-dump]", "no-data")
	for name, value := range map[string]string{"MYSQL_HOST": "none.invalid", "MYSQL_PWD": "wrong", "MARIADB_GROUP_SUFFIX": "x", "UMASK": "0", "UMASK_DIR": "0"} {
		t.Setenv(name, value)
	}
	if line := strings.Join(s.client.CommandOf("mariadb"), " "); strings.Contains(line, password[:4]) {
		t.Errorf("the password is on the command line: %s", line)
	}
	if out, err := s.client.Run(t.Context(), program.Program{Command: s.client.CommandOf("mariadb-dump", "shop", "t")}); err != nil || !strings.Contains(out, "INSERT") {
		t.Errorf("the dump has no rows: %v", err)
	}
	for _, mode := range []string{
		"sql_mode = 'ORACLE,EMPTY_STRING_IS_NULL', autocommit = 0, sql_safe_updates = 1, tx_isolation = 'SERIALIZABLE', completion_type = 'RELEASE'," +
			" system_versioning_asof = '2001-01-01', wsrep_sync_wait = 15, time_zone = '+05:00', lc_messages = 'de_DE'",
		"sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY', sql_select_limit = 1, max_join_size = 1, tx_read_only = 1, max_statement_time = 0.01",
	} {
		query(t, s.client, "SET GLOBAL "+mode)
		s.backUp(t)
		query(t, s.client, "INSERT INTO shop.t SELECT MAX(id) + 1 FROM shop.t;")
		restored, proof := s.prove(t)
		if proof.Counted != 3 || proof.Tables != 5 {
			t.Errorf("%s: counted %d of %d tables, want 3 of 5", mode, proof.Counted, proof.Tables)
		}
		check(t, restored.Replay(t.Context(), s.logs(t), nil))
		s.compare(t, restored, "SELECT * FROM shop.t;")
		if o, err := s.client.ReadOmissions(t.Context()); err != nil || !slices.Equal(o.UnreplicatedTables, []string{"shop.a", "shop.m"}) || len(o.KeyFiles) > 0 {
			t.Errorf("%s: %+v, %v", mode, o, err)
		}
	}
	query(t, s.client, "SET GLOBAL wsrep_mode = 'REPLICATE_MYISAM';")
	if o, err := s.client.ReadOmissions(t.Context()); err != nil || !slices.Equal(o.UnreplicatedTables, []string{"shop.a"}) {
		t.Errorf("with REPLICATE_MYISAM: %+v, %v", o, err)
	}
	if _, err := s.client.Query(t.Context(), "SELECT nothing; SELECT 1;"); err == nil {
		t.Error("the client goes on after an error")
	}
}

// wrap makes the test run a shell script instead of a program, whose path is then in $real.
func wrap(t *testing.T, name, script string) {
	t.Helper()
	path, err := exec.LookPath(name)
	check(t, err)
	executable.Replace(t, name, "real="+path+"\n"+script)
}

// TestCounting: other sessions change the tables between the end of the copy and their count.
func TestCounting(t *testing.T) {
	s := newSource(t, "transaction_isolation = READ-COMMITTED")
	s.Query(t, `CREATE DATABASE shop; USE shop; CREATE TABLE small (id INT PRIMARY KEY); CREATE TABLE back LIKE small;
		CREATE TABLE a (id INT AUTO_INCREMENT PRIMARY KEY); CREATE TABLE b LIKE a; CREATE TABLE c LIKE a; CREATE TABLE p LIKE a;
		ALTER TABLE p PARTITION BY HASH(id) PARTITIONS 1; INSERT INTO a SELECT seq FROM seq_1_to_3001; INSERT INTO b SELECT seq FROM seq_1_to_3002;
		INSERT INTO c SELECT seq FROM seq_1_to_3003; INSERT INTO p SELECT seq FROM seq_1_to_3004; ANALYZE TABLE a, b, c, p;`)
	const inserts = "INSERT INTO a VALUES (); INSERT INTO b VALUES (); INSERT INTO c VALUES (); INSERT INTO p VALUES ();"
	for _, test := range []struct {
		name, statements string
		counted          int64 // of seven; the marker and the two empty tables are counted first
	}{
		{"new rows", inserts, 7},
		{"DDL aborts the snapshot", "TRUNCATE small;" + inserts, 3},
		{"swapped tables", "RENAME TABLE a TO swap, b TO a, swap TO b;", 5},
		{"an exchanged partition", "ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE c;", 5},
		{"a truncated partition", "ALTER TABLE p TRUNCATE PARTITION p0;", 6},
	} {
		t.Run(test.name, func(t *testing.T) {
			// The session has sent three counts when another one runs the statements.
			var counts atomic.Int32
			defer func(direct mariadb.Client) { s.client.Client = direct }(s.client.Client)
			s.client.Client = s.Intercept(t, func(data []byte) {
				if !bytes.Contains(data, []byte("SELECT 'count'")) || counts.Add(1) != 4 {
					return
				}
				for t.Context().Err() == nil { // Galera refuses DDL until the copy has ended
					if _, err := s.Try("USE shop;" + test.statements); err == nil {
						return
					}
					time.Sleep(50 * time.Millisecond)
				}
			})
			s.backUp(t)
			if _, proof := s.prove(t); proof.Counted != test.counted {
				t.Errorf("counted %d tables, want %d", proof.Counted, test.counted)
			}
		})
	}
	t.Run("tables come and go during the copy", func(t *testing.T) {
		failed := filepath.Join(t.TempDir(), "failed")
		wrap(t, "mariadb-backup", `case "$*" in *--prepare*) exec $real "$@" ;; esac
			mkdir `+failed+` 2>/dev/null && { echo "[ERROR] InnoDB: Attempted to open a previously opened tablespace." >&2; exit 1; }
			mariadb `+s.Option()+` --execute="DROP TABLE back; RENAME TABLE a TO renamed; CREATE TABLE new LIKE b" shop &&
				$real "$@" && mariadb `+s.Option()+` --execute="CREATE TABLE back LIKE b" shop`)
		s.backUp(t)
		if _, proof := s.prove(t); proof.Counted < 5 || proof.Tables != 7 {
			t.Errorf("counted %d of %d tables, want at least 5 of 7", proof.Counted, proof.Tables)
		}
	})
}
