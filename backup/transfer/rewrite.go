package transfer

import (
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// rename gives the object of a CREATE statement another name.
func rename(s sqltext.Tokens, k kind, name string) {
	s[find(s, 0, string(k))+1].Text = sqltext.QuoteName(name)
}

// moveTrigger makes a CREATE TRIGGER create its trigger on another table of the current database.
// The server keeps this statement as it was written, so both names can have a database.
func moveTrigger(s sqltext.Tokens, table string) {
	name := find(s, 0, "TRIGGER") + 1
	if s.At(name).Is("IF") {
		name += len([]string{"IF", "NOT", "EXISTS"})
	}
	on := find(s, name, "ON") + 1
	for _, i := range []int{name, on} {
		if s.At(i + 1).Is(".") {
			s[i].Text, s[i+1], s[i+2].Before = "", sqltext.Token{}, ""
			if i += 2; s[i].Kind == sqltext.Word { // it may be a keyword
				s[i].Text = sqltext.QuoteName(s[i].Text)
			}
		}
		if i >= on {
			s[i].Text = sqltext.QuoteName(table)
		}
	}
}

// disableEvent makes a CREATE EVENT of SHOW CREATE EVENT create a disabled event.
func disableEvent(s sqltext.Tokens) {
	status := find(s, 0, "PRESERVE") + 1
	s[status].Text = "DISABLE"
	if s.At(status + 1).Is("ON") { // ON SLAVE
		s.Remove(status+1, 2)
	}
}

// find returns the index of the first keyword of this text after start, or that of the last token.
// A word after a dot is a name.
func find(s sqltext.Tokens, start int, keyword string) int {
	for i := start + 1; i < len(s); i++ {
		if s[i].Is(keyword) && !s.At(i-1).Is(".") {
			return i
		}
	}
	return len(s) - 1
}

// removeForeignKeys removes the foreign keys from a CREATE TABLE. Their indexes stay.
func removeForeignKeys(s sqltext.Tokens) {
	comma := find(s, 0, "(")
	items, _ := s[comma+1:].List()
	for _, item := range items {
		if item.Has(0, "CONSTRAINT") && item.Has(2, "FOREIGN") {
			s.Remove(comma, 1+len(item))
		}
		comma += 1 + len(item)
	}
}

// removeDirectories removes DATA DIRECTORY and INDEX DIRECTORY from a CREATE TABLE, also those of
// partitions. It reports whether there was one.
func removeDirectories(s sqltext.Tokens) (found bool) {
	_, options := s[find(s, 0, "(")+1:].List()
	for i := range options {
		if options[i].Is("DATA", "INDEX") && options.At(i+1).Is("DIRECTORY") {
			options.Remove(i, 4)
			found = true
		}
	}
	return found
}

// useInnoDB makes a CREATE TABLE or CREATE SEQUENCE use InnoDB, and removes the options that InnoDB
// refuses or ignores.
func useInnoDB(s sqltext.Tokens) {
	for i := range s {
		switch {
		case !s.At(i + 1).Is("="):
		case s[i].Is("ENGINE"):
			s[i+2].Text = "InnoDB"
		case s[i].Is("ROW_FORMAT", "KEY_BLOCK_SIZE", "PAGE_CHECKSUM", "TRANSACTIONAL", "CHECKSUM", "DELAY_KEY_WRITE", "PACK_KEYS"):
			s.Remove(i, 3)
		}
	}
}

// useExactLiterals replaces the defaults and labels that SHOW CREATE TABLE has changed.
func useExactLiterals(s sqltext.Tokens, columns []column) {
	items, _ := s[find(s, 0, "(")+1:].List()
	for _, c := range columns {
		if c.exactDefault == "" && c.exactLabels == nil {
			continue
		}
		for _, item := range items {
			if item.At(0).Kind != sqltext.QuotedName || item[0].Name() != c.name {
				continue
			}
			for i, label := range c.exactLabels {
				item[3+2*i].Text = label // after: `name` enum (
			}
			if c.exactDefault != "" {
				value := find(item, 0, "DEFAULT") + 1
				for i := value + 1; i < len(item) && item[i].Before == ""; i++ { // -1.5 has four tokens
					item[i] = sqltext.Token{}
				}
				item[value].Text = c.exactDefault
			}
		}
	}
}

// move is the new name of a database.
type move struct {
	from, to    string
	ignoresCase bool
	objects     map[string]bool // the names in the database, in lower case
}

// isOld reports whether a token has the old name of the database.
func (m move) isOld(t sqltext.Token) bool {
	return t.Name() == m.from || m.ignoresCase && strings.EqualFold(t.Name(), m.from)
}

// apply replaces the old name of the database in s, the definition of an object. It returns
// false if the definition could still use the old database.
//
// In shop.x, shop can also be a table, an alias or a variable. It then occurs alone somewhere, too.
// In this case, shop is the database only if x is an object in it and stands where a column cannot.
func (m move) apply(s sqltext.Tokens, o *object) bool {
	if !isASCII(o.text) && (!o.canName(m.from) || slices.Contains([]string{"big5", "cp932", "gbk", "sjis"}, o.charset)) {
		return false // the name has other bytes, or a character can end with a backslash
	}
	isAmbiguous := strings.EqualFold(m.from, "NEW") || strings.EqualFold(m.from, "OLD")
	isDynamic := slices.ContainsFunc(s, func(t sqltext.Token) bool { return t.Kind == sqltext.Word && t.Is("PREPARE", "IMMEDIATE") })
	var qualifiers []int
	for i, t := range s {
		switch {
		case t.Kind == sqltext.Literal && isDynamic && m.isInText(t.Text):
			return false
		case !m.isOld(t), s.Has(i+1, "@"): // an account
		case s.At(i+1).Is(".") && !s.At(i-1).Is("."):
			qualifiers = append(qualifiers, i)
		default:
			isAmbiguous = true
		}
	}
	for _, i := range qualifiers {
		if isAmbiguous && !s.At(i+3).Is(".") {
			isObject := m.objects[strings.ToLower(s.At(i+2).Name())]
			// The server writes the text of a table or view itself, with a keyword before each object.
			if !needsObject(s, i) && (!isObject || o.kind.isTable()) {
				continue
			}
			if !needsObject(s, i) || !isObject {
				return false
			}
		}
		if !o.canName(m.to) {
			return false
		}
		s[i].Text = sqltext.QuoteName(m.to)
	}
	return true
}

// isInText reports whether a text has the old name of the database, other than as a part of a word.
func (m move) isInText(text string) bool {
	text, name := strings.ToLower(strings.NewReplacer(`\n`, " ", `\t`, " ", `\r`, " ").Replace(text)), strings.ToLower(m.from)
	for i := 1; i+len(name) < len(text); i++ { // the text has its quotes
		if strings.HasPrefix(text[i:], name) && !sqltext.IsWordByte(text[i-1]) && !sqltext.IsWordByte(text[i+len(name)]) {
			return true
		}
	}
	return false
}

// needsObject reports whether the name with two parts at this index cannot be a column.
func needsObject(s sqltext.Tokens, i int) bool {
	if s.At(i + 3).Is("(") {
		return true
	}
	for s.At(i - 1).Is("(") {
		i--
	}
	return s.At(i-1).Is("FROM", "JOIN", "STRAIGHT_JOIN", "INTO", "UPDATE", "TABLE", "TRUNCATE", "CALL", "REFERENCES", "NEXTVAL", "LASTVAL", "SETVAL", "FOR")
}

// namedDatabase returns the first of these databases that qualifies a name in the statement, or "".
func namedDatabase(s sqltext.Tokens, databases []string) string {
	for i, t := range s {
		if s.At(i+1).Is(".") && !s.At(i-1).Is(".") && slices.Contains(databases, t.Name()) {
			return t.Name()
		}
	}
	return ""
}

// canName reports whether a name has the same bytes in the definition of the object as in UTF-8.
func (o *object) canName(name string) bool {
	return o.charset == "" || strings.HasPrefix(o.charset, "utf8") || isASCII(name)
}

// isASCII reports whether a text has the same bytes in all character sets of clients.
func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= 0x80 })
}

// usedSequences returns the sequences that a CREATE TABLE in this database uses.
func usedSequences(s sqltext.Tokens, database string) []sqltext.TableName {
	var names []sqltext.TableName
	for i, t := range s {
		switch {
		case !t.Is("NEXTVAL", "LASTVAL", "SETVAL") || !s.At(i+1).Is("("):
		case s.At(i + 3).Is("."):
			names = append(names, sqltext.TableName{Database: s[i+2].Name(), Table: s.At(i + 4).Name()})
		default:
			names = append(names, sqltext.TableName{Database: database, Table: s.At(i + 2).Name()})
		}
	}
	return names
}
