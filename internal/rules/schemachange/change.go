// Package schemachange chooses how a table is changed without stopping the writes of the cluster, and defines the jobs that do it.
// holdfast-cluster alter and holdfast-proxy share it. cluster/alter/DESIGN.md has the argument. The package does no I/O.
package schemachange

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"holdfast/internal/base/sqltext"
)

// Change is what one statement does to one table.
type Change struct {
	Table sqltext.TableName
	// Indexes are set if the statement only adds ordinary indexes.
	Indexes []Index
	// IsOptimize stands for OPTIMIZE TABLE.
	IsOptimize bool
	// IsIgnoring stands for ALTER IGNORE, which drops rows and cuts values.
	IsIgnoring bool
	// Algorithm is what the statement names, in capitals; or "".
	Algorithm string

	clauses []sqltext.Tokens // as ALTER TABLE has them, without ALGORITHM and LOCK
}

// Index is a B-tree index that is not unique.
type Index struct {
	Name      string    `json:"name,omitempty"` // "": the server chooses one
	Parts     []KeyPart `json:"parts"`
	Comment   string    `json:"comment,omitempty"`
	NamesType bool      `json:"btree,omitempty"` // USING BTREE, which SHOW CREATE TABLE repeats
	IsIgnored bool      `json:"ignored,omitempty"`
}

// KeyPart is one column of an index.
type KeyPart struct {
	Column       string `json:"column"`
	Length       int    `json:"length,omitempty"`
	IsDescending bool   `json:"descending,omitempty"`
}

// Parse returns the changes of one ALTER TABLE, CREATE INDEX, DROP INDEX or OPTIMIZE TABLE. Only the last can have several.
// For any other text, it returns nil. database is that of the session.
func Parse(text, sqlMode, database string) []Change {
	text, rest := sqltext.Cut(text, sqlMode)
	if !sqltext.SplitHead(text, sqlMode, 1).StartsWith("ALTER", "CREATE", "DROP", "OPTIMIZE") || !utf8.ValidString(text) ||
		sqltext.SplitHead(rest, sqlMode, 1).At(0).Text != "" {
		return nil
	}
	s := sqltext.Split(text, sqlMode)
	// The server reads a comment with a version only in some releases.
	if slices.ContainsFunc(s, func(t sqltext.Token) bool {
		return strings.Contains(t.Before, "/*!") || strings.Contains(t.Before, "/*M!")
	}) {
		return nil
	}
	s = slices.DeleteFunc(s, func(t sqltext.Token) bool { return t.Text == "" || t.Text == ";" })
	var changes []Change
	switch {
	case s.StartsWith("OPTIMIZE TABLE", "OPTIMIZE TABLES"):
		tables, _ := s[2:].List()
		for _, table := range tables {
			name, rest := cutTable(table, database)
			if len(rest) > 0 {
				return nil
			}
			changes = append(changes, Change{Table: name, IsOptimize: true, clauses: []sqltext.Tokens{words("FORCE")}})
		}
	case s.StartsWith("ALTER") && s.Has(s.Skip(1, "ONLINE", "IGNORE"), "TABLE"):
		name, rest := cutTable(s[s.Skip(1, "ONLINE", "IGNORE", "TABLE", "IF EXISTS"):], database)
		clauses, _ := rest.List()
		changes = []Change{newChange(name, clauses)}
		changes[0].IsIgnoring = s.At(s.Skip(1, "ONLINE")).Is("IGNORE")
	default:
		changes = parseIndexStatement(s, database)
	}
	if slices.ContainsFunc(changes, func(c Change) bool { return c.Table.Database == "" || c.Table.Table == "" }) {
		return nil
	}
	return changes
}

