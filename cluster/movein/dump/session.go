package dump

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
)

// session is the state of the session that runs the statements.
type session struct {
	database       string // of the last USE
	sqlMode        string
	savedModes     map[string]string // the values of sql_mode in user variables
	hasCharset     bool              // the file has named its character set
	hasTimeZone    bool
	insertsHistory bool // system_versioning_insert_history
	script         ddl.Script
}

// decideSet removes the assignments that would bypass replication or change the server.
func (f *filter) decideSet(s sqltext.Tokens) (verdict, error) {
	assignments, _ := s[1 : len(s)-1].List()
	hasKept, isGlobal, start := false, false, 1
	for _, a := range assignments {
		f.readAssignment(a)
		// GLOBAL also applies to the following assignments without a scope.
		isGlobal = a.StartsWith("GLOBAL", "PERSIST") || isGlobal && !a.StartsWith("SESSION", "LOCAL")
		i := a.Skip(0, "@ @", "SESSION", "LOCAL", ".")
		isUnsafe := isUnsafeVariable(a.At(i)) || isGlobal && !a.StartsWith("@")
		if isUnsafe {
			s.Remove(start, len(a))
		} else if err := f.assign(a[min(i, len(a)):]); err != nil {
			return "", err
		}
		if start > 1 && (!hasKept || isUnsafe) {
			s.Remove(start-1, 1) // the comma
		}
		hasKept, start = hasKept || !isUnsafe, start+len(a)+1
	}
	if !hasKept {
		return skippedReplication, nil
	}
	if s.Index("SELECT") >= 0 {
		f.currentDatabase()
	}
	return passSession, nil
}

// assign follows an assignment that decides how the later statements are read.
func (f *filter) assign(a sqltext.Tokens) error {
	f.script.Assign(a)
	switch value := a.At(a.Skip(1, "SET", ":", "=")).Value(); {
	case a.StartsWith("NAMES", "CHARACTER SET", "CHARSET", "character_set_client"):
		if slices.Contains([]string{"big5", "cp932", "gbk", "sjis"}, strings.ToLower(value)) {
			// The second byte of a character can look like a backslash.
			return fmt.Errorf("the dump has the character set %s; dump with --default-character-set=utf8mb4", value)
		}
		f.hasCharset = true
	case a.StartsWith("time_zone"):
		f.hasTimeZone = value != "@"
	case a.StartsWith("system_versioning_insert_history"):
		f.insertsHistory = value == "1" || strings.EqualFold(value, "ON")
	case a.StartsWith("sql_mode"):
		f.sqlMode = f.evaluateMode(a[1:])
	case a.StartsWith("@") && a.At(len(a)-1).Is("sql_mode"):
		f.savedModes[strings.Clone(strings.ToLower(a.At(1).Text))] = f.sqlMode
	}
	return nil
}

// evaluateMode returns those modes in an expression for sql_mode that change the meaning of quotes.
func (f *filter) evaluateMode(expression sqltext.Tokens) string {
	var all strings.Builder
	for i, t := range expression {
		switch {
		case t.Is("sql_mode"):
			all.WriteString(f.sqlMode)
		case t.Is("DEFAULT"):
			all.WriteString(f.target.SQLMode)
		case expression.Has(i-1, "@"):
			all.WriteString(f.savedModes[strings.ToLower(t.Text)])
		default:
			all.WriteString(strings.ToUpper(t.Text))
		}
	}
	modes := ""
	if strings.Contains(all.String(), "ANSI") || strings.Contains(all.String(), "ORACLE") {
		modes = "ANSI_QUOTES,"
	}
	if strings.Contains(all.String(), "NO_BACKSLASH_ESCAPES") {
		modes += "NO_BACKSLASH_ESCAPES"
	}
	return modes
}

// isUnsafeVariable reports whether the import must not set a variable. Without unique_checks, InnoDB
// loads an empty table in bulk, and does not check that the rows fit its unique keys.
func isUnsafeVariable(variable sqltext.Token) bool {
	name := strings.ToLower(variable.Value())
	return strings.HasPrefix(name, "wsrep_") || strings.HasPrefix(name, "gtid_") || slices.Contains([]string{
		"global", "persist", "sql_log_bin", "binlog_format", "server_id", "autocommit", "unique_checks", "default_storage_engine", "storage_engine",
		"sql_require_primary_key", // of MySQL
	}, name)
}

// checkEncoding returns an error for a script that an editor has saved in another encoding than UTF-8. The
// server would stop at its first accent, or store a question mark.
func (f *filter) checkEncoding(t *text) error {
	if f.isDump || f.hasCharset || t.size <= headSize && utf8.ValidString(t.head(headSize)) {
		return nil
	}
	for in := bufio.NewReader(t.reader()); ; {
		r, size, err := in.ReadRune()
		if err != nil {
			return nil //nolint:nilerr // the end of the text
		}
		if r == utf8.RuneError && size == 1 {
			return errors.New("the statement is not in UTF-8, and the file names no character set; " +
				"put the right one into its first line, such as SET NAMES latin1;")
		}
	}
}
