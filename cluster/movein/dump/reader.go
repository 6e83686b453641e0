package dump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"holdfast/internal/base/sqltext"
)

const (
	// maxStatement is the largest packet that MariaDB accepts.
	maxStatement = 1 << 30
	// lookahead is longer than each delimiter and each mark of a comment.
	lookahead = 32
	// headSize is the number of bytes that have the keywords and the first name of a statement.
	headSize = 4096
)

// dumpAgain is the remedy for an incomplete dump.
const dumpAgain = "make or copy the dump again, and check the exit status of the program that writes it"

// errCut is the error for a file that ends within a statement.
var errCut = errors.New("the dump ends within a statement")

// The commands of the client that need no delimiter.
var (
	delimiterCommand = regexp.MustCompile(`^(?i)delimiter[ \t]+['"]?([^\s'"]{1,15})`)
	useCommand       = regexp.MustCompile("^(?i)use[ \t]+(`[^`]+`|\\w+)$")
)

// reader splits a dump into statements. It keeps one statement in memory.
type reader struct {
	in        *bufio.Reader
	limit     int               // of the size of a statement
	onComment func(line []byte) // gets the lines between statements that begin with a comment
	delimiter string
	sqlMode   string // decides what a backslash in quotes means

	text  text // the statement, without its delimiter
	start int  // its first line

	line         int
	buffer, rest []byte // a line or a part of a long one, and the bytes that are not scanned yet
	isMidLine    bool   // the line goes on after rest
	hasCRLF      bool   // the first line ends as on Windows
	closer       byte   // ends the open quote or comment: the quote, '*' for "*/", a newline, or 0
	isChecked    bool   // the first words of the statement are SQL
	isCompound   bool   // the statement has a body with semicolons
}

// next reads the next statement, or returns io.EOF. It never returns a part of a statement: an INSERT that
// is cut after a row would be valid.
func (r *reader) next() error {
	r.text.clear()
	for r.isChecked, r.isCompound = false, false; ; {
		isComplete := r.scan()
		if err := r.checkText(isComplete); err != nil || isComplete {
			return err
		}
		isLineStart := !r.isMidLine
		err := r.fill()
		if errors.Is(err, io.EOF) && (r.text.size > 0 || r.closer == '*') {
			if err := r.checkText(true); err != nil {
				return err
			}
			return errCut
		}
		if err != nil {
			return err
		}
		if isLineStart && r.text.size == 0 && r.closer == 0 && r.readCommand() {
			return nil
		}
	}
}

// checkText returns an error as soon as the statement is too long, or its first words are not SQL.
func (r *reader) checkText(isComplete bool) error {
	switch {
	case r.text.size > maxStatement:
		return fmt.Errorf("line %d: the statement is longer than 1 GiB, the limit of MariaDB; dump with fewer rows in each INSERT", r.start)
	case r.text.size > r.limit:
		return fmt.Errorf("line %d: the statement is longer than the %d bytes that the server accepts; "+
			"raise max_allowed_packet on every node, or dump with fewer rows in each INSERT", r.start, r.limit)
	case r.isChecked || r.text.size == 0:
		return nil
	}
	s := sqltext.SplitHead(r.text.head(headSize), r.sqlMode, 2)
	if r.isChecked = isComplete || len(s) > 2 || r.text.size >= headSize; !r.isChecked {
		return nil
	}
	if err := checkFirstWords(s); err != nil {
		return fmt.Errorf("line %d: %w", r.start, err)
	}
	return nil
}

// fill appends the next line, or the next part of a long line, to r.rest.
func (r *reader) fill() error {
	part, err := r.in.ReadSlice('\n')
	isLong := errors.Is(err, bufio.ErrBufferFull)
	switch {
	case errors.Is(err, io.EOF) && len(part)+len(r.rest) == 0:
		return io.EOF
	case err != nil && !isLong && !errors.Is(err, io.EOF):
		return fmt.Errorf("line %d: read the dump: %w; %s", r.line+1, err, dumpAgain)
	}
	r.buffer = append(append(r.buffer[:0], r.rest...), part...)
	if !r.isMidLine {
		r.line++
	}
	if r.line == 1 && !bytes.HasSuffix(part, []byte("\n")) && bytes.Contains(part[:max(0, len(part)-1)], []byte(";\r")) {
		// The first comment would hide the rest of the file.
		return errors.New(`the lines of the file end with a carriage return alone; run: tr '\r' '\n' <FILE | holdfast-cluster import -`)
	}
	// The client mariadb removes these carriage returns, also in texts. In other files they are data.
	if line, isCRLF := bytes.CutSuffix(r.buffer, []byte("\r\n")); isCRLF && (r.hasCRLF || r.line == 1) {
		r.buffer, r.hasCRLF = append(line, '\n'), true
	}
	r.rest, r.isMidLine = r.buffer, isLong
	return nil
}

