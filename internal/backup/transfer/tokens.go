package transfer

import (
	"slices"
	"strings"
)

// class is the sort of a token.
type class int

const (
	symbol     class = iota // one character, or a variable
	word                    // a keyword, a number, or a name without quotes
	quotedName              // a name in quotes
	literal                 // a text in quotes
)

// token is a part of a statement.
type token struct {
	class  class
	before string // blanks and comments
	text   string
}

// tokens are a statement. The last token has no text.
type tokens []token

// split splits a statement that the server has accepted with this sql_mode.
func split(text, sqlMode string) tokens {
	var result tokens
	for {
		start := skipBlanks(text)
		t := token{before: text[:start]}
		if text = text[start:]; text == "" {
			return append(result, t)
		}
		length := 1
		switch c := text[0]; {
		case c == '`', c == '"' && strings.Contains(sqlMode, "ANSI_QUOTES"):
			t.class, length = quotedName, quotedLength(text, c, false)
		case c == '[' && strings.Contains(sqlMode, "MSSQL"):
			t.class, length = quotedName, quotedLength(text, ']', false)
		case c == '\'', c == '"':
			t.class, length = literal, quotedLength(text, c, !strings.Contains(sqlMode, "NO_BACKSLASH_ESCAPES"))
		case c == '@':
			for length < len(text) && (isWordByte(text[length]) || text[length] == '.') {
				length++
			}
		case isWordByte(c):
			for t.class = word; length < len(text) && isWordByte(text[length]); {
				length++
			}
		}
		t.text, text = text[:length], text[length:]
		result = append(result, t)
	}
}

// skipBlanks returns the length of the blanks and comments at the start of a text. The content of a
// comment that the server executes is code.
func skipBlanks(text string) int {
	rest := text
	for {
		rest = strings.TrimLeft(rest, " \t\r\n\f\v")
		switch {
		case strings.HasPrefix(rest, "#"), strings.HasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' '):
			_, rest, _ = strings.Cut(rest, "\n")
		case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*!") && !strings.HasPrefix(rest, "/*M!"):
			_, rest, _ = strings.Cut(rest[2:], "*/")
		default:
			return len(text) - len(rest)
		}
	}
}

// quotedLength returns the length of the quoted part at the start of a text.
func quotedLength(text string, closing byte, hasEscapes bool) int {
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == '\\' && hasEscapes, text[i] == closing && i+1 < len(text) && text[i+1] == closing:
			i++
		case text[i] == closing:
			return i + 1
		}
	}
	return len(text)
}

// isWordByte reports whether a name without quotes can have this byte.
func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// countTexts returns the number of texts in quotes in a part of a statement.
func countTexts(text string) int {
	return len(slices.DeleteFunc(split(text, ""), func(t token) bool { return t.class != literal }))
}

// is reports whether the token is one of these keywords or symbols.
func (t token) is(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.EqualFold(t.text, text) })
}

// name returns the name that the token can stand for, or "".
func (t token) name() string {
	switch {
	case t.class == word:
		return t.text
	case t.class == quotedName && len(t.text) > 1:
		closing := t.text[len(t.text)-1:]
		return strings.ReplaceAll(t.text[1:len(t.text)-1], closing+closing, closing)
	}
	return ""
}

// at returns a token, or the zero value for an index outside of the statement.
func (s tokens) at(i int) token {
	if i < 0 || i >= len(s) {
		return token{}
	}
	return s[i]
}

// index returns the index of the first keyword of this text after start, or that of the last token.
// A word after a dot is a name.
func (s tokens) index(start int, keyword string) int {
	for i := start + 1; i < len(s); i++ {
		if s[i].is(keyword) && !s.at(i-1).is(".") {
			return i
		}
	}
	return len(s) - 1
}

// remove removes the tokens from start to before end. The indexes of all tokens stay the same.
func (s tokens) remove(start, end int) { clear(s[start:end]) }

// String returns the statement.
func (s tokens) String() string {
	var text strings.Builder
	for _, t := range s {
		text.WriteString(t.before)
		text.WriteString(t.text)
	}
	return text.String()
}
