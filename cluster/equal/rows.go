package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
)

// sampledRows is enough to find values that a statement has computed, because it computes them for each row.
const sampledRows = 100

var errNoTable = errors.New("the request names no table")

// keyRange has the rows whose primary key is above After, and at most Until. Both have literals, and nil is no limit.
type keyRange struct {
	After []string `json:"after,omitempty"`
	Until []string `json:"until,omitempty"`
}

// table is what a node has read about a table for one request.
type table struct {
	name    sqltext.TableName
	columns []rowsum.Column
	key     []rowsum.Column // the primary key, in its order; nil without one
	unique  []rowsum.Column // the columns of all unique keys
}

func readTable(ctx context.Context, conn *mariadb.Conn, name sqltext.TableName) (t table, err error) {
	t.name = name
	if t.columns, err = rowsum.Columns(ctx, conn, name); err != nil {
		return t, err
	}
	rows, err := conn.Query(ctx, fmt.Sprintf("SELECT INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS"+
		" WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND NON_UNIQUE = 0 ORDER BY INDEX_NAME, SEQ_IN_INDEX",
		sqltext.QuoteText(name.Database), sqltext.QuoteText(name.Table)))
	for _, row := range rows {
		i := slices.IndexFunc(t.columns, func(c rowsum.Column) bool { return c.Name == row[1] })
		switch {
		case i >= 0 && row[0] == "PRIMARY":
			t.key = append(t.key, t.columns[i])
		case i >= 0:
			t.unique = append(t.unique, t.columns[i])
		case row[0] != "PRIMARY": // a virtual column can depend on all others
			t.unique = append(t.unique, t.columns...)
		}
	}
	return t, err
}

var (
	numberType = regexp.MustCompile(`int$|^(decimal|year|enum|set|bit)$`)
	bytesType  = regexp.MustCompile(`binary|blob|point`)
	// literal matches what [literalOf] selects, so that a request can carry no SQL.
	literal = regexp.MustCompile(`^(-?[\d.]+(e-?\d+)?|(_utf8mb4 )?X'[0-9A-F]*')$`)
)

// literalOf returns an expression for a literal that compares as the value of the column is sorted.
func literalOf(c rowsum.Column) string {
	format := "CONCAT('_utf8mb4 X''', HEX(CONVERT(CONCAT(%s) USING utf8mb4)), '''')"
	switch {
	case bytesType.MatchString(c.Type):
		format = "CONCAT('X''', HEX(%s), '''')"
	case c.Type == "float", c.Type == "double":
		format = "CONCAT(CAST(%s AS DOUBLE))"
	case numberType.MatchString(c.Type):
		format = "CONCAT(%s + 0)"
	}
	return fmt.Sprintf(format, sqltext.QuoteName(c.Name))
}

// above returns the condition that the key is above some values. The optimizer makes no range of (a, b) > (1, 2).
func (t table) above(values []string, operator, last string) string {
	condition := ""
	for i, c := range slices.Backward(t.key) {
		name := sqltext.QuoteName(c.Name)
		if condition == "" {
			condition = name + last + values[i]
		} else {
			condition = fmt.Sprintf("(%[1]s%[2]s%[3]s OR %[1]s = %[3]s AND %[4]s)", name, operator, values[i], condition)
		}
	}
	return condition
}

// from returns the table with the condition for a range.
func (t table) from(r keyRange) (string, error) {
	for _, values := range [][]string{r.After, r.Until} {
		if values != nil && len(values) != len(t.key) || slices.ContainsFunc(values, func(v string) bool { return !literal.MatchString(v) }) {
			return "", fmt.Errorf("%w: the key of %s has changed", errInterrupted, t.name)
		}
	}
	if t.key == nil {
		return t.name.Quoted(), nil
	}
	from := t.name.Quoted() + " FORCE INDEX (PRIMARY) WHERE TRUE"
	if r.After != nil {
		from += " AND " + t.above(r.After, " > ", " > ")
	}
	if r.Until != nil {
		from += " AND " + t.above(r.Until, " < ", " <= ")
	}
	return from, nil
}

func list(columns []rowsum.Column, format func(rowsum.Column) string) string {
	var items []string
	for _, c := range columns {
		items = append(items, format(c))
	}
	return strings.Join(items, ", ")
}

func nameOf(c rowsum.Column) string { return sqltext.QuoteName(c.Name) }

// answerRows takes a table without its tablespace for an empty one.
func answerRows(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer) error {
	const discarded = 1814
	err := readRows(ctx, conn, r, a)
	if mariadb.Number(err) == discarded && r.Do != "rewrite" {
		a.Sums, err = []string{"0", "", ""}, nil
	}
	return err
}

