package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/equality"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
)

// source has what creates a view or a trigger again. The statement has the bytes that its client has sent.
type source struct{ statement, sqlMode, characterSet, collation string }

func readSource(ctx context.Context, conn *mariadb.Conn, o equality.Object) (s source, err error) {
	if err := conn.Exec(ctx, "SET character_set_results = binary"); err != nil {
		return s, err
	}
	rows, err := conn.Query(ctx, "SHOW CREATE "+o.Kind+" "+o.TableName().Quoted())
	switch {
	case err != nil:
	case o.Kind == equality.View:
		s = source{rows[0][1], "", rows[0][2], rows[0][3]}
	default:
		s = source{rows[0][2], rows[0][1], rows[0][3], rows[0][4]}
	}
	return s, cmp.Or(err, conn.Exec(ctx, "SET character_set_results = utf8mb4"))
}

// create runs on all nodes. It leaves the session as it has found it, but for its database.
func (s source) create(ctx context.Context, conn *mariadb.Conn, o equality.Object) error {
	tokens := sqltext.Split(s.statement, s.sqlMode)
	if !tokens.StartsWith("CREATE OR REPLACE") {
		tokens[0].Text += " OR REPLACE"
	}
	if at := tokens.Index("TRIGGER IF NOT EXISTS"); at >= 0 && at == tokens.Index("TRIGGER") {
		tokens.Remove(at+1, 3)
	}
	err := conn.Exec(ctx, "USE "+sqltext.QuoteName(o.Database), fmt.Sprintf("SET sql_mode = %s, character_set_client = %s, collation_connection = %s",
		sqltext.QuoteText(s.sqlMode), sqltext.QuoteText(s.characterSet), sqltext.QuoteText(s.collation)), tokens.String())
	return cmp.Or(err, conn.Exec(ctx, "SET NAMES utf8mb4, sql_mode = 'NO_ENGINE_SUBSTITUTION'"))
}

// drop removes a view or a trigger from all nodes. This node must have it, or the statement would not be replicated.
func drop(ctx context.Context, conn *mariadb.Conn, o equality.Object) error {
	return conn.Exec(ctx, "DROP "+o.Kind+" IF EXISTS "+o.TableName().Quoted())
}

// answerRepair gives all nodes a view or a trigger as this node has it, or drops it on all. It reports whether this node has it.
func (c *catalog) answerRepair(ctx context.Context, conn *mariadb.Conn, r Request) (bool, error) {
	if len(r.Objects) != 1 || r.Objects[0].Kind != equality.View && r.Objects[0].Kind != equality.Trigger {
		return false, errors.New("the request names no view and no trigger")
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	if err := c.refresh(ctx, conn); err != nil {
		return false, err
	}
	switch f, found := c.fileOf(r.Objects[0]); {
	case !found:
		return false, nil
	case r.Do == "drop":
		return true, drop(ctx, conn, r.Objects[0])
	default:
		return true, f.createAgain(ctx, conn, r.Objects[0])
	}
}

func (c *catalog) fileOf(o equality.Object) (file, bool) {
	for _, f := range c.files {
		if slices.ContainsFunc(f.entries, func(e entry) bool { return e.Object == o }) {
			return f, true
		}
	}
	return file{}, false
}

// createAgain creates an object, and the triggers after it, because a new trigger runs after the others of its table.
func (f file) createAgain(ctx context.Context, conn *mariadb.Conn, first equality.Object) error {
	for _, e := range f.entries[slices.IndexFunc(f.entries, func(e entry) bool { return e.Object == first }):] {
		if s, found := f.sources[e.Object]; found {
			if err := s.create(ctx, conn, e.Object); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeBack restores the definition that the last statement has replaced, or drops the object. It returns which it has done.
func (c *catalog) takeBack(ctx context.Context, conn *mariadb.Conn, o equality.Object, canReplace bool) (string, error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if canReplace {
		if err := c.refresh(ctx, conn); err != nil {
			return "", err
		}
		if before, found := c.replaced[o]; found {
			return "restored", before.create(ctx, conn, o)
		}
	}
	return "dropped", drop(ctx, conn, o)
}

// answerDefaults returns the default of each column of a table. It first gives all nodes those of the columns in the request.
func answerDefaults(ctx context.Context, conn *mariadb.Conn, r Request) (map[string]string, error) {
	if len(r.Objects) != 1 {
		return nil, errNoTable
	}
	table := r.Objects[0].TableName()
	defaults, err := conn.Values(ctx, fmt.Sprintf("SELECT COLUMN_NAME, COLUMN_DEFAULT FROM information_schema.COLUMNS"+
		" WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s", sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table)))
	var changes []string
	for _, column := range r.Columns {
		change := "SET DEFAULT " + defaults[column]
		if defaults[column] == "" {
			change = "DROP DEFAULT"
		}
		changes = append(changes, "ALTER COLUMN "+sqltext.QuoteName(column)+" "+change)
	}
	if err != nil || len(changes) == 0 {
		return defaults, err
	}
	// The other nodes get only the settings in the text.
	return defaults, conn.Exec(ctx, "SET STATEMENT time_zone = '+00:00', system_versioning_alter_history = KEEP FOR ALTER TABLE "+
		table.Quoted()+" "+strings.Join(changes, ", ")+", ALGORITHM=INSTANT")
}
