package ddl

import (
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// splitQuery returns the statements of a query, with all their characters. A body stays with its routine.
func splitQuery(text, mode string) (statements []string) {
	begin, depth := -1, 0 // the last statement that can have a body, and the open BEGIN and CASE in it
	for text != "" {
		var piece string
		piece, text = sqltext.Cut(text, mode)
		switch head := sqltext.SplitHead(piece, mode, 24); {
		case depth > 0:
		case begin >= 0 && head.StartsWith("END", "ELSE", "ELSEIF", "ELSIF", "UNTIL", "EXCEPTION"): // of a body without BEGIN
		case hasBody(head):
			begin = len(statements)
		default:
			statements = append(statements, piece)
			continue
		}
		depth = max(0, depth+countBlocks(sqltext.Split(piece, mode)))
		statements = append(statements[:begin], strings.Join(statements[begin:], "")+piece)
	}
	return statements
}

func hasBody(s sqltext.Tokens) bool {
	return s.StartsWith("CREATE", "ALTER") && s.At(kindOf(s)).Is("TRIGGER", "PROCEDURE", "FUNCTION", "EVENT", "PACKAGE") ||
		s.StartsWith("BEGIN NOT ATOMIC", "IF", "CASE", "LOOP", "WHILE", "REPEAT", "FOR", "DECLARE")
}

// countBlocks returns how many more blocks begin than end. Both words are also valid names of columns.
func countBlocks(s sqltext.Tokens) (count int) {
	for i, t := range s {
		switch before, after := s.At(i-1), s.At(i+1); {
		case t.Kind != sqltext.Word, before.Is(".", "END"):
		case t.Is("CASE"), t.Is("BEGIN") && after.Kind != sqltext.Symbol:
			count++
		case t.Is("END") && !after.Is("IF", "LOOP", "WHILE", "REPEAT", "FOR") &&
			!before.Is(",", "(", "SELECT", "SET", "WHERE", "AND", "BY"):
			count--
		}
	}
	return count
}

// follow notes what a statement means for the later ones.
func (g *guard) follow(text, mode string) {
	switch s := sqltext.SplitHead(text, mode, 12); {
	case s.StartsWith("LOCK TABLE", "LOCK TABLES"):
		g.isLocked, g.locks = true, sqltext.Split(text, mode)
	case s.StartsWith("UNLOCK", "START TRANSACTION", "BEGIN"):
		g.isLocked = false
	case s.StartsWith("SET") && !s.StartsWith("SET STATEMENT"):
		assignments, _ := sqltext.Split(strings.TrimSuffix(text, ";"), mode)[1:].List()
		for _, a := range assignments {
			a = slices.DeleteFunc(a[a.Skip(0, "@ @", "SESSION", "LOCAL", "."):], func(t sqltext.Token) bool { return t.Text == "" })
			value := ""
			if at := a.Skip(1, ":", "="); len(a) == at+1 {
				value = a[at].Value()
			}
			g.assigned[strings.ToLower(a.At(0).Value())] = value
		}
	case s.StartsWith("USE"):
		g.database, g.isUsed = s.At(1).Value(), g.isUsed || g.database != s.At(1).Value()
	case s.StartsWith("CREATE TEMPORARY TABLE", "CREATE OR REPLACE TEMPORARY TABLE"):
		g.temporary = append(g.temporary, g.tableName(s[s.Skip(s.Index("TABLE")+1, "IF NOT EXISTS"):]).Quoted())
	case s.StartsWith("CREATE ROLE", "CREATE OR REPLACE ROLE"):
		for _, t := range sqltext.Split(text, mode) {
			g.roles = append(g.roles, t.Value())
		}
	case s.StartsWith("CREATE", "ALTER"):
		whole := sqltext.Split(text, mode)
		g.isUsed = g.isUsed || s.At(kindOf(s)).Is("TABLE") && (hasQuery(whole) || whole.Index("RENAME") > 0)
	default:
		g.isUsed = g.isUsed || !s.StartsWith("DROP", "TRUNCATE", "DELETE", "UPDATE", "GRANT", "COMMIT", ";")
	}
}
