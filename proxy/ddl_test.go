package main

import (
	"strings"
	"testing"
)

// The other nodes get the text of the statement, so the test looks at the text that the server runs, and at what it never gets.
func TestDDLHasOneResultOnAllNodes(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.doAll(c, "INSERT INTO t (v) SELECT seq FROM seq_1_to_20000", "CREATE TABLE empty (id INT PRIMARY KEY)", "SET autocommit = 0")
	for _, how := range []string{"", "execute: "} {
		f.expect("a definer of another account", c.do(how+"CREATE DEFINER=root@localhost TRIGGER x BEFORE INSERT ON t FOR EACH ROW "+
			"SET @a=1"), "1227")
		f.expect("values that each node computes", c.do(how+"ALTER TABLE t ADD token UUID DEFAULT UUID()"), "1235")
		f.expect("the transaction of the guard", f.doAll(c, "SELECT @@in_transaction"), "0")
		f.doAll(c, "SET max_statement_time = 0.001", how+"ALTER TABLE t FORCE, ALGORITHM=COPY", "SET max_statement_time = 0")
	}
	f.doAll(c, "SET time_zone = '+02:00', max_statement_time = 100", "ALTER TABLE empty ADD n INT", "SELECT 1", "COMMIT")
	f.failOver()
	f.expect("the session after a failover", c.do("SELECT @@time_zone, @@max_statement_time"), "+02:00,100.000000")
	f.doAll(c, "SET max_statement_time = 0")
	f.doAll(c, "CREATE DEFINER="+f.name+" VIEW own AS SELECT 1", "ALTER TABLE empty ADD token UUID DEFAULT UUID()",
		"CREATE TEMPORARY TABLE a (i INT)", "RENAME TABLE a TO b", "SELECT * FROM b", "DROP TEMPORARY TABLE b")
	f.expect("a missing table", c.do("ALTER TABLE nowhere ADD token UUID DEFAULT UUID()"), "1146")

	f.doAll(c, "SET time_zone = '+05:00', system_versioning_alter_history = KEEP, timestamp = 1800000000.25, profiling = 1",
		"ALTER TABLE counter ADD seen DATETIME(6) DEFAULT NOW(6)")
	const want = "SET STATEMENT timestamp = 1800000000.250000, system_versioning_alter_history = 'KEEP', time_zone = '+05:00' FOR " +
		"ALTER TABLE counter"
	if sent := f.doAll(c, "SHOW PROFILES"); !strings.Contains(sent, want) {
		t.Errorf("the server has run %s; want %s", sent, want)
	}
}
