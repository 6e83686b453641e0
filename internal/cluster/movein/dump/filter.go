package dump

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// filter decides on each statement of one dump.
type filter struct {
	target Target
	report Report

	database string // of the last USE
	sqlMode  string
	isOpen   bool   // the dump has saved sql_mode, and has not restored it yet
	setup    string // the database that is created and selected before the current statement

	hasAccountRows, hasRoutineRows, hasEventRows bool // in the database mysql
	hasAccounts, hasRoutines                     bool // as CREATE statements
	uncachedSequences, namedHosts                []string
	skippedTables                                []string // and views, as DATABASE.NAME
}

// verdict says what happens to a statement: passSession, passWrite, or the reason to skip it.
type verdict string

const (
	passSession verdict = "session" // changes only the session
	passWrite   verdict = "write"
)

// headLength is the number of tokens that reach from INSERT to beyond the name of the table.
const headLength = 10

// convert returns the text for the client with its delimiter, or "" if the statement is skipped.
func (f *filter) convert(text, delimiter string) (string, error) {
	s := split(text, f.sqlMode, headLength)
	if len(s) == 1 { // only a comment for MySQL
		return "", nil
	}
	if !s.startsWith("INSERT", "REPLACE") { // rows are most of a dump, and are never split
		s = split(text, f.sqlMode, -1)
	}
	v, err := f.decide(s)
	if err != nil {
		return "", err
	}
	if v != passSession && v != passWrite {
		f.report.Skipped[string(v)]++
		return "", nil
	}
	if limit := f.target.MaxPacket; limit > 0 && len(text) >= limit {
		return "", fmt.Errorf("the statement has %d bytes, but max_allowed_packet is %d; raise max_allowed_packet on every node", len(text), limit)
	}
	if v == passWrite {
		f.report.Writes++
	}
	text = s.String() + delimiter
	if f.setup != "" {
		name := quoteName(f.setup)
		text, f.setup = "CREATE DATABASE IF NOT EXISTS "+name+delimiter+" USE "+name+delimiter+" "+text, ""
	}
	return text, nil
}

// decide returns the verdict on a statement, and changes its tokens where necessary.
func (f *filter) decide(s tokens) (verdict, error) {
	switch {
	case s.startsWith("INSERT", "REPLACE"):
		return f.decideRows(s)
	case s.startsWith("LOCK", "UNLOCK", "BEGIN", "START TRANSACTION", "COMMIT"),
		s.startsWith("ALTER TABLE") && (s.has(len(s)-3, "DISABLE KEYS") || s.has(len(s)-3, "ENABLE KEYS")):
		// Each INSERT commits by itself. A whole table can exceed the largest write-set.
		return skippedLock, nil
	case s.startsWith("CHANGE MASTER", "START", "STOP", "RESET", "FLUSH", "EXECUTE IMMEDIATE IF ( @ @ LOG_OUTPUT"):
		return skippedReplication, nil
	case s.startsWith("IF CURRENT_USER"): // of --replace: fails if the dump has the account that imports
		return skippedOwnAccount, nil
	case s.startsWith("SET ROLE", "SELECT COALESCE ( CURRENT_ROLE"),
		s.startsWith("EXECUTE IMMEDIATE CONCAT") && s.at(4).value() == "SET ROLE ":
		return passSession, nil
	case s.startsWith("GRANT") && f.needsSkipped(s, "a grant", s.index("ON")):
		return skippedLocal, nil
	case s.startsWith("GRANT", "SET DEFAULT ROLE"):
		return f.decideGrant(s), nil
	case s.startsWith("SET") && !s.startsWith("SET PASSWORD", "SET STATEMENT"):
		return f.decideSet(s)
	case s.startsWith("USE"):
		return f.decideUse(s.at(1).value())
	case s.startsWith("DO SETVAL (", "SELECT SETVAL ("):
		v, _, err := f.decideName(s, 3)
		return v, err
	case s.startsWith("TRUNCATE TABLE"):
		v, _, err := f.decideName(s, 2)
		return v, err
	case s.startsWith("INSTALL"):
		return f.skipLocal("plugin", s.at(s.skip(2, "IF NOT EXISTS"))), nil
	case s.startsWith("UNINSTALL"):
		return skippedLocal, nil
	case s.startsWith("CREATE", "DROP", "ALTER DATABASE"):
		return f.decideDefinition(s)
	}
	return "", unknownStatement(s)
}

// unknownStatement returns the error for a statement that mariadb-dump does not write. It shows only
// the start, because the rest can have a password.
func unknownStatement(s tokens) error {
	start := strings.TrimSpace(s.at(0).text + " " + s.at(1).text)
	return fmt.Errorf("mariadb-dump writes no statement that begins with %.40q; give an SQL dump, plain or compressed with gzip, "+
		"and run other statements with mariadb afterwards", start)
}

// skipLocal skips an object that each node must get by itself.
func (f *filter) skipLocal(kind string, name token) verdict {
	f.report.warnf("the %s %s is not imported, because it needs files or settings on each node; add it yourself", kind, name.value())
	return skippedLocal
}

