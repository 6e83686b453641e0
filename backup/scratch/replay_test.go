//go:build mariadb

package scratch

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/backup/server"
)

func TestReplay(t *testing.T) {
	s := newSource(t, "log_bin_trust_function_creators = ON", "collation_server = utf8mb4_unicode_ci", "innodb_default_row_format = compact")
	s.Query(t, `CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY, v LONGBLOB); CREATE DATABASE socket;
		CREATE USER admin@localhost; GRANT ALL ON *.* TO admin@localhost WITH GRANT OPTION;`)
	admin := server.Client{Options: []string{s.Option(), "--user=admin"}}

	t.Run("events keep their status and never run", func(t *testing.T) {
		s.Query(t, `CREATE EVENT shop.ended ON SCHEDULE EVERY 1 SECOND ENDS NOW() + INTERVAL 1 SECOND DO INSERT INTO shop.t VALUES (-1, '');
			CREATE EVENT shop.missed ON SCHEDULE AT NOW() + INTERVAL 1 SECOND DO INSERT INTO shop.t VALUES (-2, ''); DO SLEEP(2);`)
		s.backUp(t)
		s.Query(t, `CREATE EVENT shop.e ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.t VALUES (-3, ''); INSERT INTO shop.t VALUES (1, '');
			/*!50106 CREATE*/ /*!50117 DEFINER=admin@localhost*/ /*!50106 EVENT shop.off ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 1 */;
			CREATE EVENT shop.dropped ON SCHEDULE EVERY 1 DAY DO SELECT 1; DROP EVENT shop.dropped;
			SET GLOBAL log_bin_compress = ON, log_bin_compress_min_len = 10;
			CREATE EVENT shop.compressed ON SCHEDULE EVERY 1 DAY DO SELECT 'ü'; INSERT INTO shop.t VALUES (2, REPEAT('x', 1000));
			SET GLOBAL log_bin_compress = OFF; SET NAMES latin1, time_zone = '-03:00'; USE shop;
			CREATE EVENT latin ON SCHEDULE AT '2037-01-01 12:00' DO SELECT 'ü';`)
		query(t, admin, "SET time_zone = '+09:00', sql_mode = 'ANSI_QUOTES'; ALTER EVENT shop.e RENAME TO shop.\"re named\";")
		s.compare(t, s.replay(t), "SELECT * FROM mysql.event ORDER BY name;", "SHOW EVENTS FROM shop;", "SELECT id, MD5(v) FROM shop.t;")
	})

	t.Run("the numbers of joined logs repeat and go back", func(t *testing.T) {
		s.Query(t, "CREATE TABLE shop.numbers (id INT PRIMARY KEY);")
		s.backUp(t)
		s.Query(t, `SET wsrep_on = 0, gtid_domain_id = 5; SET gtid_seq_no = 10; INSERT INTO shop.numbers VALUES (1);
			SET gtid_seq_no = 10; INSERT INTO shop.numbers VALUES (2); SET gtid_seq_no = 3; INSERT INTO shop.numbers VALUES (3);`)
		s.compare(t, s.replay(t), "SELECT id FROM shop.numbers;")
	})

	t.Run("definitions", func(t *testing.T) {
		s.backUp(t)
		query(t, admin, `CREATE DATABASE other; CREATE TABLE other.t (id INT PRIMARY KEY, name TEXT);
			CREATE FUNCTION other.f() RETURNS INT RETURN RAND(); CREATE VIEW other.v AS SELECT * FROM other.t;
			CREATE TRIGGER other.copy AFTER INSERT ON other.t FOR EACH ROW INSERT INTO shop.t VALUES (NEW.id, NEW.name);
			INSERT INTO other.t VALUES (10, 'once');
			SET innodb_strict_mode = OFF; CREATE TABLE other.loose (id INT PRIMARY KEY) ROW_FORMAT=DYNAMIC KEY_BLOCK_SIZE=4;
			INSTALL SONAME 'ha_archive'; CREATE TABLE other.a (id INT) ENGINE=ARCHIVE;
			INSTALL SONAME 'auth_ed25519'; CREATE USER curve IDENTIFIED VIA ed25519 USING PASSWORD('secret');`)
		s.compare(t, s.replay(t), "SHOW CREATE DATABASE other;", "SHOW CREATE FUNCTION other.f;", "SHOW CREATE VIEW other.v;",
			"SELECT DEFINER, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'other';", "SELECT id FROM shop.t;",
			"SELECT TABLE_NAME, ENGINE, ROW_FORMAT, TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'other' ORDER BY 1;",
			"SELECT * FROM mysql.plugin ORDER BY 1;", "SHOW CREATE USER curve;")
	})

	t.Run("statements that have failed in part", func(t *testing.T) {
		s.Query(t, "CREATE DATABASE part; USE part; CREATE TABLE a (id INT); CREATE TABLE b (id INT); CREATE SEQUENCE s NOCACHE; CREATE VIEW v AS SELECT 1; CREATE USER part;")
		s.backUp(t)
		for _, statement := range []string{"DROP TABLE missing, a", "DROP SEQUENCE s, missing", "DROP VIEW v, missing", "DROP USER part, missing"} {
			if _, err := s.Try("USE part; " + statement); err == nil {
				t.Fatalf("%s has not failed", statement)
			}
		}
		files := s.logs(t)
		restored, _ := s.restore(t)
		query(t, restored.Client, "CREATE USER missing;")
		var refused *StatementError
		if err := restored.Replay(t.Context(), files, nil); !errors.As(err, &refused) || !strings.Contains(refused.Message, "different errors") {
			t.Errorf("%v; want that DROP USER has another result", err)
		}
		s.compare(t, restored, "SHOW TABLES FROM part;")
	})

	t.Run("a table with other columns than its rows is a shortfall", func(t *testing.T) {
		s.Query(t, `CREATE DATABASE wide; USE wide; CREATE TABLE lacking (id INT PRIMARY KEY); CREATE TABLE altered (id INT PRIMARY KEY); CREATE TABLE HIDDEN (id INT); CREATE SEQUENCE seq NOCACHE;
			CREATE TABLE hidden (id INT, PRIMARY KEY (id) USING HASH, d INT, UNIQUE (d) USING HASH, a TEXT UNIQUE, b INT AS (id), c INT INVISIBLE, FULLTEXT (a), KEY (c) USING HASH) WITH SYSTEM VERSIONING;
			CREATE TABLE named (id INT PRIMARY KEY, s TIMESTAMP(6) AS ROW START, e TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING;
			SET @columns = (SELECT GROUP_CONCAT('c', seq, ' INT') FROM seq_1_to_300); EXECUTE IMMEDIATE CONCAT('CREATE TABLE many (id INT PRIMARY KEY, ', @columns, ')');`)
		s.backUp(t)
		s.Query(t, `USE wide; SET sql_log_bin = 0; ALTER TABLE lacking ADD v INT; SET sql_log_bin = 1; INSERT INTO lacking VALUES (1, 1);
			INSERT INTO altered VALUES (1); ALTER TABLE altered ADD v INT; CREATE DATABASE gone; CREATE TABLE gone.dropped SELECT 1 AS id; DROP DATABASE gone;
			INSERT INTO hidden (id) VALUES (1); INSERT INTO named (id) VALUES (1); INSERT INTO many (id) VALUES (1); DO NEXTVAL(seq);`)
		if got := s.replay(t).Shortfalls; len(got) != 1 || !strings.Contains(got[0].Problem, "wide.lacking is not right: its number of columns is 1, but 2 in") {
			t.Errorf("%q; want one shortfall", got)
		}
	})

	t.Run("a transaction that is open during the backup", func(t *testing.T) {
		s.Query(t, "CREATE TABLE shop.long (id INT PRIMARY KEY, v INT); INSERT INTO shop.long SELECT seq, 0 FROM shop.seq_1_to_20000;")
		session, err := sql.Open("mysql", "root@unix("+s.Directory+"/socket)/")
		check(t, err)
		defer session.Close()
		open, err := session.BeginTx(t.Context(), nil)
		check(t, err)
		_, err = open.ExecContext(t.Context(), "UPDATE shop.long SET v = 1")
		check(t, err)
		s.backUp(t)
		check(t, open.Commit())
		restored := s.replay(t)
		s.compare(t, restored, "SELECT SUM(v) FROM shop.long;")
		if query(t, restored.Client, "SELECT @@GLOBAL.innodb_lock_wait_timeout > 7 * 86400;") != "1" {
			t.Error("the replay would not wait for the rollback of a large transaction")
		}
	})

	t.Run("more than one relay log, and a failure in the second", func(t *testing.T) {
		s.backUp(t)
		s.Query(t, strings.Repeat("REPLACE INTO shop.t VALUES (20, REPEAT(UUID(), 200000));", 3)+
			"INSERT INTO shop.t VALUES (21, ''); INSERT INTO shop.t VALUES (22, ''); INSERT INTO shop.t VALUES (23, '');")
		files := s.logs(t)
		restored, _ := s.restore(t)
		query(t, restored.Client, "INSERT INTO shop.t VALUES (22, '');")
		var refused *StatementError
		if err := restored.Replay(t.Context(), files, nil); !errors.As(err, &refused) || refused.File != files[0] || !strings.HasSuffix(refused.Message, "Duplicate entry '22' for key 'PRIMARY'") {
			t.Fatalf("%v; want the duplicate", err)
		}
		if events := s.Query(t, "SHOW BINLOG EVENTS IN '"+filepath.Base(files[0])+"' FROM "+itoa(refused.Offset)+" LIMIT 2"); !strings.Contains(events, "VALUES (22, '')") {
			t.Errorf("the offset is that of:\n%s", events)
		}
		s.compare(t, restored, "SELECT id, MD5(v) FROM shop.t WHERE id IN (20, 21);")
	})

	t.Run("only a refused statement is a StatementError", func(t *testing.T) {
		s.backUp(t)
		s.Query(t, "CREATE TABLE shop.twice (id INT PRIMARY KEY); INSERT INTO shop.twice VALUES (1);")
		files := s.logs(t)
		restored, _ := s.restore(t)
		var done []int
		var refused *StatementError
		err := restored.Replay(t.Context(), []string{files[0], files[0]}, func(n int) { done = append(done, n) })
		if !errors.As(err, &refused) || refused.Message != "ERROR 1050: Table 'twice' already exists" || !slices.Equal(done, []int{1}) {
			t.Errorf("%v after the files %v; want an existing table after the first", err, done)
		}
		log, err := os.ReadFile(files[0])
		check(t, err)
		const rotateAndCommit = 19 + 8 + len("holdfast.000001") + 4 + 19 + 8 + 4
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		for name, test := range map[string]struct {
			ctx context.Context
			log []byte
		}{
			"a cut event": {t.Context(), log[:len(log)-5]}, "no commit": {t.Context(), log[:len(log)-rotateAndCommit]},
			"no binary log": {t.Context(), []byte("SELECT 1;")}, "interrupted": {cancelled, log},
		} {
			query(t, restored.Client, "DROP TABLE IF EXISTS shop.twice;")
			file := filepath.Join(t.TempDir(), "log")
			check(t, os.WriteFile(file, test.log, 0o600))
			if err := restored.Replay(test.ctx, []string{file}, nil); err == nil || errors.As(err, &refused) {
				t.Errorf("%s: %v", name, err)
			}
		}
		query(t, restored.Client, "DROP TABLE IF EXISTS shop.twice;")
		err = restored.Replay(t.Context(), []string{files[0], files[0]}, func(int) {
			check(t, restored.process.Process.Signal(syscall.SIGKILL))
			<-restored.gone
		})
		if err == nil || errors.As(err, &refused) || !strings.Contains(err.Error(), "killed") {
			t.Errorf("a killed server: %v", err)
		}
	})

	t.Run("accounts", func(t *testing.T) {
		s.Query(t, "CREATE ROLE old; INSTALL SONAME 'simple_password_check'; SET GLOBAL simple_password_check_other_characters = 0;")
		s.backUp(t)
		s.Query(t, "CREATE USER app IDENTIFIED BY 'Password1'; GRANT old TO app; GRANT PROXY ON app TO admin@localhost; FLUSH PRIVILEGES;")
		query(t, admin, `CREATE ROLE new; GRANT new TO app; SET DEFAULT ROLE new FOR app; GRANT SELECT ON shop.t TO new; GRANT INSERT ON other.* TO CURRENT_USER;
			SET PASSWORD FOR app = PASSWORD('Password2'); DROP USER root@localhost; FLUSH PRIVILEGES; RENAME USER app TO application;`)
		s.client = admin
		restored := s.replay(t)
		s.compare(t, restored, "SELECT Host, User, JSON_REMOVE(Priv, '$.password_last_changed') FROM mysql.global_priv ORDER BY 1, 2;",
			"SELECT * FROM mysql.roles_mapping ORDER BY 1, 2, 3;", "SELECT User, Table_name, Grantor FROM mysql.tables_priv ORDER BY 1, 2;",
			"SHOW GRANTS FOR admin@localhost;", "SHOW GRANTS FOR application;", "SELECT COUNT(*) FROM mysql.gtid_slave_pos;")
	})
}

