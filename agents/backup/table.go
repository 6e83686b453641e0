package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"holdfast/agents/backup/catalog"
)

// tableName is the name of a table.
type tableName struct{ database, table string }

// parseTableName parses DATABASE.TABLE. It removes backquotes.
func parseTableName(text string) (tableName, error) {
	database, table, ok := strings.Cut(strings.ReplaceAll(text, "`", ""), ".")
	if !ok || database == "" || table == "" {
		return tableName{}, fmt.Errorf("%q is not the name of a table; write DATABASE.TABLE", text)
	}
	return tableName{database, table}, nil
}

// String returns the name for messages.
func (n tableName) String() string { return n.database + "." + n.table }

// quoted returns the name for statements.
func (n tableName) quoted() string { return quoteName(n.database) + "." + quoteName(n.table) }

// quoteName returns the name of a table or column for statements, in backquotes.
func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// quoteText returns a text for statements, in quotes.
func quoteText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
}

// temporaryName returns the name that a table has until it is complete. A table of this name is deleted,
// so each node has another one: two nodes may restore tables at the same time.
func (n tableName) temporaryName(node string) tableName {
	name := "holdfast_restoring_" + node
	return tableName{n.database, name[:min(len(name), 64)]} // the server's limit
}

// exists reports whether the server has a table or view with this name.
func (c client) exists(ctx context.Context, n tableName) (bool, error) {
	rows, err := c.query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = "+quoteText(n.database)+" AND TABLE_NAME = "+quoteText(n.table)+";")
	if err != nil {
		return false, fmt.Errorf("look for the table %s: %w", n, err)
	}
	return len(rows) > 0, nil
}

// restoreTable writes a table of an earlier state into the running cluster. newName is its name
// there; "" for its own. It never changes an existing table.
func (h host) restoreTable(ctx context.Context, c catalog.Catalog, p point, name tableName, newName string) error {
	target := name
	if newName != "" {
		target.table = newName
	}
	switch exists, err := h.server.exists(ctx, target); {
	case err != nil:
		return err
	case exists:
		return fmt.Errorf("the table %s exists and is not replaced; choose another name, for example: --as %s_restored", target, name.table)
	}
	s, err := h.findSource(ctx, c, p)
	if err != nil {
		return err
	}
	return withSpace(ctx, h.work, s.backup().Size*11/10, func(ctx context.Context) error {
		scratch, last, err := h.load(ctx, s, h.directory(restoredDirectory))
		if err != nil {
			return err
		}
		if err := cmp.Or(h.transferTable(ctx, scratch, name, target), scratch.stop()); err != nil {
			return err
		}
		h.printf("restored the table %s: %s; the last transaction is %s", target, s, last)
		return nil
	})
}

// transferTable copies a table from the scratch server to the cluster, under a temporary name until
// it is complete. After an error, the temporary table remains, until this node restores another table
// to the database.
func (h host) transferTable(ctx context.Context, scratch *scratchServer, name, target tableName) error {
	switch exists, err := scratch.exists(ctx, name); {
	case err != nil:
		return err
	case !exists:
		return fmt.Errorf("the table %s did not exist at the restored point in time", name)
	}
	temporary := target.temporaryName(h.node)
	// The backup may contain the temporary table of an earlier restore.
	if _, err := scratch.query(ctx, "DROP TABLE IF EXISTS "+temporary.quoted()+"; RENAME TABLE "+name.quoted()+" TO "+temporary.quoted()+";"); err != nil {
		return fmt.Errorf("rename the table in the scratch server: %w", err)
	}
	var options []string
	if name != target {
		// Triggers and foreign keys have names of their own in the database, and the original table
		// may still have them.
		options = []string{"--skip-triggers"}
		if err := scratch.dropForeignKeys(ctx, temporary); err != nil {
			return err
		}
	}
	database, err := scratch.query(ctx, "SHOW CREATE DATABASE IF NOT EXISTS "+quoteName(target.database)+";")
	if err == nil {
		_, err = h.server.query(ctx, database[0][1]+"; DROP TABLE IF EXISTS "+temporary.quoted()+";")
	}
	if err != nil {
		return fmt.Errorf("prepare the database %s: %w", target.database, err)
	}
	want, err := scratch.checksum(ctx, temporary)
	if err != nil {
		return err
	}
	if err := h.copyTable(ctx, scratch, temporary, options); err != nil {
		return err
	}
	if got, err := h.server.checksum(ctx, temporary); err != nil || got != want {
		return cmp.Or(err, fmt.Errorf("the table was not copied correctly into the cluster: CHECKSUM TABLE returns %s for the copy %s, but %s for the table in the backup; run the command again", got, temporary, want))
	}
	if _, err := h.server.query(ctx, "RENAME TABLE "+temporary.quoted()+" TO "+target.quoted()+";"); err != nil {
		return fmt.Errorf("rename %s to %s: %w", temporary, target, err)
	}
	return nil
}

