// Package definition has the queries that read the definitions and accounts of a server, without all that differs between
// correct copies. The proof of a backup and the comparison of the nodes use it; backup/compare lists what is left out.
// The package does no I/O.
package definition

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// IsUserDatabase returns the condition that a column has the name of a database of the users. The
// server gives the prefix #mysql50# to a directory whose name it would not have chosen.
func IsUserDatabase(column string) string {
	return fmt.Sprintf("BINARY %[1]s NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema') AND %[1]s NOT LIKE '#mysql50#%%'", column)
}

// The parts of SHOW CREATE TABLE in which correct copies differ. A newline in a comment or a default
// value is written as \n.
var (
	counterOption   = regexp.MustCompile(`(\n\) ENGINE=\w+) AUTO_INCREMENT=\d+`)
	directoryOption = regexp.MustCompile(` (DATA|INDEX) DIRECTORY ?= ?'[^']*'`)
	autoPartitions  = regexp.MustCompile(`(?s)(\n PARTITION BY SYSTEM_TIME [^\n]*\bAUTO)\b.*`)
)

// WithoutLocalOptions returns the definition of a table without what differs between correct copies.
func WithoutLocalOptions(definition string) string {
	definition = counterOption.ReplaceAllString(definition, "$1")
	definition = directoryOption.ReplaceAllString(definition, "")
	return autoPartitions.ReplaceAllString(definition, "$1")
}

// query has statements that select the kind, the database, the name and a digest of objects. They need not open what an
// object refers to, so a broken view has a digest, too.
type query struct{ strings.Builder }

func (q *query) add(kind, database, name, columns, from string) {
	var hashes []string
	for column := range strings.FieldsSeq(columns) {
		hashes = append(hashes, "QUOTE(MD5("+column+"))")
	}
	fmt.Fprintf(q, "SELECT %s, %s, %s, MD5(CONCAT(%s)) FROM %s;\n", kind, database, name, strings.Join(hashes, ", "), from)
}

// WithoutFilesQuery selects the kind, the database, the name and a digest of each database, routine and event.
func WithoutFilesQuery() string {
	var q query
	q.add("'database'", "''", "SCHEMA_NAME", "DEFAULT_COLLATION_NAME SCHEMA_COMMENT",
		"information_schema.SCHEMATA WHERE "+IsUserDatabase("SCHEMA_NAME"))
	q.add("LOWER(type)", "db", "name",
		"is_deterministic param_list returns body definer sql_mode collation_connection aggregate",
		"mysql.proc WHERE "+IsUserDatabase("db"))
	q.add("'event'", "db", "name", "body execute_at interval_value interval_field starts ends on_completion sql_mode comment time_zone",
		"mysql.event WHERE (on_completion = 'PRESERVE' OR execute_at IS NULL AND ends IS NULL) AND "+IsUserDatabase("db"))
	return q.String()
}

// OfTablesQuery selects the same for the view with a name, or the triggers of this table. Without a name, it selects all.
func OfTablesQuery(only sqltext.TableName) string {
	where := func(database, table string) string {
		if only.Table == "" {
			return IsUserDatabase(database)
		}
		return fmt.Sprintf("%s = %s AND %s = %s", database, sqltext.QuoteText(only.Database), table, sqltext.QuoteText(only.Table))
	}
	var q query
	q.add("'view'", "TABLE_SCHEMA", "TABLE_NAME", "VIEW_DEFINITION CHECK_OPTION DEFINER SECURITY_TYPE ALGORITHM COLLATION_CONNECTION",
		"information_schema.VIEWS WHERE "+where("TABLE_SCHEMA", "TABLE_NAME"))
	q.add("'trigger'", "TRIGGER_SCHEMA", "TRIGGER_NAME",
		"EVENT_MANIPULATION EVENT_OBJECT_TABLE ACTION_ORDER ACTION_TIMING ACTION_STATEMENT SQL_MODE DEFINER COLLATION_CONNECTION",
		"information_schema.TRIGGERS WHERE "+where("EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE"))
	return q.String()
}

// AccountsQuery selects the rows of the privilege tables: the name of the table, the host, the user,
// and the rest. SHOW GRANTS would need a server that has loaded these tables.
const AccountsQuery = `SELECT 'global', Host, User, Priv FROM mysql.global_priv;
SELECT 'db', Host, User, db.* FROM mysql.db;
SELECT 'table', Host, User, Db, Table_name, Table_priv, Column_priv FROM mysql.tables_priv;
SELECT 'column', Host, User, Db, Table_name, Column_name, Column_priv FROM mysql.columns_priv;
SELECT 'routine', Host, User, Db, Routine_name, Routine_type, Proc_priv FROM mysql.procs_priv AS g WHERE NOT EXISTS
	(SELECT 1 FROM mysql.proc AS p WHERE p.db = g.Db AND p.name = g.Routine_name AND p.definer = CONCAT(g.User, '@', g.Host));
`

// Accounts returns a text for each user and role in the rows of [AccountsQuery], by [AccountName]. It has password hashes.
func Accounts(rows [][]string) map[string]string {
	lines := map[string][]string{}
	for _, row := range rows {
		host, user := row[1], row[2]
		if user == "mariadb.sys" || user == "debian-sys-maint" { // the packages maintain them on each node
			continue
		}
		if row[0] == "global" {
			row[3] = withoutLocalProperties(row[3])
		}
		name := AccountName(user, host)
		lines[name] = append(lines[name], fmt.Sprintf("%q", row))
	}
	accounts := map[string]string{}
	for name, list := range lines {
		slices.Sort(list)
		accounts[name] = strings.Join(list, "")
	}
	return accounts
}

// AccountName returns the name of a user, or of a role, which has no host.
func AccountName(user, host string) string {
	if host == "" {
		return sqltext.QuoteText(user)
	}
	return sqltext.QuoteText(user) + "@" + sqltext.QuoteText(host)
}

// withoutLocalProperties returns the JSON of an account without what differs between correct copies.
func withoutLocalProperties(text string) string {
	var account map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber() // the privileges are 64 bits
	if decoder.Decode(&account) != nil {
		return text
	}
	delete(account, "version_id")
	if account["password_last_changed"] != json.Number("0") { // 0 is PASSWORD EXPIRE
		delete(account, "password_last_changed")
	}
	alternatives, _ := account["auth_or"].([]any)
	for _, method := range append(slices.Clone(alternatives), account) {
		method, _ := method.(map[string]any)
		if plugin := method["plugin"]; plugin == "parsec" || plugin == "caching_sha2_password" { // with a random salt
			delete(method, "authentication_string")
		}
	}
	sorted, _ := json.Marshal(account) // it has been JSON
	return string(sorted)
}
