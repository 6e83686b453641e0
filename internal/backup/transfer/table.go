package transfer

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/backup/scratch"
	"holdfast/internal/backup/server"
	"holdfast/internal/program"
)

// temporaryName returns the name that a table has until it is complete. A table of this name is deleted,
// so each node has another one: two nodes may restore tables at the same time.
func temporaryName(n server.TableName, node string) server.TableName {
	name := "holdfast_restoring_" + node
	return server.TableName{n.Database, name[:min(len(name), 64)]} // the server's limit
}

// Writer copies data from a scratch server into the running cluster.
type Writer struct {
	Server server.Client // of this node
	Node   string
}

// TransferTable copies a table from the scratch server to the cluster, under a temporary name until
// it is complete. After an error, the temporary table remains, until this node restores another table
// to the database.
func (h Writer) TransferTable(ctx context.Context, copied *scratch.Server, name, target server.TableName) error {
	switch exists, err := copied.Exists(ctx, name); {
	case err != nil:
		return err
	case !exists:
		return fmt.Errorf("the table %s did not exist at the restored point in time", name)
	}
	temporary := temporaryName(target, h.Node)
	// The backup may contain the temporary table of an earlier restore.
	if _, err := copied.Query(ctx, "DROP TABLE IF EXISTS "+temporary.Quoted()+"; RENAME TABLE "+name.Quoted()+" TO "+temporary.Quoted()+";"); err != nil {
		return fmt.Errorf("rename the table in the scratch server: %w", err)
	}
	var options []string
	if name != target {
		// Triggers and foreign keys have names of their own in the database, and the original table
		// may still have them.
		options = []string{"--skip-triggers"}
		if err := dropForeignKeys(ctx, copied, temporary); err != nil {
			return err
		}
	}
	database, err := copied.Query(ctx, "SHOW CREATE DATABASE IF NOT EXISTS "+server.QuoteName(target.Database)+";")
	if err == nil {
		_, err = h.Server.Query(ctx, database[0][1]+"; DROP TABLE IF EXISTS "+temporary.Quoted()+";")
	}
	if err != nil {
		return fmt.Errorf("prepare the database %s: %w", target.Database, err)
	}
	want, err := copied.Checksum(ctx, temporary)
	if err != nil {
		return err
	}
	if err := h.copyTable(ctx, copied, temporary, options); err != nil {
		return err
	}
	if got, err := h.Server.Checksum(ctx, temporary); err != nil || got != want {
		return cmp.Or(err, fmt.Errorf("the table was not copied correctly into the cluster: CHECKSUM TABLE returns %s for the copy %s, but %s for the table in the backup; run the command again", got, temporary, want))
	}
	if _, err := h.Server.Query(ctx, "RENAME TABLE "+temporary.Quoted()+" TO "+target.Quoted()+";"); err != nil {
		return fmt.Errorf("rename %s to %s: %w", temporary, target, err)
	}
	return nil
}

// dropForeignKeys removes the foreign keys of a table.
func dropForeignKeys(ctx context.Context, s *scratch.Server, name server.TableName) error {
	rows, err := s.Query(ctx, "SELECT CONSTRAINT_NAME FROM information_schema.TABLE_CONSTRAINTS WHERE CONSTRAINT_TYPE = 'FOREIGN KEY' AND TABLE_SCHEMA = "+
		server.QuoteText(name.Database)+" AND TABLE_NAME = "+server.QuoteText(name.Table)+";")
	for _, row := range rows {
		if err == nil {
			_, err = s.Query(ctx, "ALTER TABLE "+name.Quoted()+" DROP FOREIGN KEY "+server.QuoteName(row[0])+";")
		}
	}
	if err != nil {
		return fmt.Errorf("remove the foreign keys of the restored table: %w", err)
	}
	return nil
}

// widenFloats changes the type of FLOAT columns to DOUBLE. Otherwise a dump would round their
// values to six digits.
func widenFloats(ctx context.Context, s *scratch.Server, name server.TableName) error {
	rows, err := s.Query(ctx, "SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE DATA_TYPE = 'float' AND IS_GENERATED = 'NEVER' AND TABLE_SCHEMA = "+
		server.QuoteText(name.Database)+" AND TABLE_NAME = "+server.QuoteText(name.Table)+";")
	var changes []string
	for _, row := range rows {
		changes = append(changes, "MODIFY "+server.QuoteName(row[0])+" DOUBLE")
	}
	if err == nil && len(changes) > 0 {
		_, err = s.QueryLong(ctx, "SET system_versioning_alter_history = KEEP; ALTER TABLE "+name.Quoted()+" "+strings.Join(changes, ", ")+";")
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
func (h Writer) copyTable(ctx context.Context, copied *scratch.Server, name server.TableName, dumpOptions []string) error {
	dump := func(output io.Writer, options ...string) error {
		command := append([]string{"mariadb-dump"}, copied.Options...)
		command = append(command, "--skip-lock-tables", "--skip-add-locks", "--skip-disable-keys", "--skip-add-drop-table", "--hex-blob",
			"--complete-insert", "--dump-history", "--order-by-primary", "--max-allowed-packet=1G", "--default-character-set=utf8mb4")
		command = append(append(command, options...), "--", name.Database, name.Table)
		_, err := h.Server.Run(ctx, program.Program{Command: command, Stdout: output})
		return err
	}
	load := program.Program{Command: h.Server.Command("--max-allowed-packet=1G", "--default-character-set=utf8mb4", "--", name.Database)}
	err := h.Server.Pipe(ctx, load, func(output io.Writer) error {
		err := dump(output, "--no-data", "--skip-triggers")
		if err == nil {
			err = widenFloats(ctx, copied, name)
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
