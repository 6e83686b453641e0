package transfer

import (
	"context"
	"fmt"
	"strings"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
)

// kind is the kind of an object, as SQL names it.
type kind string

// The kinds. Routines have more: PROCEDURE, PACKAGE and PACKAGE BODY.
const (
	tableKind      kind = "TABLE"
	sequenceKind   kind = "SEQUENCE"
	viewKind       kind = "VIEW"
	triggerKind    kind = "TRIGGER"
	eventKind      kind = "EVENT"
	functionKind   kind = "FUNCTION"
	constraintKind kind = "CONSTRAINT" // a foreign key
)

// isTable reports whether the kind shares its names with tables.
func (k kind) isTable() bool { return k == tableKind || k == sequenceKind || k == viewKind }

// entry is an object in the lists of a server.
type entry struct {
	kind        kind
	name        sqltext.TableName
	table       string            // of a trigger or a foreign key
	parent      sqltext.TableName // of a foreign key
	engine      string
	isVersioned bool // a table with system versioning
	needsTrust  bool // a function that needs log_bin_trust_function_creators
	hasComment  bool // a routine or an event
	status      string
}

// String describes the entry for a message.
func (e entry) String() string {
	return "the " + strings.ToLower(string(e.kind)) + " " + e.name.String()
}

// database has the options and the objects of a database.
type database struct {
	collation, comment string
	entries            []entry
}

// inventory has databases by their names. A database that does not exist is missing.
type inventory map[string]database

// inventoryQuery lists the database %[1]s. Triggers are in the order in which they run, and a
// package precedes its body.
const inventoryQuery = `SELECT 'DATABASE', SCHEMA_NAME, DEFAULT_COLLATION_NAME, SCHEMA_COMMENT FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = %[1]s;
SELECT IF(TABLE_TYPE IN ('VIEW', 'SEQUENCE'), TABLE_TYPE, 'TABLE'), TABLE_SCHEMA, TABLE_NAME, IFNULL(ENGINE, ''), TABLE_TYPE
	FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s ORDER BY BINARY TABLE_NAME;
SELECT 'CONSTRAINT', CONSTRAINT_SCHEMA, CONSTRAINT_NAME, TABLE_NAME, UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME
	FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA = %[1]s;
SELECT 'TRIGGER', TRIGGER_SCHEMA, TRIGGER_NAME, EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %[1]s ORDER BY ACTION_ORDER;
SELECT type, db, name, is_deterministic = 'NO' AND sql_data_access IN ('CONTAINS_SQL', 'MODIFIES_SQL_DATA'), comment <> ''
	FROM mysql.proc WHERE db = %[1]s ORDER BY type, name;
SELECT 'EVENT', db, name, status, comment <> '' FROM mysql.event WHERE db = %[1]s ORDER BY name;
`

// readInventory lists databases of a server.
func readInventory(ctx context.Context, c server.Client, databases []string) (inventory, error) {
	result := inventory{}
	for _, name := range databases {
		rows, err := query(ctx, c, fmt.Sprintf(inventoryQuery, sqltext.QuoteText(name)))
		if err != nil {
			return nil, fmt.Errorf("list the objects of the database %s: %w", sqltext.FormatName(name), err)
		}
		for _, row := range rows {
			d := result[name]
			switch {
			case row[1] != name: // information_schema may ignore the case
				continue
			case row[0] == "DATABASE":
				d.collation, d.comment = row[2], row[3]
			default:
				d.entries = append(d.entries, parseEntry(row))
			}
			result[name] = d
		}
	}
	return result, nil
}

// parseEntry reads a row of inventoryQuery.
func parseEntry(row []string) entry {
	e := entry{kind: kind(row[0]), name: sqltext.TableName{Database: row[1], Table: row[2]}}
	switch e.kind {
	case tableKind, sequenceKind, viewKind:
		e.engine, e.isVersioned = row[3], row[4] == "SYSTEM VERSIONED"
	case constraintKind:
		e.table, e.parent = row[3], sqltext.TableName{Database: row[4], Table: row[5]}
	case triggerKind:
		e.table = row[3]
	case eventKind:
		e.status, e.hasComment = row[3], row[4] == "1"
	default:
		e.needsTrust, e.hasComment = e.kind == functionKind && row[3] == "1", row[4] == "1"
	}
	return e
}

// find returns the object that has this name, and that prevents another one of this kind.
func (i inventory) find(k kind, name sqltext.TableName) (entry, bool) {
	for _, e := range i[name.Database].entries {
		switch {
		case k.isTable() && e.kind.isTable(), k == triggerKind && e.kind == k:
			if e.name == name {
				return e, true
			}
		case e.kind == k && strings.EqualFold(e.name.Table, name.Table):
			return e, true
		}
	}
	return entry{}, false
}

// owner returns the table of a trigger or a foreign key, and the own name of any other object.
func (e entry) owner() sqltext.TableName {
	if e.table == "" {
		return e.name
	}
	return sqltext.TableName{Database: e.name.Database, Table: e.table}
}
