package server

import (
	"context"
	"fmt"
	"strings"
)

// TableName is the name of a table.
type TableName struct{ Database, Table string }

// ParseTableName parses DATABASE.TABLE. It removes backquotes.
func ParseTableName(text string) (TableName, error) {
	database, table, ok := strings.Cut(strings.ReplaceAll(text, "`", ""), ".")
	if !ok || database == "" || table == "" {
		return TableName{}, fmt.Errorf("%q is not the name of a table; write DATABASE.TABLE", text)
	}
	return TableName{database, table}, nil
}

// String returns the name for messages.
func (n TableName) String() string { return n.Database + "." + n.Table }

// Quoted returns the name for statements.
func (n TableName) Quoted() string { return QuoteName(n.Database) + "." + QuoteName(n.Table) }

// QuoteName returns the name of a table or column for statements, in backquotes.
func QuoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// QuoteText returns a text for statements, in quotes.
func QuoteText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
}

// Exists reports whether the server has a table or view with this name.
func (c Client) Exists(ctx context.Context, n TableName) (bool, error) {
	rows, err := c.Query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = "+QuoteText(n.Database)+" AND TABLE_NAME = "+QuoteText(n.Table)+";")
	if err != nil {
		return false, fmt.Errorf("look for the table %s: %w", n, err)
	}
	return len(rows) > 0, nil
}

// Checksum returns the result of CHECKSUM TABLE, which reads all rows.
func (c Client) Checksum(ctx context.Context, n TableName) (string, error) {
	rows, err := c.QueryLong(ctx, "CHECKSUM TABLE "+n.Quoted()+";")
	if err != nil {
		return "", fmt.Errorf("read the checksum of %s: %w", n, err)
	}
	return rows[0][1], nil
}
