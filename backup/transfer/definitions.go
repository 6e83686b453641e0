package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// object is something to restore.
type object struct {
	entry
	target    sqltext.TableName
	temporary sqltext.TableName // of a table, or of the table of a trigger
	text      string            // the CREATE statement, in the character set charset
	// The session in which the object was created. A table has none.
	sqlMode, timeZone, charset, collation, databaseCollation string

	columns  []column
	position []string // of a sequence: the next value and the number of cycles
}

// readDefinitions completes the objects, which are of one server.
func readDefinitions(ctx context.Context, c server.Client, objects []*object) error {
	var statements strings.Builder
	for _, o := range objects {
		// In its own database, a definition does not name this database without need.
		fmt.Fprintf(&statements, "USE %s;\n", sqltext.QuoteName(o.name.Database))
		switch name := sqltext.QuoteName(o.name.Table); {
		case o.kind == sequenceKind:
			fmt.Fprintf(&statements, "SHOW CREATE SEQUENCE %s; SELECT next_not_cached_value, cycle_count FROM %[1]s;\n", name)
		case strings.HasPrefix(string(o.kind), "PACKAGE"):
			fmt.Fprintf(&statements, "SET sql_mode = ORACLE; SHOW CREATE %s %s; SET sql_mode = '';\n", o.kind, name)
		default:
			fmt.Fprintf(&statements, "SHOW CREATE %s %s;\n", o.kind, name)
		}
	}
	rows, err := query(ctx, c, statements.String())
	if err != nil {
		return fmt.Errorf("read the definitions in the backup: %w", err)
	}
	for _, o := range objects {
		row := rows[0]
		rows = rows[1:]
		switch o.kind {
		case tableKind:
			o.text = row[1]
		case sequenceKind:
			o.text, o.position, rows = row[1], rows[0], rows[1:]
		case viewKind:
			o.text, o.charset, o.collation = row[1], row[2], row[3]
		case eventKind:
			o.sqlMode, o.timeZone, o.text, o.charset, o.collation, o.databaseCollation = row[1], row[2], row[3], row[4], row[5], row[6]
		default:
			o.sqlMode, o.text, o.charset, o.collation, o.databaseCollation = row[1], row[2], row[3], row[4], row[5]
		}
		if err := o.convertHeader(ctx, c); err != nil {
			return err
		}
	}
	return readColumns(ctx, c, objects)
}

// convertHeader converts the parts of a definition that SHOW CREATE prints in UTF-8, although
// the rest is in the character set of the object.
func (o *object) convertHeader(ctx context.Context, c server.Client) error {
	s := sqltext.Split(o.text, o.sqlMode)
	var parts []int
	if (o.kind == eventKind || o.kind == triggerKind) && s.At(1).Is("DEFINER") {
		parts = append(parts, 3) // after: CREATE DEFINER =
	}
	if o.kind == eventKind {
		parts = append(parts, find(s, 0, "EVENT")+1)
	}
	for i := 1; o.hasComment && i < len(s); i++ {
		if s[i-1].Is("COMMENT") && s[i].Kind == sqltext.Literal {
			parts = append(parts, i)
			break
		}
	}
	for _, i := range parts {
		if o.canName(s[i].Text) {
			continue
		}
		rows, err := query(ctx, c, fmt.Sprintf("SELECT CONVERT(_utf8mb4 x'%x' USING %s);", s[i].Text, sqltext.QuoteName(o.charset)))
		if err != nil {
			return fmt.Errorf("read the definition of %s in the backup: %w", o.entry, err)
		}
		s[i].Text = rows[0][0]
	}
	o.text = s.String()
	return nil
}

// column is a column of a table.
type column struct {
	name, dataType string
	isGenerated    bool
	isVirtual      bool
	isPeriod       bool // the start or the end of a version of a row
	// SHOW CREATE TABLE rounds a FLOAT, and prints "?" for a character of four bytes. For such a
	// column, these fields have exact literals.
	exactDefault string
	exactLabels  []string // of an ENUM or a SET
}

