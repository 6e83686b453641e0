// Package ddl has the rule for statements that are known to give the nodes different results. Galera sends DDL as text, before
// the first node has checked it, and the other nodes run it with all privileges and without the client's session. The rule makes
// such a statement harmless, or refuses it, before it runs. Such a list is never complete. The package does no I/O.
package ddl

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// Session runs a query in the session of the statement. If the server refuses the query, there are no rows, and no error.
type Session func(query string) (rows [][]string, err error)

// unlimited keeps the time limit of a session from hiding an answer.
const unlimited = "SET STATEMENT max_statement_time = 0 FOR "

// Refusal is the error for a statement that must not run.
type Refusal struct {
	Number int    // of MariaDB
	State  string // SQLSTATE
	Text   string // with the remedy
}

func (r *Refusal) Error() string { return r.Text }

// NeedsGuard reports whether [Guard] must see a text, which costs some queries. isSet reports whether the session has set
// a variable. A new table takes no time, and has no rows, so mostly the settings matter for it.
func NeedsGuard(text string, isLocked bool, isSet func(variable string) bool) bool {
	for mayHaveSet := false; text != ""; {
		var first string
		first, text = sqltext.Cut(text, "")
		s := sqltext.SplitHead(first, "", 2)
		switch {
		case !isConcerned(first, isLocked):
			mayHaveSet, isLocked = mayHaveSet || s.StartsWith("SET"), isLocked || s.StartsWith("LOCK")
		case isLocked, mayHaveSet, !s.StartsWith("CREATE TABLE"):
			return true
		case slices.ContainsFunc(carried, func(name string) bool {
			return isSet(name) && (name != "time_zone" || strings.Contains(strings.ToUpper(first), "TIMESTAMP"))
		}), hasQuery(sqltext.Split(first, "")):
			return true
		}
	}
	return false
}

func isConcerned(text string, isLocked bool) bool {
	s := sqltext.SplitHead(text, "", 4)
	if s.StartsWith("SET STATEMENT") {
		s, _ = cutSettings(sqltext.Split(text, ""))
	}
	return !s.StartsWith("CREATE TEMPORARY", "CREATE OR REPLACE TEMPORARY", "DROP TEMPORARY", "DROP PREPARE") &&
		(s.StartsWith("CREATE", "ALTER", "RENAME", "OPTIMIZE", "DROP INDEX", "GRANT", "REVOKE") ||
			isLocked && s.StartsWith("DROP", "TRUNCATE", "REPAIR", "ANALYZE TABLE"))
}

// guard has the session as the statements so far leave it.
type guard struct {
	session           Session
	account, database string
	isOld             bool              // MariaDB 10, in which SUPER includes SET USER, and alter_algorithm has an effect
	assigned          map[string]string // by earlier statements of the text; "" for a value that is no constant
	isLocked          bool              // the session holds LOCK TABLES
	locks             sqltext.Tokens    // the statement that has locked them, if it is in the text
	isUsed            bool              // earlier statements may have changed rows, the database or the role
	temporary, roles  []string          // that they have created
}

// Guard returns what to run instead of a text, so that its statements have the same result on all nodes; or a [*Refusal], and
// then none of them must run. isLocked means that the session holds LOCK TABLES.
func Guard(text string, isLocked bool, session Session) (string, error) {
	rows, err := session(unlimited + "SELECT @@sql_mode, @@version, CURRENT_USER(), IFNULL(DATABASE(), '') LIMIT 1")
	if err != nil || len(rows) == 0 {
		return text, err
	}
	mode := rows[0][0]
	g := guard{
		session: session, isOld: strings.HasPrefix(rows[0][1], "10."), account: rows[0][2], database: rows[0][3], isLocked: isLocked,
		assigned: map[string]string{},
	}
	var result strings.Builder
	for _, statement := range splitQuery(text, mode) {
		guarded := statement
		if isConcerned(statement, g.isLocked) {
			if guarded, err = g.guard(statement, mode); err != nil {
				return "", err
			}
		}
		g.follow(statement, mode)
		result.WriteString(guarded)
	}
	return result.String(), nil
}

