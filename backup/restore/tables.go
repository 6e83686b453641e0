package restore

import (
	"cmp"
	"context"

	"holdfast/backup/datadir"
	"holdfast/backup/disk"
	"holdfast/backup/node"
	"holdfast/backup/transfer"
	"holdfast/internal/base/cli"
)

// Restore restores what args name, which checkRestoreArguments has checked.
func (h Restorer) Restore(ctx context.Context, args []string, o Options) error {
	switch args[0] {
	case "table", "database":
		r, err := ParseRequest(args, o.As)
		if err != nil {
			return err
		}
		return h.restoreObjects(ctx, r, o.Point)
	case "keys":
		return h.restoreKeys(ctx, o.Point, args[1])
	case "files":
		return h.restoreFiles(ctx, o.Point, args[1])
	}
	return h.WithLock(ctx, func(h node.Host) error { return Restorer{Host: h}.restoreData(ctx, datadir.Kind(args[0]), o) })
}

// ParseRequest reads the arguments of "restore table" or "restore database", and the value of --as.
func ParseRequest(args []string, as string) (transfer.Request, error) {
	parse := transfer.ParseTables
	if args[0] == "database" {
		parse = transfer.ParseDatabases
	}
	r, err := parse(args[1:], as)
	if err != nil {
		return r, cli.Usagef("%w", err)
	}
	return r, nil
}

// restoreObjects writes tables or databases of an earlier state into the running cluster. It never
// changes an existing object.
func (h Restorer) restoreObjects(ctx context.Context, r transfer.Request, p Point) error {
	ledger := h.newLedger(p)
	ledger.Covers = r.Covers
	writer := transfer.Writer{Server: h.Server, Node: h.Node, Printf: h.Printf, Ledger: ledger}
	if err := writer.Check(ctx, r); err != nil {
		return err
	}
	s, err := h.chooseSource(ctx, p, ledger, false)
	if err != nil {
		return err
	}
	return disk.WithSpace(ctx, h.Work, s.backup().Room(), func(ctx context.Context) error {
		copied, state, err := h.load(ctx, s, h.Directory(node.RestoredDirectory))
		if err != nil {
			return err
		}
		if err := cmp.Or(writer.Transfer(ctx, copied.Client, r), copied.Stop()); err != nil {
			return err
		}
		h.Printf("restored %s: %s", r, state)
		return ledger.Finish()
	})
}
