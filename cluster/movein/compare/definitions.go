// Package compare reads what a server has, in a form that is the same on the old server and in the cluster, although
// their versions and engines differ.
package compare

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/movein/dump"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Definition is one fact about an object or an account.
type Definition struct {
	Kind, Database, Name, Detail string // an account and its privileges have no database
}

// String returns the definition for messages, without the hash of a password.
func (d Definition) String() string {
	name := d.Name
	if d.Database != "" && d.Kind != "database" {
		name = sqltext.TableName{Database: d.Database, Table: d.Name}.String()
	}
	if d.Detail == "" || d.Kind == "password of" {
		return d.Kind + " " + name
	}
	return fmt.Sprintf("%s %s %q", d.Kind, name, d.Detail)
}

// grantee is user@host, or the name of a role, in the lists of privileges.
const grantee = "TRIM(TRAILING '@' FROM REPLACE(MID(grantee, 2, CHAR_LENGTH(grantee) - 2), '''@''', '@'))"

// account is the same in the tables of the database mysql.
const account = "IF(host = '', user, CONCAT(user, '@', host))"

// Lock is the kind of the definition that a locked account has.
const Lock = "lock of"

// login selects a field of an account's login. parsec has a random salt, and some servers store "invalid" for no password.
func login(field string) string {
	return "IF(JSON_VALUE(priv, '$.plugin') = 'parsec', '', REGEXP_REPLACE(IFNULL(JSON_VALUE(priv, '$." + field + "'), ''), '^(invalid|mysql_native_password)$', ''))"
}

// hash stands for a long text, without the blanks at its ends, which a dump changes.
func hash(column string) string {
	return "LEFT(MD5(REGEXP_REPLACE(REPLACE(CONVERT(" + column + " USING utf8mb4), 'utf8mb3', 'utf8'), '^[[:space:]]+|[[:space:]]+$', '')), 12)"
}

// privilege begins the detail of each privilege.
const privilege = "CONCAT(REPLACE(privilege_type, 'REPLICATION CLIENT', 'BINLOG MONITOR'), ':'), IF(is_grantable = 'YES', 'grantable', NULL)"

// sources are the queries for definitions: the kind, the database, the name, the parts of the detail, the table, and a condition.
var sources = [][6]string{ //nolint:gochecknoglobals // constant
	{"database", "schema_name", "schema_name", "default_collation_name", "information_schema.schemata"},
	{"table", "table_schema", "table_name", "table_type", "information_schema.tables"},
	{"column of", "table_schema", "table_name", "ordinal_position, column_name, column_type, is_nullable, collation_name, column_default, generation_expression," +
		" REGEXP_SUBSTR(extra, 'auto_increment|on update')", "information_schema.columns"},
	{"index of", "table_schema", "table_name", "index_name, seq_in_index, column_name, sub_part, non_unique", "information_schema.statistics"},
	{"foreign key of", "constraint_schema", "table_name", "referenced_table_name, update_rule, delete_rule", "information_schema.referential_constraints"},
	{"foreign key of", "table_schema", "table_name", "column_name, referenced_table_name, referenced_column_name", "information_schema.key_column_usage", "referenced_table_name IS NOT NULL"},
	{"check of", "constraint_schema", "table_name", "check_clause", "information_schema.check_constraints"},
	{"partition of", "table_schema", "table_name", "partition_name, subpartition_name, partition_method, partition_expression, partition_description",
		"information_schema.partitions", "partition_method <> 'SYSTEM_TIME'"}, // each server adds those by its own clock
	{"view", "table_schema", "table_name", "definer, security_type, check_option, view_definition", "information_schema.views"},
	{"trigger", "trigger_schema", "trigger_name", "action_timing, event_manipulation, event_object_table, definer, " + hash("action_statement"), "information_schema.triggers"},
	{"routine", "db", "name", "type, definer, " + hash("param_list") + ", " + hash("body_utf8"), "mysql.proc"},
	{"account", "''", account, "''", "mysql.global_priv"},
	{Lock, "''", account, "''", "mysql.global_priv", "JSON_EXTRACT(priv, '$.account_locked') LIKE 'true'"},
	{"password of", "''", account, login("plugin") + ", MD5(" + login("authentication_string") + ")", "mysql.global_priv"},
	{"role of", "''", account, "role", "mysql.roles_mapping"},
	{"routine privilege of", "''", account, "db, LOWER(routine_name), proc_priv", "mysql.procs_priv"},
	{"privilege of", "''", grantee, privilege, "information_schema.user_privileges", "privilege_type <> 'USAGE'"},
	{"privilege of", "''", grantee, privilege + ", table_schema", "information_schema.schema_privileges"},
	{"privilege of", "''", grantee, privilege + ", table_schema, table_name", "information_schema.table_privileges"},
	{"privilege of", "''", grantee, privilege + ", table_schema, table_name, column_name", "information_schema.column_privileges"},
}

