package transfer

import (
	"slices"
	"strings"

	"holdfast/internal/backup/server"
)

// rename gives the object of a CREATE statement another name.
func (s tokens) rename(k kind, name string) {
	s[s.index(0, string(k))+1].text = server.QuoteName(name)
}

// moveTrigger makes a CREATE TRIGGER create its trigger on another table of the current database.
// The server keeps this statement as it was written, so both names can have a database.
func (s tokens) moveTrigger(table string) {
	name := s.index(0, "TRIGGER") + 1
	if s.at(name).is("IF") {
		name += len([]string{"IF", "NOT", "EXISTS"})
	}
	on := s.index(name, "ON") + 1
	for _, i := range []int{name, on} {
		if s.at(i + 1).is(".") {
			s[i].text, s[i+1], s[i+2].before = "", token{}, ""
			if i += 2; s[i].class == word { // it may be a keyword
				s[i].text = server.QuoteName(s[i].text)
			}
		}
		if i >= on {
			s[i].text = server.QuoteName(table)
		}
	}
}

// disableEvent makes a CREATE EVENT of SHOW CREATE EVENT create a disabled event.
func (s tokens) disableEvent() {
	status := s.index(0, "PRESERVE") + 1
	s[status].text = "DISABLE"
	if s.at(status + 1).is("ON") { // ON SLAVE
		s.remove(status+1, status+3)
	}
}

// items returns the columns, keys and constraints of a CREATE TABLE, each with the comma or the
// parenthesis before it, and the options after them. The results share their tokens with s.
func (s tokens) items() (items []tokens, options tokens) {
	start, depth := s.index(0, "("), 0
	for i := start; i < len(s); i++ {
		switch {
		case s[i].is("("):
			depth++
		case s[i].is(",") && depth == 1:
			items, start = append(items, s[start:i]), i
		case s[i].is(")"):
			if depth--; depth == 0 {
				return append(items, s[start:i]), s[i+1:]
			}
		}
	}
	return nil, nil
}

// removeForeignKeys removes the foreign keys from a CREATE TABLE. Their indexes stay.
func (s tokens) removeForeignKeys() {
	items, _ := s.items()
	for _, item := range items {
		if item.at(1).is("CONSTRAINT") && item.at(3).is("FOREIGN") {
			item.remove(0, len(item))
		}
	}
}

// removeDirectories removes DATA DIRECTORY and INDEX DIRECTORY from a CREATE TABLE, also those of
// partitions. It reports whether there was one.
func (s tokens) removeDirectories() (found bool) {
	_, options := s.items()
	for i := range options {
		if options[i].is("DATA", "INDEX") && options.at(i+1).is("DIRECTORY") {
			options.remove(i, i+4)
			found = true
		}
	}
	return found
}

// useInnoDB makes a CREATE TABLE or CREATE SEQUENCE use InnoDB, and removes the options that InnoDB
// refuses or ignores.
func (s tokens) useInnoDB() {
	for i := range s {
		switch {
		case !s.at(i + 1).is("="):
		case s[i].is("ENGINE"):
			s[i+2].text = "InnoDB"
		case s[i].is("ROW_FORMAT", "KEY_BLOCK_SIZE", "PAGE_CHECKSUM", "TRANSACTIONAL", "CHECKSUM", "DELAY_KEY_WRITE", "PACK_KEYS"):
			s.remove(i, i+3)
		}
	}
}

