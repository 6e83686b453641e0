package export

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/movein/dump"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// table is a table that stores rows.
type table struct {
	name        sqltext.TableName
	columns     []column // without those that the server computes
	hasHistory  bool     // by time; a history by transaction IDs cannot move to another server
	hasSnapshot bool     // of InnoDB
}

// column is a column as information_schema describes it.
type column struct {
	name, dataType, fullType, defaultValue string
	isWide                                 bool // can have characters of four bytes
}

const enginesWithoutRows = "'MRG_MyISAM', 'FEDERATED', 'CONNECT', 'SPIDER', 'BLACKHOLE', 'OQGRAPH', 'SPHINX'"

// columnsQuery lists the columns of the tables that store rows.
const columnsQuery = `SELECT table_schema, table_name, table_type, engine FROM information_schema.tables WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
  AND engine NOT IN (` + enginesWithoutRows + `);
SELECT table_schema, table_name, column_name, data_type, column_type, IFNULL(column_default, ''), IFNULL(generation_expression, ''),
  character_set_name IN ('utf8mb4', 'utf16', 'utf16le', 'utf32') FROM information_schema.columns ORDER BY ordinal_position;`

// readTables returns the tables of some databases, or of all.
func (s Server) readTables(ctx context.Context, databases []string) ([]*table, error) {
	rows, err := s.query(ctx, columnsQuery)
	if err != nil {
		return nil, err
	}
	var tables []*table
	byName, hasPeriod := map[sqltext.TableName]*table{}, map[*table]bool{}
	for _, row := range rows {
		name := sqltext.TableName{Database: row[0], Table: row[1]}
		t := byName[name]
		switch {
		case dump.IsSystemDatabase(name.Database) || len(databases) > 0 && !slices.Contains(databases, name.Database):
		case len(row) == 4:
			byName[name] = &table{name: name, hasHistory: row[2] == "SYSTEM VERSIONED", hasSnapshot: row[3] == "InnoDB"}
			tables = append(tables, byName[name])
		case t == nil: // a view or a sequence
		case (row[6] == "ROW START" || row[6] == "ROW END") && row[3] != "timestamp":
			t.hasHistory = false
		case row[6] == "" || row[6] == "ROW START" || row[6] == "ROW END":
			hasPeriod[t] = hasPeriod[t] || row[6] != ""
			t.columns = append(t.columns, column{row[2], row[3], row[4], row[5], row[7] == "1"})
		}
	}
	for _, t := range tables {
		if t.hasHistory && !hasPeriod[t] {
			t.columns = append(t.columns, column{name: "row_start", dataType: "timestamp"}, column{name: "row_end", dataType: "timestamp"})
		}
	}
	return tables, nil
}

// isDumpedExactly reports whether mariadb-dump would lose nothing of a table.
func (t *table) isDumpedExactly() bool {
	return !t.hasHistory && !slices.ContainsFunc(t.columns, func(c column) bool {
		return c.dataType == "float" || c.hasWrongLabels() || c.hasWrongDefault()
	})
}

// hasWrongLabels reports whether the server may have printed a question mark for a character of a label.
func (c column) hasWrongLabels() bool { return c.isWide && strings.Contains(c.fullType, "?") }

// quotedText matches a literal in the type or the default of a column.
var quotedText = regexp.MustCompile(`'(?:[^']|'')*'`)

// hasWrongDefault reports whether the server may have printed the default with a question mark, or rounded.
// It keeps the default of a TEXT, and each expression, as it was written.
func (c column) hasWrongDefault() bool {
	if c.dataType == "float" {
		return mariadb.MayBeRounded(c.defaultValue)
	}
	return c.isWide && strings.Contains(c.defaultValue, "?") && quotedText.FindString(c.defaultValue) == c.defaultValue && !strings.HasSuffix(c.dataType, "text")
}

// writeColumns corrects the columns of a table that mariadb-dump has created.
func (s Server) writeColumns(ctx context.Context, t *table, w *bufio.Writer) error {
	var changes []string // in one statement, because each ALTER TABLE rounds the other defaults again
	for _, c := range t.columns {
		if !c.hasWrongLabels() && !c.hasWrongDefault() {
			continue
		}
		definition, err := s.readDefinition(ctx, t.name, c)
		if err != nil {
			return fmt.Errorf("read the definition of the column %s: %w", sqltext.FormatName(c.name), err)
		}
		changes = append(changes, "MODIFY "+definition)
	}
	if len(changes) > 0 {
		fmt.Fprintf(w, "SET system_versioning_alter_history = KEEP;\nALTER TABLE %s %s;\n", t.name.Quoted(), strings.Join(changes, ", "))
	}
	return nil
}

