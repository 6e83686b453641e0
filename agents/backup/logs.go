package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/agents/backup/catalog"
	"holdfast/agents/galera/bootstrap"
	"holdfast/agents/galera/wsrep"
)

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
func (h host) localLogs(ctx context.Context) (l localLogs, err error) {
	layout, err := h.server.readLayout(ctx)
	if err != nil {
		return l, err
	}
	l.domain = layout.domain
	if layout.logs == "" {
		return l, errNoLogs
	}
	if l.files, err = binaryLogs(layout.logs); err != nil {
		return l, err
	}
	if len(l.files) == 0 {
		return l, fmt.Errorf("%s has no binary logs; if you have just enabled them, restart the server", layout.logs)
	}
	l.cluster, l.running, err = h.server.readCluster(ctx, layout.datadir)
	return l, err
}

// readCluster returns the UUID of the Galera cluster to which the data of this node belong, and
// whether the server runs.
func (c client) readCluster(ctx context.Context, datadir string) (uuid string, isRunning bool, err error) {
	if state, err := c.readState(ctx); err == nil {
		return state.cluster(), true, nil
	}
	text, err := os.ReadFile(filepath.Join(datadir, "grastate.dat"))
	if err != nil {
		return "", false, fmt.Errorf("read the cluster UUID of the data on this node: %w", err)
	}
	grastate, err := wsrep.ParseGrastate(text)
	return grastate.Position.UUID, false, err
}

// ownCluster returns the UUID of the cluster whose backups this node uses: the cluster to which its
// data belong. It returns "" if no backup of the data was ever made, as in a new cluster that gets
// the data of a lost one, and if the data are damaged.
//
// The data of a restored cluster contain the marker of a backup. So its UUID is returned even if the
// store has no backup with it yet. The backups from before the restore lead to the abandoned data.
func (h host) ownCluster(ctx context.Context) string {
	l, err := h.server.readLayout(ctx)
	if err != nil {
		return ""
	}
	if _, err := os.Stat(filepath.Join(l.datadir, markerFile)); err != nil {
		return ""
	}
	uuid, _, err := h.server.readCluster(ctx, l.datadir)
	if err != nil || (bootstrap.Position{UUID: uuid}).IsNone() {
		return ""
	}
	return uuid
}

// archiveLogs writes the binary logs of this node to the store. After the loss of all servers, they
// may have the only copy of the last transactions, so the server need not run.
//
// A running server goes on writing to the last file, whose copy may end in the middle of a
// transaction. The tags state which transactions are complete.
func (h host) archiveLogs(ctx context.Context) error {
	if r, err := h.readRestoration(); err != nil || r.isReplacing() {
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
	snapshot, err := h.store.save(ctx, filepath.Dir(local.files[0]), h.node, logs.Tags(), "*.index*", "*.state", "*~", oldLogs, restoreDirectory)
	if err != nil {
		return err
	}
	// Retention relies on the tags. So the archive must have all files from which they follow.
	if now, err := os.Stat(local.files[0]); err != nil || !os.SameFile(oldest, now) {
		return cmp.Or(errors.New("the server deleted its oldest binary log while the binary logs were archived; run the command again"), h.store.discard(ctx, snapshot))
	}
	return nil
}

// readRange returns which transactions the binary logs have.
func (h host) readRange(ctx context.Context, local localLogs) (catalog.Logs, error) {
	l := catalog.Logs{Cluster: local.cluster}
	var err error
	// A replay ends at the first file that it cannot read, so all files must be readable. The oldest one
	// comes last, and sets l.From.
	for _, file := range slices.Backward(local.files) {
		if l.From, err = readStart(ctx, file, local.domain); err != nil {
			return l, err
		}
	}
	if local.running {
		if l.To, l.Time, err = h.server.lastTransaction(ctx, local.domain); err != nil {
			return l, err
		}
	}
	// A server that has just started leaves an empty file.
	for i := len(local.files) - 1; i >= 0 && l.To.IsZero(); i-- {
		newest, err := readPart(ctx, local.files[i], part{domain: local.domain})
		if err != nil {
			return l, err
		}
		l.To, l.Time = newest.last.gtid, newest.last.time
	}
	if l.To.IsZero() {
		return l, fmt.Errorf("the binary logs have no transaction with the GTID domain of the cluster (wsrep_gtid_domain_id=%d); if you have just enabled binary logs, run the command again after the next write to the cluster", local.domain)
	}
	return l, nil
}

// lastTransaction returns the last transaction in the binary logs of the server, and a time until
// which the cluster has committed no later one. If this node has lost the other nodes, the time is
// zero.
func (c client) lastTransaction(ctx context.Context, domain uint32) (catalog.GTID, time.Time, error) {
	now := time.Now()
	// This waits until the server has applied all transactions that were committed on other nodes.
	// A node that has lost the others refuses, and may have the only copy of its last transactions.
	if _, err := c.query(ctx, "SET SESSION wsrep_sync_wait = 1; SELECT 1;"); err != nil {
		now = time.Time{}
	}
	rows, err := c.query(ctx, "SELECT @@gtid_binlog_pos;")
	if err != nil {
		return catalog.GTID{}, now, fmt.Errorf("read the last GTID of the binary logs: %w", err)
	}
	last, err := catalog.FindGTID(rows[0][0], domain)
	return last, now, err
}
