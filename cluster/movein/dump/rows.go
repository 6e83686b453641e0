package dump

import (
	"bytes"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// column is a column of a table, with the reason to check its values.
type column struct {
	name                        string
	isFloat, isRowEnd, hasMarks bool // hasMarks: a label has a question mark
}

// readColumns notes the columns whose values a dump can have wrong.
func (f *filter) readColumns(items []sqltext.Tokens, d *definition) {
	isChecked := d.isVersioned
	for _, item := range items {
		if isKey(item) {
			continue
		}
		c := column{name: strings.Clone(item.At(0).Value()), isRowEnd: item.Index("AS ROW END") >= 0}
		c.isFloat = item.Has(1, "FLOAT") && !item.Has(2, "(") && item.Index("AS (") < 0 // FLOAT(M,D) is written with all its digits
		if item.At(1).Is("ENUM", "SET") && item.Has(2, "(") {
			labels, _ := item[3:].List()
			c.hasMarks = slices.ContainsFunc(labels, func(label sqltext.Tokens) bool { return strings.Contains(label.At(0).Text, "?") })
			f.enumColumns[c.name] = true
		}
		d.hasTime = d.hasTime || item.Has(1, "TIMESTAMP")
		d.columns, isChecked = append(d.columns, c), isChecked || c.isFloat || c.hasMarks
	}
	if d.isVersioned && !slices.ContainsFunc(d.columns, func(c column) bool { return c.isRowEnd }) {
		d.columns = append(d.columns, column{name: "row_start"}, column{name: "row_end", isRowEnd: true})
	}
	if !isChecked {
		d.columns = nil
	}
}

// decideRows decides on INSERT and REPLACE.
func (f *filter) decideRows(s sqltext.Tokens, t *text) (verdict, error) {
	at := s.Skip(1, "LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO")
	if s.Has(1, "DELAYED") { // InnoDB refuses it
		t.overwrite(len(s[:1].String())+len(s[1].Before), strings.Repeat(" ", len("DELAYED")))
	}
	v, err := f.decideChange(s, at)
	o, d := f.lookUp(s, at)
	hasNames := s.Has(s.NameEnd(at), "(")
	if v == skippedSystem && o.Database == "mysql" {
		f.readSystemRows(o.Name, rows(t, hasNames))
	}
	if v != passWrite {
		return v, err
	}
	d.hasRows = true
	f.checkHistory(o, d)
	if f.isDump && f.hasHeader && d.hasTime && !f.hasTimeZone {
		f.lose(lostOffset, o.String())
	}
	if f.isDump && d.columns != nil {
		f.checkValues(o, d.columns, t, hasNames)
	}
	return passWrite, nil
}

// checkHistory notes a loss if a dump has only the current rows of a system-versioned table.
func (f *filter) checkHistory(o Object, d *definition) {
	if f.isDump && d.isVersioned && !f.insertsHistory {
		f.lose(lostHistory, o.String())
	}
}

// The largest TIMESTAMP before MariaDB 11.5, and since then. A version of a row that ends earlier is history.
const (
	LastTimestamp2038 = "'2038-01-19 03:14:07.999999'"
	LastTimestamp2106 = "'2106-02-07 06:28:15.999999'"
)

// checkValues notes the values that the dump has wrong, and adapts the end of current versions to the cluster.
func (f *filter) checkValues(o Object, columns []column, t *text, hasNames bool) {
	var named []column
	rounded, hasNumbers := map[string]bool{}, map[string]bool{}
	for v := range values(t) {
		if hasNames && v.row == 0 {
			name := sqltext.Unquote(string(v.start))
			named = append(named, column{})
			if i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.name, name) }); i >= 0 {
				named[len(named)-1] = columns[i]
			}
			continue
		}
		if hasNames {
			columns = named
		}
		if v.column >= len(columns) || len(v.start) == 0 {
			continue
		}
		switch c := columns[v.column]; {
		case c.isFloat && v.start[0] != '\'' && v.start[0] != 'N': // holdfast-cluster dump writes all digits, in quotes
			hasNumbers[c.name], rounded[c.name] = true, rounded[c.name] || countDigits(v.start) == 6
		case c.hasMarks && v.start[0] == '\'' && bytes.ContainsFunc(v.start, func(r rune) bool { return r > 0xffff }):
			f.lose(lostLabels, o.String()+"."+c.name)
		case c.isRowEnd && f.target.LastTimestamp != "" && (string(v.start) == LastTimestamp2038 || string(v.start) == LastTimestamp2106):
			t.overwrite(v.offset, f.target.LastTimestamp)
		}
	}
	for name := range hasNumbers {
		if rounded[name] && f.isMariaDB {
			f.lose(lostDigits, o.String()+"."+name)
		} else if rounded[name] {
			f.lose(lostMySQLDigits, o.String()+"."+name)
		} else {
			f.warn(warnedFloat, o.String()+"."+name)
		}
	}
}

