//go:build mariadb

package equal

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
	"holdfast/packaging"
)

const (
	local   = "SET wsrep_on = 0, sql_log_bin = 0"
	ignores = "SELECT @@wsrep_ignore_apply_errors"
)

// TestCluster has one cluster for all steps, because it takes ten seconds to start.
func TestCluster(t *testing.T) {
	s := startServers(t)
	for _, step := range []struct {
		name string
		run  func(*servers)
	}{
		{"correct nodes are equal", testNoFalseAlarm},
		{"compare and repair", testCompareAndRepair},
		{"service", testService},
	} {
		if !t.Run(step.name, func(t *testing.T) { s.T = t; s.Say = func(m string) { t.Log(m) }; step.run(s) }) {
			return
		}
	}
}

func (s *servers) comparison(reference string) Comparison {
	return Comparison{Cluster: s.Cluster, Nodes: s.names, Reference: reference}
}

func (s *servers) awaitNoRecords() {
	s.Helper()
	s.await("the records are gone", func() bool {
		records, err := s.Records(s.Context())
		return err == nil && len(records) == 0
	})
}

func (s *servers) checkDifferences(reference string, want ...string) Result {
	s.Helper()
	r, err := s.comparison(reference).All(s.Context(), nil)
	if err != nil || !slices.Equal(r.Lines(), want) || r.NotCompared != nil {
		s.Fatalf("found %q, not compared %v, %v; want %q", r.Lines(), r.NotCompared, err, want)
	}
	return r
}

// write changes rows on a node until the result is called.
func (s *servers) write(node string, statement func(*rand.Rand) string) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		random := rand.New(rand.NewPCG(1, 2))
		for ctx.Err() == nil {
			if _, err := s.try(node, "app", statement(random)); err != nil && mariadb.Number(err) != mariadb.Deadlock {
				s.Error(err)
				return
			}
		}
	})
	return func() { cancel(); writing.Wait() }
}

func testNoFalseAlarm(s *servers) {
	s.sql("db1", "CREATE ROLE clerk", "GRANT clerk TO app", "CREATE USER 'o''neil' IDENTIFIED BY 'x'", "CREATE DATABASE `ä-b`",
		"CREATE TABLE `ä-b`.`con` (id SERIAL)", "CREATE SEQUENCE q NOCACHE", "SELECT NEXTVAL(q)",
		"CREATE TABLE parent (id INT AUTO_INCREMENT PRIMARY KEY, n INT NOT NULL, changed TIMESTAMP(6) DEFAULT NOW(6) ON UPDATE NOW(6))",
		"INSERT INTO parent (id, n) SELECT seq, 0 FROM seq_1_to_21000", "BEGIN", "INSERT INTO parent (n) VALUES (1)", "ROLLBACK",
		"CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)", "INSERT INTO child VALUES (1), (20500)",
		"CREATE TABLE versions (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING", "INSERT INTO versions VALUES (1, 1)", "UPDATE versions SET v = 2",
		"CREATE TABLE keyless (v INT)", "INSERT INTO keyless VALUES (1), (1)",
		"CREATE TABLE odd (e ENUM('z', 'a'), s VARCHAR(9) CHARSET latin1, b VARBINARY(9), d DATETIME, u UUID, f FLOAT, v INT, PRIMARY KEY (e, s, b, d, u, f))",
		"INSERT INTO odd SELECT 1 + seq % 2, CONCAT('ü''', seq % 3), UNHEX(HEX(200 + seq % 5)), '2020-01-01' + INTERVAL seq % 7 DAY, CONCAT('123e4567-e89b-12d3-a456-4266554400', 10 + seq % 11), seq / 7, 0"+
			" FROM seq_1_to_2500")
	if _, err := s.try("db2", "app", "CREATE PROCEDURE p() SELECT 1", "ALTER PROCEDURE p COMMENT 'local'",
		"CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1", "CREATE VIEW v AS SELECT id FROM child",
		"/*!50003 CREATE*/ /*!50003 TRIGGER dumped BEFORE INSERT ON child FOR EACH ROW SET @a = 'ü' */",
		"/*!50003 CREATE*/ /*!50003 FUNCTION f() RETURNS INT RETURN 1 */"); err != nil {
		s.Fatal(err)
	}
	s.sql("db3", "CREATE TABLE here (v INT) ENGINE=MyISAM", "INSERT INTO here VALUES (1)")
	s.checkDifferences("db1")

	// The files of the child stay as they are, and only db3 reads them anew.
	s.sql("db1", "RENAME TABLE parent TO t")
	s.nodes["db3"].catalog = catalog{}
	defer s.write("db1", func(r *rand.Rand) string { return fmt.Sprint("UPDATE t SET n = 1 - n WHERE id = ", 1+r.IntN(3)) })()
	if r := s.checkDifferences("db1"); r.Tables != 6 {
		s.Errorf("the rows of %d tables were compared, want 6", r.Tables)
	}
}