// Definitions has what a server defines.
type Definitions map[Definition]bool

// ReadDefinitions reads all accounts, and the objects with some names; all objects if names is nil.
func ReadDefinitions(ctx context.Context, conn *mariadb.Conn, names []string) (Definitions, error) {
	quoted := []string{"''"}
	for _, name := range names {
		quoted = append(quoted, sqltext.QuoteText(name))
	}
	found := Definitions{}
	for _, s := range sources {
		query := fmt.Sprintf("SELECT %s, %s, CONCAT_WS(' ', %s) FROM %s WHERE %s", s[1], s[2], s[3], s[4], cmp.Or(s[5], "TRUE"))
		if s[1] != "''" { // this spares the server from opening its own tables
			query += " AND " + s[1] + " NOT IN ('information_schema', 'performance_schema') AND BINARY " + s[1] + " NOT IN ('mysql', 'sys')"
			if names != nil {
				query += " AND CONVERT(" + s[2] + " USING utf8mb4) COLLATE utf8mb4_general_ci IN (" + strings.Join(quoted, ", ") + ")"
			}
		}
		rows, err := conn.Query(ctx, query)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", s[4], err)
		}
		for _, row := range rows {
			if s[0] == "view" {
				row[2] = hashView(row[2], row[0])
			}
			// The server lists each directory in its data directory as a database.
			if !dump.IsSystemDatabase(row[0]) && !strings.HasPrefix(row[0], "#mysql50#") && (row[0] != "" || !dump.IsOwnAccount(row[1])) {
				found[Definition{s[0], row[0], row[1], strings.ReplaceAll(row[2], "utf8mb3_", "utf8_")}] = true
			}
		}
	}
	return found, found.readSequences(ctx, conn)
}

// hashView returns a hash of a view that survives a dump. The server prints a query that it has printed before with other
// aliases and parentheses, and without the database in some names. The columns of the view have the aliases that count.
func hashView(text, database string) string {
	sum, s := sha256.New(), sqltext.Split(strings.ReplaceAll(text, "utf8mb3", "utf8"), "")
	for i := 0; i < len(s); i++ {
		switch {
		case s[i].Is("AS") && s.At(i+1).Kind == sqltext.QuotedName, s[i].Value() == database && s.Has(i+1, "."):
			i++
		case !s[i].Is("(", ")"):
			fmt.Fprintln(sum, s[i].Value())
		}
	}
	return fmt.Sprintf("%.6x", sum.Sum(nil))
}

// readSequences adds the options of the sequences, except for the cache, which the cluster does not have.
func (d Definitions) readSequences(ctx context.Context, conn *mariadb.Conn) error {
	for _, table := range d.Sorted() {
		if table.Kind == "table" && table.Detail == "SEQUENCE" {
			name := sqltext.TableName{Database: table.Database, Table: table.Name}
			rows, err := conn.Query(ctx, "SELECT CONCAT_WS(' ', minimum_value, maximum_value, increment, cycle_option) FROM "+name.Quoted())
			if err != nil {
				return fmt.Errorf("read the sequence %s: %w", name, err)
			}
			d[Definition{"sequence", table.Database, table.Name, rows[0][0]}] = true
		}
	}
	return nil
}

// scope returns what the old server must have, so that the cluster must not have this definition alone.
func (d Definition) scope() []Definition {
	if d.Database != "" {
		return []Definition{{Database: d.Database}}
	}
	if name, _, _ := strings.Cut(d.Detail, ":"); d.Kind == "privilege of" {
		return []Definition{{Name: d.Name}, {Detail: name}}
	}
	return []Definition{{Name: d.Name}}
}

// Differences lists what the cluster lacks, and what it has beyond that in the databases and accounts of the old server.
// It may have more databases and accounts, and a newer server has more kinds of privileges.
func Differences(old, cluster Definitions) []string {
	var found []string
	known := Definitions{}
	for d := range old {
		for _, part := range d.scope() {
			known[part] = true
		}
		if !cluster[d] {
			found = append(found, "only the old server has the "+d.String())
		}
	}
	for d := range cluster {
		if !old[d] && !slices.ContainsFunc(d.scope(), func(part Definition) bool { return !known[part] }) {
			found = append(found, "only the cluster has the "+d.String())
		}
	}
	slices.Sort(found)
	return found
}

// Sorted returns the definitions in an order that is the same on each server.
func (d Definitions) Sorted() []Definition {
	return slices.SortedFunc(maps.Keys(d), func(a, b Definition) int {
		return slices.Compare([]string{a.Kind, a.Database, a.Name, a.Detail}, []string{b.Kind, b.Database, b.Name, b.Detail})
	})
}
