// Package compare reads what a server has, in a form that is the same on the old server and in the cluster, although
// their versions and engines differ.
package compare

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/movein/dump"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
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
	if d.Detail == "" || d.Kind == "password" {
		return d.Kind + " " + name
	}
	return fmt.Sprintf("%s %s %q", d.Kind, name, d.Detail)
}

// grantee is user@host, or the name of a role, in the lists of privileges.
const grantee = "TRIM(TRAILING '@' FROM REPLACE(MID(grantee, 2, CHAR_LENGTH(grantee) - 2), '''@''', '@'))"

// account is the same in the tables of the database mysql.
const account = "IF(host = '', user, CONCAT(user, '@', host))"

// sources are the queries for definitions: the kind, the database, the name, the parts of the detail, and the table.
var sources = [][5]string{
	{"database", "schema_name", "schema_name", "default_collation_name", "information_schema.schemata"},
	{"table", "table_schema", "table_name", "table_type", "information_schema.tables"},
	{"column of", "table_schema", "table_name", "ordinal_position, column_name, column_type, is_nullable, collation_name", "information_schema.columns"},
	{"index of", "table_schema", "table_name", "index_name, seq_in_index, column_name, non_unique", "information_schema.statistics"},
	{"foreign key of", "constraint_schema", "table_name", "referenced_table_name, update_rule, delete_rule", "information_schema.referential_constraints"},
	{"trigger", "trigger_schema", "trigger_name", "action_timing, event_manipulation, event_object_table", "information_schema.triggers"},
	{"routine", "db", "name", "type", "mysql.proc"},
	{"account", "''", account, "''", "mysql.global_priv"},
	{"password", "''", account, "MD5(REGEXP_SUBSTR(IFNULL(JSON_VALUE(priv, '$.authentication_string'), ''), '^[*].*'))", "mysql.global_priv"},
	{"role of", "''", account, "role", "mysql.roles_mapping"},
	{"privilege of", "''", account, "db, LOWER(routine_name), proc_priv", "mysql.procs_priv"},
	{"privilege of", "''", grantee, "REPLACE(privilege_type, 'REPLICATION CLIENT', 'BINLOG MONITOR')", "information_schema.user_privileges"},
	{"privilege of", "''", grantee, "table_schema, privilege_type", "information_schema.schema_privileges"},
	{"privilege of", "''", grantee, "table_schema, table_name, privilege_type", "information_schema.table_privileges"},
	{"privilege of", "''", grantee, "table_schema, table_name, column_name, privilege_type", "information_schema.column_privileges"},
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
		query := fmt.Sprintf("SELECT %s, %s, CONCAT_WS(' ', %s) FROM %s", s[1], s[2], s[3], s[4])
		if s[1] != "''" { // this spares the server from opening its own tables
			query += " WHERE " + s[1] + " NOT IN ('information_schema', 'performance_schema') AND BINARY " + s[1] + " NOT IN ('mysql', 'sys')"
			if names != nil {
				query += " AND CONVERT(" + s[2] + " USING utf8mb4) COLLATE utf8mb4_general_ci IN (" + strings.Join(quoted, ", ") + ")"
			}
		}
		rows, err := conn.Query(ctx, query)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", s[4], err)
		}
		for _, row := range rows {
			// The server lists each directory in its data directory as a database.
			if !dump.IsSystemDatabase(row[0]) && !strings.HasPrefix(row[0], "#mysql50#") && (row[0] != "" || !dump.IsOwnAccount(row[1])) {
				found[Definition{s[0], row[0], row[1], strings.ReplaceAll(row[2], "utf8mb3_", "utf8_")}] = true
			}
		}
	}
	return found, nil
}

// Differences lists what the cluster lacks, and what it has beyond that in the databases of the old server. It may have
// more databases and accounts, and a newer server has more privileges.
func Differences(old, cluster Definitions) []string {
	var found []string
	databases := map[string]bool{}
	for d := range old {
		if databases[d.Database] = true; !cluster[d] {
			found = append(found, "only the old server has the "+d.String())
		}
	}
	for d := range cluster {
		if d.Database != "" && databases[d.Database] && !old[d] {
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
