package compare

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/definition"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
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
		return reading{digest: digest(schemachange.WithoutWorkIndexes(definition.WithoutLocalOptions(rows[0][1])))}, nil
	})
	if err != nil {
		return Summary{}, nil, fmt.Errorf("read the definitions of the tables: %w", err)
	}
	rows, err := c.QueryLong(ctx, definition.WithoutFilesQuery()+definition.OfTablesQuery(sqltext.TableName{}))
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

// listTables returns the tables and sequences of the users, also those that cannot be opened.
func listTables(ctx context.Context, c server.Client) ([]table, error) {
	rows, err := c.QueryLong(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, ENGINE, IFNULL(DATA_LENGTH, 0) FROM information_schema.TABLES"+
		" WHERE TABLE_TYPE <> 'VIEW' AND "+definition.IsUserDatabase("TABLE_SCHEMA")+";")
	tables := make([]table, len(rows))
	for i, row := range rows {
		tables[i] = table{object: object{kindTable, row[0], row[1]}, isSequence: row[2] == "SEQUENCE", engine: row[3]}
		tables[i].bytes, _ = strconv.ParseInt(row[4], 10, 64) // the column is a number
	}
	return tables, err
}

// digest returns a hash of a text.
func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return string(sum[:16])
}
