//go:build mariadb

package transfer

import (
	"context"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/scratch"
	"holdfast/backup/shortfall"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/tests/mariadbtest"
)

// testDatabase: an application has created the dropped database again, with other options.
func (s servers) testDatabase(t *testing.T) {
	s.live.Query(t, "CREATE DATABASE shop CHARACTER SET ascii")
	out := s.restoreShop(t)
	s.checkShop(t)
	checkContains(t, out, "verified 13 of 13 tables", "shop.daily is enabled, and runs")
}

// testScratchServer: the source is a real scratch server, with a copy from a store.
func (s servers) testScratchServer(t *testing.T) {
	ctx, source, directory := t.Context(), clientOf(s.backup), mariadbtest.Directory(t)
	repository, b := store.Store{Environment: mariadbtest.NewRepository(t)}, catalog.Backup{ID: "test"}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	layout, err := source.ReadLayout(ctx)
	must(err)
	must(source.CopyData(ctx, directory+"/copy", layout, &b, catalog.Backup{}))
	_, err = repository.Save(ctx, directory+"/copy", "db2", b.Tags())
	must(err)
	c, err := repository.Read(ctx)
	must(err)
	_, err = scratch.RestoreChain(ctx, repository, c.Backups, directory+"/restored", keyfile.Set{})
	must(err)
	restored, err := scratch.Start(ctx, program.Runner{}, directory+"/restored")
	must(err)
	defer func() { must(restored.Stop()) }()
	r, err := ParseDatabases([]string{"shop"}, "")
	must(err)
	must(Writer{Server: clientOf(s.live), Node: "db2", Printf: t.Logf, Ledger: &shortfall.Ledger{}}.Transfer(ctx, restored.Client, r))
	s.checkShop(t)
}

// TestNamesInLowerCase: with lower_case_table_names, operators and programs write names in any case.
func TestNamesInLowerCase(t *testing.T) {
	only := mariadbtest.Start(t, "lower_case_table_names = 1")
	s := servers{only, only, only.Client()}
	only.Query(t, "CREATE DATABASE Shop; CREATE TABLE Shop.Orders (i INT); CREATE PROCEDURE Shop.fill() INSERT INTO SHOP.ORDERS VALUES (1)")
	s.refuse(t, "ORDERS", []string{"table", "Shop.Orders"}, "exists")
	s.restore(t, "Copy", "database", "Shop")
	s.check(t, "CALL copy.fill(); SELECT COUNT(*) FROM copy.orders; SELECT COUNT(*) FROM shop.orders", "1\n0")
}

func (s servers) testSessionDefaults(t *testing.T) {
	reset := s.setGlobal(t, "autocommit=0", "sql_mode='ORACLE,TRADITIONAL,NO_BACKSLASH_ESCAPES,EMPTY_STRING_IS_NULL,PAD_CHAR_TO_FULL_LENGTH'",
		"system_versioning_asof='2020-01-01'", "sql_select_limit=1", "sql_safe_updates=1", "max_join_size=1", "explicit_defaults_for_timestamp=0", "sql_quote_show_create=0", "tx_read_only=1",
		"completion_type='RELEASE'", "max_statement_time=1", "sql_auto_is_null=1", "default_tmp_storage_engine='MEMORY'", "default_storage_engine='MyISAM'")
	s.restoreShop(t)
	if rows, err := query(t.Context(), clientOf(s.live), "SELECT SLEEP(1.2);"); err != nil || rows[0][0] != "0" {
		t.Errorf("a long statement has returned %v, %v", rows, err)
	}
	reset()
	s.checkShop(t)
}

// testNewDatabaseName: nothing in the copy may read or change the original.
func (s servers) testNewDatabaseName(t *testing.T) {
	s.restoreShop(t)
	out := s.restore(t, "`my.shop ä`", "database", "shop")
	if strings.Contains(out, "WARNING") {
		t.Error(out)
	}
	s.check(t, "USE `my.shop ä`;"+`DELETE FROM log; INSERT INTO customers () VALUES (); INSERT INTO orders VALUES (3, 3, 1);
		SELECT what FROM log ORDER BY id; SELECT COUNT(*) FROM a_outer; SET sql_mode = ORACLE; SELECT tools.total()`, "\\\\\nsecond;;😀\nshop.example.com\n3\n3")
	s.checkShop(t)
	s.live.Query(t, "DROP DATABASE shop")
	s.check(t, "SELECT MAX(answer) FROM `my.shop ä`.z_inner; SELECT status, body FROM mysql.event WHERE name < 'z' ORDER BY name",
		"42\nDISABLED\tINSERT INTO `my.shop ä`.log (what) VALUES ('event')\nDISABLED\tDELETE FROM log\nDISABLED\tDELETE FROM log")
}

