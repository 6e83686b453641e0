// Package replay restores a backup into a scratch server, and applies archived binary logs to it. Restores and
// the proof of the binary logs both use it, so that the proof tests what a restore does.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/backup/history"
	"holdfast/backup/node"
	"holdfast/backup/scratch"
	"holdfast/internal/system/binlog"
)

// Player replays binary logs on a node.
type Player struct{ node.Host }

// Failure is a transaction that the scratch server has refused.
type Failure struct {
	Transaction binlog.Transaction
	Node        string // from whose logs it is
	Statement   string
	Message     string // of the server
}

func (f *Failure) Error() string {
	return fmt.Sprintf("the transaction %s cannot be replayed (%s): %s", f.Transaction, f.Statement, f.Message)
}

// Join writes the transactions from a backup to a target into the work directory.
func (h Player) Join(ctx context.Context, c catalog.Catalog, base catalog.Backup, target catalog.Target) (logs history.Result, err error) {
	if route, err := c.Route(base, target); err != nil || len(route.Segments) == 0 {
		return history.WithoutLogs(base, route), err
	}
	h.Printf("reading the binary logs after %s from the store", base.GTID)
	keys, err := h.LogKeys(ctx, base)
	if err != nil {
		return logs, err
	}
	err = disk.WithSpace(ctx, h.Work, 0, func(ctx context.Context) error {
		logs, err = history.Join(ctx, h.Store, c, base, target, h.Directory(node.LogsDirectory), keys...)
		return err
	})
	return logs, err
}

// LogKeys returns the keys with which the binary logs after a backup can be encrypted: its own, and that of this node.
func (h Player) LogKeys(ctx context.Context, base catalog.Backup) ([][]byte, error) {
	stored, err := scratch.LoadKeys(ctx, h.Store, base, h.Work)
	layout, _ := h.Server.ReadLayout(ctx) // a machine that only restores files may have no server
	return [][]byte{stored.LogKey(), layout.Keys().LogKey()}, err
}

// Load restores the last backup of a chain into a directory, starts a scratch server there, and applies the result of
// Join. The caller must stop the server. If the server refuses a transaction, the error is a *Failure.
func (h Player) Load(ctx context.Context, chain []catalog.Backup, logs history.Result, directory string) (*scratch.Server, error) {
	for _, note := range logs.Notes() {
		h.Printf("%s", note)
	}
	h.Printf("restoring the backup %s to %s", chain[len(chain)-1].ID, directory)
	keys, err := scratch.LoadKeys(ctx, h.Store, chain[len(chain)-1], h.Work)
	if err != nil {
		return nil, err
	}
	if _, err := scratch.RestoreChain(ctx, h.Store, chain, directory, scratch.NewestKeys(keys)); err != nil {
		return nil, err
	}
	s, err := scratch.Start(ctx, h.Runner, directory)
	if err != nil || len(logs.Files) == 0 {
		return s, err
	}
	h.Printf("replaying %s, up to %s", catalog.FormatCount(logs.Count, "transaction"), logs.Last)
	err = s.Replay(ctx, logs.Files, func(done int) {
		if done < len(logs.Files) {
			h.Printf("replaying: %d %% are done", 100*done/len(logs.Files))
		}
	})
	if refused := (*scratch.StatementError)(nil); errors.As(err, &refused) {
		t, statement, readError := binlog.DescribeTransaction(ctx, refused.File, refused.Offset)
		err = cmp.Or[error](readError, &Failure{Transaction: t, Node: logs.NodeAt(refused.File, refused.Offset), Statement: statement, Message: binlog.DescribeRefusal(refused.Message)})
	}
	if err = cmp.Or(err, os.RemoveAll(h.Directory(node.LogsDirectory))); err != nil {
		return nil, cmp.Or(err, s.Stop())
	}
	return s, nil
}
