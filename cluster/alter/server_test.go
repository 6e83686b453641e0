//go:build slow

package alter

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/servertest"
)

// server is one real server without Galera, for what does not depend on other nodes.
type server struct {
	*testing.T
	server  Server
	conn    *mariadb.Conn
	session ddl.Session
}

var orders = sqltext.TableName{Database: "app", Table: "orders"}

func TestWithServer(t *testing.T) {
	socket := servertest.Start(t, "--skip-networking", "--character-set-server=utf8mb4")
	for name, test := range map[string]func(server){
		"last statement": testLastStatement, "methods": testMethods, "losses": testLosses, "privileges": testPrivileges, "leftovers": testLeftovers,
	} {
		t.Run(name, func(t *testing.T) {
			err := Server(func() string { return socket }).withSession(t.Context(), func(conn *mariadb.Conn) error {
				s := server{t, func() string { return socket }, conn, queryWith(t.Context(), conn)}
				s.exec(append(commitmark.Statements(), schemachange.Statements()...)...)
				s.exec("SET sql_mode = 'STRICT_ALL_TABLES'", "DROP TABLE IF EXISTS app.orders", "CREATE OR REPLACE DATABASE app", "USE app",
					"CREATE TABLE customers (id INT PRIMARY KEY)")
				test(s)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

func (s server) exec(statements ...string) {
	s.Helper()
	if err := s.conn.Exec(s.Context(), statements...); err != nil {
		s.Fatalf("%q: %v", statements, err)
	}
}

func (s server) readOrders() schemachange.Table {
	s.Helper()
	t, err := schemachange.ReadTable(s.session, orders)
	if err != nil || t.ReadIsParent(s.session, true) != nil || t.Definition == "" {
		s.Fatal("read the table:", err)
	}
	t.IsLarge = true
	return t
}

func (s server) try(clauses string) (schemachange.Change, *schemachange.Trial) {
	s.Helper()
	c := schemachange.Parse("ALTER TABLE orders "+clauses, "", "app")[0]
	trial, err := schemachange.Try(s.session, func(statement string) error { return s.conn.Exec(s.Context(), statement) }, c, s.readOrders())
	if err != nil {
		s.Fatalf("%s: %v", clauses, err)
	}
	return c, trial
}

// testLastStatement: after a build, it reads no row; with or without one, it gives the table of the plain statement.
func testLastStatement(s server) {
	const create = "CREATE OR REPLACE TABLE orders (id INT PRIMARY KEY, customer INT, `a``b` VARCHAR(50), note TEXT," +
		" twice INT AS (2 * id), KEY id (id), CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers (id))"
	for _, clauses := range []string{
		"ADD INDEX (id)", "ADD KEY `x y` (`a``b`(5) DESC, id) COMMENT 'it''s', ADD KEY (note(20))", "ADD INDEX i USING BTREE (id, customer) IGNORED",
		"ADD INDEX (twice)", "ADD INDEX named (customer, id)", "ADD INDEX (customer, id)",
	} {
		s.exec(create, "ALTER TABLE orders "+clauses)
		want := s.readOrders().Definition
		j := schemachange.NewJob(schemachange.Parse("ALTER TABLE orders "+clauses, "", "app")[0], schemachange.NodeByNode)
		build := func(isRepeatable bool) {
			var err error
			s.exec(create)
			if j.Details.Replaced, err = pinIndexes(s.Context(), s.server, s.conn, j); err != nil {
				s.Fatal(err)
			}
			if isRepeatable {
				j.Indexes = s.readOrders().WithNames(j.Indexes)
			}
			// It can be undone.
			s.exec(j.BuildStatement(), j.DropStatement(orders), j.BuildStatement(), j.LastStatement(isRepeatable)+", ALGORITHM=INSTANT")
		}
		for name, run := range []func(){
			func() { s.exec(create, j.LastStatement(false)) }, func() { build(false) }, func() { build(true); s.exec(j.LastStatement(true)) },
		} {
			if run(); cleanUp(s.Context(), s.conn, j) != nil || s.readOrders().Definition != want {
				s.Errorf("%s, in the way %d, gives\n%s\nwant\n%s", clauses, name, s.readOrders().Definition, want)
			}
		}
	}
}

func testMethods(s server) {
	const asItIs, copied, stall = schemachange.AsItIs, schemachange.Copy, schemachange.Stall
	s.exec(`CREATE TABLE orders (id INT PRIMARY KEY, customer INT, total INT NOT NULL, price DECIMAL(8, 2), code VARCHAR(20) CHARSET latin1,
		note TEXT CHARSET latin1, made DATETIME, UNIQUE KEY (code), KEY (total), CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers (id))`)
	check := func(clauses string, want schemachange.Method) {
		c, trial := s.try(clauses)
		if got, reason := schemachange.Choose(c, s.readOrders(), trial); got != want {
			s.Errorf("%s: %s (%s), want %s", clauses, got, reason, want)
		}
	}
	for clauses, want := range map[string]schemachange.Method{
		"ADD n INT": asItIs, "ADD n INT, DROP KEY total": asItIs, "RENAME COLUMN note TO text": asItIs, "DROP FOREIGN KEY buyer, ADD n INT": asItIs,
		"MODIFY total BIGINT NOT NULL": copied, "MODIFY id BIGINT": copied, "MODIFY price DECIMAL(12, 4), MODIFY made DATETIME(6)": copied,
		"ADD n INT, ADD KEY (n)": copied, "MODIFY note MEDIUMTEXT CHARSET utf8mb4": copied, "ADD FULLTEXT (note)": copied,
		"MODIFY total SMALLINT NOT NULL": stall, "MODIFY total BIGINT UNSIGNED NOT NULL": stall, "MODIFY price DECIMAL(8, 3)": stall,
		"MODIFY made DATETIME NOT NULL": stall, "MODIFY note TEXT CHARSET utf8mb4": stall, "MODIFY code VARCHAR(20) CHARSET utf8mb4": stall,
		"ADD UNIQUE (total)": stall, "ADD CHECK (total > 0)": stall, "MODIFY total BIGINT NOT NULL CHECK (total > 0)": stall,
		"CHANGE total sum BIGINT NOT NULL": stall, "ADD n INT NOT NULL, ADD KEY (n)": stall, "ADD n INT AS (id) STORED": stall,
		"DROP PRIMARY KEY, ADD PRIMARY KEY (id, total)": stall, "ADD FOREIGN KEY (total) REFERENCES customers (id)": stall,
		"DROP note, ADD note TEXT CHARSET latin1, MODIFY id BIGINT": stall, "ADD SYSTEM VERSIONING": stall,
	} {
		check(clauses, want)
	}
	if c, trial := s.try("MODIFY total INT NOT NULL"); !schemachange.IsDone(c, s.readOrders(), trial) {
		s.Error("a change that is repeated is not done")
	}
	for change, undo := range map[string]string{
		"CREATE TRIGGER t BEFORE INSERT ON orders FOR EACH ROW SET NEW.total = 1": "DROP TRIGGER t",
		"ALTER TABLE orders ADD CONSTRAINT positive CHECK (id > 0)":               "ALTER TABLE orders DROP CONSTRAINT positive",
		"CREATE TABLE items (id INT PRIMARY KEY REFERENCES orders (id))":          "DROP TABLE items",
	} {
		s.exec(change)
		check("MODIFY total BIGINT NOT NULL", stall)
		s.exec(undo)
	}
}

// testLosses judges by effect: the condition must find a value if the server changes it without an error, and only then.
func testLosses(s server) {
	for _, c := range []struct{ from, to, values string }{
		{"DECIMAL(6, 3)", "DECIMAL(6, 1)", "1.5|1.55"}, {"DECIMAL(6, 3)", "INT", "2|2.5"}, {"DOUBLE", "INT", "2|2.5"}, {"VARCHAR(9)", "INT", "'2'|'2.5'"},
		{"DOUBLE", "FLOAT", "0.5|0.1"}, {"BIGINT", "DOUBLE", "5|9007199254740993"}, {"DOUBLE", "DOUBLE(5, 1)", "0.5|0.25"},
		{"DATETIME(6)", "DATETIME", "'2027-01-01 10:00:00'|'2027-01-01 10:00:00.5'"}, {"DATETIME", "DATE", "'2027-01-01'|'2027-01-01 10:00:00'"},
		{"TIME(3)", "TIME(1)", "'10:00:00.5'|'10:00:00.55'"}, {"VARCHAR(9)", "VARCHAR(2)", "'ab'|'ab  '"}, {"VARCHAR(9)", "CHAR(9)", "'a'|'a '"},
		{"TIMESTAMP NULL", "TIMESTAMP NOT NULL", "'2027-01-01'|NULL"}, {"INT", "INT AUTO_INCREMENT UNIQUE", "1|0"},
		{"VARBINARY(9)", "BINARY(2)", "'ab'|'a'"}, {"VARCHAR(9)", "ENUM('a', 'b')", "'a'|'A'"}, {"ENUM('a', 'b')", "INT", "NULL|'b'"},
	} {
		for i, value := range strings.Split(c.values, "|") {
			s.exec("CREATE OR REPLACE TABLE orders (v "+c.from+")", "INSERT INTO orders VALUES ("+value+")")
			condition := schemachange.Losses(s.try("CHANGE v w " + c.to))["v"]
			rows, err := s.conn.Query(s.Context(), "SELECT 1 FROM orders WHERE "+condition)
			if err != nil || len(rows) != i {
				s.Errorf("%s from %s to %s: %q finds %d rows (%v), want %d", value, c.from, c.to, condition, len(rows), err, i)
			}
		}
	}
}

// testPrivileges: a job of the proxy is admitted only if its owner could run the statement.
func testPrivileges(s server) {
	s.exec("CREATE TABLE orders (id INT PRIMARY KEY, n INT)", "CREATE ROLE migrator, team", "GRANT ALTER ON app.* TO migrator", "GRANT migrator TO team")
	for grants, want := range map[string]bool{
		"GRANT ALTER ON app.orders TO u": true, "GRANT ALL ON `a%`.* TO u": true, "GRANT team TO u": true, "GRANT ALTER ON *.* TO u": true,
		"GRANT SELECT ON `%`.* TO u; GRANT ALL ON app.* TO u": true,
		"DO 0": false, "GRANT SELECT, INSERT, UPDATE ON app.* TO u": false, "GRANT ALL ON app.customers TO u": false,
		"GRANT ALL ON `%`.* TO u; GRANT SELECT ON app.* TO u":      false,
		"CREATE USER u@elsewhere; GRANT ALL ON *.* TO u@elsewhere": false,
	} {
		s.exec(sqltext.Statements("DROP USER IF EXISTS u, u@elsewhere; CREATE USER u; DELETE FROM " + schemachange.JobsTable + ";" + grants)...)
		client, err := mariadb.Login{Socket: s.server(), User: "u"}.Connect(s.Context())
		if err != nil {
			s.Fatal(err)
		}
		j := schemachange.NewJob(schemachange.Parse("CREATE INDEX i ON orders (n)", "", "app")[0], schemachange.NodeByNode)
		rows, err := client.Query(s.Context(), j.RequestCall(), j.RequestCall(), j.ReadCall())
		client.Close()
		jobs, _ := readJobs(s.Context(), s.conn)
		if j.Update(rows); err != nil || j.State != schemachange.Requested || len(jobs) != 1 {
			s.Fatalf("%s: the request gives %v, %v", grants, jobs, err)
		}
		if got, err := admitJob(s.session, jobs[0], "uuid"); err != nil || (got.State == schemachange.Working) != want {
			s.Errorf("%s: %+v, %v; want it admitted: %t", grants, got, err, want)
		}
		jobs[0].Kind = schemachange.CopyTable
		if got, _ := admitJob(s.session, jobs[0], "uuid"); got.State != schemachange.Ended {
			s.Errorf("%s: a copy is admitted", grants)
		}
	}
}

func testLeftovers(s server) {
	s.exec("CREATE TABLE `bestellungen-ä#1` (id INT, KEY holdfast_1_1 (id)) PARTITION BY KEY (id) PARTITIONS 2")
	if got, err := findIndexes(s.Context(), s.conn, []string{"holdfast_1_1"}); err != nil || fmt.Sprint(got) != "[app.bestellungen-ä#1]" {
		s.Errorf("found %v, %v", got, err)
	}
}