func testCompareAndRepair(s *servers) {
	job := schemachange.Job{ID: "01", Kind: schemachange.AddIndexes, Table: sqltext.TableName{Database: "app", Table: "t"}, State: schemachange.Working}
	s.sql("db1", schemachange.Statements()[0], job.InsertStatement(600), job.UpdateStatement(schemachange.Job{State: schemachange.Requested}))
	s.sql("db2", local, "ALTER TABLE child ADD KEY (id)", "ALTER TABLE t ADD KEY (changed)")
	s.checkDifferences("db1", "db2 differs from db1 in the table app.child")
	s.sql("db2", local, "ALTER TABLE child DROP KEY id", "ALTER TABLE t DROP KEY changed")
	s.sql("db1", "DELETE FROM "+schemachange.JobsTable)

	s.sql("db2", local, "UPDATE t SET n = 7 WHERE id = 20500", "UPDATE odd SET v = 1 ORDER BY e DESC, s DESC LIMIT 1", "DROP TRIGGER dumped")
	s.sql("db3", local, "CREATE VIEW extra AS SELECT 1", "ALTER TABLE versions ALTER v SET DEFAULT 3")
	defer s.write("db1", func(r *rand.Rand) string { return fmt.Sprint("UPDATE t SET n = n + 1 WHERE id = ", 20001+r.IntN(400)) })()
	r := s.checkDifferences("db1",
		"db2 differs from db1 in the trigger app.dumped", "db2 differs from db1 in the rows of app.odd", "db2 differs from db1 in the rows of app.t",
		"db3 differs from db1 in the view app.extra", "db3 differs from db1 in the table app.versions")
	const state = "SELECT n, changed, (SELECT COUNT(*) FROM child), (SELECT SUM(v) FROM odd) FROM t WHERE id = 20500"
	want := s.sql("db1", state)
	if err := s.comparison("db1").Repair(s.Context(), &r); err != nil || len(r.Differences) > 0 {
		s.Fatalf("after the repair: %q, %v", r.Lines(), err)
	}
	s.awaitOn(state, want)
	s.checkDifferences("db3")

	// A replicated statement could fail on db3, so these need a state transfer.
	s.sql("db3", local, "DELETE FROM odd LIMIT 1", "DELETE FROM keyless LIMIT 1", "GRANT SELECT ON mysql.db TO app")
	lines := []string{
		"db3 differs from db1 in the account 'app'@'%'", "db3 differs from db1 in the rows of app.keyless", "db3 differs from db1 in the rows of app.odd",
	}
	r = s.checkDifferences("db1", lines...)
	if err := s.comparison("db1").Repair(s.Context(), &r); err == nil || s.attribute("db3", "galera-inconsistent") == "" {
		s.Fatalf("no state transfer has begun: %v", err)
	}
	if got := equality.ParseRecord(s.attribute("db3", nodestate.Differs)); got.Count != 3 || s.attribute("db2", nodestate.Differs) != "" {
		s.Errorf("db3 has the record %+v, and db2 %q", got, s.attribute("db2", nodestate.Differs))
	}
	s.sql("db3", local, "REVOKE SELECT ON mysql.db FROM app")
	s.sql("db1", "DROP TABLE odd, keyless")
}

