package randomsql

import (
	"fmt"
	"slices"
)

// definitionActions returns the actions that change the schema or the accounts.
func (g *Generator) definitionActions() []action {
	return []action{
		g.createTable, g.createTable, g.alterTable, g.alterTable, g.alterTable, g.removeTable, g.changePartitions, g.changePartitions,
		g.changeView, g.changeTrigger, g.changeRoutine, g.changeEvent, g.changeSequence, g.changeAccount, g.changeAccount, g.otherSession,
		pick(g, sql("DROP TABLE missing"), sql("CREATE TABLE customers (i INT)"), sql("TRUNCATE customers"), sql("ALTER TABLE orders ADD UNIQUE (customer)"),
			sql("DROP USER %smissing", AccountPrefix)), // these fail
		pick(g, sql("ANALYZE TABLE orders"), sql("OPTIMIZE TABLE audit"), sql("TRUNCATE audit"), sql("TRUNCATE `order items`"), sql("FLUSH BINARY LOGS"),
			sql("ALTER DATABASE %s COMMENT 'version %d'", quote(Odd), g.random.IntN(100))),
	}
}

// createTable adds a table to those that come and go.
func (g *Generator) createTable() []string {
	name := g.newTableName()
	g.tables = append(g.tables, name)
	return pick(g,
		sql("CREATE TABLE %s (id INT PRIMARY KEY, n INT, s VARCHAR(60)) %s", name, pick(g, "", "ROW_FORMAT=COMPRESSED", "COMMENT 'a ''b'''")),
		sql("CREATE TABLE %s (PRIMARY KEY (id)) SELECT id, customer AS n, CONCAT(UUID(), SPACE(24)) AS s FROM orders", name),
		sql("CREATE TABLE %s (PRIMARY KEY (id)) SELECT id, n, s FROM readings WHERE id < %d", name, g.random.IntN(200)),
		sql("CREATE TABLE %s LIKE hashed", name),
	)()
}

// alterTable changes or renames a table that comes and goes.
func (g *Generator) alterTable() []string {
	if len(g.tables) == 0 {
		return g.createTable()
	}
	i := g.random.IntN(len(g.tables))
	table, column, other := g.tables[i], quote(pick(g, oddNames()[:4]...)), g.newTableName()
	return pick(g,
		sql("ALTER TABLE %s ADD IF NOT EXISTS %s %s", table, column, pick(g, "INT DEFAULT 7 FIRST", "DATETIME DEFAULT NOW()",
			"TIMESTAMP NULL DEFAULT '2027-01-01 12:00'", "BIGINT AS (n + 1) STORED", "TEXT AS (UPPER(s)) VIRTUAL", "INT DEFAULT 1 INVISIBLE")),
		sql("ALTER TABLE %s DROP IF EXISTS %s", table, column),
		sql("ALTER TABLE %s MODIFY n %s, ALGORITHM=COPY", table, pick(g, "BIGINT", "DECIMAL(20, 3)", "INT")),
		sql("CREATE OR REPLACE INDEX %s ON %s (%s)", column, table, pick(g, "n", "s(5), n DESC")),
		sql("TRUNCATE %s", table),
		func() []string {
			g.tables[i] = other
			return pick(g, sql("RENAME TABLE %s TO %s", table, other), sql("ALTER TABLE %s RENAME TO %s", table, other))()
		},
		sql("RENAME TABLE %s TO %s, %s TO %[1]s, %[2]s TO %[3]s", table, other, pick(g, g.tables...)), // fails if it is the same table
	)()
}

// removeTable drops a table that comes and goes.
func (g *Generator) removeTable() []string {
	if len(g.tables) == 0 {
		return g.createTable()
	}
	i := g.random.IntN(len(g.tables))
	statements := sql("DROP TABLE %s", g.tables[i])()
	g.tables = slices.Delete(g.tables, i, i+1)
	return statements
}

// changePartitions changes the partitions of readings or hashed.
func (g *Generator) changePartitions() []string {
	bound, last := pick(g, g.bounds...), g.bounds[len(g.bounds)-1]
	add := func() []string {
		g.bounds = append(g.bounds, last+100)
		return sql("ALTER TABLE readings ADD PARTITION (PARTITION p%d VALUES LESS THAN (%[1]d))", last+100)()
	}
	return pick(g,
		add,
		func() []string {
			first := g.bounds[0]
			g.bounds = g.bounds[1:]
			return append(add(), fmt.Sprintf("ALTER TABLE readings DROP PARTITION p%d", first))
		},
		sql("ALTER TABLE readings TRUNCATE PARTITION p%d", bound),
		func() []string {
			name := g.newTableName()
			g.tables = append(g.tables, name)
			return []string{
				"CREATE TABLE " + name + " LIKE readings", "ALTER TABLE " + name + " REMOVE PARTITIONING",
				fmt.Sprintf("ALTER TABLE readings EXCHANGE PARTITION p%d WITH TABLE %s", bound, name),
			}
		},
		sql("ALTER TABLE hashed %s", pick(g, "ADD PARTITION PARTITIONS 1", "COALESCE PARTITION 1", "PARTITION BY KEY (id) PARTITIONS 4")),
	)()
}

// objectName returns one of few names, so that objects are replaced and dropped, too.
func (g *Generator) objectName(kind string) string {
	return quote(kind + " " + pick(g, oddNames()[2:5]...))
}