// TestTimeZone: the binary logs have only the name SYSTEM. The zone is not that of this machine.
func TestTimeZone(t *testing.T) {
	s := newSource(t)
	s.Query(t, `CREATE DATABASE shop; USE mysql; INSERT INTO time_zone VALUES (1, 'N'); INSERT INTO time_zone_name VALUES ('Far/East', 1);
		INSERT INTO time_zone_transition_type VALUES (1, 0, 45900, 0, 'FE');`)
	for name, zone := range map[string]struct{ variable, option string }{
		"nine hours east": {"TZ=JST-9", ""},
		"summer time":     {"TZ=NST3:30NDT,M3.2.0/0:01:07,M11.1.0/0:01", ""},
		"a named default": {"TZ=JST-9", "default_time_zone = Far/East"},
	} {
		t.Run(name, func(t *testing.T) {
			s.Environment = []string{zone.variable}
			s.Configure(t, zone.option)
			s.Restart(t)
			s.backUp(t)
			s.Query(t, `CREATE OR REPLACE TABLE shop.z (id INT PRIMARY KEY, at TIMESTAMP);
				INSERT INTO shop.z VALUES (1, '2027-01-01 12:00'), (2, '2027-07-01 12:00'), (3, '1975-07-01 12:00'), (4, '2027-03-14 00:01:06'), (5, '2027-03-14 01:01:07');
				ALTER TABLE shop.z MODIFY at DATETIME; ALTER TABLE shop.z ADD created DATETIME DEFAULT NOW();`)
			s.compare(t, s.replay(t), "SELECT * FROM shop.z;", "SELECT @@GLOBAL.time_zone;")
		})
	}
	t.Run("a backup without a zone gets that of this machine", func(t *testing.T) {
		s.Environment = []string{"TZ=:/etc/localtime"}
		s.Restart(t)
		s.backUp(t)
		rewrite(t, filepath.Join(s.chain[0].Snapshot(), server.ManifestFile), func(text string) string { return strings.Replace(text, `"zone"`, `"unknown"`, 1) })
		restored := s.replay(t)
		s.compare(t, restored, "SELECT CONVERT_TZ('2027-07-01 12:00', '+00:00', 'SYSTEM'), @@system_time_zone;")
		own, _ := os.ReadFile(localZone) // without the file, the zone is UTC
		if seen, _ := os.ReadFile("/proc/" + itoa(restored.process.Process.Pid) + "/root" + localZone); !slices.Equal(seen, own) {
			t.Errorf("the scratch server does not have the %s of this machine", localZone)
		}
	})
}