// readDefinition returns the line of a column in SHOW CREATE TABLE, with its exact labels and default. It reads
// them as the values of a temporary table.
func (s Server) readDefinition(ctx context.Context, name sqltext.TableName, c column) (string, error) {
	var samples []string
	if c.hasWrongLabels() {
		for i := range quotedText.FindAllString(c.fullType, -1) {
			if samples = append(samples, fmt.Sprint(i+1)); c.dataType == "set" {
				samples[i] = fmt.Sprint(uint64(1) << i)
			}
		}
	}
	labels := len(samples)
	if c.hasWrongDefault() {
		samples = append(samples, "DEFAULT")
	}
	quoted := sqltext.QuoteName(c.name)
	query := fmt.Sprintf("CREATE TEMPORARY TABLE %[2]s ENGINE=MyISAM SELECT %[3]s FROM %[1]s LIMIT 0; INSERT INTO %[2]s (%[3]s) VALUES (%[4]s);"+
		"SELECT CONCAT('x''', HEX(CONCAT(%[3]s)), '''') FROM %[2]s;",
		name.Quoted(), sqltext.TableName{Database: name.Database, Table: "holdfast_dump_sample"}.Quoted(), quoted, strings.Join(samples, "),("))
	if c.dataType == "float" {
		query = mariadb.FloatDefaultScript(name, c.name)
	}
	rows, err := s.query(ctx, "SHOW CREATE TABLE "+name.Quoted()+";"+query)
	if err != nil {
		return "", err
	}
	_, rest, isFound := strings.Cut(rows[0][1], "\n  "+quoted+" ")
	if !isFound || len(rows) != 1+len(samples) || rows[len(samples)][0] == "NULL" {
		return "", errors.New("the server has answered in an unknown form")
	}
	rest, _, _ = strings.Cut(rest, "\n")
	rest = strings.TrimSuffix(rest, ",")
	for i := range samples {
		samples[i] = rows[1+i][0]
	}
	if c.hasWrongLabels() {
		rest = strings.Replace(rest, c.fullType, c.dataType+"("+strings.Join(samples[:labels], ",")+")", 1)
	}
	if c.hasWrongDefault() {
		rest = strings.Replace(rest, " DEFAULT "+c.defaultValue, " DEFAULT "+samples[labels], 1)
	}
	return quoted + " " + rest, nil
}

// selectRows returns the statement that reads the rows. It has two fields for each column, because the client
// prints NULL as it prints the text "NULL".
func (t *table) selectRows() string {
	var fields []string
	for _, c := range t.columns {
		value := sqltext.QuoteName(c.name)
		switch c.dataType {
		case "float":
			value = "CAST(" + value + " AS DOUBLE)"
		case "enum", "set", "year", "bit": // a label can be empty or a number
			value = "CAST(" + value + " AS UNSIGNED)"
		}
		fields = append(fields, "ISNULL("+sqltext.QuoteName(c.name)+")", value)
	}
	history := ""
	if t.hasHistory {
		history = " FOR SYSTEM_TIME ALL"
	}
	return "SET character_set_results = binary; SELECT " + strings.Join(fields, ", ") + " FROM " + t.name.Quoted() + history + ";\n"
}

// statementSize is the size at which mariadb-dump, too, begins a new INSERT.
const statementSize = 1 << 20

// writeRows writes the rows that a session reads as INSERT statements. The session then runs some more statements.
func (t *table) writeRows(from *session, after string, w *bufio.Writer) error {
	if t.hasHistory {
		fmt.Fprint(w, "SET system_versioning_insert_history = 1;\n")
		defer fmt.Fprint(w, "SET system_versioning_insert_history = 0;\n")
	}
	var names []string
	for _, c := range t.columns {
		names = append(names, sqltext.QuoteName(c.name))
	}
	start := "INSERT INTO " + t.name.Quoted() + " (" + strings.Join(names, ", ") + ") VALUES\n"
	size := 0
	err := from.each(t.selectRows()+after, func(line []byte) error {
		if size > 0 && size+len(line) > statementSize {
			fmt.Fprint(w, ";\n")
			size = 0
		}
		fields := bytes.Split(line, []byte("\t"))
		if len(fields) != 2*len(t.columns) {
			return fmt.Errorf("a row has %d fields instead of %d; remove the option raw from the login file", len(fields), 2*len(t.columns))
		}
		row := []byte(",\n(")
		if size == 0 {
			row = []byte(start + "(")
		}
		for i, c := range t.columns {
			row = append(c.appendValue(row, fields[2*i][0] == '1', fields[2*i+1]), ',')
		}
		row[len(row)-1] = ')'
		size += len(row)
		_, err := w.Write(row)
		return err
	})
	if err != nil {
		return fmt.Errorf("dump the table %s: %w", t.name, err)
	}
	if size > 0 {
		fmt.Fprint(w, ";\n")
	}
	return nil
}

// appendValue appends a field as a literal. The client has escaped it as SQL does, except for two characters.
func (c column) appendValue(row []byte, isNull bool, field []byte) []byte {
	switch {
	case isNull:
		return append(row, "NULL"...)
	case slices.Contains([]string{"enum", "set", "year", "bit", "tinyint", "smallint", "mediumint", "int", "bigint"}, c.dataType):
		return append(row, field...)
	case !slices.Contains([]string{"decimal", "float", "double", "date", "time", "datetime", "timestamp", "inet4", "inet6", "uuid"}, c.dataType):
		row = append(row, "_binary"...) // the bytes are in the character set of the column
	}
	field = bytes.ReplaceAll(bytes.ReplaceAll(field, []byte("'"), []byte(`\'`)), []byte("\r"), []byte(`\r`))
	return append(append(append(row, '\''), field...), '\'')
}
