package alter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"holdfast/internal/base/program"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

const copyTool = "pt-online-schema-change"

var copyProgress = regexp.MustCompile(`^Copying .*: +(\d+)% `)

// workTables returns the copy, and the name that the old table has between the swap and its end.
func workTables(j schemachange.Job) (copied, old sqltext.TableName) {
	return sqltext.TableName{Database: j.Table.Database, Table: j.WorkName("new")},
		sqltext.TableName{Database: j.Table.Database, Table: j.WorkName("old")}
}

// copyTable fills a new table, which triggers keep up to date. The tool cannot resume, and its own clean-up is not safe after a
// lost connection. So it only copies, and each attempt begins with nothing.
func (b *build) copyTable(ctx context.Context, server Server) error {
	j := b.job
	copied, _ := workTables(j)
	if err := server.withSession(ctx, func(conn *mariadb.Conn) error { return removeCopy(ctx, conn, j) }); err != nil {
		return err
	}
	login, err := mariadb.OwnerLogin(server())
	if err != nil {
		return err
	}
	owner, err := user.Lookup(login.User)
	if err != nil {
		return err
	}
	gid, _ := strconv.Atoi(owner.Gid) // it is a number on Linux
	_, err = program.Runner{}.Run(ctx, program.Program{
		Command: []string{
			copyTool, "--execute", "--alter", j.Details.Clauses, "--new-table-name", copied.Table,
			"--no-swap-tables", "--no-drop-triggers", "--no-drop-new-table",
			// The other nodes keep up, so flow control does not stop the clients, and a successor has no backlog.
			"--chunk-time", "0.05", "--sleep", "0.05", "--max-flow-ctl", "0", "--no-check-plan", "--chunk-size-limit", "0",
			"--max-load", "Threads_running=1000000", "--critical-load", "Threads_running=1000000",
			"--recursion-method", "none", "--no-version-check", "--progress", "time,1",
			fmt.Sprintf("F=/dev/null,h=localhost,S=%s,u=%s,A=utf8mb4,D=%s,t=%s", login.Socket, login.User, j.Table.Database, j.Table.Table),
		},
		Dir: "/", Stop: syscall.SIGKILL,
		Account: &syscall.Credential{Uid: uint32(login.UID), Gid: uint32(gid)}, //nolint:gosec // they are IDs
		OnLine: func(line string) {
			if match := copyProgress.FindStringSubmatch(line); match != nil {
				percent, _ := strconv.ParseInt(match[1], 10, 64) // it has only digits
				b.percent.Store(percent)
			}
		},
	})
	if err != nil {
		return err
	}
	b.percent.Store(100)
	return server.withSession(ctx, func(conn *mariadb.Conn) error {
		// If a client deletes a row on another node while the tool copies it here, Galera finds no conflict, and the row comes back.
		if err := conn.CatchUp(ctx); err != nil {
			return err
		}
		rows, err := conn.Query(ctx, "START TRANSACTION WITH CONSISTENT SNAPSHOT", "SELECT COUNT(*) FROM "+j.Table.Quoted(),
			"SELECT COUNT(*) FROM "+copied.Quoted(), "COMMIT")
		if err == nil && rows[0][0] != rows[1][0] {
			return fmt.Errorf("the table has %s rows, and its copy %s; write only at the floating IP meanwhile", rows[0][0], rows[1][0])
		}
		return err
	})
}

// listTriggers returns the triggers that fill the copy.
func listTriggers(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) (names []string, err error) {
	copied, _ := workTables(j)
	rows, err := conn.Query(ctx, "SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = "+
		sqltext.QuoteText(j.Table.Database)+" AND LOCATE('"+copied.Table+"', ACTION_STATEMENT)")
	for _, row := range rows {
		names = append(names, sqltext.TableName{Database: j.Table.Database, Table: row[0]}.Quoted())
	}
	return names, err
}

// removeCopy drops the triggers first, because without their table each write would fail.
func removeCopy(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	triggers, err := listTriggers(ctx, conn, j)
	if err != nil {
		return err
	}
	for _, trigger := range triggers {
		if err := conn.Exec(ctx, "DROP TRIGGER IF EXISTS "+trigger); err != nil {
			return err
		}
	}
	copied, old := workTables(j)
	for _, name := range []sqltext.TableName{copied, old} {
		t, err := schemachange.ReadDefinition(queryWith(ctx, conn), name)
		if t.Definition != "" {
			err = conn.Exec(ctx, "DROP TABLE IF EXISTS "+name.Quoted())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// swapTables gives the copy the name of the table. It can be repeated.
func swapTables(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	session := queryWith(ctx, conn)
	copied, old := workTables(j)
	if t, err := schemachange.ReadDefinition(session, copied); err != nil || t.Definition == "" {
		return err
	}
	if err := conn.Exec(ctx, "ANALYZE TABLE "+copied.Quoted()); err != nil {
		return err
	}
	t, err := schemachange.ReadDefinition(session, j.Table)
	hasOthers, triggerError := schemachange.HasTriggers(session, j.Table, copied.Table)
	triggers, listError := listTriggers(ctx, conn, j)
	if err := errors.Join(err, triggerError, listError, t.ReadIsParent(session, true)); err != nil {
		return errors.New(err.Error()) // it says nothing about the change
	}
	if t.Definition != j.Details.Definition || t.IsParent || hasOthers || len(triggers) != 3 {
		return &mariadb.Error{Number: unknownError, Message: "another statement has changed the table during the copy; repeat the change"}
	}
	rename := fmt.Sprintf("RENAME TABLE %s TO %s, %s TO %[1]s", j.Table.Quoted(), old.Quoted(), copied.Quoted())
	if err := conn.Exec(ctx, rename); err != nil {
		return err
	}
	_ = conn.Exec(ctx, "DROP TABLE "+old.Quoted()) // at once, because its foreign keys still hold; the clean-up repeats it
	return nil
}

// restoreKeyNames undoes what the tool has done to the foreign keys. Their names are unique in a database, so it needs others.
func restoreKeyNames(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	t, err := schemachange.ReadDefinition(queryWith(ctx, conn), j.Table)
	if err != nil || j.Failure.Number != 0 {
		return err
	}
	clauses := renameKeys(schemachange.Table{Definition: j.Details.Definition}.ForeignKeys(), t.ForeignKeys())
	if len(clauses) == 0 {
		return nil
	}
	// Without the checks, the server reads no row. That setting reaches the other nodes.
	err = conn.Exec(ctx, "SET foreign_key_checks = 0", "ALTER TABLE "+j.Table.Quoted()+" ALGORITHM=NOCOPY, "+strings.Join(clauses, ", "))
	if err != nil && !isPassing(err) { // the keys hold under any name
		err = nil
	}
	return errors.Join(err, conn.Exec(ctx, "SET foreign_key_checks = 1"))
}

// renameKeys returns the clauses that give the present foreign keys their old names.
func renameKeys(old, present map[string]string) (clauses []string) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		for _, other := range slices.Sorted(maps.Keys(present)) {
			if present[name] == "" && old[other] == "" && present[other] == old[name] {
				clauses = append(clauses, "DROP FOREIGN KEY "+sqltext.QuoteName(other), "ADD CONSTRAINT "+sqltext.QuoteName(name)+" "+old[name])
				present[name] = present[other]
				delete(present, other)
			}
		}
	}
	return clauses
}