// guard takes one statement, with its semicolon.
func (g *guard) guard(text, mode string) (string, error) {
	whole := sqltext.Split(text, mode)
	s, own := cutSettings(whole)
	following := ""
	if end := slices.IndexFunc(s, func(t sqltext.Token) bool { return t.Text == ";" }); end >= 0 {
		s, following = s[:end], s[end:].String()
	}
	kind := kindOf(s)
	if err := g.checkLocks(s, kind); err != nil {
		return "", err
	}
	switch {
	case s.StartsWith("GRANT", "REVOKE"):
		return text, g.checkGrant(s)
	case s.StartsWith("DROP", "TRUNCATE", "REPAIR", "ANALYZE") && !s.StartsWith("DROP INDEX"):
		return text, nil
	case s.At(kind).Is("TRIGGER", "VIEW"):
		return text, g.checkDefiner(s[:kind])
	case s.StartsWith("RENAME") && s.At(kind).Is("TABLE", "TABLES"):
		return g.renameTemporary(text, following, s[s.Skip(kind+1, "IF EXISTS"):])
	case !s.At(kind).Is("TABLE", "TABLES", "INDEX"):
		return text, nil
	case s.StartsWith("CREATE") && s.At(kind).Is("TABLE") && hasQuery(s): // its rows are replicated, and so is its definition
		return text, g.checkEngine(s)
	}
	if s.StartsWith("ALTER") {
		at := min(s.Skip(kind+1, "IF EXISTS"), len(s))
		if err := g.checkChanges(s[at:min(s.NameEnd(at), len(s))], s[min(s.NameEnd(at), len(s)):]); err != nil {
			return "", err
		}
	}
	settings, err := g.readSettings(s, own)
	if err != nil || len(settings) == 0 {
		return text, err
	}
	if len(own) == 0 {
		return "SET STATEMENT " + strings.Join(settings, ", ") + " FOR " + text, nil
	}
	return whole[:len(own)+2].String() + ", " + strings.Join(settings, ", ") + whole[len(own)+2:].String(), nil // the last value counts
}

// kindOf returns the index of the keyword for the kind of object in DDL, or -1.
func kindOf(s sqltext.Tokens) int {
	return slices.IndexFunc(s, func(t sqltext.Token) bool {
		return t.Kind == sqltext.Word && t.Is("TABLE", "TABLES", "INDEX", "TRIGGER", "VIEW", "PROCEDURE", "FUNCTION", "EVENT",
			"PACKAGE", "TEMPORARY", "SEQUENCE", "DATABASE", "SCHEMA", "USER", "ROLE", "SERVER")
	})
}

// cutSettings splits SET STATEMENT settings FOR statement.
func cutSettings(s sqltext.Tokens) (statement, settings sqltext.Tokens) {
	if at := s.Index("FOR"); s.StartsWith("SET STATEMENT") && at > 0 {
		return s[at+1:], s[2:at]
	}
	return s, nil
}

func hasQuery(s sqltext.Tokens) bool {
	return slices.ContainsFunc(s, func(t sqltext.Token) bool { return t.Kind == sqltext.Word && t.Is("SELECT") })
}

var (
	// carried are the variables that change the result of DDL, and that the other nodes get only in its text.
	carried = []string{ //nolint:gochecknoglobals // a constant
		"system_versioning_alter_history", "innodb_strict_mode", "innodb_compression_default", "time_zone",
		"div_precision_increment", "default_week_format", "lc_time_names", "old_mode", "max_statement_time",
		"max_error_count", "note_verbosity", "sql_notes", // the vote compares all notes of a statement that fails
	}
	plainValue = regexp.MustCompile(`^[\w+:/,.-]*$`)
	number     = regexp.MustCompile(`^[\d.]+$`)
)

// withoutNotes stands for any value of sql_notes. MariaDB 11.8 warns of that variable, on the appliers once more than on the
// client's node, and the vote compares the warnings of a statement that fails.
const withoutNotes = "note_verbosity = ''"

