//go:build mariadb

package scratch

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/program"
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
	if line := strings.Join(s.client.Command(), " "); strings.Contains(line, password[:4]) {
		t.Errorf("the password is on the command line: %s", line)
	}
	for _, mode := range []string{"ANSI_QUOTES,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY", "ORACLE,EMPTY_STRING_IS_NULL"} {
		query(t, s.client, "SET GLOBAL sql_mode = '"+mode+`', autocommit = 0, sql_select_limit = 1, max_join_size = 1, sql_safe_updates = 1, tx_read_only = 1,
			tx_isolation = 'SERIALIZABLE', completion_type = 'RELEASE', system_versioning_asof = '2001-01-01', max_statement_time = 0.001, wsrep_sync_wait = 15;`)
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
	if out, err := s.client.Run(t.Context(), program.Program{Command: s.client.CommandOf("mariadb-dump", "shop", "t")}); err != nil || !strings.Contains(out, "INSERT") {
		t.Errorf("the dump has no rows: %v", err)
	}
}

// TestCountingUnderLoad: other sessions write all the time, so also between the end of the copy and the
// count of a table.
func TestCountingUnderLoad(t *testing.T) {
	s := newSource(t, "transaction_isolation = READ-COMMITTED", "innodb_flush_log_at_trx_commit = 0", "innodb_log_file_size = 96M")
	s.Query(t, `CREATE DATABASE shop; USE shop; CREATE TABLE empty_ (id INT PRIMARY KEY); CREATE TABLE back (id INT PRIMARY KEY);
		CREATE TABLE a (id INT PRIMARY KEY); CREATE TABLE b LIKE a; CREATE TABLE c LIKE a; CREATE TABLE p (id INT PRIMARY KEY) PARTITION BY HASH(id) PARTITIONS 1;
		INSERT INTO a SELECT seq FROM seq_1_to_60001; INSERT INTO b SELECT seq FROM seq_1_to_60002;
		INSERT INTO c SELECT seq FROM seq_1_to_60003; INSERT INTO p SELECT seq FROM seq_1_to_60004; ANALYZE TABLE a, b, c, p;`)
	inserts := "USE shop;"
	for i := range 6 {
		s.Query(t, fmt.Sprintf("USE shop; CREATE TABLE t%d (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO t%[1]d SELECT seq FROM seq_1_to_30000; ANALYZE TABLE t%[1]d", i))
		inserts += fmt.Sprintf("INSERT INTO t%d VALUES ();", i)
	}
	const all = 13
	for _, test := range []struct{ name, statements string }{
		{"only rows", "DO 1;"},
		{"truncate", "TRUNCATE empty_;"},
		{"swapped tables", "RENAME TABLE a TO swap, b TO a, swap TO b;"},
		{"exchanged partition", "ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE c;"},
		{"dropped and created", "DROP TABLE back; DO SLEEP(0.05); CREATE TABLE back (id INT PRIMARY KEY); INSERT INTO back VALUES (1);"},
	} {
		t.Run(test.name, func(t *testing.T) {
			stop := make(chan struct{})
			var load sync.WaitGroup
			for _, statements := range []string{strings.Repeat(inserts+"DO SLEEP(0.005);", 20), "USE shop;" + strings.Repeat(test.statements+"DO SLEEP(0.02);", 5)} {
				load.Go(func() {
					for {
						select {
						case <-stop:
							return
						default:
							_, _ = s.Try(statements) // Galera aborts what is in the way of DDL
						}
					}
				})
			}
			func() {
				defer load.Wait()
				defer close(stop)
				s.backUp(t)
			}()
			restored, proof := s.prove(t)
			check(t, restored.Stop())
			t.Logf("counted %d of %d tables", proof.Counted, proof.Tables)
			if test.name == "only rows" && proof.Counted != all {
				t.Errorf("counted %d tables, want %d", proof.Counted, all)
			}
		})
	}
}