// countDigits returns the number of significant digits of a number.
func countDigits(number []byte) int {
	number, _, _ = bytes.Cut(number, []byte("e"))
	number = bytes.Trim(number, "-0.")
	return len(number) - bytes.Count(number, []byte("."))
}

// readSystemRows notes what the old server had, by the rows of a table of its database mysql.
func (f *filter) readSystemRows(table string, rows iter.Seq[[3]string]) {
	switch table {
	case "global_priv", "user":
		for row := range rows {
			if name := accountName(row[1], row[0], row[0] != ""); !IsOwnAccount(name) {
				f.listedAccounts[name] = true
			}
		}
	case "proc":
		for row := range rows {
			f.listedObjects[NewObject(row[2], row[0], row[1])] = true
		}
	case "event":
		for row := range rows {
			f.listedObjects[NewObject(Event, row[0], row[1])] = true
		}
	case "func", "servers":
		for row := range rows {
			f.skipLocal(map[string]string{"func": "function", "servers": "server"}[table], row[0])
		}
	case "time_zone_name":
		if f.target.IsKnown && !f.target.HasTimeZones {
			f.lose(lostTimeZones, "mysql.time_zone_name")
		}
	}
}

// rows returns the first three values of each row of an INSERT, without their quotes.
func rows(t *text, hasNames bool) iter.Seq[[3]string] {
	return func(yield func([3]string) bool) {
		var row [3]string
		for v := range values(t) {
			if v.column >= len(row) || hasNames && v.row == 0 {
				continue
			}
			row[v.column] = sqltext.Unquote(strings.TrimPrefix(string(v.start), "_binary"))
			if v.column == len(row)-1 && !yield(row) {
				return
			}
		}
	}
}

// value is a value in an INSERT. A list of the names of columns counts as the first row.
type value struct {
	row, column int
	offset      int    // in the statement
	start       []byte // without the blanks outside of quotes; valid until the next value
}

// values returns the values of an INSERT as dumps write it: without comments, and with backslashes.
func values(t *text) iter.Seq[value] {
	const maxStart = 1024
	return func(yield func(value) bool) {
		var v value
		var quote byte
		offset, depth, isEscaped := -1, 0, false
		for part := range t.from(0) {
			for _, c := range part {
				offset++
				switch {
				case isEscaped:
					isEscaped = false
				case quote != 0:
					if isEscaped = c == '\\' && quote == '\''; c == quote {
						quote = 0
					}
				case c == '\'' || c == '"' || c == '`':
					quote = c
				case c == '(':
					if depth++; depth == 1 {
						continue
					}
				case depth == 1 && (c == ',' || c == ')'):
					if !yield(v) {
						return
					}
					if v.start, v.column = v.start[:0], v.column+1; c == ')' {
						v.row, v.column, depth = v.row+1, 0, 0
					}
					continue
				case c == ')':
					depth--
				case c <= ' ':
					continue
				}
				if depth > 0 && len(v.start) < maxStart {
					if len(v.start) == 0 {
						v.offset = offset
					}
					v.start = append(v.start, c)
				}
			}
		}
	}
}
