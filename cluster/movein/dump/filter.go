package dump

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
)

// filter decides on each statement of one dump.
type filter struct {
	origin
	session
	catalog
	target Target
	report Report
	notes  map[note]map[string]bool // the names for each loss and warning
	writes int                      // the passed statements that change the cluster
	before []string                 // statements that the current one needs
}

// newFilter returns a filter for the start of a file.
func newFilter(target Target) *filter {
	f := &filter{target: target, report: NewReport(), notes: map[note]map[string]bool{}, catalog: newCatalog(target)}
	f.saved, f.savedModes, f.sqlMode = map[string]bool{}, map[string]string{}, target.SQLMode
	maps.Copy(f.accounts, map[string]bool{"root@localhost": true, "mysql@localhost": true, "mariadb.sys@localhost": true})
	return f
}

// verdict says what happens to a statement: passSession, passWrite, or the reason to skip it.
type verdict string

const (
	passSession verdict = "session" // changes only the session
	passWrite   verdict = "write"
)

const (
	// headLength is the number of tokens that reach from the start of a statement to beyond its first name.
	headLength = 32
	// The limits of a statement that does not change rows, and is therefore split completely.
	maxDefinition = 8 << 20
	maxTokens     = 300_000
)

// countByOne makes a statement number new rows as a standalone server does. Galera would leave gaps for the
// other nodes, and scripts refer to the numbers 1, 2 and 3. Galera resets these variables of a session.
const countByOne = "SET STATEMENT auto_increment_increment=1, auto_increment_offset=1 FOR "

// converted is a statement for the server. It has no tokens if it is skipped.
type converted struct {
	before []string       // other statements
	tokens sqltext.Tokens // only the first ones of a change of rows, which is passed as its text
}

// changesRows reports whether the statement can be as long as the rows of a table.
func changesRows(s sqltext.Tokens) bool { return s.StartsWith("INSERT", "REPLACE", "UPDATE", "DELETE") }

// convert decides on a statement.
func (f *filter) convert(t *text) (converted, error) {
	head := t.head(headSize)
	s := sqltext.SplitHead(head, f.sqlMode, headLength)
	if !changesRows(s) {
		head = t.head(maxDefinition)
		if s = sqltext.SplitHead(head, f.sqlMode, maxTokens); t.size > maxDefinition || len(s) > maxTokens {
			return converted{}, fmt.Errorf("the statement %s has more than %d MiB or %d words, which only a change of rows may have; "+
				"run it with mariadb afterwards", quoteStart(s), maxDefinition>>20, maxTokens)
		}
	}
	if len(s) == 1 { // only a comment for MySQL
		return converted{}, nil
	}
	v, err := f.decide(s, t)
	if err != nil {
		return converted{}, err
	}
	if v != passSession && v != passWrite {
		f.report.Skipped[string(v)]++
		return converted{}, nil
	}
	if v == passWrite {
		f.writes++
	}
	c := converted{f.before, s}
	if f.before = nil; !changesRows(s) {
		if err := f.convertCollations(s); err != nil {
			return converted{}, err
		}
		s[0].Before += f.script.Prefix(s)
	}
	return c, f.checkEncoding(t)
}

