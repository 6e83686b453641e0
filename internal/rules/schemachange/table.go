package schemachange

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/definition"
)

// The server reads a smaller table in some tenths of a second, which is less than a job takes to begin.
const (
	largeSize = 8 << 20
	largeRows = 50_000
)

// Table is what decides the method for a table.
type Table struct {
	Name sqltext.TableName
	// Definition is SHOW CREATE TABLE without its counter; "" if the session cannot see such a table.
	Definition            string
	Rows, Data, IndexSize int64 // estimates; the sizes are in bytes
	IsLarge               bool
	IsParent              bool // a foreign key refers to it
}

// plain makes a query independent of its session.
const plain = "SET STATEMENT max_statement_time = 0, sql_mode = '', sql_quote_show_create = 1, sql_big_selects = 1 FOR "

// literal returns a text that no sql_mode and no character set of a session reads otherwise.
func literal(text string) string { return "_utf8mb4 " + sqltext.HexText(text) }

func parseNumber(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // NULL is 0
	return n
}

// ReadDefinition returns a table with only its name and its definition.
func ReadDefinition(session ddl.Session, name sqltext.TableName) (Table, error) {
	t := Table{Name: name}
	rows, err := session(plain + "SHOW CREATE TABLE " + name.Quoted())
	if len(rows) == 1 && strings.HasPrefix(rows[0][1], "CREATE TABLE ") { // no view, and no temporary table
		t.Definition = definition.WithoutLocalOptions(rows[0][1])
	}
	return t, err
}

// ReadTable reads a table without IsParent, in a time that does not depend on its size.
func ReadTable(session ddl.Session, name sqltext.TableName) (Table, error) {
	t, err := ReadDefinition(session, name)
	if t.Definition == "" {
		return t, err
	}
	rows, err := session(plain + "SELECT TABLE_ROWS, DATA_LENGTH, INDEX_LENGTH FROM information_schema.TABLES WHERE TABLE_SCHEMA = " +
		literal(name.Database) + " AND TABLE_NAME = " + literal(name.Table) + " LIMIT 1")
	if len(rows) == 0 {
		return t, err
	}
	t.Rows, t.Data, t.IndexSize = parseNumber(rows[0][0]), parseNumber(rows[0][1]), parseNumber(rows[0][2])
	if t.IsLarge = t.Data+t.IndexSize >= largeSize || t.Rows >= largeRows; t.IsLarge {
		return t, nil
	}
	// The statistics are some seconds late after an import.
	rows, err = session(fmt.Sprint(plain, "SELECT 1 FROM ", name.Quoted(), " LIMIT 1 OFFSET ", largeRows-1))
	if t.IsLarge = len(rows) > 0; t.IsLarge {
		t.Rows = largeRows
	}
	return t, err
}

// ReadIsParent sets IsParent. The server opens each table of the databases that it searches: that of the table, or all.
func (t *Table) ReadIsParent(session ddl.Session, isEverywhere bool) error {
	query := plain + "SELECT 1 FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE BINARY UNIQUE_CONSTRAINT_SCHEMA = " +
		literal(t.Name.Database) + " AND BINARY REFERENCED_TABLE_NAME = " + literal(t.Name.Table)
	if !isEverywhere {
		query += " AND CONSTRAINT_SCHEMA = " + literal(t.Name.Database)
	}
	rows, err := session(query + " LIMIT 1")
	t.IsParent = len(rows) > 0
	return err
}

// HasRelations reports whether DDL on the table can deadlock several appliers.
func (t Table) HasRelations() bool { return t.IsParent || len(t.ForeignKeys()) > 0 }

func (t Table) isInnoDB() bool {
	_, options, _ := strings.Cut(t.Definition, "\n) ENGINE=")
	return strings.HasPrefix(options, "InnoDB") && !strings.Contains(options, " SEQUENCE=1")
}

// lines returns the columns, keys and constraints that begin with one of some sequences of keywords; all without any.
func (t Table) lines(sequences ...string) (lines []sqltext.Tokens) {
	for line := range strings.Lines(t.Definition) {
		if !strings.HasPrefix(line, "  ") {
			continue
		}
		if s := words(strings.TrimSuffix(strings.TrimSpace(line), ",")); len(sequences) == 0 || s.StartsWith(sequences...) {
			lines = append(lines, s)
		}
	}
	return lines
}

