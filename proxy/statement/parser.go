package statement

import (
	"slices"
	"strings"
)

const (
	// maxName is the length of the longest name of ASCII characters.
	maxName = 64
	// maxItems limits the effects and the calls of a statement. One with more is Unknown.
	maxItems = 256
)

// parser reads one token ahead, and notes what a token means in any place.
type parser struct {
	lexer
	Statement
	token      token
	isInSet    bool // := is the = of a SET
	isQuiet    bool // the tokens are not executed now
	isField    bool // the token is a dot after a name, or the name after that dot
	parameters int
	callCount  int // of functions that are not native
	buffer     [maxName]byte
	stored     int // the length of the name in buffer, which is in upper case
	length     int // the same if the token can be a keyword, and otherwise 0
}

func (p *parser) advance() {
	last, isAfterName, isAfterDot := p.token, p.isName(), p.isField && p.isSymbol('.')
	p.token, p.length = p.next(), 0
	wasField := p.isField
	p.isField = false
	switch t := p.token; {
	case t.typ == word:
		if p.store(p.sql[t.start:t.end]); !isAfterDot {
			p.length = p.stored
		}
		p.isField = isAfterDot
	case t.typ == quotedName: // the server also finds a native function by its quoted name
		p.store(p.sql[t.start+1 : max(t.start+1, t.end-1)])
		p.isField = isAfterDot
	case p.isSymbol('.'):
		p.isField = isAfterName
	case p.isQuiet:
	case p.isSymbol('?'):
		p.parameters++
	case p.isSymbol('(') && isAfterName:
		p.noteCall(wasField)
	case t.typ == systemVariable:
		p.noteSystemVariable()
	case t.typ == assign && !p.isInSet:
		p.acquireVariable(last)
	}
}

// store keeps a name in upper case. One that the server may spell in another way becomes empty.
func (p *parser) store(name []byte) {
	p.stored = 0
	if len(name) > len(p.buffer) {
		return
	}
	for i, c := range name {
		switch {
		case c >= 0x80, c == '`', c == '"':
			return
		case 'a' <= c && c <= 'z':
			c -= 'a' - 'A'
		}
		p.buffer[i] = c
	}
	p.stored = len(name)
}

// noteCall is at the parenthesis after a name. Only there does a name mean a function.
func (p *parser) noteCall(hasDatabase bool) {
	name := p.buffer[:p.stored]
	if hasDatabase || !natives[string(name)] {
		p.callCount++
		p.addCall()
		return
	}
	switch string(name) {
	case "GET_LOCK":
		p.Traits |= UsesNamedLocks
		p.acquire(NamedLock, p.peekLockName())
	case "RELEASE_LOCK", "RELEASE_ALL_LOCKS":
		p.Traits |= UsesNamedLocks
	case "ROW_COUNT":
		p.Traits |= ReadsRowCount
	case "FOUND_ROWS":
		p.Traits |= ReadsFoundRows
	case "LASTVAL":
		p.Traits |= ReadsSequence
	case "CONNECTION_ID":
		p.Traits |= ReadsConnectionID
	case "LAST_INSERT_ID":
		if l := p.lexer; p.source(l.next()) != ")" {
			p.Traits |= SetsInsertID
		}
	}
}

// addCall adds the last name to the calls.
func (p *parser) addCall() {
	switch name := p.buffer[:p.stored]; {
	case slices.ContainsFunc(p.Calls, func(call string) bool { return call == string(name) }):
	case len(p.Calls) < maxItems:
		p.Calls = append(p.Calls, string(name))
	default:
		p.Traits |= Unknown
	}
}

func (p *parser) noteSystemVariable() {
	l := p.lexer
	name := l.next()
	if dot := l.next(); dot.end == dot.start+1 && p.sql[dot.start] == '.' {
		if strings.EqualFold(p.source(name), "GLOBAL") {
			return
		}
		name = l.next()
	}
	switch strings.ToLower(strings.Trim(p.source(name), "`")) {
	case "warning_count", "error_count":
		p.Traits |= ReadsWarnings
	case "session_track_system_variables":
		p.Traits |= ReadsTracking
	}
}

// peekLockName returns the first argument of a function if it has the same value at any later time, and otherwise "".
func (p *parser) peekLockName() string {
	const longest = 512
	l := p.lexer
	var name strings.Builder
	for depth := 0; name.Len() < longest; {
		t := l.next()
		source := p.source(t)
		switch {
		case depth == 0 && source == ",":
			return name.String()
		case source == "(":
			depth++
		case source == ")":
			depth--
		case source == Parameter && name.Len() == 0 && p.parameters == 0 && p.source(l.next()) == ",":
			return Parameter
		case t.typ == text && !hasByteThatDependsOnSettings(p.sql[t.start:t.end]):
			source = "'" + strings.ReplaceAll(unquote(source), "'", "''") + "'"
		case source == ",", t.typ == word && strings.Trim(source, "0123456789") == "":
		case !slices.Contains([]string{"CONCAT", "CONCAT_WS", "MD5", "SHA1", "SHA2"}, strings.ToUpper(source)):
			return ""
		default: // without a parenthesis, it is a column
			if after := l; p.source(after.next()) != "(" {
				return ""
			}
		}
		if name.WriteString(source); t.typ == text {
			name.WriteByte(' ')
		}
	}
	return ""
}

