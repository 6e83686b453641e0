package ddl

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// The checks in this file refuse what the first node would refuse only after the others have run it.

func denied(number int, state, text string) error {
	return &Refusal{Number: number, State: state, Text: "Access denied; " + text}
}

// readAccount returns the account at an index, as CURRENT_USER() prints it.
func (g *guard) readAccount(s sqltext.Tokens, at int) string {
	if s.At(at).Kind == sqltext.Word && s.At(at).Is("CURRENT_USER", "CURRENT_ROLE") {
		return g.account
	}
	host := "%"
	if s.Has(at+1, "@") {
		host = s.At(at + 2).Value()
		for i := at + 3; s.At(i).Kind == sqltext.Variable; i++ {
			host += s[i].Text
		}
	}
	return s.At(at).Value() + "@" + strings.ToLower(host)
}

// hasGrant reports whether a line of SHOW GRANTS matches, which has those of the present role, too. on is the index of ON.
func (g *guard) hasGrant(matches func(line sqltext.Tokens, on int) bool) (bool, error) {
	lines, err := g.session(unlimited + "SHOW GRANTS")
	return slices.ContainsFunc(lines, func(row []string) bool {
		line := sqltext.Split(row[0], "")
		return line.Index("ON") > 0 && matches(line, line.Index("ON"))
	}), err
}

// hasPrivilege reports whether a session has one of some privileges for a table; for the zero value, on all databases.
func hasPrivilege(session Session, table sqltext.TableName, privileges ...string) (bool, error) {
	lines, err := session(unlimited + "SHOW GRANTS")
	return IsGranted(lines, table, privileges...), err
}

