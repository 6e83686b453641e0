package statement

import "bytes"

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

// lexer splits SQL into tokens. The character set must have no ASCII bytes within other characters.
type lexer struct {
	sql       []byte
	mode      Mode
	position  int
	inComment bool // in a comment that the server executes
	isUnsure  bool // the server may see other tokens
}

func isWordByte(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || isDigit(c) || c == '_' || c == '$' || c >= 0x80
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// at returns a byte after the position, or zero after the end.
func (l *lexer) at(offset int) byte {
	if i := l.position + offset; i < len(l.sql) {
		return l.sql[i]
	}
	return 0
}

func (l *lexer) isDone() bool { return l.position >= len(l.sql) }

func (l *lexer) next() token {
	l.skipSpace()
	t := token{typ: symbol, start: l.position}
	switch c := l.at(0); {
	case l.isDone():
		t.typ = end
	case isWordByte(c):
		t.typ = word
		for isWordByte(l.at(0)) {
			l.position++
		}
	case c == '`':
		t.typ = quotedName
		l.skipQuoted()
	case c == '\'' || c == '"':
		if t.typ = text; c == '"' && l.mode.ANSIQuotes {
			t.typ = quotedName
		}
		l.skipQuoted()
	case c == '@' && l.at(1) == '@':
		t.typ = systemVariable
		l.position += 2
	case c == '@':
		t.typ = userVariable
		for l.position++; isWordByte(l.at(0)) || l.at(0) == '.'; {
			l.position++
		}
	case c == ':' && l.at(1) == '=':
		t.typ = assign
		l.position += 2
	default:
		if c == ';' {
			t.typ = end
		}
		l.isUnsure = l.isUnsure || c == '[' || c == 0 // sql_mode=MSSQL quotes names with brackets
		l.position++
	}
	t.end = l.position
	return t
}

func (l *lexer) skipQuoted() {
	quote := l.at(0)
	hasEscapes := !l.mode.NoBackslashEscapes && (quote == '\'' || quote == '"' && !l.mode.ANSIQuotes)
	for l.position++; !l.isDone(); l.position++ {
		switch c := l.sql[l.position]; {
		case c == '\\' && hasEscapes, c == quote && l.at(1) == quote:
			l.position++
		case c == quote:
			l.position++
			return
		}
	}
	l.position = len(l.sql) // the server refuses the statement
}

func (l *lexer) skipSpace() {
	for !l.isDone() {
		switch c := l.at(0); {
		case c == ' ' || '\t' <= c && c <= '\r':
			l.position++
		case c == '#', c == '-' && l.at(1) == '-' && (l.at(2) <= ' ' || l.at(2) == 0x7f):
			l.skipPast("\n")
		case c == '/' && l.at(1) == '*':
			l.position += 2
			l.beginComment()
		case c == '*' && l.at(1) == '/' && l.inComment:
			l.position += 2
			l.inComment = false
		default:
			return
		}
	}
}

func (l *lexer) skipPast(mark string) {
	if i := bytes.Index(l.sql[l.position:], []byte(mark)); i >= 0 {
		l.position += i + len(mark)
	} else {
		l.position = len(l.sql)
	}
}

// beginComment skips a comment, or only its version if every supported server executes it.
func (l *lexer) beginComment() {
	const firstSkipped, oldestServer = 50700, 101100
	l.isUnsure = l.isUnsure || l.inComment
	isForMariaDB := l.at(0) == 'M' && l.at(1) == '!'
	if isForMariaDB {
		l.position++
	}
	if l.at(0) != '!' {
		l.isUnsure = l.isUnsure || !bytes.Contains(l.sql[l.position:], []byte("*/"))
		l.skipPast("*/")
		return
	}
	l.inComment = true
	version, digits := 0, 0
	for l.position++; isDigit(l.at(0)) && digits < 7; l.position++ {
		version, digits = version*10+int(l.at(0)-'0'), digits+1
	}
	if start := l.position; digits == 5 && version >= firstSkipped && !isForMariaDB { // only MySQL executes it
		l.skipPast("*/")
		l.inComment, l.isUnsure = false, l.isUnsure || bytes.Contains(l.sql[start:l.position], []byte("/*"))
		return
	}
	isExecuted := digits == 0 || digits == 5 && version < firstSkipped || digits == 6 && version >= 100000 && version <= oldestServer
	l.isUnsure = l.isUnsure || !isExecuted
}