// columnsQuery lists the columns of a table.
const columnsQuery = `SELECT %d, COLUMN_NAME, DATA_TYPE, IS_GENERATED, IFNULL(GENERATION_EXPRESSION, ''), EXTRA, COLUMN_TYPE, IFNULL(COLUMN_DEFAULT, ''),
	CHARACTER_SET_NAME IN ('utf8mb4', 'utf16', 'utf16le', 'utf32') FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s ORDER BY ORDINAL_POSITION;
`

// readColumns sets the columns of the tables among the objects.
func readColumns(ctx context.Context, c server.Client, objects []*object) error {
	var statements strings.Builder
	tables := map[string]*object{}
	for i, o := range objects {
		if o.kind == tableKind {
			tables[fmt.Sprint(i)] = o
			fmt.Fprintf(&statements, columnsQuery, i, sqltext.QuoteText(o.name.Database), sqltext.QuoteText(o.name.Table))
		}
	}
	rows, err := query(ctx, c, statements.String())
	if err != nil {
		return fmt.Errorf("read the columns in the backup: %w", err)
	}
	for _, row := range rows {
		o, col := tables[row[0]], column{name: row[1], dataType: row[2], isPeriod: row[4] == "ROW START" || row[4] == "ROW END"}
		col.isGenerated = row[3] != "NEVER" && !col.isPeriod
		col.isVirtual = strings.Contains(row[5], "VIRTUAL")
		columnType, value, isWide := row[6], row[7], row[8] == "1"
		// The server keeps the default of a TEXT, and each expression, as it was written.
		isText := len(sqltext.Split(value, "")) == 2 && sqltext.Split(value, "").Count(sqltext.Literal) == 1 && !strings.HasSuffix(col.dataType, "text")
		if isWide && isText && strings.Contains(value, "?") || col.dataType == "float" && mariadb.MayBeRounded(value) {
			if col.exactDefault, err = readDefault(ctx, c, o.name, col); err != nil {
				return err
			}
		}
		if isWide && strings.Contains(columnType, "?") {
			if col.exactLabels, err = readLabels(ctx, c, o.name, col, sqltext.Split(columnType, "").Count(sqltext.Literal)); err != nil {
				return err
			}
		}
		o.columns = append(o.columns, col)
	}
	return nil
}

// readLiterals returns the values that a script reads for the definition of a column.
func readLiterals(ctx context.Context, c server.Client, table sqltext.TableName, col column, script string) ([]string, error) {
	rows, err := query(ctx, c, script)
	literals := slices.Concat(rows...)
	if err == nil && slices.Contains(literals, "") {
		err = errors.New("the server has returned NULL")
	}
	if err != nil {
		return nil, fmt.Errorf("read the definition of the column %s of %s in the backup: %w", sqltext.FormatName(col.name), table, err)
	}
	return literals, nil
}

// samplesScript inserts rows into an empty copy of a column, and returns their values as literals.
func samplesScript(table sqltext.TableName, col column, values ...string) string {
	return fmt.Sprintf("CREATE TEMPORARY TABLE %s ENGINE=InnoDB SELECT %s FROM %s LIMIT 0; INSERT INTO %[1]s (%[2]s) VALUES (%[4]s);"+
		" SELECT CONCAT('x''', HEX(CONCAT(%[2]s)), '''') FROM %[1]s;",
		sqltext.TableName{Database: table.Database, Table: temporaryPrefix}.Quoted(), sqltext.QuoteName(col.name), table.Quoted(), strings.Join(values, "),("))
}

// readDefault returns the exact default of a column.
func readDefault(ctx context.Context, c server.Client, table sqltext.TableName, col column) (string, error) {
	script := samplesScript(table, col, "DEFAULT")
	if col.dataType == "float" {
		script = mariadb.FloatDefaultScript(table, col.name)
	}
	literals, err := readLiterals(ctx, c, table, col, script)
	return strings.Join(literals, ""), err
}

// readLabels returns the exact labels of an ENUM or a SET that has count labels.
func readLabels(ctx context.Context, c server.Client, table sqltext.TableName, col column, count int) ([]string, error) {
	values := make([]string, count)
	for i := range values {
		if values[i] = fmt.Sprint(i + 1); col.dataType == "set" {
			values[i] = fmt.Sprint(uint64(1) << i)
		}
	}
	return readLiterals(ctx, c, table, col, samplesScript(table, col, values...))
}