// readSettings returns the assignments that give each node the settings of the session. own are those of the statement.
func (g *guard) readSettings(s, own sqltext.Tokens) (settings []string, err error) {
	session := g.session
	names, columns := append([]string{"timestamp"}, carried...), "@@timestamp, ''"
	if g.isOld {
		names = append(names, "alter_algorithm")
	}
	for _, name := range names[1:] {
		columns += ", @@" + name + ", @@GLOBAL." + name
	}
	rows, err := session("SELECT " + columns + " LIMIT 1")
	isLimited := err == nil && len(rows) == 0 // even this query has taken too long
	if isLimited {
		rows, err = session(unlimited + "SELECT " + columns + " LIMIT 1")
	}
	if len(rows) == 0 {
		return nil, err
	}
	has := func(s sqltext.Tokens, words ...string) bool {
		return slices.ContainsFunc(s, func(t sqltext.Token) bool { return t.Is(words...) })
	}
	for i, name := range names {
		value, global := rows[0][2*i], rows[0][2*i+1]
		assigned, isAssigned := g.assigned[name]
		if strings.EqualFold(assigned, "DEFAULT") && name != "timestamp" {
			value = global
		} else if isAssigned && !strings.EqualFold(assigned, "DEFAULT") {
			value = assigned
		}
		switch {
		case name == "max_statement_time": // only the first node would give up, and leave the table as it was
			if isLimited || strings.Trim(value, "0.") != "" || isAssigned || has(own, name) {
				settings = append(settings, name+" = 0")
			}
		case isAssigned && assigned == "" && !has(own, name): // a dump restores its settings from variables
			if s.StartsWith("ALTER") {
				return nil, unsupported("the other nodes do not get the value of " + name + "; send SET as a query of its own")
			}
		case has(own, name), !plainValue.MatchString(value):
		case name == "timestamp": // the other nodes get only its whole seconds
			if s.StartsWith("ALTER") && has(s, "NOW", "CURRENT_TIMESTAMP", "LOCALTIME", "LOCALTIMESTAMP", "CURTIME", "CURRENT_TIME",
				"UTC_TIMESTAMP", "UTC_TIME") {
				settings = append(settings, name+" = "+value)
			}
		case value == global:
		case name == "sql_notes":
			settings = append(settings, withoutNotes)
		case name == "old_mode": // the server has parsed the statement before it sets a variable
			const flag = "UTF8_IS_UTF8MB3"
			if strings.Contains(value, flag) != strings.Contains(global, flag) && slices.ContainsFunc(s, isPlainUTF8) {
				return nil, unsupported("utf8 means another character set in this session than on the other nodes; write utf8mb4 or " +
					"utf8mb3")
			}
		case number.MatchString(value):
			settings = append(settings, name+" = "+value)
		default:
			settings = append(settings, name+" = '"+value+"'")
		}
	}
	return settings, err
}

// tableName completes a name with the database of the session.
func (g *guard) tableName(s sqltext.Tokens) sqltext.TableName {
	if s.Has(1, ".") {
		return sqltext.TableName{Database: s.At(0).Value(), Table: s.At(2).Value()}
	}
	return sqltext.TableName{Database: g.database, Table: s.At(0).Value()}
}

func isPlainUTF8(t sqltext.Token) bool {
	name := strings.ToLower(t.Value())
	return name == "utf8" || strings.HasPrefix(name, "utf8_") && (strings.HasSuffix(name, "_ci") || strings.HasSuffix(name, "_bin"))
}

func unsupported(text string) error { return &Refusal{Number: 1235, State: "42000", Text: text} }

// OwnValue returns the function in one change of ALTER TABLE with which each node would compute its own values for the rows
// that the table has; or "".
func OwnValue(change sqltext.Tokens) string {
	at := change.Index("DEFAULT")
	if !change.StartsWith("ADD") || at < 0 {
		return ""
	}
	for i := at + 1; i < len(change); i++ {
		switch t := change[i]; {
		case t.Kind != sqltext.Word && t.Kind != sqltext.Symbol:
		case t.Is("UUID", "UUID_SHORT", "UUID_V4", "UUID_V7", "SYS_GUID", "RAND", "RANDOM_BYTES", "SYSDATE", "ENCRYPT", "USER",
			"SESSION_USER",
			"SYSTEM_USER", "CURRENT_USER", "CURRENT_ROLE", "NEXTVAL", "LASTVAL") && change.Has(i+1, "("):
			return strings.ToUpper(t.Text) + "()"
		case t.Is("CURRENT_USER", "CURRENT_ROLE"):
			return strings.ToUpper(t.Text)
		case change.Has(i, "NEXT VALUE FOR"), change.Has(i, "PREVIOUS VALUE FOR"):
			return "a sequence"
		case t.Is("@"):
			return "a variable"
		}
	}
	return ""
}

