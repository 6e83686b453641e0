package binlog

import (
	"strings"
	"unicode"
)

// Statement is a statement in a binary log.
type Statement struct {
	Transaction Event  // its begin
	Database    string // the default database, or that of the first table whose rows change; "": none
	Text        string
}

// StatementReader finds the statements in the events of binary logs.
type StatementReader struct {
	Found   func(Statement)
	current Statement // its transaction, and a statement whose changes of rows follow
}

// ReadEvent calls found if the event completes a statement.
func (r *StatementReader) ReadEvent(e Event) {
	switch e.kind {
	case GTIDEvent:
		r.current = Statement{Transaction: e}
	case annotationEvent:
		r.current.Text = e.text
	case tableEvent, queryEvent: // only a queryEvent has a text of its own
		s := Statement{Transaction: r.current.Transaction, Database: printable(e.database), Text: printable(r.current.Text + e.text)}
		if r.current.Text = ""; s.Text != "" {
			r.Found(s)
		}
	}
}

// printable returns a text in one line, without control characters. Any user can write a statement
// that would otherwise look like other ones in a terminal.
func printable(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	return strings.Join(words, " ")
}

// Normalize returns a text for a search: in lower case, with single spaces and without backquotes.
func Normalize(text string) string {
	return strings.ToLower(strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "`", ""))
}
