package statement

import (
	"unsafe"

	"holdfast/internal/base/sqltext"
)

type tokenType byte

const (
	end            tokenType = iota // of the text, or a semicolon
	word                            // a keyword, a name or a number
	quotedName                      // in backticks
	text                            // a string
	userVariable                    // @name
	systemVariable                  // the @@ before a name
	assign                          // :=
	symbol                          // any other character
)

type token struct {
	typ        tokenType
	start, end int
}

// Mode is the part of a session that changes what a text means.
type Mode struct {
	NoBackslashEscapes, ANSIQuotes, Oracle bool
	Constants                              map[string]string // the user variables whose values are known, as SQL
	isInSource                             bool              // the text of a PREPARE
}

// lexer joins the tokens of [sqltext.Lexer] that the parser reads as one.
type lexer struct {
	sqltext.Lexer
	sql  []byte
	mode Mode
}

func newLexer(sql []byte, mode Mode) lexer {
	return lexer{sql: sql, mode: mode,
		// A statement can have a gigabyte. The lexer returns only offsets, so this string does not outlive it.
		Text: unsafe.String(unsafe.SliceData(sql), len(sql)),
		Mode: sqltext.Mode{NoBackslashEscapes: mode.NoBackslashEscapes, ANSIQuotes: mode.ANSIQuotes}}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (l *lexer) isDone() bool { return l.Position >= len(l.sql) }

func (l *lexer) next() token {
	kind, start := l.Next()
	typ := symbol
	switch {
	case kind == sqltext.Word:
		typ = word
	case kind == sqltext.QuotedName:
		typ = quotedName
	case kind == sqltext.Literal:
		typ = text
	case start == len(l.sql), l.sql[start] == ';':
		typ = end
	case l.sql[start] == '@' && l.At(0) == '@':
		typ = systemVariable
		l.Position++
	case l.sql[start] == '@':
		typ = userVariable
		for l.SkipWord(); l.At(0) == '.'; l.SkipWord() {
			l.Position++
		}
	case l.sql[start] == ':' && l.At(0) == '=':
		typ = assign
		l.Position++
	case l.sql[start] == '[', l.sql[start] == 0: // sql_mode=MSSQL quotes names with brackets
		l.IsUnsure = true
	}
	return token{typ, start, l.Position}
}