// readCommand reads a line between two statements, and reports whether the line is a whole statement.
func (r *reader) readCommand() bool {
	r.start = r.line
	r.rest = bytes.TrimPrefix(r.rest, []byte("\ufeff")) // of files that were joined
	line := bytes.TrimSpace(r.rest)
	if hasPrefix(line, "--") || hasPrefix(line, "/*") {
		r.onComment(line)
	} else if match := delimiterCommand.FindSubmatch(line); match != nil {
		r.delimiter, r.rest, r.closer = string(match[1]), []byte("\n"), '\n'
		if r.isMidLine {
			r.rest = nil
		}
	} else if useCommand.Match(line) {
		r.text.append(line)
		r.rest = nil
		return true
	}
	return false
}

// scan moves r.rest into the statement, and reports whether it has found the end of the statement. It drops
// the blanks and comments before a statement.
func (r *reader) scan() bool {
	end := len(r.rest)
	if r.isMidLine {
		end -= lookahead
	}
	copied, at, isEmpty := 0, 0, r.text.size == 0
	for at < end {
		length, isCode := 1, false
		switch rest := r.rest[at:]; {
		case r.closer != 0:
			length = r.scanEnclosed(rest, end-at)
		case rest[0] == r.delimiter[0] && hasPrefix(rest, r.delimiter), rest[0] == ';':
			r.text.append(r.rest[copied:at])
			if copied = at; hasPrefix(rest, r.delimiter) {
				length = len(r.delimiter)
			} else if r.hasBody() {
				break
			}
			if !isEmpty {
				r.rest = rest[length:]
				return true
			}
		case rest[0] == '#', hasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' ' || isEmpty):
			r.closer = '\n'
		case rest[0] == '/' && opensComment(rest):
			length, r.closer = 2, '*'
		case rest[0] == '\'', rest[0] == '"', rest[0] == '`':
			r.closer, isCode = rest[0], true
		default:
			isCode = isEmpty && strings.IndexByte(sqltext.Blanks, rest[0]) < 0
		}
		if at += length; isEmpty && isCode {
			isEmpty, r.start = false, r.line
		} else if isEmpty {
			copied = at
		}
	}
	r.text.append(r.rest[copied:at])
	r.rest = r.rest[at:]
	return false
}

// hasBody reports whether a semicolon belongs to the statement. With another delimiter, the client sends
// several statements at once, and the server splits them; the filter must see each of them.
func (r *reader) hasBody() bool {
	if !r.isCompound {
		s := sqltext.SplitHead(r.text.head(headSize), r.sqlMode, headLength)
		r.isCompound = s.StartsWith("IF", "BEGIN NOT ATOMIC") ||
			s.StartsWith("CREATE", "ALTER") && s.At(kindIndex(s)).Is("PROCEDURE", "FUNCTION", "TRIGGER", "EVENT", "PACKAGE")
	}
	return r.isCompound
}

// scanEnclosed returns the length of the rest of a quoted text or a comment. It looks for the end only
// before limit.
func (r *reader) scanEnclosed(rest []byte, limit int) int {
	closer := r.closer
	for i := 0; i < limit; i++ {
		switch c := rest[i]; {
		case c == '*' && closer == '*':
			if hasPrefix(rest[i:], "*/") {
				r.closer = 0
				return i + 2
			}
		case c == closer:
			r.closer = 0
			return i + 1
		case c == '\\' && (closer == '\'' || closer == '"') && sqltext.HasEscapes(closer, r.sqlMode):
			if i++; i >= limit {
				return min(i+1, len(rest))
			}
		}
	}
	return limit
}

// opensComment reports whether a comment begins that has no code. The sandbox line of a dump is such
// a comment: it has a version that no server reaches, and no delimiter.
func opensComment(text []byte) bool {
	if hasPrefix(text, "/*!") || hasPrefix(text, "/*M!") {
		return isSandboxLine(text)
	}
	return hasPrefix(text, "/*")
}

// isSandboxLine reports whether a text begins as the first line of mariadb-dump does.
func isSandboxLine(text []byte) bool {
	return hasPrefix(text, "/*!999999") || hasPrefix(text, "/*M!999999")
}

// hasPrefix is bytes.HasPrefix for a string.
func hasPrefix(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && string(text[:len(prefix)]) == prefix
}
