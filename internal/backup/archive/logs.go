package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/disk"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/server"
)

// Archiver copies the binary logs of a node into the store.
type Archiver struct{ node.Host }

// localLogs are the binary logs of this node.
type localLogs struct {
	files   []string // paths, the oldest first
	domain  uint32   // of the transactions of the cluster
	cluster string   // uuid
	running bool     // the server writes to the last file
}

// errNoLogs means that the server writes no binary logs from which data can be recovered.
var errNoLogs = errors.New("the server writes no binary logs that are suitable for recovery; see BINARY LOGS in man holdfast-backup")

// localLogs finds the binary logs of this node. The server need not run.
func (h Archiver) localLogs(ctx context.Context) (l localLogs, err error) {
	layout, err := h.Server.ReadLayout(ctx)
	if err != nil {
		return l, err
	}
	l.domain = layout.Domain
	if layout.Logs == "" {
		return l, errNoLogs
	}
	if l.files, err = binlog.List(layout.Logs); err != nil {
		return l, err
	}
	if len(l.files) == 0 {
		return l, fmt.Errorf("%s has no binary logs; if you have just enabled them, restart the server", layout.Logs)
	}
	l.cluster, l.running, err = h.Server.ReadCluster(ctx, layout.Datadir)
	return l, err
}

// ArchiveLogs writes the binary logs of this node to the store. After the loss of all servers, they
// may have the only copy of the last transactions, so the server need not run.
//
// A running server goes on writing to the last file, whose copy may end in the middle of a
// transaction. The tags state which transactions are complete.
func (h Archiver) ArchiveLogs(ctx context.Context) error {
	if r, err := h.ReadRestoration(); err != nil || r.IsReplacing() {
		return cmp.Or(err, errors.New("a restore on this node is replacing the binary logs, or was interrupted; see holdfast-backup status"))
	}
	local, err := h.localLogs(ctx)
	if err != nil {
		return err
	}
	oldest, err := os.Stat(local.files[0])
	if err != nil {
		return fmt.Errorf("read the binary logs: %w", err)
	}
	logs, err := h.readRange(ctx, local)
	if err != nil {
		return err
	}
	snapshot, err := h.Store.Save(ctx, filepath.Dir(local.files[0]), h.Node, logs.Tags(), "*.index*", "*.state", "*~", server.OldLogs, disk.RestoreDirectory)
	if err != nil {
		return err
	}
	// Retention relies on the tags. So the archive must have all files from which they follow.
	if now, err := os.Stat(local.files[0]); err != nil || !os.SameFile(oldest, now) {
		return cmp.Or(errors.New("the server deleted its oldest binary log while the binary logs were archived; run the command again"), h.Store.Discard(ctx, snapshot))
	}
	return nil
}

// readRange returns which transactions the binary logs have.
func (h Archiver) readRange(ctx context.Context, local localLogs) (catalog.Logs, error) {
	l := catalog.Logs{Cluster: local.cluster}
	var err error
	// A replay ends at the first file that it cannot read, so all files must be readable. The oldest one
	// comes last, and sets l.From.
	for _, file := range slices.Backward(local.files) {
		if l.From, err = binlog.ReadStart(ctx, file, local.domain); err != nil {
			return l, err
		}
	}
	if local.running {
		if l.To, l.Time, err = h.Server.LastTransaction(ctx, local.domain); err != nil {
			return l, err
		}
	}
	// A server that has just started leaves an empty file.
	for i := len(local.files) - 1; i >= 0 && l.To.IsZero(); i-- {
		newest, err := binlog.ReadPart(ctx, local.files[i], binlog.Part{Domain: local.domain})
		if err != nil {
			return l, err
		}
		l.To, l.Time = newest.Last.GTID, newest.Last.Time
	}
	if l.To.IsZero() {
		return l, fmt.Errorf("the binary logs have no transaction with the GTID domain of the cluster (wsrep_gtid_domain_id=%d); if you have just enabled binary logs, run the command again after the next write to the cluster", local.domain)
	}
	return l, nil
}