// changeView creates, replaces or drops a view.
func (g *Generator) changeView() []string {
	name := quote(pick(g, Shop, Odd)) + "." + g.objectName("view")
	return pick(g,
		sql("CREATE OR REPLACE VIEW %s AS SELECT id, %s.twice(n) AS `größe` FROM readings WHERE n > %d WITH CHECK OPTION", name, Shop, g.random.IntN(100)),
		sql("CREATE OR REPLACE SQL SECURITY INVOKER VIEW %s (who, what) AS SELECT name, total FROM customers JOIN totals ON id = customer", name),
		sql("DROP VIEW IF EXISTS %s", name),
	)()
}

// changeTrigger creates or drops a trigger. A replay must not run it once more. The table is in
// backquotes, as the server writes it when a restore renames the table.
func (g *Generator) changeTrigger() []string {
	name := g.objectName("trigger")
	return append(sql("DROP TRIGGER IF EXISTS %s", name)(), pick(g,
		sql("CREATE TRIGGER %s BEFORE UPDATE ON `orders` FOR EACH ROW SET NEW.note = CONCAT(RAND(), ' größe')", name),
		sql("CREATE TRIGGER %s AFTER INSERT ON `orders` FOR EACH ROW PRECEDES ordered BEGIN /* first */ CALL note(NEW.id); END", name),
		sql("CREATE TRIGGER %s AFTER DELETE ON `hashed` FOR EACH ROW INSERT INTO audit (what) VALUES (OLD.s)", name),
		sql("DO 0"),
	)()...)
}

// changeRoutine creates, replaces or drops a routine. Galera does not replicate ALTER PROCEDURE.
func (g *Generator) changeRoutine() []string {
	name, n := g.objectName("routine"), g.random.IntN(100)
	return pick(g,
		sql("CREATE OR REPLACE PROCEDURE %s(IN a INT, OUT b TEXT) BEGIN\n  # größe\n  SET b = 'x;y';\n  SELECT a + %d; -- the end\nEND", name, n),
		sql("CREATE OR REPLACE FUNCTION %s.%s(a TEXT) RETURNS TEXT DETERMINISTIC RETURN CONCAT(a, '\\\\%d')", quote(Odd), name, n),
		sql("DROP PROCEDURE IF EXISTS %s", name),
	)()
}

// changeEvent creates, changes or drops an event. The scheduler must be off.
func (g *Generator) changeEvent() []string {
	name, n := g.objectName("event"), 1+g.random.IntN(100)
	return pick(g,
		sql("CREATE OR REPLACE EVENT %s ON SCHEDULE EVERY %d HOUR DO CALL note(%[2]d)", name, n),
		sql("CREATE OR REPLACE EVENT %s ON SCHEDULE AT NOW() + INTERVAL %d DAY ON COMPLETION PRESERVE DO BEGIN DO 1; DO 2; END", name, n),
		sql("ALTER EVENT %s %s", name, pick(g, "DISABLE", "COMMENT 'changed'", "ON SCHEDULE EVERY 1 WEEK")),
		sql("DROP EVENT IF EXISTS %s", name),
	)()
}

// changeSequence creates, changes or drops a sequence.
func (g *Generator) changeSequence() []string {
	name, n := g.objectName("sequence"), 1+g.random.IntN(100)
	return pick(g,
		sql("CREATE OR REPLACE SEQUENCE %s START WITH %d NOCACHE", name, n),
		sql("ALTER SEQUENCE tickets INCREMENT BY 0 MAXVALUE %d", 1_000_000+n),
		sql("DROP SEQUENCE IF EXISTS %s", name),
	)()
}

// changeAccount creates, changes or drops a user or a role. No name has an apostrophe, because MariaDB
// does not escape it when it replicates or logs SET PASSWORD and SET DEFAULT ROLE.
func (g *Generator) changeAccount() []string {
	user := quote(AccountPrefix+pick(g, "anna", "o neil", "jörg")) + "@" + pick(g, "'%'", "localhost")
	role, n := AccountPrefix+pick(g, "reader", "writer"), g.random.IntN(100)
	create := []string{fmt.Sprintf("CREATE USER IF NOT EXISTS %s IDENTIFIED BY 'secret %d'", user, n), "CREATE ROLE IF NOT EXISTS " + role}
	return append(create, pick(g,
		sql("GRANT %s TO %s", pick(g, "SELECT, INSERT ON "+Shop+".*", "UPDATE (name) ON customers", "DELETE ON orders", "PROCESS ON *.*"), pick(g, user, role)),
		// At its next start, MariaDB loses the privileges for routines of a user whose name is not ASCII.
		sql("GRANT EXECUTE ON PROCEDURE note TO %s", role),
		func() []string {
			return []string{"GRANT " + role + " TO " + user, "SET DEFAULT ROLE " + role + " FOR " + user}
		},
		sql("ALTER USER %s %s", user, pick(g, "IDENTIFIED BY 'other'", "ACCOUNT LOCK", "PASSWORD EXPIRE", "WITH MAX_USER_CONNECTIONS 5")),
		sql("SET PASSWORD FOR %s = PASSWORD('password %d')", user, n),
		sql("REVOKE ALL PRIVILEGES, GRANT OPTION FROM %s", user),
		pick(g, sql("DROP USER %s", user), sql("DROP ROLE %s", role)),
	)()...)
}

// otherSession changes the schema with settings of the session that the binary log must carry. The time zone
// is not among them: Galera runs DDL in the zone of each server, so the nodes would differ.
func (g *Generator) otherSession() []string {
	setting := pick(g, "sql_mode = ''", "sql_mode = 'ANSI_QUOTES'", "collation_connection = latin1_swedish_ci", "foreign_key_checks = 0")
	return slices.Concat([]string{"SET " + setting}, pick(g, g.alterTable, g.changeRoutine, g.changeEvent, g.changeView)(),
		[]string{"SET NAMES utf8mb4, sql_mode = DEFAULT, foreign_key_checks = 1"})
}