// key is an index of any kind.
type key struct {
	name     string
	isUnique bool
	isUsable bool // a B-tree that the optimizer does not ignore
	parts    []KeyPart
}

// readParts returns the columns in the first parentheses of a line.
func readParts(s sqltext.Tokens) (parts []KeyPart) {
	list, _ := s[s.Index("(")+1:].List()
	for _, p := range list {
		part := KeyPart{Column: strings.ToLower(p.At(0).Value()), IsDescending: p.At(len(p) - 1).Is("DESC")}
		part.Length = int(parseNumber(p.At(2).Text))
		parts = append(parts, part)
	}
	return parts
}

func (t Table) keys() (keys []key) {
	for _, s := range t.lines("KEY", "PRIMARY", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR") {
		k := key{name: s.At(s.Index("KEY") + 1).Name(), isUnique: s.StartsWith("PRIMARY", "UNIQUE"), parts: readParts(s)}
		k.isUsable = !s.StartsWith("FULLTEXT", "SPATIAL", "VECTOR") && s.Index("USING HASH") < 0 && s.Index("IGNORED") < 0
		if s.StartsWith("PRIMARY") {
			k.name = "PRIMARY"
		}
		keys = append(keys, k)
	}
	return keys
}

func (t Table) primaryKey() []KeyPart {
	if lines := t.lines("PRIMARY"); len(lines) > 0 {
		return readParts(lines[0])
	}
	return nil
}

// HasIndex reports whether the table has an index of this name.
func (t Table) HasIndex(name string) bool {
	return slices.ContainsFunc(t.keys(), func(k key) bool { return strings.EqualFold(k.name, name) })
}

// HasIndexLike reports whether the table has an index with these columns, and with this name if there is one.
func (t Table) HasIndexLike(index Index) bool {
	return slices.ContainsFunc(t.keys(), func(k key) bool {
		isNamed := index.Name == "" || strings.EqualFold(k.name, index.Name)
		return isNamed && k.isUsable != index.IsIgnored && slices.EqualFunc(k.parts, index.Parts, func(a, b KeyPart) bool {
			return strings.EqualFold(a.Column, b.Column) && a.Length == b.Length && a.IsDescending == b.IsDescending
		})
	})
}

// ForeignKeys returns the text after the name of each foreign key, by name.
func (t Table) ForeignKeys() map[string]string {
	keys := map[string]string{}
	for _, s := range t.lines("CONSTRAINT") {
		if s.Has(2, "FOREIGN KEY") {
			keys[s[1].Value()] = strings.TrimSpace(s[2:].String())
		}
	}
	return keys
}

// NeedsIndex reports whether a foreign key has no other index than this one.
func (t Table) NeedsIndex(name string) bool {
	for _, text := range t.ForeignKeys() {
		columns := readParts(words(text))
		serves := func(k key) bool {
			return k.name != name && slices.EqualFunc(k.parts[:min(len(columns), len(k.parts))], columns,
				func(a, b KeyPart) bool { return a.Column == b.Column && a.Length == 0 })
		}
		if !slices.ContainsFunc(t.keys(), serves) {
			return true
		}
	}
	return false
}

// MayServeForeignKey reports whether one of some new indexes begins like a foreign key. The server drops the index that it has made
// for such a key, the implicit one, as soon as another index can serve.
func (t Table) MayServeForeignKey(indexes []Index) bool {
	for _, text := range t.ForeignKeys() {
		first := readParts(words(text))[0].Column
		if slices.ContainsFunc(indexes, func(index Index) bool { return strings.EqualFold(index.Parts[0].Column, first) }) {
			return true
		}
	}
	return false
}

// WithNames returns the indexes with the names that the server would give them.
func (t Table) WithNames(indexes []Index) []Index {
	indexes = slices.Clone(indexes)
	isUsed := func(name string) bool {
		return t.HasIndex(name) || slices.ContainsFunc(indexes, func(i Index) bool { return strings.EqualFold(i.Name, name) })
	}
	for i := range indexes {
		for n := 1; indexes[i].Name == ""; n++ {
			name := indexes[i].Parts[0].Column
			if n > 1 {
				name = fmt.Sprintf("%.60s_%d", name, n)
			}
			if !isUsed(name) {
				indexes[i].Name = name
			}
		}
	}
	return indexes
}
