package export

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// writeSnapshot writes all databases as they are at one position of the binary log, and that position. mariadb-dump cannot
// share a snapshot, so it writes only the definitions; the log shows whether they have changed before the snapshot.
func (s Server) writeSnapshot(ctx context.Context, w *bufio.Writer) error {
	old, err := oldserver.Read(ctx, s.Login)
	if err != nil {
		return err
	}
	conn, err := old.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := checkFollowable(ctx, conn); err != nil {
		return err
	}
	begin, err := oldserver.ReadPosition(ctx, conn)
	if err != nil {
		return err
	}
	if begin.Node, err = oldserver.ReadNode(ctx, conn); err != nil {
		return err
	}
	tables, err := s.readTables(ctx, nil)
	if err != nil {
		return fmt.Errorf("list the columns of the old server: %w", err)
	}
	var triggers bytes.Buffer
	if err := s.writeDefinitions(ctx, nil, tables, []string{"--no-data"}, w); err != nil {
		return err
	}
	if err := s.writeTriggers(ctx, nil, &triggers); err != nil {
		return err
	}
	reader := s.open(ctx)
	defer reader.close()
	identity, err := reader.query(oldserver.NodeQuery + ";")
	if err = cmp.Or(err, begin.Node.Check(identity)); err != nil {
		return err
	}
	position, err := s.beginSnapshot(ctx, reader, tables, w)
	if err != nil {
		return err
	}
	if position, err = scanLog(ctx, old, begin, position, true); err != nil {
		return err
	}
	for _, t := range tables {
		if !t.hasSnapshot {
			continue
		}
		// Until the transaction forgets a table, ALTER TABLE would wait, and all its clients behind it.
		if err := t.writeRows(reader, "ROLLBACK TO SAVEPOINT begun;", w); err != nil {
			return err
		}
	}
	end, err := oldserver.ReadPosition(ctx, conn)
	if err == nil { // now, and not after hours of importing
		_, err = scanLog(ctx, old, position, end, false)
	}
	if err != nil {
		return err
	}
	rows, err := conn.Query(ctx, "SELECT FROM_UNIXTIME(4294967295) IS NOT NULL")
	if err != nil {
		return fmt.Errorf("read the range of times of the old server: %w", err)
	}
	start := oldserver.Start{Position: position, IsAfter2038: rows[0][0] == "1"}
	if start.Cluster, err = oldserver.ReadCluster(ctx, conn); err != nil {
		return fmt.Errorf("identify the old server: %w", err)
	}
	if i := slices.IndexFunc(tables, func(t *table) bool { return t.hasHistory }); i >= 0 {
		start.Versioned = tables[i].name.String()
	}
	line, err := json.Marshal(start)
	fmt.Fprintf(w, "%s\n%s%s\n", triggers.Bytes(), dump.PositionLine, line)
	return err
}

// unfollowableQuery lists the tables whose rows in the log do not fit the imported table, each with its remedy.
const unfollowableQuery = `SELECT table_schema, table_name, 'has an engine without rows of its own; replace it, for example with a view'
  FROM information_schema.tables WHERE engine IN (` + enginesWithoutRows + `)
UNION SELECT table_schema, table_name, IF(column_type LIKE '%mariadb-5.3%', 'has times in the format of MariaDB 5.3; run ALTER TABLE ... FORCE',
  'has a history by transaction IDs; run ALTER TABLE ... DROP SYSTEM VERSIONING') FROM information_schema.columns
  WHERE column_type LIKE '%mariadb-5.3%' OR generation_expression = 'ROW START' AND data_type = 'bigint'`

// checkFollowable returns an error if a cluster could not follow a server.
func checkFollowable(ctx context.Context, conn *mariadb.Conn) error {
	rows, err := conn.Query(ctx, unfollowableQuery)
	found := []error{oldserver.Check(ctx, conn), err}
	for _, row := range rows {
		if !dump.IsSystemDatabase(row[0]) {
			found = append(found, fmt.Errorf("the table %s %s", sqltext.TableName{Database: row[0], Table: row[1]}, row[2]))
		}
	}
	return errors.Join(found...)
}

// beginSnapshot begins the snapshot of a session, and writes the tables that have none. Their writers wait meanwhile.
func (s Server) beginSnapshot(ctx context.Context, reader *session, tables []*table, w *bufio.Writer) (oldserver.Position, error) {
	tables = slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.hasSnapshot })
	var names []sqltext.TableName
	for _, t := range tables {
		names = append(names, t.name)
	}
	locker := s.open(ctx) // it also reads them, because another session would wait behind a writer
	defer locker.close()
	if _, err := locker.query(strings.Join(oldserver.LockStatements(names), ";") + ";"); err != nil {
		return oldserver.Position{}, fmt.Errorf("lock the tables that are not InnoDB: %w; end their long statements, and dump again", err)
	}
	rows, err := reader.query("SET tx_isolation = 'REPEATABLE-READ';" + oldserver.BeginSnapshot + "; SAVEPOINT begun;" + oldserver.PositionQuery + ";")
	if err != nil {
		return oldserver.Position{}, fmt.Errorf("begin a snapshot: %w", err)
	}
	for _, t := range tables {
		if err := t.writeRows(locker, "", w); err != nil {
			return oldserver.Position{}, err
		}
	}
	return oldserver.ParsePosition(rows)
}

// scanLog reads a part of the log, and returns its end with all fields. It fails if a write is there without its rows,
// and with isFixed also if a definition has changed.
func scanLog(ctx context.Context, old oldserver.Server, from, to oldserver.Position, isFixed bool) (oldserver.Position, error) {
	for e, err := range old.Log(ctx, from) {
		if err != nil {
			return to, err
		}
		if e.Kind == oldserver.Statement {
			t, err := dump.Translate(dump.Logged{Text: e.SQL, Database: e.Database, SQLMode: e.SQLMode})
			if errors.Is(err, dump.ErrNotRows) {
				return to, fmt.Errorf("%w; %s", err, oldserver.RowFormatRemedy)
			}
			if isFixed && (err != nil || len(t.Statements) > 0) && !sqltext.Split(e.SQL, e.SQLMode).StartsWith("TRUNCATE") {
				return to, fmt.Errorf("a definition or an account has changed on the old server while the dump read them (before %s); dump again", e.End)
			}
		}
		if e.Kind != oldserver.Rows && e.Kind != oldserver.Savepoint && !e.End.IsBefore(to) {
			to.Created, to.Node = e.End.Created, e.End.Node
			return to, nil
		}
	}
	return to, ctx.Err()
}
