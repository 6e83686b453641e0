// Package rowsum lets a server compute a checksum of rows that does not depend on its version, or on the engine of the table.
package rowsum

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Sum is the number of some rows, and the sum of their hashes. A sum needs no order, and two equal rows do not cancel
// each other out.
type Sum struct{ Rows, Hashes string }

// IsStored is the condition for the rows of information_schema.COLUMNS that count. The times of a history do not, because a
// cascade takes them from the clock.
const IsStored = "EXTRA NOT LIKE '%VIRTUAL%' AND IFNULL(GENERATION_EXPRESSION, '') NOT IN ('ROW START', 'ROW END')"

// Column is a stored column, with its DATA_TYPE.
type Column struct {
	Name, Type string
	IsKey      bool // it is a part of the key by which InnoDB orders the rows
}

var largeType = regexp.MustCompile(`blob|text|geometry|point$|linestring|polygon`)

// expression returns a text that differs for different values of the column. QUOTE tells NULL from all texts, and shows where
// a value ends. Large values are hashed first, because the server builds no text above max_allowed_packet.
func (c Column) expression() string {
	format := "CAST(CONCAT(%s) AS BINARY)"
	switch {
	case c.Type == "float", c.Type == "double": // the text of a FLOAT has only six digits
		format = "CAST(%s AS DOUBLE)"
	case c.Type == "enum", c.Type == "set", c.Type == "bit":
		format = "CAST(%s AS UNSIGNED)"
	case largeType.MatchString(c.Type):
		format = "MD5(%s)"
	}
	return "QUOTE(" + fmt.Sprintf(format, sqltext.QuoteName(c.Name)) + ")"
}

// Columns lists the stored columns of a table.
func Columns(ctx context.Context, conn *mariadb.Conn, table sqltext.TableName) ([]Column, error) {
	rows, err := conn.Query(ctx, fmt.Sprintf("SELECT COLUMN_NAME, DATA_TYPE, COLUMN_KEY FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND %s ORDER BY ORDINAL_POSITION",
		sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table), IsStored))
	columns := make([]Column, len(rows))
	for i, row := range rows {
		columns[i] = Column{row[0], row[1], row[2] == "PRI"}
	}
	return columns, err
}

// Read sums up the rows of from, which is a quoted table with its clauses.
func Read(ctx context.Context, conn *mariadb.Conn, from string, columns []Column) (Sum, error) {
	return addUp(ctx, conn, Hash(columns), from)
}

// ReadFirst sums up the rows that are stored first, partition by partition. Only with a key are they the same on each server.
func ReadFirst(ctx context.Context, conn *mariadb.Conn, table sqltext.TableName, columns []Column, count int) (Sum, error) {
	// With an index, the order would depend on the optimizer.
	return addUp(ctx, conn, "hash", fmt.Sprintf("(SELECT %s AS hash FROM %s USE INDEX () LIMIT %d) AS hashes", Hash(columns), table.Quoted(), count))
}

// Hash returns the expression for the hash of a row.
func Hash(columns []Column) string {
	values := []string{"''"}
	for _, c := range columns {
		values = append(values, c.expression())
	}
	return "CAST(CONV(LEFT(MD5(CONCAT_WS(',', " + strings.Join(values, ", ") + ")), 16), 16, 10) AS UNSIGNED)"
}

func addUp(ctx context.Context, conn *mariadb.Conn, expression, from string) (Sum, error) {
	rows, err := conn.Query(ctx, "SELECT COUNT(*), SUM("+expression+") FROM "+from)
	if err != nil {
		return Sum{}, err
	}
	return Sum{rows[0][0], rows[0][1]}, nil
}
