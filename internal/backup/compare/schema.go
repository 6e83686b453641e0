package compare

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/backup/server"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
)

// The kinds of objects that need a treatment of their own.
const (
	kindTable   = "table"
	kindAccount = "account"
)

// table is a table or a sequence.
type table struct {
	object
	isSequence bool // false also for a sequence that cannot be opened, so both have one kind
	engine     string
	bytes      int64
}

// quoted returns the name for statements.
func (o object) quoted() string {
	return sqltext.QuoteName(o.database) + "." + sqltext.QuoteName(o.name)
}

// readDefinitions returns a summary without rows, and the list of tables.
func readDefinitions(ctx context.Context, c server.Client) (Summary, []table, error) {
	tables, err := listTables(ctx, c)
	if err != nil {
		return Summary{}, nil, fmt.Errorf("list the tables: %w", err)
	}
	objects := make([]object, len(tables))
	statements := map[object]string{}
	for i, t := range tables {
		objects[i], statements[t.object] = t.object, "SHOW CREATE TABLE "
		if t.isSequence {
			statements[t.object] = "SHOW CREATE SEQUENCE "
		}
	}
	definitions, err := readAll(ctx, c, objects, func(conn *mariadb.Conn, o object) (reading, error) {
		rows, err := conn.Query(ctx, statements[o]+o.quoted())
		if err != nil {
			return reading{}, err
		}
		return reading{digest: digest(withoutLocalOptions(rows[0][1]))}, nil
	})
	if err != nil {
		return Summary{}, nil, fmt.Errorf("read the definitions of the tables: %w", err)
	}
	rows, err := c.QueryLong(ctx, otherObjectsQuery())
	if err != nil {
		return Summary{}, nil, fmt.Errorf("read the databases, views, triggers, routines and events: %w", err)
	}
	for _, row := range rows {
		definitions[object{kind: row[0], database: row[1], name: row[2]}] = reading{digest: row[3]}
	}
	if err := readAccounts(ctx, c, definitions); err != nil {
		return Summary{}, nil, fmt.Errorf("read the accounts: %w", err)
	}
	roles, err := readRoleGrants(ctx, c)
	if err != nil {
		return Summary{}, nil, fmt.Errorf("read the roles of the accounts: %w", err)
	}
	return Summary{definitions: definitions, roles: roles}, tables, nil
}

// isUserDatabase returns the condition that a column has the name of a database of the users. The
// server gives the prefix #mysql50# to a directory whose name it would not have chosen.
func isUserDatabase(column string) string {
	return fmt.Sprintf("BINARY %[1]s NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema') AND %[1]s NOT LIKE '#mysql50#%%'", column)
}

// listTables returns the tables and sequences of the users, also those that cannot be opened.
func listTables(ctx context.Context, c server.Client) ([]table, error) {
	rows, err := c.QueryLong(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, ENGINE, IFNULL(DATA_LENGTH, 0) FROM information_schema.TABLES"+
		" WHERE TABLE_TYPE <> 'VIEW' AND "+isUserDatabase("TABLE_SCHEMA")+";")
	tables := make([]table, len(rows))
	for i, row := range rows {
		tables[i] = table{object: object{kindTable, row[0], row[1]}, isSequence: row[2] == "SEQUENCE", engine: row[3]}
		tables[i].bytes, _ = strconv.ParseInt(row[4], 10, 64) // the column is a number
	}
	return tables, err
}

// The parts of SHOW CREATE TABLE in which correct copies differ. A newline in a comment or a default
// value is written as \n.
var (
	counterOption   = regexp.MustCompile(`(\n\) ENGINE=\w+) AUTO_INCREMENT=\d+`)
	directoryOption = regexp.MustCompile(` (DATA|INDEX) DIRECTORY ?= ?'[^']*'`)
	autoPartitions  = regexp.MustCompile(`(?s)(\n PARTITION BY SYSTEM_TIME [^\n]*\bAUTO)\b.*`)
)

// withoutLocalOptions returns the definition of a table without what differs between correct copies.
func withoutLocalOptions(definition string) string {
	definition = counterOption.ReplaceAllString(definition, "$1")
	definition = directoryOption.ReplaceAllString(definition, "")
	return autoPartitions.ReplaceAllString(definition, "$1")
}

// digest returns a hash of a text.
func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return string(sum[:16])
}

// otherObjectsQuery returns statements that select the kind, the database, the name and a digest of
// each object that is no table. They need not open what an object refers to, so a broken view has a
// digest, too.
func otherObjectsQuery() string {
	var statements strings.Builder
	add := func(kind, database, name, columns, from string) {
		var hashes []string
		for column := range strings.FieldsSeq(columns) {
			hashes = append(hashes, "QUOTE(MD5("+column+"))")
		}
		fmt.Fprintf(&statements, "SELECT %s, %s, %s, MD5(CONCAT(%s)) FROM %s;\n", kind, database, name, strings.Join(hashes, ", "), from)
	}
	add("'database'", "''", "SCHEMA_NAME", "DEFAULT_COLLATION_NAME SCHEMA_COMMENT",
		"information_schema.SCHEMATA WHERE "+isUserDatabase("SCHEMA_NAME"))
	add("'view'", "TABLE_SCHEMA", "TABLE_NAME", "VIEW_DEFINITION CHECK_OPTION DEFINER SECURITY_TYPE ALGORITHM COLLATION_CONNECTION",
		"information_schema.VIEWS WHERE "+isUserDatabase("TABLE_SCHEMA"))
	add("'trigger'", "TRIGGER_SCHEMA", "TRIGGER_NAME",
		"EVENT_MANIPULATION EVENT_OBJECT_TABLE ACTION_ORDER ACTION_TIMING ACTION_STATEMENT SQL_MODE DEFINER COLLATION_CONNECTION",
		"information_schema.TRIGGERS WHERE "+isUserDatabase("TRIGGER_SCHEMA"))
	add("LOWER(type)", "db", "name",
		"is_deterministic param_list returns body definer sql_mode collation_connection aggregate",
		"mysql.proc WHERE "+isUserDatabase("db"))
	add("'event'", "db", "name", "body execute_at interval_value interval_field starts ends on_completion sql_mode comment time_zone",
		"mysql.event WHERE (on_completion = 'PRESERVE' OR execute_at IS NULL AND ends IS NULL) AND "+isUserDatabase("db"))
	return statements.String()
}
