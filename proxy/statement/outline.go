package statement

import "strings"

// Outline returns the beginning of the first statement for a log: without its comments, and with a question mark for each value.
func Outline(sql []byte, mode Mode) string {
	const longest = 200
	l := newLexer(sql, mode)
	var outline strings.Builder
	for last := 0; !l.isDone() && outline.Len() < longest; {
		t := l.next()
		if l.IsUnsure || t.typ == end { // the rest may be a value
			break
		}
		if t.start > last && outline.Len() > 0 {
			outline.WriteByte(' ')
		}
		last = t.end
		switch source := sql[t.start:min(t.end, t.start+maxName)]; {
		case t.typ == text, source[0] == '"', t.typ == word && isDigit(source[0]):
			outline.WriteByte('?')
		default:
			outline.Write(source)
		}
	}
	return outline.String()
}