func (s servers) testLeftOut(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE odd; USE odd; CREATE TABLE t (i INT); CREATE TABLE lost (i INT); CREATE VIEW broken AS SELECT i FROM lost; DROP TABLE lost;
		CREATE PROCEDURE dynamic() EXECUTE IMMEDIATE 'DELETE FROM odd.t'; CREATE DEFINER = nobody@localhost PROCEDURE orphan() DO 1;
		CREATE TRIGGER audit AFTER INSERT ON t FOR EACH ROW DELETE FROM shop.log;
		SET timestamp = 1000000000; CREATE EVENT past ON SCHEDULE AT '2002-01-01' DO DELETE FROM t`)
	out := s.restoreWithLoss(t, "even", []string{"database", "odd"}, "the view odd.broken is left out", "the procedure odd.dynamic is left out, because it could still use the database odd")
	checkContains(t, out, "nobody", "the trigger even.audit uses the database shop", "the event odd.past is left out")
	s.check(t, "SHOW TABLES FROM even; SELECT name FROM mysql.proc WHERE db = 'even'", "t\norphan")
	s.restoreWithLoss(t, "", []string{"database", "odd"}, "odd.broken is left out, because it was already invalid")
}

func (s servers) testSeveralDatabases(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE one; CREATE DATABASE two; CREATE DATABASE void; CREATE DATABASE ONE; CREATE PROCEDURE ONE.p() DO 1;
		CREATE TABLE two.t (i INT PRIMARY KEY); INSERT INTO two.t VALUES (1); CREATE VIEW two.v AS SELECT i FROM two.t;
		CREATE TABLE one.t (i INT PRIMARY KEY REFERENCES two.t (i)); INSERT INTO one.t VALUES (1); CREATE VIEW one.v AS SELECT i FROM one.t JOIN two.v USING (i)`)
	s.restore(t, "", "database", "one", "two", "void")
	s.checkSame(t, "SELECT * FROM one.v; SHOW CREATE TABLE one.t; SHOW TABLES FROM void; SHOW TABLES FROM two")
	s.restore(t, "three", "database", "one")
	s.check(t, "INSERT INTO two.t VALUES (2); INSERT INTO three.t VALUES (2); SELECT COUNT(*) FROM three.v; SELECT COUNT(*) FROM mysql.proc WHERE db <> 'sys' AND db <> 'mysql'", "2\n0")
}

// testFailure: a transfer is interrupted while it writes rows.
func (s servers) testFailure(t *testing.T) {
	s.backup.Query(t, "CREATE DATABASE big; CREATE SEQUENCE big.s NOCACHE; CREATE TABLE big.a (i INT); CREATE TABLE big.b (i INT PRIMARY KEY); INSERT INTO big.b SELECT seq FROM big.seq_1_to_50000")
	s.setGlobal(t, "wsrep_max_ws_rows=2") // it takes long
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			if out, _ := s.live.Try("SELECT 1 FROM " + temporaryName("big", "db2", 2).Quoted() + " LIMIT 1"); out == "1" {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
	}()
	if _, err := s.try(ctx, "", "database", "big"); err == nil || !strings.Contains(err.Error(), "write the table big.b") {
		t.Fatalf("the interrupted transfer has returned %v", err)
	}
	if got := s.databases(t); got != "" {
		t.Errorf("the cluster has the database %s", got)
	}
	s.live.Query(t, "SET GLOBAL wsrep_max_ws_rows = 0")
	s.restore(t, "", "database", "big")
	s.checkSame(t, "SHOW TABLES FROM big; SELECT SUM(i) FROM big.b")
}

// testKilled: a transfer has ended before its RENAME TABLE, and could not delete anything.
func (s servers) testKilled(t *testing.T) {
	w := Writer{Server: clientOf(s.live), Node: "db2", Printf: t.Logf, Ledger: &shortfall.Ledger{}}
	r, err := ParseDatabases([]string{"shop"}, "")
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := w.check(t.Context(), r)
	if err == nil {
		err = p.read(t.Context(), clientOf(s.backup))
	}
	if err != nil {
		t.Fatal(err)
	}
	triggers := p.of(triggerKind)
	triggers[len(triggers)-1].text = "fail"
	if err := w.writeTables(t.Context(), clientOf(s.backup), p); err == nil {
		t.Fatal("the transfer has not failed")
	}
	s.check(t, "SHOW TABLES FROM shop WHERE Tables_in_shop NOT LIKE 'holdfast_restoring_%'", "numbering\nring")
	w.Node = "db1"
	if err := w.Check(t.Context(), r); err == nil || !strings.Contains(err.Error(), "another node") {
		t.Errorf("db1: %v", err)
	}
	s.live.Query(t, "CREATE TABLE shop.holdfast_restoring_db2 (i INT)") // of an older version
	s.restoreShop(t)
	s.checkShop(t)
}

// testLateFailure: a view needs another database. Clients use the tables before the transfer is repeated.
func (s servers) testLateFailure(t *testing.T) {
	const base = "CREATE DATABASE base; CREATE TABLE base.t (i INT);"
	s.backup.Query(t, base+`CREATE DATABASE late; USE late; CREATE TABLE t (i INT); CREATE PROCEDURE p() DO 1; CREATE VIEW v AS SELECT i FROM base.t;
		CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1; CREATE TABLE holdfast_restoring_1_db3 (i INT)`)
	s.refuse(t, "", []string{"database", "late"}, "create the view late.v", "base.t", "repeat the command")
	s.check(t, base+"INSERT INTO late.t VALUES (7); SHOW TABLES FROM late", unfinishedTable+"\nt")
	checkContains(t, s.restore(t, "", "database", "late"), "they are kept")
	s.check(t, "SHOW TABLES FROM late; SELECT i FROM late.t; CALL late.p(); SELECT name FROM mysql.event", "t\nv\n7\ne")
}
