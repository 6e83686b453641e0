package restore

import (
	"cmp"
	"context"
	"fmt"

	"holdfast/cli"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/datadir"
	"holdfast/internal/backup/disk"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/server"
	"holdfast/internal/backup/transfer"
)

// Restore restores what args name, which checkRestoreArguments has checked.
func (h Restorer) Restore(ctx context.Context, args []string, o Options) error {
	switch args[0] {
	case "table":
		name, err := server.ParseTableName(args[1])
		if err != nil {
			return cli.Usagef("%w", err)
		}
		c, err := h.readNewest(ctx)
		if err != nil {
			return err
		}
		return h.restoreTable(ctx, c, o.Point, name, o.As)
	case "files":
		return h.restoreFiles(ctx, o.Point, args[1])
	}
	return h.WithLock(ctx, func(h node.Host) error { return Restorer{Host: h}.restoreData(ctx, datadir.Kind(args[0]), o) })
}

// restoreTable writes a table of an earlier state into the running cluster. newName is its name
// there; "" for its own. It never changes an existing table.
func (h Restorer) restoreTable(ctx context.Context, c catalog.Catalog, p Point, name server.TableName, newName string) error {
	target := name
	if newName != "" {
		target.Table = newName
	}
	switch exists, err := h.Server.Exists(ctx, target); {
	case err != nil:
		return err
	case exists:
		return fmt.Errorf("the table %s exists and is not replaced; choose another name, for example: --as %s_restored", target, name.Table)
	}
	s, err := h.findSource(ctx, c, p)
	if err != nil {
		return err
	}
	return disk.WithSpace(ctx, h.Work, s.backup().Size*11/10, func(ctx context.Context) error {
		copied, last, err := h.load(ctx, s, h.Directory(node.RestoredDirectory))
		if err != nil {
			return err
		}
		if err := cmp.Or(transfer.Writer{Server: h.Server, Node: h.Node}.TransferTable(ctx, copied, name, target), copied.Stop()); err != nil {
			return err
		}
		h.Printf("restored the table %s: %s; the last transaction is %s", target, s, last)
		return nil
	})
}