// IsGranted reports whether the rows of SHOW GRANTS give one of some privileges for a table. Of the patterns of one grantee that
// match the database, the server uses only the closest. That is the name itself; without it, all patterns must give the privilege.
func IsGranted(rows [][]string, table sqltext.TableName, privileges ...string) bool {
	byName, byPatterns := map[string]bool{}, map[string]bool{}
	for _, row := range rows {
		line := sqltext.Split(row[0], "")
		on := line.Index("ON")
		if on < 0 {
			continue
		}
		granted, _ := line[1:on].List()
		isGranted := slices.ContainsFunc(granted, func(p sqltext.Tokens) bool {
			return slices.Contains(append(privileges, "ALL PRIVILEGES"), strings.TrimSpace(p.String()))
		})
		database, grantee := line.At(on+1).Value(), line.At(on+5).Text
		switch allOthers, hasOthers := byPatterns[grantee]; {
		case line.Has(on+1, "* . *"), line.Has(on+2, ".") && !line.Has(on+3, "*"):
			if isGranted && (line.Has(on+1, "*") || table == sqltext.TableName{Database: database, Table: line.At(on + 3).Value()}) {
				return true
			}
		case !line.Has(on+2, ". *") || table.Database == "" || !matchesPattern(database, table.Database):
		case strings.ReplaceAll(database, `\`, "") == table.Database:
			byName[grantee] = isGranted
		default:
			byPatterns[grantee] = isGranted && (allOthers || !hasOthers)
		}
	}
	maps.Copy(byPatterns, byName)
	return slices.Contains(slices.Collect(maps.Values(byPatterns)), true)
}

// matchesPattern compares a name with the database of a grant, which is a pattern of LIKE.
func matchesPattern(pattern, name string) bool {
	expression := strings.NewReplacer(`\\_`, "_", `\\%`, "%", "_", ".", "%", ".*").Replace(regexp.QuoteMeta(pattern))
	matches, _ := regexp.MatchString("^(?s:"+expression+")$", name) // then the statement is refused
	return matches
}

// checkDefiner takes the statement before TRIGGER or VIEW.
func (g *guard) checkDefiner(head sqltext.Tokens) error {
	at := head.Index("DEFINER =") + 2
	if at < 2 || at == len(head) || g.readAccount(head, at) == g.account {
		return nil
	}
	if has, err := hasPrivilege(g.session, sqltext.TableName{}, "SET USER", map[bool]string{true: "SUPER"}[g.isOld]); has || err != nil {
		return err
	}
	return denied(1227, "42000", "you need the SET USER privilege for another DEFINER; remove the DEFINER from the statement")
}

// checkNewName takes the names of ALTER TABLE ... RENAME.
func (g *guard) checkNewName(from, to sqltext.Tokens) error {
	for _, need := range []struct {
		table     sqltext.Tokens
		privilege string
	}{{from, "DROP"}, {to, "CREATE"}, {to, "INSERT"}} {
		table := g.tableName(need.table)
		if has, err := hasPrivilege(g.session, table, need.privilege); err != nil {
			return err
		} else if !has && table.Database != "" {
			return denied(1142, "42000", "to rename the table, you need the privilege "+need.privilege+" for "+table.String())
		}
	}
	return nil
}

// checkGrant takes GRANT or REVOKE. The server checks all but roles and proxies in time.
func (g *guard) checkGrant(s sqltext.Tokens) error {
	at := s.Skip(1, "ADMIN OPTION FOR")
	if s.Has(1, "PROXY ON") {
		account := g.readAccount(s, 3)
		has, err := g.hasGrant(func(line sqltext.Tokens, on int) bool {
			granted := g.readAccount(line, on+1)
			return line.Has(1, "PROXY ON") && line.Index("WITH GRANT OPTION") > 0 && slices.Contains([]string{"@", "@%", account}, granted)
		})
		if has || err != nil || account == g.account && !strings.Contains(account, "%") {
			return err
		}
		return denied(1698, "28000", "you need the PROXY privilege for "+account+", WITH GRANT OPTION")
	}
	if !s.At(at+1).Is("TO", "FROM") || s.At(at).Kind == sqltext.Word && s.At(at).Is("CURRENT_ROLE") {
		return nil
	}
	roles, err := g.session(unlimited + "SELECT ROLE_NAME FROM information_schema.APPLICABLE_ROLES" +
		" WHERE IS_GRANTABLE = 'YES' LIMIT 100000")
	role := s.At(at).Value()
	if err != nil || slices.Contains(g.roles, role) || slices.ContainsFunc(roles, func(row []string) bool { return row[0] == role }) {
		return err
	}
	return denied(1698, "28000", "you need the role "+sqltext.FormatName(role)+" WITH ADMIN OPTION")
}

// checkLocks refuses DDL in a session with LOCK TABLES, unless it changes only tables that the session has locked for writing.
func (g *guard) checkLocks(s sqltext.Tokens, kind int) error {
	if !g.isLocked {
		return nil
	}
	var tables []sqltext.Tokens
	switch on := s.Index("ON"); {
	case s.StartsWith("RENAME", "GRANT", "REVOKE"):
	case s.StartsWith("DROP TRIGGER"):
		at := s.Skip(2, "IF EXISTS")
		trigger := g.tableName(s[at:])
		rows, err := g.session(unlimited + "SELECT EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS WHERE BINARY TRIGGER_SCHEMA = " +
			sqltext.HexText(trigger.Database) + " AND BINARY TRIGGER_NAME = " + sqltext.HexText(trigger.Table) + " LIMIT 1")
		if len(rows) == 0 {
			return err
		}
		tables = append(tables, sqltext.Split(sqltext.TableName{Database: trigger.Database, Table: rows[0][0]}.Quoted(), ""))
	case s.At(kind).Is("INDEX", "TRIGGER") && on > 0:
		tables = append(tables, s[on+1:])
	case s.StartsWith("TRUNCATE"):
		tables = append(tables, s[s.Skip(1, "TABLE"):])
	case s.At(kind).Is("TABLE", "TABLES") && s.StartsWith("ALTER", "CREATE"):
		tables = append(tables, s[s.Skip(kind+1, "IF EXISTS", "IF NOT EXISTS"):])
	case s.At(kind).Is("TABLE", "TABLES"):
		tables, _ = s[s.Skip(kind+1, "IF EXISTS"):].List()
	}
	if tables == nil {
		return &Refusal{Number: 1192, State: "HY000", Text: "this statement cannot run while tables are locked; run UNLOCK TABLES first"}
	}
	for _, table := range tables {
		table = table[:min(table.NameEnd(0), len(table))]
		if isLocked, err := g.isLockedForWriting(table); err != nil {
			return err
		} else if !isLocked {
			return &Refusal{Number: 1100, State: "HY000", Text: "the table " + g.tableName(table).String() +
				" was not locked with LOCK TABLES ... WRITE; run UNLOCK TABLES first"}
		}
	}
	return nil
}

func (g *guard) isLockedForWriting(table sqltext.Tokens) (bool, error) {
	if g.locks == nil {
		rows, err := g.session(unlimited + "SELECT COUNT(*) FROM " + name(table) + " WHERE FALSE LIMIT 1 FOR UPDATE")
		return len(rows) > 0, err
	}
	locks, _ := g.locks[2:].List()
	if slices.ContainsFunc(locks, func(l sqltext.Tokens) bool { return g.tableName(l) == g.tableName(table) && l.Index("WRITE") > 0 }) {
		return true, nil
	}
	return g.isTemporary(table)
}
