package binlog

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"unicode"
)

// Statement is a statement in a binary log.
type Statement struct {
	Transaction Transaction // without its seqno
	Database    string      // the default database, or that of the first table whose rows change; "": none
	Text        string
}

// StatementReader finds the statements in the events of binary logs.
type StatementReader struct {
	Found   func(Statement)
	current Statement // its transaction, and a statement whose changes of rows follow
}

// ReadEvent calls Found if the event completes a statement.
func (r *StatementReader) ReadEvent(e Event) {
	switch e.Kind {
	case GTIDEvent:
		r.current = Statement{Transaction: Transaction{GTID: e.GTID, Time: e.Time, IsDDL: e.isStandalone}}
	case AnnotationEvent:
		r.current.Text = e.Text
	case TableEvent, QueryEvent: // only a QueryEvent has a text of its own
		s := Statement{Transaction: r.current.Transaction, Database: Printable(e.Database), Text: Printable(r.current.Text + e.Text)}
		if r.current.Text = ""; s.Text != "" {
			r.Found(s)
		}
	}
}

// Printable returns a text in one line, without control characters. Any user can write a statement
// that would otherwise look like other ones in a terminal.
func Printable(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	return strings.Join(words, " ")
}

// Normalize returns a text for a search: in lower case, with single spaces and without backquotes.
func Normalize(text string) string {
	return strings.ToLower(strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "`", ""))
}

var ( //nolint:gochecknoglobals // constants
	// statementHead matches the keywords and names with which a statement begins. A value cannot be among them.
	statementHead = regexp.MustCompile("^(?:[ .,]|`[^`]*`|[\\pL_$][\\pL\\d_$]*)*")
	// firstValue matches an error of the server from its first text or number on.
	firstValue = regexp.MustCompile(`(?: -?\d|['"]).*`)
	// errorWithNames matches the errors that quote only names: of databases, tables, columns, keys, routines and engines.
	errorWithNames = regexp.MustCompile(`^ERROR (1007|1008|1049|1050|1051|1054|1060|1061|1091|1146|1286|1304|1305|1524|4091|4161): `)
)

// withoutValues returns the begin of a statement, up to the first thing that is no keyword and no name.
func withoutValues(statement string) string {
	statement = Printable(comment.ReplaceAllString(statement, " "))
	head := statementHead.FindString(statement)
	if head == statement {
		return head
	}
	return strings.TrimSpace(head) + " ..."
}

// Shorten returns a text with at most this many characters, and a mark if it had more.
func Shorten(text string, limit int) string {
	if characters := []rune(text[:min(len(text), 4*limit+1)]); len(characters) > limit {
		return string(characters[:limit]) + " ..."
	}
	return text
}

// DescribeTransaction returns the GTID, the time and the statements of the transaction at an offset. Every user
// can read the description in the status file, so it has no value.
func DescribeTransaction(ctx context.Context, path string, offset int64, keys ...[]byte) (Transaction, string, error) {
	const limit = 300
	var texts []string
	reader := StatementReader{}
	reader.Found = func(s Statement) {
		if text := withoutValues(s.Text); len(texts) < limit && text != "COMMIT" {
			texts = append(texts, Shorten(text, limit))
		}
	}
	err := ReadEvents(ctx, path, func(e Event) bool {
		if e.Kind == GTIDEvent {
			if e.offset > offset {
				return false
			}
			texts = nil
		}
		reader.ReadEvent(e)
		return true
	}, keys...)
	return reader.current.Transaction, cmp.Or(Shorten(strings.Join(texts, "; "), limit), "a change of rows"), err
}

// DescribeRefusal returns the error with which a server has refused a transaction, "ERROR CODE: TEXT", up to the first
// thing that can be a value.
func DescribeRefusal(message string) string {
	message = Printable(message)
	if code, text, _ := strings.Cut(message, ":"); !errorWithNames.MatchString(message) {
		message = code + ":" + firstValue.ReplaceAllString(text, " ...")
	}
	return Shorten(Printable(message), 300)
}

// FindDefinitions returns the DDL before an offset of a file that can have a seqno, as it was written. last is the highest
// seqno that can be before the offset. The log has no seqno for DDL, and lacks what has failed, so there can be several.
func FindDefinitions(ctx context.Context, path string, offset, seqno, last int64, keys ...[]byte) (found []Statement, err error) {
	var current Transaction
	err = ReadEvents(ctx, path, func(e Event) bool {
		switch {
		case e.offset >= offset:
			return false
		case e.Kind == GTIDEvent:
			current = Transaction{GTID: e.GTID, Time: e.Time, IsDDL: e.isStandalone}
		case e.Kind == QueryEvent && current.IsDDL:
			found = append(found, Statement{Transaction: current, Database: e.Database, Text: e.Text})
		case e.Kind == XIDEvent && e.xid <= seqno:
			found = nil
		case e.Kind == XIDEvent:
			last = e.xid - 1
			return false
		}
		return true
	}, keys...)
	return found[max(0, len(found)-1-int(max(0, last-seqno))):], err
}

// DescribeStatement returns the begin of a statement for a message. It has no value, and so no password.
func DescribeStatement(statement string) string {
	return Shorten(withoutValues(definer.ReplaceAllString(statement, " ")), 200)
}

// definer matches the clauses that the server adds before the name of a view or a trigger.
var definer = regexp.MustCompile(`(?i) (ALGORITHM|DEFINER) ?= ?\S+`)