// parseIndexStatement writes CREATE INDEX and DROP INDEX as clauses of ALTER TABLE.
func parseIndexStatement(s sqltext.Tokens, database string) []Change {
	kind := s.Skip(1, "OR REPLACE")
	index, on := s.Skip(kind, "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR"), s.Index("ON")
	if !s.StartsWith("CREATE", "DROP") || !s.Has(index, "INDEX") || on <= index+1 {
		return nil
	}
	name, rest := cutTable(s[on+1:], database)
	if s.StartsWith("DROP") {
		return []Change{newChange(name, []sqltext.Tokens{s[:on]})}
	}
	var clauses []sqltext.Tokens
	if kind > 1 {
		clauses = append(clauses, slices.Concat(words("DROP INDEX IF EXISTS"), s[index+1:index+2]))
	}
	if _, options := rest[min(1, len(rest)):].List(); len(options) > 0 { // ALGORITHM and LOCK follow without a comma
		for _, option := range []string{"LOCK", "ALGORITHM", "LOCK"} {
			if at := len(rest) - 2; rest.Has(at-1, option+" =") || rest.Has(at, option) {
				at -= map[bool]int{true: 1}[rest.Has(at, "=")]
				clauses, rest = append(clauses, rest[at:]), rest[:at]
			}
		}
	}
	return []Change{newChange(name, append(clauses, slices.Concat(words("ADD"), s[kind:on], rest)))}
}

func words(text string) sqltext.Tokens {
	s := sqltext.Split(" "+text, "")
	return s[:len(s)-1]
}

// cutTable returns the name at the beginning of s, and what follows it and WAIT or NOWAIT.
func cutTable(s sqltext.Tokens, database string) (sqltext.TableName, sqltext.Tokens) {
	name, end := sqltext.TableName{Database: database, Table: s.At(0).Name()}, s.NameEnd(0)
	if end > 1 {
		name = sqltext.TableName{Database: s.At(0).Name(), Table: s.At(2).Name()}
	}
	if end = s.Skip(end, "NOWAIT"); s.Has(end, "WAIT") {
		end += 2
	}
	return name, s[min(end, len(s)):]
}

func newChange(table sqltext.TableName, clauses []sqltext.Tokens) Change {
	c := Change{Table: table}
	for _, clause := range clauses {
		switch isOption := len(clause) == clause.Skip(1, "=")+1; {
		case isOption && clause.StartsWith("ALGORITHM"):
			c.Algorithm = strings.ToUpper(clause[len(clause)-1].Value())
		case isOption && clause.StartsWith("LOCK"):
		default:
			c.clauses = append(c.clauses, clause)
		}
	}
	for _, clause := range c.clauses {
		index, isOrdinary := parseIndex(clause)
		if !isOrdinary {
			c.Indexes = nil
			break
		}
		c.Indexes = append(c.Indexes, index)
	}
	return c
}

