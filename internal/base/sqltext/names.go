package sqltext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// TableName is the name of a table.
type TableName struct{ Database, Table string }

// maxNameLength is the server's limit for the name of a database or a table, in characters.
const maxNameLength = 64

// ParseTableName parses DATABASE.TABLE. Each part may be in backquotes. A database without
// backquotes ends at the first dot.
func ParseTableName(text string) (TableName, error) {
	n, err := ParseNewName(text)
	if err == nil && n.Database == "" {
		err = fmt.Errorf("%q is not the name of a table; write DATABASE.TABLE", text)
	}
	return n, err
}

// ParseNewName parses TABLE or DATABASE.TABLE.
func ParseNewName(text string) (TableName, error) {
	database, rest := cutName(text)
	if rest == "" {
		table, err := ParseName(text)
		return TableName{Table: table}, err
	}
	table, isQualified := strings.CutPrefix(rest, ".")
	if !isQualified || database == "" || table == "" {
		return TableName{}, fmt.Errorf("%q is not the name of a table; write DATABASE.TABLE, or in single quotes for the shell '`DATABASE`.`TABLE`'", text)
	}
	database, err := ParseName(database)
	if err == nil {
		table, err = ParseName(table)
	}
	return TableName{database, table}, err
}

// quotedName matches a name in backquotes at the start of a text.
var quotedName = regexp.MustCompile("^`(?:[^`]|``)*`")

// cutName splits a text after its first name.
func cutName(text string) (name, rest string) {
	if name = quotedName.FindString(text); name == "" {
		name, _, _ = strings.Cut(text, ".")
	}
	return name, text[len(name):]
}

// ParseName parses one name, which may be in backquotes.
func ParseName(text string) (string, error) {
	name := text
	if strings.HasPrefix(text, "`") {
		if quotedName.FindString(text) != text {
			return "", fmt.Errorf("the name %q does not end with its closing backquote; inside of backquotes, write a backquote twice", text)
		}
		name = Unquote(text)
	}
	switch length := utf8.RuneCountInString(name); {
	case length == 0 || length > maxNameLength:
		return "", fmt.Errorf("the name %q has %d characters; a name has 1 to %d", text, length, maxNameLength)
	case !utf8.ValidString(name):
		return "", fmt.Errorf("the name %q is not in UTF-8; use a terminal with UTF-8", text)
	case strings.HasSuffix(name, " "):
		return "", fmt.Errorf("the name %q ends with a blank, which MariaDB does not allow; remove the blank", text)
	case strings.ContainsFunc(name, func(r rune) bool { return r == 0 || r > 0xffff }):
		return "", fmt.Errorf("the name %q has a character that MariaDB does not allow in names; remove this character", text)
	}
	return name, nil
}

// String returns the name for messages.
func (n TableName) String() string { return FormatName(n.Database) + "." + FormatName(n.Table) }

// FormatName returns one name for messages: in backquotes if it could be misread. It escapes the
// characters that a terminal would execute.
func FormatName(name string) string {
	switch {
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return strconv.Quote(name)
	case strings.ContainsAny(name, ".` "):
		return QuoteName(name)
	}
	return name
}

// Quoted returns the name for statements.
func (n TableName) Quoted() string { return QuoteName(n.Database) + "." + QuoteName(n.Table) }