func testService(s *servers) {
	const triggers = "SELECT TRIGGER_NAME, DEFINER FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'app'"
	s.serve()
	s.awaitOn(ignores, "3")
	s.settle("db1")
	if _, err := s.try("db2", "app", "CREATE TABLE t (id INT)"); mariadb.Number(err) != 1050 || s.attribute("db3", nodestate.Differs) != "" {
		s.Fatalf("%v; db3 has the record %q", err, s.attribute("db3", nodestate.Differs))
	}
	s.sql("db1", "DELETE FROM t WHERE id > 1500")
	s.settle("db1")

	// The node that has answered is right, also if it is not the holder. A temporary table does not hide it.
	const values = "SELECT SUM(CRC32(CONCAT(id, token, UNIX_TIMESTAMP(due), changed))) FROM t"
	s.awaitOn(values, s.sql("db2", "CREATE TEMPORARY TABLE scratch (v INT)", "DROP TABLE scratch", "SET time_zone = '+05:00'",
		"ALTER TABLE t ADD token UUID DEFAULT UUID(), ADD due TIMESTAMP DEFAULT '2030-01-01'",
		"SET time_zone = DEFAULT", values))
	s.awaitNoRecords()
	s.checkDifferences("db1")
	s.settle("db1")

	// The session's zone is replicated with an event.
	const event = "SELECT time_zone, starts FROM mysql.event WHERE name = 'daily'"
	s.awaitOn(event, s.sql("db1", "SET time_zone = '+05:00'", "CREATE EVENT daily ON SCHEDULE EVERY 1 DAY DO DO 1", event))
	s.awaitNoRecords()
	s.settle("db1")

	// An old difference in the rows stays, also after an ALTER TABLE. A table without its file is reported.
	s.sql("db1", "CREATE TABLE old (id INT PRIMARY KEY, v INT)", "INSERT INTO old VALUES (1, 1)", "CREATE TABLE file SELECT * FROM old")
	s.settle("db1")
	s.sql("db2", local, "UPDATE old SET v = 2")
	s.sql("db1", "ALTER TABLE old ADD w INT", "ALTER TABLE file DISCARD TABLESPACE")
	s.await("the rows are recorded", func() bool { return strings.Contains(s.attribute("db2", nodestate.Differs), `"count":2`) })
	s.settle("db1")
	s.awaitOn("SELECT v FROM old", "2", "db2")
	s.sql("db1", "DROP TABLE old, file")
	s.awaitNoRecords()

	// The vote is off for a job of alter, and while a node is locked.
	s.awaitOn(ignores, "3")
	s.isAltering.Store(true)
	s.awaitOn(ignores, "7")
	s.isAltering.Store(false)
	s.awaitOn(ignores, "3")
	locked, err := mariadb.Login{Socket: s.nodes["db3"].Socket(), User: "root"}.Connect(s.Context())
	if err != nil || locked.Exec(s.Context(), "FLUSH TABLES WITH READ LOCK") != nil {
		s.Fatal("db3 is not locked", err)
	}
	s.sql("db1", "UPDATE t SET n = n + 1 WHERE id = 9")
	s.awaitOn(ignores, "7", "db1", "db2")
	locked.Close()
	s.awaitOn(ignores, "3")

	// A change on one node has no origin, and stays.
	s.sql("db1", local, "CREATE VIEW mine AS SELECT 1")
	s.await("the difference is recorded", func() bool { return strings.Contains(s.attribute("db3", nodestate.Differs), `"mine"`) })
	s.settle("db1")
	s.awaitOn("SHOW TABLES LIKE 'mine'", "", "db2", "db3")
	s.awaitOn(ignores, "7") // the majority would expel db1 for the next statement on this view
	s.sql("db1", local, "DROP VIEW mine")
	s.await("the record is gone", func() bool { return s.attribute("db3", nodestate.Differs) == "" })

	// A setting that differs would expel a node for any failing statement.
	s.sql("db3", "SET GLOBAL wsrep_ignore_apply_errors = 7")
	s.awaitOn(ignores, "3")
	s.settle("db1")

	// db1 refuses the trigger, and is outvoted. The second attempt follows at once, and costs no node.
	const denied = "CREATE OR REPLACE DEFINER=root@localhost TRIGGER %s BEFORE INSERT ON child FOR EACH ROW SET @a = 1"
	before := s.sql("db2", triggers)
	if _, err := s.try("db1", "app", fmt.Sprintf(denied, "dumped")); err == nil {
		s.Fatal("db1 has accepted the trigger")
	}
	s.awaitOn("SHOW STATUS LIKE 'wsrep_cluster_size'", "wsrep_cluster_size 2", "db2")
	if got := s.sql("db2", ignores) + s.sql("db3", ignores); got != "77" {
		s.Errorf("right after the view, the settings are %s", got)
	}
	s.awaitOn(triggers, before, "db2", "db3")
	s.await("the notice is there", func() bool { return s.attribute("db1", nodestate.Outvoted) != "" })
	if notice := s.attribute("db1", nodestate.Outvoted); !strings.Contains(notice, "TRIGGER dumped") || !strings.Contains(notice, "error 1227") {
		s.Errorf("the notice is %q", notice)
	}
	s.sql("db2", "DELETE FROM child") // with two writers, the counters do not show who has answered
	if _, err := s.try("db3", "app", fmt.Sprintf(denied, "second")); mariadb.Number(err) != mariadb.PrivilegeMissing {
		s.Fatal(err)
	}
	s.awaitOn(triggers, before, "db2", "db3")
}