// useExactLiterals replaces the defaults and labels that SHOW CREATE TABLE has changed.
func (s tokens) useExactLiterals(columns []column) {
	items, _ := s.items()
	for _, c := range columns {
		if c.exactDefault == "" && c.exactLabels == nil {
			continue
		}
		for _, item := range items {
			if item.at(1).class != quotedName || item[1].name() != c.name {
				continue
			}
			for i, label := range c.exactLabels {
				item[4+2*i].text = label // after: , `name` enum (
			}
			if c.exactDefault != "" {
				value := item.index(0, "DEFAULT") + 1
				for i := value + 1; i < len(item) && item[i].before == "" && !item[i].is(","); i++ { // -1.5 has four tokens
					item[i] = token{}
				}
				item[value].text = c.exactDefault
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
func (m move) isOld(t token) bool {
	return t.name() == m.from || m.ignoresCase && strings.EqualFold(t.name(), m.from)
}

// apply replaces the old name of the database in s, the definition of an object. It returns
// false if the definition could still use the old database.
//
// In shop.x, shop can also be a table, an alias or a variable. It then occurs alone somewhere, too.
// In this case, shop is the database only if x is an object in it and stands where a column cannot.
func (m move) apply(s tokens, o *object) bool {
	if !isASCII(o.text) && (!o.canName(m.from) || slices.Contains([]string{"big5", "cp932", "gbk", "sjis"}, o.charset)) {
		return false // the name has other bytes, or a character can end with a backslash
	}
	isAmbiguous := token{text: m.from}.is("NEW", "OLD")
	isDynamic := slices.ContainsFunc(s, func(t token) bool { return t.is("PREPARE", "IMMEDIATE") })
	var qualifiers []int
	for i, t := range s {
		switch {
		case t.class == literal && isDynamic && m.isInText(t.text):
			return false
		case !m.isOld(t), strings.HasPrefix(s.at(i+1).text, "@"): // an account
		case s.at(i+1).is(".") && !s.at(i-1).is("."):
			qualifiers = append(qualifiers, i)
		default:
			isAmbiguous = true
		}
	}
	for _, i := range qualifiers {
		if isAmbiguous && !s.at(i+3).is(".") {
			isObject := m.objects[strings.ToLower(s.at(i+2).name())]
			// The server writes the text of a table or view itself, with a keyword before each object.
			if !s.needsObject(i) && (!isObject || o.kind.isTable()) {
				continue
			}
			if !s.needsObject(i) || !isObject {
				return false
			}
		}
		if !o.canName(m.to) {
			return false
		}
		s[i].text = server.QuoteName(m.to)
	}
	return true
}

// isInText reports whether a text has the old name of the database, other than as a part of a word.
func (m move) isInText(text string) bool {
	text, name := strings.ToLower(strings.NewReplacer(`\n`, " ", `\t`, " ", `\r`, " ").Replace(text)), strings.ToLower(m.from)
	for i := 1; i+len(name) < len(text); i++ { // the text has its quotes
		if strings.HasPrefix(text[i:], name) && !isWordByte(text[i-1]) && !isWordByte(text[i+len(name)]) {
			return true
		}
	}
	return false
}

// needsObject reports whether the name with two parts at this index cannot be a column.
func (s tokens) needsObject(i int) bool {
	if s.at(i + 3).is("(") {
		return true
	}
	for s.at(i - 1).is("(") {
		i--
	}
	return s.at(i-1).is("FROM", "JOIN", "STRAIGHT_JOIN", "INTO", "UPDATE", "TABLE", "TRUNCATE", "CALL", "REFERENCES", "NEXTVAL", "LASTVAL", "SETVAL", "FOR")
}

// namedDatabase returns the first of these databases that qualifies a name in the statement, or "".
func (s tokens) namedDatabase(databases []string) string {
	for i, t := range s {
		if s.at(i+1).is(".") && !s.at(i-1).is(".") && slices.Contains(databases, t.name()) {
			return t.name()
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
func (s tokens) usedSequences(database string) []server.TableName {
	var names []server.TableName
	for i, t := range s {
		switch {
		case !t.is("NEXTVAL", "LASTVAL", "SETVAL") || !s.at(i+1).is("("):
		case s.at(i + 3).is("."):
			names = append(names, server.TableName{Database: s[i+2].name(), Table: s.at(i + 4).name()})
		default:
			names = append(names, server.TableName{Database: database, Table: s.at(i + 2).name()})
		}
	}
	return names
}
