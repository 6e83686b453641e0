package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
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

// answerDefaults returns the type and the default of each column of a table, in two lines.
// It first gives all nodes those of the columns in the request.
func answerDefaults(ctx context.Context, conn *mariadb.Conn, r Request) (map[string]string, error) {
	if len(r.Objects) != 1 {
		return nil, errNoTable
	}
	table := r.Objects[0].TableName()
	defaults, err := conn.Values(ctx, fmt.Sprintf("SELECT COLUMN_NAME, CONCAT(MD5(CONCAT_WS(' ', COLUMN_TYPE, COLLATION_NAME)), '\n',"+
		" IFNULL(COLUMN_DEFAULT, '')) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
		sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table)))
	var changes []string
	for _, column := range r.Columns {
		change := "DROP DEFAULT"
		if _, value, _ := strings.Cut(defaults[column], "\n"); value != "" {
			change = "SET DEFAULT " + value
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

var characterSet = regexp.MustCompile(` DEFAULT CHARSET=\w+( COLLATE=\w+)?`)

// replicateTable replaces a small table of another engine, which only this node has, by an InnoDB table on all nodes. It does
// nothing unless the server refuses writes to the table, so that the copy misses none.
func (n *Node) replicateTable(ctx context.Context, conn *mariadb.Conn, objects []equality.Object) (bool, error) {
	if len(objects) != 1 {
		return false, errNoTable
	}
	table := objects[0].TableName()
	rows, err := conn.Query(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"+
		" AND ENGINE IN ('MyISAM', 'Aria', 'MEMORY') AND TABLE_TYPE = 'BASE TABLE' AND DATA_LENGTH < 64 << 20"+
		" AND @@wsrep_mode LIKE '%%STRICT_REPLICATION%%' AND @@wsrep_mode NOT LIKE '%%REPLICATE%%'",
		sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table)), "SHOW CREATE TABLE "+table.Quoted())
	if err != nil || len(rows) < 2 {
		return false, err
	}
	_, body, _ := strings.Cut(rows[1][1], " (\n")
	body, options, _ := strings.Cut(body, "\n) ENGINE=")
	copied := sqltext.TableName{Database: table.Database, Table: fmt.Sprint("holdfast_copy_", crc32.ChecksumIEEE([]byte(table.Table)))}
	err = conn.Exec(ctx, "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,STRICT_ALL_TABLES'",
		"CREATE TABLE "+copied.Quoted()+" ("+body+") ENGINE=InnoDB"+characterSet.FindString(options))
	if err != nil {
		return false, err
	}
	columns, err := rowsum.Columns(ctx, conn, table)
	if names := list(columns, nameOf); err == nil {
		err = conn.Exec(ctx, "INSERT INTO "+copied.Quoted()+" ("+names+") SELECT "+names+" FROM "+table.Quoted())
	}
	if err == nil { // a session that has switched Galera off must never replicate
		err = n.withSession(ctx, func(local *mariadb.Conn) error {
			return local.Exec(ctx, "SET wsrep_on = 0, sql_log_bin = 0", "DROP TABLE "+table.Quoted())
		})
	}
	if err != nil {
		return false, cmp.Or(conn.Exec(ctx, "DROP TABLE "+copied.Quoted()), err)
	}
	// A replica or a restore can have the table, from the binary log of this node.
	return true, conn.Exec(ctx, "DROP TABLE IF EXISTS "+table.Quoted(), "RENAME TABLE "+copied.Quoted()+" TO "+table.Quoted())
}