// decide returns the verdict on a statement, and changes its tokens where necessary.
func (f *filter) decide(s sqltext.Tokens, t *text) (verdict, error) {
	switch {
	case s.StartsWith("INSERT", "REPLACE"):
		return f.decideRows(s, t)
	case s.StartsWith("UPDATE", "DELETE"):
		return f.decideUpdate(s)
	case s.StartsWith("BEGIN NOT"):
	case s.StartsWith("BEGIN", "START TRANSACTION", "COMMIT"):
		// Each INSERT commits by itself. A whole table can exceed the largest write-set.
		f.inTransaction = !s.StartsWith("COMMIT")
		return skippedLock, nil
	case s.StartsWith("LOCK"), s.StartsWith("ALTER TABLE") && s.Has(len(s)-3, "DISABLE KEYS"):
		f.checkHistory(f.lookUp(s, 2))
		return skippedLock, nil
	case s.StartsWith("UNLOCK"), s.StartsWith("ALTER TABLE") && s.Has(len(s)-3, "ENABLE KEYS"):
		return skippedLock, nil
	case s.StartsWith("CHANGE MASTER", "CHANGE REPLICATION", "START", "STOP", "RESET", "FLUSH", "EXECUTE IMMEDIATE IF ( @ @ LOG_OUTPUT"):
		return skippedReplication, nil
	case s.StartsWith("SHOW", "DESC", "DESCRIBE", "EXPLAIN", "CHECK", "CHECKSUM", "ANALYZE TABLE", "OPTIMIZE", "REPAIR"):
		return skippedReport, nil
	case s.StartsWith("IF CURRENT_USER"): // of --replace: fails if the dump has the account that imports
		return skippedOwnAccount, nil
	case s.StartsWith("SET ROLE"), s.StartsWith("EXECUTE IMMEDIATE CONCAT") && s.At(4).Value() == "SET ROLE ":
		return passSession, nil
	case s.StartsWith("GRANT", "REVOKE", "SET DEFAULT ROLE", "SET PASSWORD FOR"):
		return f.decideGrant(s), nil
	case s.StartsWith("SET") && !s.StartsWith("SET PASSWORD", "SET STATEMENT"):
		return f.decideSet(s)
	case s.StartsWith("USE"):
		return f.decideUse(f.fold(s.At(1).Value()))
	case s.StartsWith("DO SETVAL (", "SELECT SETVAL ("):
		return f.decideChange(s, 3)
	case s.StartsWith("TRUNCATE"):
		return f.decideChange(s, s.Skip(1, "TABLE"))
	case s.StartsWith("SELECT", "DO") && s.Index("INTO OUTFILE") < 0 && s.Index("INTO DUMPFILE") < 0:
		if s.Index("FROM") >= 0 {
			f.currentDatabase()
		}
		return passSession, nil
	case s.StartsWith("CALL"):
		f.isOpaque = true
		v, _, err := f.decideName(s, 1, Procedure)
		return v, err
	case s.StartsWith("INSTALL"):
		return f.skipLocal("plugin", s.At(s.Skip(2, "IF NOT EXISTS")).Value()), nil
	case s.StartsWith("UNINSTALL"):
		return skippedLocal, nil
	case s.StartsWith("RENAME TABLE"):
		return f.decideRename(s)
	case s.StartsWith("CREATE", "DROP", "ALTER"):
		return f.decideDefinition(s)
	}
	return "", unknownStatement(s)
}

// unknownStatement returns the error for a statement whose effect on the cluster the import cannot judge.
func unknownStatement(s sqltext.Tokens) error {
	return fmt.Errorf("the import does not run a statement that begins with %s; remove it from the file, and run it with mariadb afterwards", quoteStart(s))
}

// quoteStart returns the first two tokens for a message. The rest can have a password.
func quoteStart(s sqltext.Tokens) string {
	text := s.At(0).Text
	if second := s.At(1); second.Before != "" && second.Text != "" {
		text += " "
	}
	return fmt.Sprintf("%.40q", text+s.At(1).Text)
}

// skipLocal skips an object that each node must get by itself.
func (f *filter) skipLocal(kind, name string) verdict {
	if !f.target.Plugins[strings.ToLower(name)] {
		f.lose(lostLocal, "the "+kind+" "+name)
	}
	return skippedLocal
}

// IsSystemDatabase reports whether a database belongs to MariaDB or to Holdfast.
func IsSystemDatabase(name string) bool {
	return name == "mysql" || name == "sys" || name == commitmark.Database || name == FollowDatabase ||
		strings.EqualFold(name, "performance_schema") || strings.EqualFold(name, "information_schema")
}

