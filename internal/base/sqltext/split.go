// Package sqltext splits statements of MariaDB into tokens, and quotes names and texts for them.
package sqltext

import (
	"strconv"
	"strings"
)

// Blanks separate tokens.
const Blanks = " \t\r\n\f\v"

// Split returns the tokens of a statement, as a server with this sql_mode reads it.
func Split(text, sqlMode string) Tokens { return SplitHead(text, sqlMode, -1) }

// SplitHead returns at most limit tokens of a statement, and the last token. The tokens share the memory of the text.
func SplitHead(text, sqlMode string, limit int) Tokens {
	var result Tokens
	for inCode, followsAt := false, false; ; {
		start := skipBlanks(text, &inCode)
		if start == len(text) || len(result) == limit {
			return append(result, Token{Before: text})
		}
		kind, length := scan(text[start:], sqlMode)
		if followsAt && start == 0 && (kind == Word || text[0] == '.') {
			kind = Variable
		}
		followsAt = kind == Variable || text[start] == '@'
		result, text = append(result, Token{kind, text[:start], text[start : start+length]}), text[start+length:]
	}
}

// Statements splits a script for the default sql_mode at its semicolons, and omits empty statements. It would also split
// the body of a routine.
func Statements(script string) []string {
	var statements []string
	for at, start, inCode, isEmpty := 0, 0, false, true; ; {
		if at += skipBlanks(script[at:], &inCode); at < len(script) && script[at] != ';' {
			_, length := scan(script[at:], "")
			at, isEmpty = at+length, false
			continue
		}
		if !isEmpty {
			statements = append(statements, strings.Trim(script[start:at], Blanks))
		}
		if at == len(script) {
			return statements
		}
		at, start, isEmpty = at+1, at+1, true
	}
}

// Cut splits a text after its first semicolon. Unlike [Split], it needs no memory.
func Cut(text, sqlMode string) (first, rest string) {
	for at, inCode := 0, false; ; {
		if at += skipBlanks(text[at:], &inCode); at == len(text) {
			return text, ""
		} else if text[at] == ';' {
			return text[:at+1], text[at+1:]
		}
		_, length := scan(text[at:], sqlMode)
		at += length
	}
}

// scan returns the kind and the length of the token at the start of a text.
func scan(text, sqlMode string) (kind Kind, length int) {
	switch c := text[0]; {
	case quotesName(c, sqlMode):
		return QuotedName, quotedLength(text, false)
	case c == '\'', c == '"':
		return Literal, quotedLength(text, HasEscapes(c, sqlMode))
	case IsWordByte(c):
		for length < len(text) && IsWordByte(text[length]) {
			length++
		}
		return Word, length
	}
	return Symbol, 1
}

// skipBlanks returns the length of the blanks and comments at the start of a text. *inCode is true
// within a comment that the server executes.
func skipBlanks(text string, inCode *bool) int {
	for rest := text; ; {
		rest = strings.TrimLeft(rest, Blanks)
		switch {
		case strings.HasPrefix(rest, "#"), strings.HasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' '):
			_, rest, _ = strings.Cut(rest, "\n")
		case *inCode && strings.HasPrefix(rest, "*/"):
			rest, *inCode = rest[2:], false
		case strings.HasPrefix(rest, "/*"):
			if code, ok := cutCodeMark(rest); ok {
				rest, *inCode = code, true
			} else {
				_, rest, _ = strings.Cut(rest[2:], "*/")
			}
		default:
			return len(text) - len(rest)
		}
	}
}

// cutCodeMark removes the start of a comment, such as /*!40101, if MariaDB executes the comment.
// MariaDB ignores the comments for MySQL 5.7 and later.
func cutCodeMark(comment string) (code string, ok bool) {
	rest, isForMariaDB := strings.CutPrefix(comment, "/*M!")
	if !isForMariaDB {
		if rest, ok = strings.CutPrefix(comment, "/*!"); !ok {
			return "", false
		}
	}
	code = strings.TrimLeft(rest, "0123456789")
	version, _ := strconv.Atoi(rest[:len(rest)-len(code)]) // 0 without a version
	return code, version != 999999 && (isForMariaDB || version < 50700 || version > 99999)
}

// quotesName reports whether a character begins a name in quotes.
func quotesName(c byte, sqlMode string) bool {
	return c == '`' || c == '"' && strings.Contains(sqlMode, "ANSI") || c == '[' && strings.Contains(sqlMode, "MSSQL")
}

// HasEscapes reports whether a backslash within these quotes protects the next character.
func HasEscapes(quote byte, sqlMode string) bool {
	return !quotesName(quote, sqlMode) && !strings.Contains(sqlMode, "NO_BACKSLASH_ESCAPES")
}

// closingQuote returns the character that ends what a quote begins.
func closingQuote(quote byte) byte {
	if quote == '[' {
		return ']'
	}
	return quote
}

// quotedLength returns the length of the quoted part at the start of a text.
func quotedLength(text string, canEscape bool) int {
	closing := closingQuote(text[0])
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == '\\' && canEscape, text[i] == closing && i+1 < len(text) && text[i+1] == closing:
			i++
		case text[i] == closing:
			return i + 1
		}
	}
	return len(text)
}

// IsWordByte reports whether a name without quotes can have this byte.
func IsWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}
