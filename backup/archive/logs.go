package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/backup/node"
	"holdfast/backup/server"
	"holdfast/internal/system/binlog"
)

// Archiver copies the binary logs of a node into the store.
type Archiver struct{ node.Host }

// unsuitableError is why data cannot be recovered from what the server logs.
type unsuitableError string

func (e unsuitableError) Error() string {
	return "the server writes no binary logs that are suitable for recovery, because " + string(e) + "; see BINARY LOGS in man holdfast-backup"
}

// errNoLogs means that the server has no binary logs with all transactions of the cluster.
const errNoLogs = unsuitableError("it does not run with the options for them that holdfast-cluster prepare writes")

// errPurged means that an archive has to be repeated.
var errPurged = errors.New("the server deleted its oldest binary log while the binary logs were archived; run the command again")

// isOwnLog reports whether the server has written a binary log. An SST can leave one of the donor, with its name and number.
func isOwnLog(l server.Layout, file string) bool {
	return strings.HasPrefix(filepath.Base(file), l.LogName+".")
}

// listLogs returns the paths of the binary logs, the oldest first.
func listLogs(l server.Layout) ([]string, error) {
	if l.Logs == "" {
		return nil, errNoLogs
	}
	files, err := binlog.List(l.Logs)
	files = slices.DeleteFunc(files, func(file string) bool { return !isOwnLog(l, file) })
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s has no binary logs; if you have just enabled them, restart the server", l.Logs)
	}
	return files, err
}

// ArchiveLogs writes the binary logs of this node to the store. After the loss of all servers, they
// may have the only copy of the last transactions, so the server need not run. If the server is a
// member of the cluster, a failure is recorded, so that all nodes report it.
func (h Archiver) ArchiveLogs(ctx context.Context) error {
	c, err := h.ReadCatalog(ctx)
	return h.archive(ctx, c, err)
}

// Update archives the binary logs if the cluster has any, and returns the catalog afterwards. It only prints
// a failure of the archive, because this node may be the one that is damaged.
func (h Archiver) Update(ctx context.Context) (catalog.Catalog, error) {
	c, err := h.ReadCatalog(ctx)
	if err != nil {
		return c, err
	}
	err = h.archive(ctx, c, nil)
	if isUsual := errors.Is(err, errNoLogs) && !c.NeedsLogs(h.Policy); err != nil && !isUsual && ctx.Err() == nil {
		h.Printf("continuing without the newest binary logs of this node: %v", err)
	}
	return h.ReadCatalog(ctx)
}

// archive is ArchiveLogs with the catalog. storeError is why the catalog could not be read.
func (h Archiver) archive(ctx context.Context, c catalog.Catalog, storeError error) error {
	if r, err := h.ReadRestoration(); err != nil || r.IsReplacing() {
		return cmp.Or(err, errors.New("a restore on this node is replacing the binary logs, or was interrupted; see holdfast-backup status"))
	}
	state, err := h.Server.ReadLogState(ctx)
	if err != nil {
		return cmp.Or(storeError, err)
	}
	c = c.Of(state.Cluster)
	if err := h.requireSuitableLogs(ctx, c, state, storeError); err != nil {
		return err
	}
	if err = storeError; err == nil { // otherwise restic would try to write for a quarter of an hour
		h.recordVotes(ctx, c, state)
		if err = h.save(ctx, c, state); errors.Is(err, errPurged) {
			err = h.save(ctx, c, state)
		}
	}
	if err != nil {
		h.record(ctx, c, state, catalog.FailedArchive, err, storeError)
	}
	return err
}

// Inspect returns the catalog. Before, it records what the next archive would find out about the server, because
// an operator who asks for the status must not wait for the timer.
func (h Archiver) Inspect(ctx context.Context) (catalog.Catalog, error) {
	c, err := h.ReadCatalog(ctx)
	if err != nil || !c.NeedsLogs(h.Policy) {
		return c, err
	}
	if state, err := h.Server.ReadLogState(ctx); err == nil && h.requireSuitableLogs(ctx, c.Of(state.Cluster), state, nil) != nil {
		return h.ReadCatalog(ctx)
	}
	return c, nil
}

