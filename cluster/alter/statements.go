package alter

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// The holder sends the replicated statements of a job. Each of them can be repeated.

// pinIndexes returns the implicit indexes that the new ones replace, and makes them explicit on all nodes. Otherwise each build
// would drop them, and could not be undone. The nodes would also lock different parent rows for one write, which deadlocks appliers.
func pinIndexes(ctx context.Context, server Server, conn *mariadb.Conn, j schemachange.Job) (names []string, err error) {
	err = server.withSession(ctx, func(local *mariadb.Conn) error {
		return withTrial(ctx, local, func(exec func(string) error) error {
			names, err = schemachange.FindReplaced(queryWith(context.WithoutCancel(ctx), local), exec, j)
			return err
		})
	})
	for _, name := range names {
		if quoted := sqltext.QuoteName(name); err == nil {
			err = conn.Exec(ctx, "ALTER TABLE "+j.Table.Quoted()+" RENAME INDEX "+quoted+" TO "+quoted)
		}
	}
	return names, err
}

// dropReplaced drops the indexes of pinIndexes, if the last statement has added their replacement.
func dropReplaced(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	for _, name := range j.Details.Replaced {
		t, err := schemachange.ReadDefinition(queryWith(ctx, conn), j.Table)
		if t.HasIndex(name) && !t.NeedsIndex(name) {
			err = conn.Exec(ctx, "ALTER TABLE "+j.Table.Quoted()+" DROP INDEX IF EXISTS "+sqltext.QuoteName(name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func finishJob(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	switch j.Kind {
	case schemachange.AddIndexes:
		return conn.Exec(ctx, j.LastStatement(true))
	case schemachange.CopyTable:
		return swapTables(ctx, conn, j)
	default: // a rebuild changes nothing that a replica or a restore needs
		return nil
	}
}

// dropIndexes is replicated, so that a replica, a restore and a node that is away drop them, too.
func dropIndexes(ctx context.Context, conn *mariadb.Conn, j schemachange.Job, tables ...sqltext.TableName) error {
	for i, table := range tables {
		if slices.Contains(tables[:i], table) {
			continue
		}
		if _, err := queryWith(ctx, conn)(j.DropStatement(table)); err != nil {
			return err
		}
	}
	return nil
}

func cleanUp(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) (err error) {
	switch {
	case j.Kind == schemachange.CopyTable:
		return cmp.Or(removeCopy(ctx, conn, j), restoreKeyNames(ctx, conn, j))
	case j.Kind == schemachange.AddIndexes && j.Failure.Number != 0: // no member has them, but a node that is away may
		err = dropIndexes(ctx, conn, j, j.Table)
	default:
		err = dropReplaced(ctx, conn, j)
	}
	if !isPassing(err) { // a client has changed the table, and one index more does no harm
		return nil
	}
	return err
}