// TestRefusals has a cluster for each statement, because it costs a node.
func TestRefusals(t *testing.T) {
	const trigger = "CREATE OR REPLACE DEFINER=root@localhost TRIGGER %s BEFORE INSERT ON t FOR EACH ROW SET @a = 1"
	const state = "SELECT TRIGGER_NAME, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'app'" +
		" UNION SELECT User, Role FROM mysql.roles_mapping WHERE User = 'app' UNION SELECT User, Proxied_user FROM mysql.proxies_priv"
	keys := t.TempDir() + "/keys"
	if err := os.WriteFile(keys, []byte("1;"+strings.Repeat("a7", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	encrypted := []string{"--plugin-load-add=file_key_management", "--file-key-management-filename=" + keys, "--encrypt-binlog"}
	for name, c := range map[string]struct {
		statement, notice string
		options           []string
	}{
		"encrypted logs": {fmt.Sprintf(trigger, "refused"), `TRIGGER refused .* has dropped the trigger app.refused`, encrypted},
		"no logs":        {fmt.Sprintf(trigger, "refused"), `on DDL.* has dropped the trigger app.refused`, []string{"--skip-log-bin"}},
		"the same text":  {fmt.Sprintf(trigger, "audit"), `TRIGGER audit .* other nodes$`, nil},
		"a role":         {"GRANT boss TO app", `has undone the change of the grant`, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServers(t, c.options...)
			s.sql("db1", "CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE u (id SERIAL)", fmt.Sprintf(trigger, "audit"),
				"CREATE USER keeper", "CREATE ROLE boss WITH ADMIN keeper")
			s.serve()
			s.awaitOn(ignores, "3")
			before := s.sql("db2", state)
			s.sql("db1", "CREATE VIEW v AS SELECT 1") // it must stay
			if _, err := s.try("db1", "app", c.statement); err == nil {
				t.Fatal("db1 has accepted the statement")
			}
			s.await("the notice is there", func() bool { return s.attribute("db1", nodestate.Outvoted) != "" })
			if notice := s.attribute("db1", nodestate.Outvoted); !regexp.MustCompile(c.notice).MatchString(notice) {
				t.Fatalf("the notice is %q", notice)
			}
			s.awaitOn(state, before, "db2", "db3")
			s.awaitOn("SHOW TABLES LIKE 'v'", "v", "db2", "db3")
		})
	}
}

// TestMajorityIsWrong has the usual case: both appliers have made the same mistake.
func TestMajorityIsWrong(t *testing.T) {
	s := startServers(t, "--wsrep-mode=STRICT_REPLICATION")
	s.serve()
	s.awaitOn(ignores, "3")
	s.sql("db1", "CREATE TABLE stray (id INT PRIMARY KEY) ENGINE=MyISAM SELECT 7 AS id")
	s.awaitOn("SELECT id, ENGINE FROM stray, information_schema.TABLES WHERE TABLE_NAME = 'stray'", "7 InnoDB")
	s.awaitOn(ignores, "3")
	s.settle("db1")

	// The view would fail on the majority, so the vote ends first.
	s.sql("db1", local, "CREATE TABLE mine (id INT PRIMARY KEY)", "CREATE VIEW v AS SELECT * FROM mine")
	view := []equality.Object{{Kind: equality.View, Database: "app", Name: "v"}}
	if left, err := s.comparison("db1").RepairWithStatements(s.Context(), nil, view); err != nil || len(left["db2"]) != 2 {
		t.Fatalf("%v is left; %v", left, err)
	}
	s.awaitOn("SHOW STATUS LIKE 'wsrep_cluster_size'", "wsrep_cluster_size 3")

	// The other two are alike, and still differ from the node that is lost.
	s.await("the difference is recorded", func() bool { return s.attribute("db3", nodestate.Differs) != "" })
	s.stop("db1")
	s.await("db2 leads", func() bool { return s.services["db2"].past().Last.Holder == "db2" })
	s.settle("db2")
	if records, _ := s.Records(s.Context()); records["db2"].From != "db1" || records["db3"].From != "db1" {
		t.Errorf("the records are %v", records)
	}
}

// TestOtherColumnTypes has DDL that succeeds everywhere, with a narrower column on the appliers.
func TestOtherColumnTypes(t *testing.T) {
	conversions := regexp.MustCompile(`(?m)^slave_type_conversions *= *(.*)`).FindStringSubmatch(packaging.OptionFile)
	s := startServers(t, "--slave-type-conversions="+conversions[1])
	s.serve()
	s.awaitOn(ignores, "3")
	s.settle("db1")
	s.sql("db1", "SET old_mode = ''", "CREATE TABLE u (id INT PRIMARY KEY, name VARCHAR(9) CHARACTER SET utf8)",
		"INSERT INTO u SELECT seq, 'a' FROM seq_1_to_3000", "INSERT INTO u VALUES (4000, _utf8mb4 x'61F09F9880')")
	s.awaitOn("SELECT COUNT(*) FROM u", "3001")
	s.await("the table is recorded", func() bool { return strings.Contains(s.attribute("db3", nodestate.Differs), `"u"`) })
	s.awaitOn("SELECT HEX(name) FROM u WHERE id = 4000", "61F09F9880", "db1")

	// The row is beyond the sample that follows each ALTER TABLE.
	s.sql("db1", "ALTER TABLE u MODIFY name VARCHAR(9) CHARACTER SET utf8mb4")
	s.await("the rows are recorded", func() bool { return strings.Contains(s.attribute("db3", nodestate.Differs), equality.Rows) })
	s.await("a transfer has begun", func() bool { return s.attribute("db2", transferMark) != "" })
}

// TestManyTables creates and alters 5,000 tables while the service compares. Then it must still find one that differs.
func TestManyTables(t *testing.T) {
	s := startServers(t)
	s.Say = func(message string) {
		if t.Log(message); strings.Contains(message, "differs") && !strings.Contains(message, "app.t4711") {
			t.Error("this is a false alarm")
		}
	}
	s.serve()
	s.awaitOn(ignores, "3")
	var statements []string
	for i := range 5000 {
		statements = append(statements, fmt.Sprintf("CREATE TABLE t%d (id INT AUTO_INCREMENT PRIMARY KEY, v INT)", i))
		if i%50 == 0 {
			statements = append(statements, fmt.Sprintf("INSERT INTO t%d (v) VALUES (1)", i), fmt.Sprintf("ALTER TABLE t%d ADD w INT", i))
		}
	}
	s.sql("db1", statements...)
	s.settle("db1")
	s.awaitNoRecords()
	s.awaitOn(ignores, "3")
	began := time.Now()
	s.sql("db2", local, "ALTER TABLE t4711 ADD w INT")
	s.await("the difference is recorded", func() bool { return strings.Contains(s.attribute("db2", nodestate.Differs), `"t4711"`) })
	t.Log("known after", time.Since(began))
}

// TestFailures has DDL that fails on only some nodes. The node in the minority leaves.
func TestFailures(t *testing.T) {
	for name, c := range map[string]struct{ setting, statement, loser, notice string }{
		"no room":    {"sql_notes = 1", "ALTER TABLE t ADD UNIQUE KEY (e)", "db3", `ADD UNIQUE KEY .* has failed there`},
		"time limit": {"max_statement_time = 0.01", "ALTER TABLE t ADD fee INT AFTER id, FORCE", "db1", `ADD fee .* has failed there`},
		"setting":    {"system_versioning_alter_history = KEEP", "ALTER TABLE h ADD v INT", "db1", `ADD v .* failed on the other nodes`},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServers(t)
			s.sql("db1", "CREATE TABLE t (id INT PRIMARY KEY, e VARCHAR(200))", "CREATE TABLE h (id SERIAL) WITH SYSTEM VERSIONING",
				"INSERT INTO t SELECT seq, REPEAT(MD5(seq), 4) FROM seq_1_to_20000")
			s.serve()
			s.awaitOn(ignores, "3")
			if c.loser == "db3" {
				s.shell("rm -r db3/tmp")
			}
			_, err := s.try("db1", "app", "SET "+c.setting, c.statement)
			t.Log("the client has got:", err)
			s.awaitOn("SELECT GROUP_CONCAT(node_name ORDER BY node_name) FROM mysql.wsrep_cluster_members",
				map[string]string{"db1": "db2,db3", "db3": "db1,db2"}[c.loser], "db2")
			s.await("the notice is there", func() bool { return s.attribute(c.loser, nodestate.Outvoted) != "" })
			if notice := s.attribute(c.loser, nodestate.Outvoted); !regexp.MustCompile(c.notice).MatchString(notice) {
				t.Errorf("the notice is %q", notice)
			}
		})
	}
}