// decideUse decides on USE.
func (f *filter) decideUse(database string) (verdict, error) {
	f.database = strings.Clone(database)
	if IsSystemDatabase(database) {
		return skippedSystem, nil
	}
	if _, exists := f.databases[database]; !exists { // the dump was made with --no-create-db
		f.createDatabase(database)
	}
	return passSession, f.checkNamedDatabase(database)
}

// createDatabase creates a database before the current statement.
func (f *filter) createDatabase(name string) {
	f.before = append(f.before, "CREATE DATABASE IF NOT EXISTS "+sqltext.QuoteName(name))
	f.addDatabase(name, "")
}

// checkNamedDatabase returns an error if the dump and the option --database name different databases.
func (f *filter) checkNamedDatabase(database string) error {
	if f.target.Database != "" && f.target.Database != database && !IsSystemDatabase(database) {
		return fmt.Errorf("the dump names its database %s itself; leave out --database", database)
	}
	return nil
}

// currentDatabase returns the database of a name without one. If the dump has selected none, it
// selects that of the target.
func (f *filter) currentDatabase() string {
	if f.database == "" && f.target.Database != "" {
		f.database = f.target.Database
		f.createDatabase(f.database)
		f.before = append(f.before, "USE "+sqltext.QuoteName(f.database))
	}
	return f.database
}

// fold returns a name as the server stores it.
func (f *filter) fold(name string) string {
	if f.target.FoldsNames {
		return strings.ToLower(name)
	}
	return name
}

// qualify returns the object whose name begins at an index.
func (f *filter) qualify(s sqltext.Tokens, at int, kind string) Object {
	o := Object{kind, f.currentDatabase(), s.At(at).Value()}
	if s.Has(at+1, ".") {
		o.Database, o.Name = o.Name, s.At(at+2).Value()
	}
	return NewObject(o.Kind, f.fold(o.Database), f.fold(o.Name))
}

// decideName decides on a statement that changes the object whose name begins at an index.
func (f *filter) decideName(s sqltext.Tokens, at int, kind string) (verdict, Object, error) {
	o := f.qualify(s, at, kind)
	if o.Database == "" {
		return "", o, errors.New("the dump names no database; give one with --database NAME")
	}
	v, err := f.decideDatabase(o.Database)
	return v, o, err
}

// decideChange decides on a statement that needs the table whose name begins at an index.
func (f *filter) decideChange(s sqltext.Tokens, at int) (verdict, error) {
	v, o, err := f.decideName(s, at, Table)
	switch {
	case v != passWrite:
		return v, err
	case f.skipped[o]:
		return skippedLocal, nil
	case f.target.IsKnown && f.isMissing(o):
		return "", fmt.Errorf("the table %s is neither in the dump nor in the cluster; import its definition first", o)
	}
	return passWrite, nil
}

// decideUpdate decides on UPDATE and DELETE.
func (f *filter) decideUpdate(s sqltext.Tokens) (verdict, error) {
	v, o, err := f.decideName(s, s.Skip(1, "LOW_PRIORITY", "QUICK", "IGNORE", "FROM"), Table)
	if v == skippedSystem {
		return "", fmt.Errorf("the statement changes %s, which Galera does not replicate; use CREATE USER, GRANT and the like", o)
	}
	if f.skipped[o] {
		return skippedLocal, nil
	}
	return v, err
}

// decideDatabase decides on a statement that changes a database.
func (f *filter) decideDatabase(database string) (verdict, error) {
	if IsSystemDatabase(database) {
		return skippedSystem, nil
	}
	if f.usedDatabases[database] && !f.target.Replace {
		return "", fmt.Errorf("the database %s already has tables in the cluster; to let the dump change or overwrite them, add --replace", database)
	}
	if !f.changedDatabases[database] {
		database = strings.Clone(database)
		f.changedDatabases[database], f.report.Databases = true, append(f.report.Databases, database)
	}
	return passWrite, nil
}
