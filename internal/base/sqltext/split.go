// Package sqltext splits statements of MariaDB into tokens, and quotes names and texts for them.
package sqltext

import "strings"

// Blanks separate tokens.
const Blanks = " \t\r\n\f\v"

// Split returns the tokens of a statement, as a server with this sql_mode reads it.
func Split(text, sqlMode string) Tokens { return SplitHead(text, sqlMode, -1) }

// SplitHead returns at most limit tokens of a statement, and the last token. The tokens share the memory of the text.
func SplitHead(text, sqlMode string, limit int) Tokens {
	var result Tokens
	l, end := newLexer(text, sqlMode), 0
	for followsAt := false; len(result) != limit; end = l.Position {
		kind, start := l.Next()
		if start == len(text) {
			break
		}
		if followsAt && start == end && (kind == Word || text[start] == '.') {
			kind = Variable
		}
		followsAt = kind == Variable || text[start] == '@'
		result = append(result, Token{kind, text[end:start], text[start:l.Position]})
	}
	return append(result, Token{Before: text[end:]})
}

// Statements splits a script for the default sql_mode at its semicolons, and omits empty statements. It would also split
// the body of a routine.
func Statements(script string) []string {
	var statements []string
	l := newLexer(script, "")
	for start, isEmpty := 0, true; ; {
		_, at := l.Next()
		if at < len(script) && script[at] != ';' {
			isEmpty = false
			continue
		}
		if !isEmpty {
			statements = append(statements, strings.Trim(script[start:at], Blanks))
		}
		if at == len(script) {
			return statements
		}
		start, isEmpty = at+1, true
	}
}

// Cut splits a text after its first semicolon. Unlike [Split], it needs no memory.
func Cut(text, sqlMode string) (first, rest string) {
	l := newLexer(text, sqlMode)
	for {
		if _, at := l.Next(); at == len(text) || text[at] == ';' {
			return text[:l.Position], text[l.Position:]
		}
	}
}

func newLexer(text, sqlMode string) Lexer {
	return Lexer{Text: text, Mode: parseMode(sqlMode), readsDumps: true}
}