// checksum returns the result of CHECKSUM TABLE, which reads all rows.
func (c client) checksum(ctx context.Context, n tableName) (string, error) {
	rows, err := c.queryLong(ctx, "CHECKSUM TABLE "+n.quoted()+";")
	if err != nil {
		return "", fmt.Errorf("read the checksum of %s: %w", n, err)
	}
	return rows[0][1], nil
}

// dropForeignKeys removes the foreign keys of a table.
func (s *scratchServer) dropForeignKeys(ctx context.Context, name tableName) error {
	rows, err := s.query(ctx, "SELECT CONSTRAINT_NAME FROM information_schema.TABLE_CONSTRAINTS WHERE CONSTRAINT_TYPE = 'FOREIGN KEY' AND TABLE_SCHEMA = "+
		quoteText(name.database)+" AND TABLE_NAME = "+quoteText(name.table)+";")
	for _, row := range rows {
		if err == nil {
			_, err = s.query(ctx, "ALTER TABLE "+name.quoted()+" DROP FOREIGN KEY "+quoteName(row[0])+";")
		}
	}
	if err != nil {
		return fmt.Errorf("remove the foreign keys of the restored table: %w", err)
	}
	return nil
}

// widenFloats changes the type of FLOAT columns to DOUBLE. Otherwise a dump would round their
// values to six digits.
func (s *scratchServer) widenFloats(ctx context.Context, name tableName) error {
	rows, err := s.query(ctx, "SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE DATA_TYPE = 'float' AND IS_GENERATED = 'NEVER' AND TABLE_SCHEMA = "+
		quoteText(name.database)+" AND TABLE_NAME = "+quoteText(name.table)+";")
	var changes []string
	for _, row := range rows {
		changes = append(changes, "MODIFY "+quoteName(row[0])+" DOUBLE")
	}
	if err == nil && len(changes) > 0 {
		_, err = s.queryLong(ctx, "SET system_versioning_alter_history = KEEP; ALTER TABLE "+name.quoted()+" "+strings.Join(changes, ", ")+";")
	}
	if err != nil {
		return fmt.Errorf("prepare the FLOAT columns for the copy: %w", err)
	}
	return nil
}

// copyTable copies a table from the scratch server to the cluster, in statements of about 1 MB:
// each is a transaction of its own, which Galera replicates. dumpOptions are more options for the
// mariadb-dump that reads the rows. In the scratch server, FLOAT columns of the table become
// DOUBLE.
func (h host) copyTable(ctx context.Context, scratch *scratchServer, name tableName, dumpOptions []string) error {
	dump := func(output io.Writer, options ...string) error {
		command := append([]string{"mariadb-dump"}, scratch.options...)
		command = append(command, "--skip-lock-tables", "--skip-add-locks", "--skip-disable-keys", "--skip-add-drop-table", "--hex-blob",
			"--complete-insert", "--dump-history", "--order-by-primary", "--max-allowed-packet=1G", "--default-character-set=utf8mb4")
		command = append(append(command, options...), "--", name.database, name.table)
		_, err := h.run(ctx, program{command: command, stdout: output})
		return err
	}
	load := program{command: h.server.command("--max-allowed-packet=1G", "--default-character-set=utf8mb4", "--", name.database)}
	err := h.pipe(ctx, load, func(output io.Writer) error {
		err := dump(output, "--no-data", "--skip-triggers")
		if err == nil {
			err = scratch.widenFloats(ctx, name)
		}
		if err == nil {
			err = dump(output, append(dumpOptions, "--no-create-info")...)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("write the table into the cluster: %w", err)
	}
	return nil
}
