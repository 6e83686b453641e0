// Package ddl has the rule for statements that are known to give the nodes different results. Galera sends DDL as text, before
// the first node has checked it, and the other nodes run it with all privileges and without the client's session. The rule makes
// such a statement harmless, or refuses it, before it runs. Such a list is never complete. The package does no I/O.
package ddl

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/sqltext"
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

// NeedsGuard reports whether [Guard] must see a statement, which costs some queries. isSet reports whether the session has set
// a variable. A new table takes no time, and has no rows, so only the settings matter for it.
func NeedsGuard(text string, isSet func(variable string) bool) bool {
	s := sqltext.SplitHead(text, "", 2)
	if !s.StartsWith("CREATE TABLE") {
		return isConcerned(text) && !s.StartsWith("CREATE TEMPORARY")
	}
	return slices.ContainsFunc(carried, func(name string) bool {
		return isSet(name) && (name != "time_zone" || strings.Contains(strings.ToUpper(text), "TIMESTAMP"))
	})
}

func isConcerned(text string) bool {
	s := sqltext.SplitHead(text, "", 2)
	return s.StartsWith("CREATE", "ALTER", "RENAME", "OPTIMIZE", "DROP INDEX", "SET STATEMENT")
}

// Guard returns what to run instead of a text, of which it reads the first statement, so that it has the same result on all nodes; or a [*Refusal].
func Guard(text string, session Session) (string, error) {
	if !isConcerned(text) {
		return text, nil
	}
	if s, _ := cutSettings(sqltext.Split(text, "")); !isConcerned(s.String()) {
		return text, nil
	}
	rows, err := session(unlimited + "SELECT @@sql_mode, @@version, CURRENT_USER() LIMIT 1")
	if err != nil || len(rows) == 0 {
		return text, err
	}
	isOld := strings.HasPrefix(rows[0][1], "10.") // in which SUPER includes SET USER, and alter_algorithm has an effect
	whole := sqltext.Split(text, rows[0][0])
	s, own := cutSettings(whole)
	following := "" // the statements after the first one run in a session that the first may have changed, so nothing is known of them
	if end := slices.IndexFunc(s, func(t sqltext.Token) bool { return t.Text == ";" }); end >= 0 {
		s, following = s[:end], s[end:].String()
	}
	kind := slices.IndexFunc(s, func(t sqltext.Token) bool {
		return t.Kind == sqltext.Word && t.Is("TABLE", "TABLES", "INDEX", "TRIGGER", "VIEW", "PROCEDURE", "FUNCTION", "EVENT",
			"PACKAGE", "TEMPORARY",
			"SEQUENCE", "DATABASE", "SCHEMA", "USER", "ROLE", "SERVER")
	})
	switch {
	case s.At(kind).Is("TRIGGER", "VIEW"):
		return text, checkDefiner(s[:kind], rows[0][2], isOld, session)
	case s.StartsWith("RENAME") && s.At(kind).Is("TABLE", "TABLES"):
		return renameTemporary(text, following, s[s.Skip(kind+1, "IF EXISTS"):], session)
	case !s.At(kind).Is("TABLE", "TABLES", "INDEX"), s.StartsWith("CREATE") && s.At(kind).Is("TABLE") && hasQuery(s):
		return text, nil // the rows of CREATE TABLE ... SELECT are replicated, and so is its definition
	}
	if s.StartsWith("ALTER") {
		at := s.Skip(kind+1, "IF EXISTS")
		if err := checkNewColumns(s[at:min(s.NameEnd(at), len(s))], s[min(s.NameEnd(at), len(s)):], session); err != nil {
			return "", err
		}
	}
	settings, err := readSettings(s, own, isOld, session)
	if err != nil || len(settings) == 0 {
		return text, err
	}
	if len(own) == 0 {
		return "SET STATEMENT " + strings.Join(settings, ", ") + " FOR " + text, nil
	}
	return whole[:len(own)+2].String() + ", " + strings.Join(settings, ", ") + whole[len(own)+2:].String(), nil // the last value counts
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
		"div_precision_increment", "default_week_format", "lc_time_names", "sql_notes", "old_mode", "max_statement_time",
	}
	plainValue = regexp.MustCompile(`^[\w+:/,.-]*$`)
	number     = regexp.MustCompile(`^[\d.]+$`)
)