// parseIndex reads ADD INDEX. An option that it does not know makes the index no ordinary one.
func parseIndex(s sqltext.Tokens) (index Index, isOrdinary bool) {
	if !s.StartsWith("ADD INDEX", "ADD KEY") {
		return index, false
	}
	at := s.Skip(2, "IF NOT EXISTS")
	if !s.At(at).Is("(", "USING") {
		if index.Name, at = s.At(at).Name(), at+1; index.Name == "" {
			return index, false
		}
	} else if at > 2 { // its first column would be the name
		return index, false
	}
	index.NamesType, at = s.Has(at, "USING BTREE"), s.Skip(at, "USING BTREE")
	if !s.Has(at, "(") {
		return index, false
	}
	parts, options := s[at+1:].List()
	for _, p := range parts {
		part, end := KeyPart{Column: p.At(0).Name()}, 1
		if p.Has(1, "(") && p.Has(3, ")") {
			part.Length, _ = strconv.Atoi(p[2].Text) // then the length stays 0, which is refused below
			end = 4
		}
		part.IsDescending = p.Has(end, "DESC")
		if part.Column == "" || end > 1 && part.Length <= 0 || len(p) != max(p.Skip(end, "ASC"), p.Skip(end, "DESC")) {
			return index, false
		}
		index.Parts = append(index.Parts, part)
	}
	for len(options) > 0 {
		used := 2
		switch comment := options.At(1); {
		case options.StartsWith("USING BTREE"):
			index.NamesType = true
		case options.StartsWith("NOT IGNORED"):
		case options.StartsWith("IGNORED"):
			index.IsIgnored, used = true, 1
		case options.StartsWith("COMMENT") && comment.Kind == sqltext.Literal && !strings.Contains(comment.Text, `\`):
			index.Comment = comment.Value()
		default:
			return index, false
		}
		options = options[used:]
	}
	return index, options != nil
}

// definition returns what follows the name of the index.
func (i Index) definition() string {
	var parts []string
	for _, p := range i.Parts {
		part := sqltext.QuoteName(p.Column)
		if p.Length != 0 {
			part += fmt.Sprintf("(%d)", p.Length)
		}
		if p.IsDescending {
			part += " DESC"
		}
		parts = append(parts, part)
	}
	text := "(" + strings.Join(parts, ", ") + ")"
	if i.NamesType {
		text += " USING BTREE"
	}
	if i.Comment != "" {
		text += " COMMENT " + sqltext.QuoteText(i.Comment)
	}
	if i.IsIgnored {
		text += " IGNORED"
	}
	return text
}

// isRebuild reports whether the change writes the table again, and leaves its definition as it is.
func (c Change) isRebuild() bool {
	return len(c.clauses) > 0 && !slices.ContainsFunc(c.clauses, func(s sqltext.Tokens) bool {
		isEngine := s.StartsWith("ENGINE") && len(s) == s.Skip(1, "=")+1 && strings.EqualFold(s[len(s)-1].Value(), "InnoDB")
		return !isEngine && (len(s) != 1 || !s.StartsWith("FORCE"))
	})
}

// Clauses returns the change as it follows the name of the table in ALTER TABLE.
func (c Change) Clauses() string { return joinClauses(c.clauses) }

func joinClauses(clauses []sqltext.Tokens) string {
	var texts []string
	for _, clause := range clauses {
		var text string
		for _, t := range clause {
			if t.Before != "" && text != "" { // pt-online-schema-change would read a comment as a clause
				text += " "
			}
			text += t.Text
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// isLight reports whether a clause reads no row in any table. The server does not count all of these as instant.
func isLight(s sqltext.Tokens) bool {
	isPrimary := strings.EqualFold(s.At(len(s)-1).Value(), "PRIMARY")
	return s.StartsWith("DROP INDEX", "DROP KEY", "DROP FOREIGN KEY", "DROP CONSTRAINT") && !isPrimary ||
		s.StartsWith("RENAME") && !s.At(1).Is("COLUMN", "INDEX", "KEY")
}

// WithoutStall returns the statement in a form that the server refuses, with the error 1845 or 1846, unless it takes only a moment.
func (c Change) WithoutStall() string {
	algorithm := "INSTANT"
	if slices.ContainsFunc(c.clauses, isLight) && !slices.ContainsFunc(c.clauses, mayAddIndex) {
		algorithm = "NOCOPY"
	}
	return "ALTER TABLE " + c.Table.Quoted() + " ALGORITHM=" + algorithm + ", " + c.Clauses()
}

func mayAddIndex(s sqltext.Tokens) bool {
	return s.StartsWith("ADD", "MODIFY", "CHANGE", "CONVERT") && (!s.StartsWith("ADD") || slices.ContainsFunc(s, func(t sqltext.Token) bool {
		return t.Is("INDEX", "KEY", "UNIQUE", "FULLTEXT", "SPATIAL", "REFERENCES", "SERIAL")
	}))
}

// IsRefusedAlgorithm reports whether an error of the server means that a change cannot be made in the way that the statement names.
func IsRefusedAlgorithm(number int) bool { return number == 1845 || number == 1846 }

// AddsForeignKey reports whether the change names a parent table.
func (c Change) AddsForeignKey() bool {
	return slices.ContainsFunc(c.clauses, func(s sqltext.Tokens) bool { return s.Index("REFERENCES") >= 0 })
}