func readRows(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer) error {
	if len(r.Objects) != 1 {
		return errNoTable
	}
	t, err := readTable(ctx, conn, r.Objects[0].TableName())
	if err != nil {
		return err
	}
	from, err := t.from(r.Range)
	if err != nil {
		return err
	}
	order := " ORDER BY " + list(t.key, nameOf)
	isNew := func(c rowsum.Column) bool { return slices.Contains(r.Columns, c.Name) }
	old := slices.DeleteFunc(slices.Clone(t.columns), isNew)
	fresh := slices.DeleteFunc(slices.Clone(t.columns), func(c rowsum.Column) bool { return !isNew(c) })
	a.IsNew = slices.ContainsFunc(t.key, isNew)
	switch a.Is = t.key != nil; {
	case r.Do == "sum":
		if r.Number > 0 {
			from = fmt.Sprintf("(SELECT %s FROM %s LIMIT %d) AS sample", list(t.columns, nameOf), from, r.Number)
		}
		sum, err := rowsum.Read(ctx, conn, from, t.columns)
		var ofNew rowsum.Sum
		if err == nil && t.key == nil && len(fresh) > 0 {
			ofNew, err = rowsum.Read(ctx, conn, from, fresh)
		}
		a.Sums = []string{sum.Rows, sum.Hashes, ofNew.Hashes}
		return err
	case t.key == nil:
		return nil
	case r.Do == "bound":
		rows, err := conn.Query(ctx, fmt.Sprintf("SELECT %s FROM %s%s LIMIT %d, 1", list(t.key, literalOf), from, order, r.Number-1))
		if len(rows) > 0 {
			a.Key = rows[0]
		}
		return err
	case r.Do == "hashes":
		a.Values, err = conn.Values(ctx, fmt.Sprintf("SELECT CONCAT(%s), CONCAT_WS(' ', %s, %s, %s) FROM %s%s LIMIT %d",
			rowsum.Hash(t.key), rowsum.Hash(t.unique), rowsum.Hash(fresh), rowsum.Hash(old), from, order, r.Number))
		return err
	}
	pieces, err := t.split(ctx, conn, r.Range, from+order)
	for i := 0; err == nil && a.Is && i < len(pieces); i++ {
		began := time.Now()
		if a.Is, err = t.rewrite(ctx, conn, pieces[i]); err == nil {
			err = clock.Sleep(ctx, time.Since(began)) // clients and appliers get half of the time
		}
	}
	return err
}

// rewrittenBytes limits a transaction, because all nodes wait while they receive it.
const rewrittenBytes = 4 << 20

// split divides a range, whose rows are those of from, into pieces that end at a row. So no piece locks the end of the table.
func (t table) split(ctx context.Context, conn *mariadb.Conn, r keyRange, from string) (pieces []string, err error) {
	var size strings.Builder
	size.WriteString("0")
	for _, c := range t.columns {
		size.WriteString(" + IFNULL(LENGTH(" + nameOf(c) + "), 0)")
	}
	rows, err := conn.Query(ctx, "SELECT "+size.String()+", "+list(t.key, literalOf)+" FROM "+from)
	for i, bytes := 0, 0; err == nil && i < len(rows); i++ {
		n, _ := strconv.Atoi(rows[i][0]) // the server prints numbers
		if bytes += n; bytes >= rewrittenBytes || i == len(rows)-1 {
			from, err = t.from(keyRange{r.After, rows[i][1:]})
			pieces, r.After, bytes = append(pieces, from), rows[i][1:], 0
		}
	}
	return pieces, err
}

// readSamples returns "" for a table that a client has locked.
func readSamples(ctx context.Context, conn *mariadb.Conn, tables []equality.Object) ([]string, error) {
	sums := make([]string, len(tables))
	for i, o := range tables {
		columns, err := rowsum.Columns(ctx, conn, o.TableName())
		var sum rowsum.Sum
		if err == nil {
			sum, err = rowsum.ReadFirst(ctx, conn, o.TableName(), columns, sampledRows)
		}
		if sums[i] = sum.Hashes; err != nil && !conn.IsRefusal(ctx, err) {
			return nil, err
		}
	}
	return sums, nil
}

// rewrite deletes some rows and inserts them again, in one transaction, so that all nodes get their values. An UPDATE that
// changes nothing would not be replicated. It returns false for a table in which that has other effects.
func (t table) rewrite(ctx context.Context, conn *mariadb.Conn, from string) (bool, error) {
	database, name := sqltext.QuoteText(t.name.Database), sqltext.QuoteText(t.name.Table)
	obstacles, err := conn.Query(ctx,
		"SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = "+database+" AND EVENT_OBJECT_TABLE = "+name,
		"SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = "+database+" AND TABLE_NAME = "+name+" AND TABLE_TYPE <> 'BASE TABLE'")
	if err != nil || len(obstacles) > 0 {
		return false, err
	}
	copied, columns := sqltext.TableName{Database: t.name.Database, Table: "holdfast rewritten rows"}.Quoted(), list(t.columns, nameOf)
	// Without the checks of foreign keys, nothing cascades. After an error, the end of the session rolls back.
	err = conn.Exec(ctx, "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', foreign_key_checks = 0, check_constraint_checks = 0",
		"CREATE OR REPLACE TEMPORARY TABLE "+copied+" ENGINE=InnoDB SELECT "+columns+" FROM "+t.name.Quoted()+" LIMIT 0", "BEGIN")
	if err != nil {
		return false, err
	}
	locked := from + " FOR UPDATE"
	before, err := rowsum.Read(ctx, conn, locked, t.columns)
	if err != nil {
		return false, err
	}
	stored, err := conn.Query(ctx, fmt.Sprintf("SELECT COLUMN_NAME FROM information_schema.COLUMNS"+
		" WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND IS_GENERATED = 'NEVER'", database, name))
	given := list(slices.DeleteFunc(slices.Clone(t.columns), func(c rowsum.Column) bool {
		return !slices.ContainsFunc(stored, func(row []string) bool { return row[0] == c.Name })
	}), nameOf)
	if err == nil {
		err = conn.Exec(ctx, "INSERT INTO "+copied+" ("+columns+") SELECT "+columns+" FROM "+locked,
			"DELETE FROM "+strings.Replace(from, t.name.Quoted()+" FORCE INDEX (PRIMARY)", t.name.Quoted(), 1),
			"INSERT INTO "+t.name.Quoted()+" ("+given+") SELECT "+given+" FROM "+copied)
	}
	if err != nil {
		return false, err
	}
	if after, err := rowsum.Read(ctx, conn, locked, t.columns); err != nil || after != before {
		return false, cmp.Or(err, conn.Exec(ctx, "ROLLBACK"))
	}
	return true, conn.Exec(ctx, "COMMIT")
}