// readSettings returns the assignments that give each node the settings of the session. own are those of the statement.
func readSettings(s, own sqltext.Tokens, isOld bool, session Session) (settings []string, err error) {
	names, columns := append([]string{"timestamp"}, carried...), "@@timestamp, ''"
	if isOld {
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
		switch value, global := rows[0][2*i], rows[0][2*i+1]; {
		case name == "max_statement_time": // only the first node would give up, and leave the table as it was
			if isLimited || strings.Trim(value, "0.") != "" || has(own, name) {
				settings = append(settings, name+" = 0")
			}
		case has(own, name), !plainValue.MatchString(value):
		case name == "timestamp": // the other nodes get only its whole seconds
			if s.StartsWith("ALTER") && has(s, "NOW", "CURRENT_TIMESTAMP", "LOCALTIME", "LOCALTIMESTAMP", "CURTIME", "CURRENT_TIME",
				"UTC_TIMESTAMP", "UTC_TIME") {
				settings = append(settings, name+" = "+value)
			}
		case value == global:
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

func checkNewColumns(table, rest sqltext.Tokens, session Session) error {
	changes, _ := rest[rest.Skip(0, "NOWAIT"):].List()
	for _, change := range changes {
		function := OwnValue(change)
		if function == "" {
			continue
		}
		if isTemporary, err := isTemporary(table, session); isTemporary || err != nil {
			return err
		}
		if rows, err := session(unlimited + "SELECT 1 FROM " + name(table) + " LIMIT 1"); len(rows) == 0 {
			return err
		}
		return unsupported(fmt.Sprintf("each node would give the rows of the table its own values from %s; add the column without "+
			"this default,"+
			" then run ALTER TABLE ... ALTER COLUMN ... SET DEFAULT, and fill the column with UPDATE", function))
	}
	return nil
}

// name returns the text of a name, without the comments around its parts.
func name(s sqltext.Tokens) (text string) {
	for _, t := range s {
		text += t.Text
	}
	return text
}

func isTemporary(table sqltext.Tokens, session Session) (bool, error) {
	rows, err := session(unlimited + "SHOW CREATE TABLE " + name(table))
	return len(rows) > 0 && strings.HasPrefix(rows[0][1], "CREATE TEMPORARY "), err
}

// renameTemporary keeps the new name of a temporary table from the other nodes. RENAME TABLE would fail there; ALTER TABLE stays here.
func renameTemporary(text, following string, s sqltext.Tokens, session Session) (string, error) {
	pairs, _ := s.List()
	for _, pair := range pairs {
		end := min(pair.NameEnd(0), len(pair))
		to := pair.Index("TO") + 1
		switch isTemporary, err := isTemporary(pair[:end], session); {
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

// globalGrant matches the privileges for all databases in a line of SHOW GRANTS.
var globalGrant = regexp.MustCompile(`^GRANT ([A-Z_ ,]+) ON \*\.\* TO `)

// checkDefiner refuses what the first node would refuse only after the others have created the object. head is the statement
// before TRIGGER or VIEW.
func checkDefiner(head sqltext.Tokens, account string, isOld bool, session Session) error {
	at := head.Index("DEFINER =") + 2
	if at < 2 || at == len(head) || head.At(at).Kind == sqltext.Word && head.At(at).Is("CURRENT_USER", "CURRENT_ROLE") {
		return nil
	}
	user, host := head.At(at).Value(), "%"
	if head.Has(at+1, "@") {
		host = head.At(at + 2).Value()
		for i := at + 3; head.At(i).Kind == sqltext.Variable; i++ {
			host += head[i].Text
		}
	}
	if ownHost, isOwnUser := strings.CutPrefix(account, user+"@"); isOwnUser && strings.EqualFold(ownHost, host) {
		return nil
	}
	grants, err := session(unlimited + "SHOW GRANTS")
	for _, row := range grants {
		if m := globalGrant.FindStringSubmatch(row[0]); m != nil && slices.ContainsFunc(strings.Split(m[1], ", "),
			func(privilege string) bool {
				return privilege == "ALL PRIVILEGES" || privilege == "SET USER" || privilege == "SUPER" && isOld
			}) {
			return nil
		}
	}
	if err != nil {
		return err
	}
	return &Refusal{Number: 1227, State: "42000", Text: "Access denied; you need the SET USER privilege for another DEFINER; remove " +
		"the DEFINER from the statement"}
}