// decideRows decides on INSERT and REPLACE.
func (f *filter) decideRows(s tokens) (verdict, error) {
	at := s.skip(1, "DELAYED", "IGNORE", "INTO")
	if s.has(1, "DELAYED") { // InnoDB refuses it
		s.remove(1, 1)
	}
	v, name, err := f.decideName(s, at)
	switch name {
	case "mysql.global_priv", "mysql.user":
		f.hasAccountRows = true
	case "mysql.event":
		f.hasEventRows = true
	case "mysql.proc":
		f.hasRoutineRows = f.hasRoutineRows || hasOwnRoutine(split(s.String(), f.sqlMode, -1))
	case "mysql.time_zone_name":
		f.report.warnf("the time zones are not imported; load them with mariadb-tzinfo-to-sql as the handbook describes")
	}
	return v, err
}

// hasOwnRoutine reports whether rows of mysql.proc have a routine that is not part of MariaDB. The
// first column is the database.
func hasOwnRoutine(rows tokens) bool {
	for i := range rows {
		if first := rows.at(i + 1); rows[i].is("(") && strings.HasPrefix(first.text, "'") && !IsSystemDatabase(first.value()) {
			return true
		}
	}
	return false
}

// decideSet removes the assignments that would bypass replication or change the server.
func (f *filter) decideSet(s tokens) (verdict, error) {
	assignments, _ := s[1 : len(s)-1].list()
	hasKept, start := false, 1
	for _, a := range assignments {
		i := a.skip(0, "@ @", "SESSION", "LOCAL", ".")
		variable, value := a.at(i), a.at(i+2)
		switch {
		case variable.is("NAMES") && slices.Contains([]string{"big5", "cp932", "gbk", "sjis"}, strings.ToLower(a.at(i+1).value())):
			// The second byte of a character can look like a backslash.
			return "", fmt.Errorf("the dump has the character set %s; dump with --default-character-set=utf8mb4", a.at(i+1).value())
		case variable.is("sql_mode"):
			f.sqlMode = strings.ToUpper(value.value())
			f.isOpen = f.isOpen && !a.has(i+2, "@ OLD_SQL_MODE")
		case a.has(0, "@ OLD_SQL_MODE"):
			f.isOpen = true
		}
		if isUnsafeVariable(variable) {
			s.remove(start, len(a))
		}
		if start > 1 && (!hasKept || isUnsafeVariable(variable)) {
			s.remove(start-1, 1) // the comma
		}
		hasKept, start = hasKept || !isUnsafeVariable(variable), start+len(a)+1
	}
	if !hasKept {
		return skippedReplication, nil
	}
	return passSession, nil
}

// isUnsafeVariable reports whether the import must not set a variable. Without unique_checks, InnoDB
// loads an empty table in bulk, and does not check that the rows fit its unique keys.
func isUnsafeVariable(variable token) bool {
	name := strings.ToLower(variable.value())
	return strings.HasPrefix(name, "wsrep_") || strings.HasPrefix(name, "gtid_") || slices.Contains([]string{
		"global", "sql_log_bin", "binlog_format", "server_id", "autocommit", "unique_checks", "default_storage_engine", "storage_engine",
	}, name)
}

// IsSystemDatabase reports whether a database belongs to MariaDB.
func IsSystemDatabase(name string) bool {
	return name == "mysql" || name == "sys" || strings.EqualFold(name, "performance_schema") || strings.EqualFold(name, "information_schema")
}

// decideUse decides on USE.
func (f *filter) decideUse(database string) (verdict, error) {
	f.database = database
	if IsSystemDatabase(database) {
		return skippedSystem, nil
	}
	return passSession, f.checkNamedDatabase(database)
}

// checkNamedDatabase returns an error if the dump and the option --database both name a database.
func (f *filter) checkNamedDatabase(database string) error {
	if f.target.Database != "" && !IsSystemDatabase(database) {
		return fmt.Errorf("the dump names its database %s itself; leave out --database", database)
	}
	return nil
}

// currentDatabase returns the database of a name without one. If the dump has selected none, it
// selects that of the target.
func (f *filter) currentDatabase() string {
	if f.database == "" {
		f.database, f.setup = f.target.Database, f.target.Database
	}
	return f.database
}

// decideName decides on a statement that changes the object whose name begins at an index. It also
// returns the name as database.object.
func (f *filter) decideName(s tokens, at int) (v verdict, name string, err error) {
	database, object := f.qualify(s, at)
	if database == "" {
		return "", "", errors.New("the dump names no database; give one with --database NAME")
	}
	v, err = f.decideDatabase(database)
	return v, database + "." + object, err
}

// qualify returns the two parts of the name at an index.
func (f *filter) qualify(s tokens, at int) (database, object string) {
	if s.has(at+1, ".") {
		return s.at(at).value(), s.at(at + 2).value()
	}
	return f.currentDatabase(), s.at(at).value()
}

// decideDatabase decides on a statement that changes a database.
func (f *filter) decideDatabase(database string) (verdict, error) {
	if IsSystemDatabase(database) {
		return skippedSystem, nil
	}
	if f.target.UsedDatabases[database] && !f.target.Replace {
		return "", fmt.Errorf("the database %s already has tables in the cluster; to overwrite them with those of the dump, add --replace", database)
	}
	if list := f.report.Databases; len(list) == 0 || list[len(list)-1] != database {
		f.report.Databases = appendNew(list, database)
	}
	return passWrite, nil
}