// requireSuitableLogs records and returns an error if data cannot be recovered from what the server logs.
func (h Archiver) requireSuitableLogs(ctx context.Context, c catalog.Catalog, state server.LogState, storeError error) error {
	err := unsuitableError(state.Obstacle)
	if state.Logs == "" {
		err = errNoLogs
	}
	if err == "" {
		return nil
	}
	h.record(ctx, c, state, catalog.UnsuitableLogs, err, storeError)
	return err
}

// record records a failure, if the server is a member of the cluster. Otherwise its node has no writes to lose.
func (h Archiver) record(ctx context.Context, c catalog.Catalog, state server.LogState, kind catalog.FaultKind, failure, storeError error) {
	f := catalog.Fault{Kind: kind, Node: h.Node, Cluster: state.Cluster, Time: time.Now(), Problem: failure.Error()}
	switch {
	case ctx.Err() != nil || state.Time.IsZero():
	case storeError != nil:
		h.KeepFault(f)
	case c.NeedsLogs(h.Policy) && c.IsNews(f, state.Started):
		h.RecordFault(ctx, f)
	}
}

// recordVotes records that the node was outvoted, if that puts one of its archives in doubt.
func (h Archiver) recordVotes(ctx context.Context, c catalog.Catalog, state server.LogState) {
	for _, at := range state.Votes() {
		vote := catalog.Fault{
			Kind: catalog.Outvoted, Node: h.Node, Cluster: state.Cluster, Time: at,
			Problem: "the other nodes have outvoted the server, so its last binary logs before that can have rejected transactions",
		}
		if c.IsNews(vote, state.Started) {
			h.RecordFault(ctx, vote)
		}
	}
}

// save writes the binary logs to the store. A running server goes on writing to the last file, whose copy
// may end in the middle of a transaction. The tags state which transactions are complete.
func (h Archiver) save(ctx context.Context, c catalog.Catalog, state server.LogState) error {
	files, err := listLogs(state.Layout)
	if err != nil {
		return err
	}
	logs, first, err := readRange(ctx, files, state, func(from catalog.GTID) time.Time { return c.UnsuitableSince(h.Node, from) })
	if err != nil {
		return err
	}
	if logs.Local, err = readLocalChanges(ctx, files[first:], state.Layout, c.CheckedUntil(h.Node, time.Now())); err != nil {
		return err
	}
	oldest, err := os.Stat(files[first])
	if err != nil {
		return errPurged
	}
	excluded := []string{"*.index*", "*.idx", "*.state", "*~", server.OldLogs, disk.RestoreDirectory, "*.sst", ".snapshot"}
	all, _ := binlog.List(state.Logs) // listLogs has read the directory
	for _, file := range all {
		if !isOwnLog(state.Layout, file) || slices.Contains(files[:first], file) {
			excluded = append(excluded, filepath.Base(file))
		}
	}
	snapshot, err := h.Store.Save(ctx, state.Logs, h.Node, logs.Tags(), excluded...)
	if err != nil {
		return err
	}
	// A vote comes a moment after the transaction that it rejects.
	if after, readError := h.Server.ReadLogState(ctx); readError != nil || after.Cluster != state.Cluster {
		err = cmp.Or(readError, errors.New("the data of this node were replaced while the binary logs were archived; run the command again"))
	} else if now, statError := os.Stat(files[first]); statError != nil || !os.SameFile(oldest, now) {
		err = errPurged // retention relies on the tags, so the archive must have all files from which they follow
	}
	if err != nil {
		return cmp.Or(err, h.Store.Discard(ctx, snapshot))
	}
	return nil
}
