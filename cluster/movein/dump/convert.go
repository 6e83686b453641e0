package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// Target describes the cluster that gets the dump. The zero value is a new cluster of the oldest release.
type Target struct {
	Database string // for a dump that names no database
	Replace  bool   // the dump may overwrite Objects and Accounts

	IsKnown    bool              // the following fields are those of a server
	Databases  map[string]string // with their collations
	Objects    map[Object]string // with the word for them in DROP
	Accounts   map[string]bool   // user@host, and the names of roles
	Collations map[string]bool
	Plugins    map[string]bool // and loadable functions and servers, in lower case

	Importer           string // user@host of the session
	SQLMode            string
	Collation          string // of a new database
	MaxPacket          int    // max_allowed_packet
	LastTimestamp      string // ends the current version of a row
	HasTimeZones       bool
	AllowsOtherEngines bool // wsrep_mode lacks STRICT_REPLICATION
	FoldsNames         bool // lower_case_table_names
	ResolvesNames      bool
	ChecksFunctions    bool // a function must declare that it is safe for the binary log
}

// Plan is what Check has learned from the whole file.
type Plan struct {
	Report
	HasWrites   bool
	Position    string // after [PositionLine]; "" if the cluster cannot follow
	prelude     string
	isDump      bool
	enumColumns map[string]bool
}

// Check reads a dump, and writes a trial for "mariadb --force". IsRefusal judges its errors. After an error,
// the report describes the part before the error.
func Check(in io.Reader, trial io.Writer, target Target) (Plan, error) {
	f := newFilter(target)
	out := newOutput(trial, "USE mysql; SET sql_mode = DEFAULT;")
	err := f.read(in, func(r *reader, c converted) error {
		for _, s := range f.trial(c, &r.text) {
			if err := out.write(r, s, r.text.size); err != nil {
				return err
			}
		}
		return nil
	})
	f.finishReport()
	if err == nil && f.writes == 0 && len(f.report.Losses) == 0 {
		err = errors.New("the dump has no database and no account to import; check the options and the exit status of the program that has written it")
	}
	return Plan{f.report, f.writes > 0, f.position, f.prelude(), f.isDump, f.enumColumns}, cmp.Or(err, out.Flush())
}

// Convert reads the dump of a plan again, and writes the input for the client mariadb.
func Convert(in io.Reader, client io.Writer, target Target, plan Plan) error {
	f, out := newFilter(target), newOutput(client, plan.prelude)
	err := f.read(in, func(r *reader, c converted) error {
		for _, s := range c.before {
			if err := out.write(r, s, r.text.size); err != nil {
				return err
			}
		}
		switch {
		case changesRows(c.tokens):
			return out.write(r, countByOne, 0)
		case c.tokens.StartsWith("CALL"), c.tokens.StartsWith("CREATE TABLE") && c.tokens.Index("SELECT") >= 0:
			return out.write(r, countByOne+c.tokens.String(), r.text.size)
		}
		return out.write(r, c.tokens.String(), r.text.size)
	})
	if err == nil {
		for _, s := range f.epilogue() {
			out.print(s + out.delimiter)
		}
	}
	return cmp.Or(err, out.Flush())
}

// prelude returns the statements before those of the file.
func (f *filter) prelude() string {
	var text strings.Builder
	if len(f.overwritten)+len(f.overwrittenTriggers) > 0 { // all at once, because old foreign keys would not fit the new tables
		text.WriteString("SET foreign_key_checks = 0;")
		for _, o := range slices.Concat(f.overwrittenTriggers, f.overwritten) {
			fmt.Fprintf(&text, "DROP %s IF EXISTS %s.%s;", f.target.Objects[o], sqltext.QuoteName(o.Database), sqltext.QuoteName(o.Name))
		}
	}
	if f.isCompact() { // what the missing header would set
		return text.String() + "SET foreign_key_checks = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00';"
	}
	return text.String() + "SET foreign_key_checks = 1, sql_mode = DEFAULT, time_zone = DEFAULT;"
}

// read calls pass with each statement that the filter passes.
func (f *filter) read(in io.Reader, pass func(*reader, converted) error) error {
	r := &reader{in: bufio.NewReaderSize(in, partSize), delimiter: ";", limit: maxStatement, onComment: f.readComment}
	if f.target.MaxPacket > 0 {
		r.limit = f.target.MaxPacket - len(countByOne) - 2 // a packet also has the byte of its command
	}
	for {
		r.sqlMode = f.sqlMode
		switch err := r.next(); {
		case errors.Is(err, io.EOF):
			f.checkEnd(r.line)
			return nil
		case errors.Is(err, errCut):
			f.lose(lostStatement, fmt.Sprint(r.start))
			return nil
		case err != nil:
			return err
		}
		c, err := f.convert(&r.text)
		if err == nil && c.tokens != nil {
			err = pass(r, c)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", r.start, err)
		}
	}
}

// output writes statements for the client. Each statement stays on its line, so the line in an error of
// the client is that of the dump.
type output struct {
	*bufio.Writer
	line      int
	delimiter string
	isMidLine bool
}

// newOutput returns an output that begins with some statements.
func newOutput(w io.Writer, prelude string) *output {
	o := &output{Writer: bufio.NewWriterSize(w, partSize), line: 1, delimiter: ";", isMidLine: prelude != ""}
	o.print(prelude)
	return o
}

// print writes a text. The writer returns its first error again with each later write.
func (o *output) print(text string) {
	_, _ = o.WriteString(text)
	o.line += strings.Count(text, "\n")
}

// write writes a statement that consists of head, and of the reader's text after an offset.
func (o *output) write(r *reader, head string, offset int) error {
	if o.delimiter != r.delimiter {
		if o.delimiter = r.delimiter; o.isMidLine {
			o.print("\n")
		}
		o.print("DELIMITER " + o.delimiter + "\n")
	}
	for o.line < r.start {
		o.print("\n")
	}
	o.print(head)
	for part := range r.text.from(offset) {
		_, _ = o.Write(part)
		o.line += bytes.Count(part, []byte("\n"))
	}
	o.isMidLine = true
	if _, err := o.WriteString(o.delimiter); err != nil {
		return fmt.Errorf("send the statement: %w", err)
	}
	return nil
}