// unquote returns the content of a name, or of a string without a backslash.
func unquote(source string) string {
	if len(source) < 2 || !strings.Contains("`'\"", source[:1]) {
		return source
	}
	quote := source[:1]
	return strings.ReplaceAll(source[1:len(source)-1], quote+quote, quote)
}

func (p *parser) addEffect(e Effect) {
	switch {
	case len(p.Effects) >= maxItems:
		p.Traits |= Unknown
	case len(p.Effects) == 0 || p.Effects[len(p.Effects)-1] != e:
		p.Effects = append(p.Effects, e)
	}
}

func (p *parser) acquire(class Class, name string) {
	p.addEffect(Effect{Class: class, Name: name})
}

func (p *parser) release(class Class, name string) {
	p.addEffect(Effect{Class: class, Name: name, Releases: true})
}

// variableName returns "" for a name that can be spelled in several ways.
func (p *parser) variableName(t token) string {
	if t.typ != userVariable || t.end == t.start+1 || hasByteThatDependsOnSettings(p.sql[t.start:t.end]) {
		return ""
	}
	return strings.ToLower(p.source(t))
}

func (p *parser) acquireVariable(t token) { p.acquire(UserVariable, p.variableName(t)) }

func (p *parser) source(t token) string { return string(p.sql[t.start:t.end]) }

// is reports whether the token is this keyword.
func (p *parser) is(keyword string) bool { return string(p.buffer[:p.length]) == keyword }

func (p *parser) isAny(keywords ...string) bool { return slices.ContainsFunc(keywords, p.is) }

func (p *parser) isSymbol(c byte) bool { return p.token.typ == symbol && p.sql[p.token.start] == c }

// isName is false for a number.
func (p *parser) isName() bool {
	t := p.token
	return t.typ == quotedName || t.typ == word && slices.ContainsFunc(p.sql[t.start:t.end], func(c byte) bool { return !isDigit(c) })
}

// accept advances if the token is one of these keywords.
func (p *parser) accept(keywords ...string) bool {
	if !p.isAny(keywords...) {
		return false
	}
	p.advance()
	return true
}

func (p *parser) acceptSymbol(c byte) bool {
	if !p.isSymbol(c) {
		return false
	}
	p.advance()
	return true
}

// skipAll advances while the token is one of these keywords.
func (p *parser) skipAll(keywords ...string) {
	for p.isAny(keywords...) {
		p.advance()
	}
}

func (p *parser) skipRest() {
	for p.token.typ != end {
		p.advance()
	}
	p.isInSet, p.isQuiet = false, false
}

// parseTable reads the name of a table or a procedure, with or without its database. Unless the parser is quiet, it is a call.
func (p *parser) parseTable() (t Table, ok bool) {
	wasQuiet := p.isQuiet
	p.isQuiet = true
	for ok = p.isName(); ok; ok = p.isName() {
		t = Table{Database: t.Name, Name: unquote(p.source(p.token))}
		if !wasQuiet && !p.isBefore(".") {
			p.addCall()
		}
		if p.advance(); !p.isSymbol('.') {
			break
		}
		p.advance()
	}
	p.isQuiet = wasQuiet
	return t, ok
}

func (p *parser) unknown() Kind {
	p.Traits |= Unknown
	return Once
}

// complete returns kind if the statement ends here.
func (p *parser) complete(kind Kind) Kind {
	if p.token.typ != end {
		return p.unknown()
	}
	return kind
}

// natives are reserved words and functions of the server, which no stored function can hide. The list need not be complete:
// any other name before a parenthesis counts as a routine until the server shows that it is none.
//
//nolint:gochecknoglobals // a constant list, which each call reads
var natives = func() map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(`
		ALL AND AS BETWEEN BY CASE DISTINCT DIV ELSE EXCEPT EXISTS FROM HAVING IN INDEX INTERSECT INTERVAL JOIN KEY LIKE NOT ON OR OVER
		PARTITION RETURNING SELECT THEN UNION USING VALUE VALUES WHEN WHERE XOR DO
		ABS AVG BINARY CAST CEIL CEILING CHAR CHAR_LENGTH COALESCE CONCAT CONCAT_WS CONNECTION_ID CONVERT CONVERT_TZ COUNT CURDATE
		CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP CURRENT_USER CURTIME DATABASE DATE DATEDIFF DATE_ADD DATE_FORMAT DATE_SUB DECIMAL ELT
		EXTRACT FIELD FIND_IN_SET FLOOR FOUND_ROWS FROM_UNIXTIME GET_LOCK GREATEST GROUP_CONCAT HEX IF IFNULL INSTR ISNULL IS_FREE_LOCK
		IS_USED_LOCK JSON_CONTAINS JSON_EXTRACT JSON_UNQUOTE JSON_VALUE LASTVAL LAST_INSERT_ID LCASE LEAST LEFT LENGTH LOCATE LOWER LTRIM
		MAX MD5 MIN MOD NOW NULLIF RAND REGEXP_REPLACE RELEASE_ALL_LOCKS RELEASE_LOCK REPEAT REPLACE RIGHT ROUND ROW_COUNT RTRIM SHA1 SHA2
		SLEEP SUBSTR SUBSTRING SUBSTRING_INDEX SUM SYSDATE TIMESTAMPADD TIMESTAMPDIFF TRIM UCASE UNHEX UNIX_TIMESTAMP UPPER USER
		UTC_TIMESTAMP UUID VERSION`) {
		set[name] = true
	}
	return set
}()
