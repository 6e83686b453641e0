package dump

import (
	"bytes"
	"fmt"
	"strings"

	"holdfast/internal/base/sqltext"
)

// The first and the last line of a dump that consists of several runs of mariadb-dump.
const (
	FirstLine = "-- Holdfast dump"
	LastLine  = "-- Dump completed"
)

// PositionLine begins the line that says from where a cluster can follow the server of the dump.
const PositionLine = "-- Holdfast position: "

// origin has the signs of the program that has written the file, and of the end that this program writes.
type origin struct {
	isDump    bool   // of mariadb-dump or mysqldump; otherwise an export of another program, or a script
	isMariaDB bool   // of mariadb-dump
	hasHeader bool   // missing with --compact
	position  string // after PositionLine

	openComments  int             // first comments without their last comment
	saved         map[string]bool // the session variables that the file has saved, and not restored yet
	inTransaction bool
}

// isCompact reports whether the dump has neither the settings of its session nor a mark at its end.
func (o origin) isCompact() bool { return o.isDump && !o.hasHeader }

// readComment reads a line between two statements.
func (f *filter) readComment(line []byte) {
	switch {
	case isSandboxLine(line):
		f.isDump, f.isMariaDB = true, true
	case hasPrefix(line, "-- MariaDB dump "), hasPrefix(line, "-- MySQL dump "), string(line) == FirstLine:
		f.isDump, f.hasHeader = true, true
		f.isMariaDB = f.isMariaDB || bytes.Contains(line, []byte("MariaDB"))
		f.openComments++
	case hasPrefix(line, PositionLine):
		f.position = string(line[len(PositionLine):])
	case hasPrefix(line, LastLine):
		f.openComments = max(0, f.openComments-1)
	case f.isDump && (hasPrefix(line, "-- failed on view ") || hasPrefix(line, "-- insufficient privileges to ")):
		f.lose(lostByDump, fmt.Sprintf("%.100q", line[len("-- "):]))
	}
}

// readAssignment notes an assignment of SET that belongs to the start or the end of a dump.
func (o *origin) readAssignment(a sqltext.Tokens) {
	o.isDump = o.isDump || a.Has(0, "@ saved_cs_client")
	for _, name := range []string{"OLD_SQL_MODE", "OLD_CHARACTER_SET_CLIENT"} {
		if at := a.Index("@ " + name); at >= 0 {
			o.saved[name], o.hasHeader = at == 0, true
		}
	}
}

// checkEnd notes a loss if the file is cut between two statements, or if that cannot be ruled out.
func (f *filter) checkEnd(line int) {
	isOpen := f.openComments > 0 || f.inTransaction
	for _, isSaved := range f.saved {
		isOpen = isOpen || isSaved
	}
	if isOpen {
		f.lose(lostEnd, fmt.Sprint(line))
	} else if f.isCompact() {
		f.lose(lostEndMark, "--compact")
	}
}

// firstWords are the words with which a statement of MariaDB can begin.
const firstWords = " ALTER ANALYZE BACKUP BEGIN BINLOG CALL CHANGE CHECK CHECKSUM COMMIT CREATE DEALLOCATE DELETE DESC DESCRIBE DO DROP EXECUTE" +
	" EXPLAIN FLUSH GRANT HANDLER IF INSERT INSTALL KILL LOAD LOCK OPTIMIZE PREPARE PURGE RELEASE RENAME REPAIR REPLACE RESET REVOKE ROLLBACK" +
	" SAVEPOINT SELECT SET SHOW START STOP TRUNCATE UNINSTALL UNLOCK UPDATE USE WITH XA "

// checkFirstWords returns an error if a statement cannot be SQL. It shows only the start, because the rest
// can have a password.
func checkFirstWords(s sqltext.Tokens) error {
	switch first := s[0]; {
	case first.Text == "": // only a comment for MySQL
		return nil
	case first.Is("SOURCE"), s.Has(0, `\ .`):
		return fmt.Errorf("the file reads another file with %s; join the files in their order, without such lines", quoteStart(s))
	case s.Has(0, "mysqldump :"), s.Has(0, "mariadb -"):
		return fmt.Errorf("the file has a message of the program that has written it (%s); dump again without 2>&1", quoteStart(s))
	case len(first.Text) > len("DEALLOCATE") || !strings.Contains(firstWords, " "+strings.ToUpper(first.Text)+" ") || s.At(1).Is(",", "|", ":", "="):
		return fmt.Errorf("%s is not the start of an SQL statement; give a file of SQL statements, plain or compressed with gzip, bzip2, xz or zstd", quoteStart(s))
	}
	return nil
}