// checkChanges takes the parts of ALTER TABLE.
func (g *guard) checkChanges(table, rest sqltext.Tokens) error {
	changes, _ := rest[rest.Skip(0, "NOWAIT"):].List()
	for _, change := range changes {
		function, renames := OwnValue(change), change.StartsWith("RENAME") && !change.At(1).Is("COLUMN", "INDEX", "KEY")
		hasFile := change.StartsWith("DISCARD TABLESPACE", "IMPORT TABLESPACE")
		if function == "" && !renames && !hasFile {
			continue
		}
		if isTemporary, err := g.isTemporary(table); isTemporary || err != nil {
			return err
		}
		switch {
		case hasFile:
			return unsupported("a tablespace would be discarded or imported on only one node; import a dump with holdfast-cluster import")
		case renames:
			at := change.Skip(1, "TO", "AS", "=")
			if err := g.checkNewName(table, change[at:min(change.NameEnd(at), len(change))]); err != nil {
				return err
			}
			continue
		}
		if rows, err := g.session(unlimited + "SELECT 1 FROM " + name(table) + " LIMIT 1"); err != nil {
			return err
		} else if len(rows) > 0 || g.isUsed {
			return unsupported(fmt.Sprintf("each node would give the rows of the table its own values from %s; add the column without "+
				"this default, then run ALTER TABLE ... ALTER COLUMN ... SET DEFAULT, and fill the column with UPDATE", function))
		}
	}
	return nil
}

// checkEngine takes CREATE TABLE ... SELECT, whose engine the server does not check.
func (g *guard) checkEngine(s sqltext.Tokens) error {
	engine, depth := g.assigned["default_storage_engine"], 0
	for i := 0; i < len(s) && !s[i].Is("SELECT"); i++ {
		if depth += map[string]int{"(": 1, ")": -1}[s[i].Text]; depth == 0 && s[i].Is("ENGINE") && !s.At(i-1).Is("TABLE", "EXISTS", ".") {
			engine = s.At(s.Skip(i+1, "=")).Value()
		}
	}
	if engine == "" {
		rows, err := g.session(unlimited + "SELECT @@default_storage_engine LIMIT 1")
		if len(rows) == 0 {
			return err
		}
		engine = rows[0][0]
	}
	if (sqltext.Token{Text: engine}).Is("InnoDB", "INNOBASE", "DEFAULT") {
		return nil
	}
	return unsupported("only one node would have this table, because Galera replicates only InnoDB; use ENGINE=InnoDB")
}

// name returns the text of a name, without the comments around its parts.
func name(s sqltext.Tokens) (text string) {
	for _, t := range s {
		text += t.Text
	}
	return text
}

func (g *guard) isTemporary(table sqltext.Tokens) (bool, error) {
	if slices.Contains(g.temporary, g.tableName(table).Quoted()) {
		return true, nil
	}
	rows, err := g.session(unlimited + "SHOW CREATE TABLE " + name(table))
	return len(rows) > 0 && strings.HasPrefix(rows[0][1], "CREATE TEMPORARY "), err
}

// renameTemporary keeps the new name of a temporary table from the other nodes. RENAME TABLE would fail there; ALTER TABLE stays here.
func (g *guard) renameTemporary(text, following string, s sqltext.Tokens) (string, error) {
	pairs, _ := s.List()
	for _, pair := range pairs {
		end := min(pair.NameEnd(0), len(pair))
		to := pair.Index("TO") + 1
		switch isTemporary, err := g.isTemporary(pair[:end]); {
		case err != nil:
			return "", err
		case isTemporary && len(pairs) == 1 && to > 0:
			return "ALTER TABLE " + name(pair[:end]) + " RENAME TO " + name(pair[to:min(pair.NameEnd(to), len(pair))]) + following, nil
		case isTemporary:
			return "", unsupported("RENAME TABLE would fail on the other nodes, which do not have a temporary table; rename one table " +
				"at a time")
		}
	}
	return text, nil
}
