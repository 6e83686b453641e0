package compare

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/cluster/movein/dump"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
)

// Table is a table with rows, or a sequence.
type Table struct {
	Name        sqltext.TableName
	HasSnapshot bool // of InnoDB
	IsSequence  bool
	hasHistory  bool
	values      []string // an expression for each stored column
}

// ReadTables lists the tables and sequences outside of the system databases.
func ReadTables(ctx context.Context, conn *mariadb.Conn) ([]*Table, error) {
	const condition = " WHERE table_schema NOT IN ('information_schema', 'performance_schema')"
	rows, err := conn.Query(ctx, "SELECT table_schema, table_name, table_type, engine FROM information_schema.tables"+condition+
		" AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE') ORDER BY 1, 2",
		"SELECT table_schema, table_name, column_name, data_type, extra FROM information_schema.columns"+condition+
			" AND extra NOT LIKE '%VIRTUAL%' AND IFNULL(generation_expression, '') NOT IN ('ROW START', 'ROW END') ORDER BY ordinal_position")
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	var tables []*Table
	byName := map[sqltext.TableName]*Table{}
	for _, row := range rows {
		switch name := (sqltext.TableName{Database: row[0], Table: row[1]}); {
		case dump.IsSystemDatabase(name.Database):
		case len(row) == 4:
			byName[name] = &Table{Name: name, HasSnapshot: row[3] == "InnoDB", IsSequence: row[2] == "SEQUENCE", hasHistory: row[2] == "SYSTEM VERSIONED"}
			tables = append(tables, byName[name])
		case byName[name] != nil:
			byName[name].values = append(byName[name].values, expression(row[2], row[3]))
		}
	}
	return tables, nil
}

var largeType = regexp.MustCompile(`blob|text|geometry|point$|linestring|polygon`)

// expression returns a text that differs for different values of a column. QUOTE tells NULL from all texts, and shows where
// a value ends. Large values are hashed first, because the server builds no text above max_allowed_packet.
func expression(column, dataType string) string {
	format := "CAST(CONCAT(%s) AS BINARY)"
	switch {
	case dataType == "float", dataType == "double": // the text of a FLOAT has only six digits
		format = "CAST(%s AS DOUBLE)"
	case dataType == "enum", dataType == "set", dataType == "bit":
		format = "CAST(%s AS UNSIGNED)"
	case largeType.MatchString(dataType):
		format = "MD5(%s)"
	}
	return "QUOTE(" + fmt.Sprintf(format, sqltext.QuoteName(column)) + ")"
}

// Sum is the number of some rows, and the sum of their hashes. A sum needs no order, and two equal rows do not cancel
// each other out.
type Sum struct{ Rows, Hashes string }

// Sum reads the rows of a table. The hashes include its history, but not the times, which a cascade takes from the clock.
func (t *Table) Sum(ctx context.Context, conn *mariadb.Conn) (Sum, error) {
	query := "SELECT COUNT(*), SUM(CAST(CONV(LEFT(MD5(CONCAT_WS(',', '', " + strings.Join(t.values, ", ") + ")), 16), 16, 10) AS UNSIGNED)) FROM " + t.Name.Quoted()
	queries := []string{query}
	if t.hasHistory {
		queries = append(queries, query+" FOR SYSTEM_TIME ALL")
	}
	rows, err := conn.Query(ctx, queries...)
	if err != nil {
		return Sum{}, fmt.Errorf("read the rows of %s: %w", t.Name, err)
	}
	return Sum{rows[0][0], fmt.Sprint(rows)}, nil
}
