package sqltext

import "strings"

// Mode is the part of an sql_mode that changes what quotes mean.
type Mode struct{ NoBackslashEscapes, ANSIQuotes, Brackets bool }

func parseMode(sqlMode string) Mode {
	return Mode{strings.Contains(sqlMode, "NO_BACKSLASH_ESCAPES"), strings.Contains(sqlMode, "ANSI"), strings.Contains(sqlMode, "MSSQL")}
}

// quotesName reports whether a character begins a name in quotes.
func (m Mode) quotesName(c byte) bool {
	return c == '`' || c == '"' && m.ANSIQuotes || c == '[' && m.Brackets
}

func (m Mode) hasEscapes(quote byte) bool { return !m.NoBackslashEscapes && !m.quotesName(quote) }

// HasEscapes reports whether a backslash within these quotes protects the next character.
func HasEscapes(quote byte, sqlMode string) bool { return parseMode(sqlMode).hasEscapes(quote) }

// Lexer finds the tokens of a text, and allocates nothing. A copy can read ahead. The character set must have no ASCII bytes
// within other characters.
type Lexer struct {
	Text      string
	Position  int // the end of the last token
	Mode      Mode
	InComment bool // in a comment that the server executes
	IsUnsure  bool // the server may see other tokens

	// readsDumps skips two comments that dumps have: the one for the version 999999, and one for MySQL within another one.
	// A caller that stops at IsUnsure does not need that.
	readsDumps bool
}

// Next returns the kind and the start of the next token, which ends at Position. It is empty at the end of the text.
// No token is a Variable.
func (l *Lexer) Next() (kind Kind, start int) {
	l.skipBlanks()
	start = l.Position
	switch c := l.At(0); {
	case IsWordByte(c):
		l.SkipWord()
		return Word, start
	case l.Mode.quotesName(c):
		l.skipQuoted(c)
		return QuotedName, start
	case c == '\'', c == '"':
		l.skipQuoted(c)
		return Literal, start
	}
	l.Position = min(start+1, len(l.Text))
	return Symbol, start
}

// At returns a byte after the position, or zero after the end.
func (l *Lexer) At(offset int) byte {
	if i := l.Position + offset; i < len(l.Text) {
		return l.Text[i]
	}
	return 0
}

// SkipWord moves the position past the bytes of a name without quotes.
func (l *Lexer) SkipWord() {
	end := l.Position
	for end < len(l.Text) && IsWordByte(l.Text[end]) {
		end++
	}
	l.Position = end
}

func (l *Lexer) skipQuoted(quote byte) {
	text, closing, hasEscapes := l.Text, closingQuote(quote), l.Mode.hasEscapes(quote)
	for i := l.Position + 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && hasEscapes, c == closing && i+1 < len(text) && text[i+1] == closing:
			i++
		case c == closing:
			l.Position = i + 1
			return
		}
	}
	l.Position = len(text) // the server refuses the statement
}

func (l *Lexer) skipBlanks() {
	for {
		switch c := l.At(0); {
		case c == ' ' || '\t' <= c && c <= '\r':
			l.Position++
		case c == '#', c == '-' && l.At(1) == '-' && (l.At(2) <= ' ' || l.At(2) == 0x7f):
			l.skipPast("\n")
		case c == '/' && l.At(1) == '*':
			l.Position += 2
			l.beginComment()
		case c == '*' && l.At(1) == '/' && l.InComment:
			l.Position += 2
			l.InComment = false
		default:
			return
		}
	}
}

// skipPast moves the position past the next mark, or to the end. It reports whether there was a mark.
func (l *Lexer) skipPast(mark string) bool {
	_, rest, isFound := strings.Cut(l.Text[l.Position:], mark)
	l.Position = len(l.Text) - len(rest)
	return isFound
}

// beginComment skips a comment, or only its version if a server can execute it. MariaDB ignores those for MySQL 5.7 and later.
func (l *Lexer) beginComment() {
	const firstSkipped, oldestServer, noServer = 50700, 101100, 999999
	l.IsUnsure = l.IsUnsure || l.InComment
	isForMariaDB := l.At(0) == 'M' && l.At(1) == '!'
	if isForMariaDB {
		l.Position++
	}
	if l.At(0) != '!' {
		isClosed := l.skipPast("*/")
		l.IsUnsure = l.IsUnsure || !isClosed
		return
	}
	version, digits := 0, 0
	for l.Position++; '0' <= l.At(0) && l.At(0) <= '9' && digits < 7; l.Position++ {
		version, digits = version*10+int(l.At(0)-'0'), digits+1
	}
	if start := l.Position; digits == 5 && version >= firstSkipped && !isForMariaDB || version == noServer && l.readsDumps {
		l.skipPast("*/")
		l.InComment, l.IsUnsure = l.InComment && l.readsDumps, l.IsUnsure || strings.Contains(l.Text[start:l.Position], "/*")
		return
	}
	isExecuted := digits == 0 || digits == 5 && version < firstSkipped || digits == 6 && version >= 100000 && version <= oldestServer
	l.InComment, l.IsUnsure = true, l.IsUnsure || !isExecuted
}

// closingQuote returns the character that ends what a quote begins.
func closingQuote(quote byte) byte {
	if quote == '[' {
		return ']'
	}
	return quote
}

// IsWordByte reports whether a name without quotes can have this byte.
func IsWordByte(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || c == '_' || c == '$' || c >= 0x80
}
