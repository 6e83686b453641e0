package maker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/internal/backup/archive"
	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/disk"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/pacemaker"
	"holdfast/internal/backup/server"
)

// Maker makes and proves backups on a node.
type Maker struct{ node.Host }

// Options are the options of "run".
type Options struct {
	Now  bool // although no backup is due
	Full bool
	Here bool // although another node is preferred, or this one has the floating IP
}

// BackUp makes and proves a backup, if a backup is due and this node has to make it.
func (h Maker) BackUp(ctx context.Context, o Options) error {
	// A run that was killed has left its lock, with which no other node makes a backup.
	if err := h.Cluster.ReleaseLock(ctx); err != nil {
		return err
	}
	next, _, err := h.decide(ctx, o)
	if err != nil {
		return err
	}
	if next.Action == catalog.Wait {
		h.Printf("no backup now: %s", next.Reason)
		// The unit of the binary logs does not run on a node that never had any.
		_, err := archive.Archiver{Host: h.Host}.Update(ctx)
		return err
	}
	err = h.Cluster.AcquireLock(ctx)
	if errBusy := pacemaker.BusyError(""); errors.As(err, &errBusy) {
		h.Printf("no backup now: %v", errBusy)
		return nil
	}
	if err != nil {
		return err
	}
	err = h.backUpLocked(ctx, o)
	return cmp.Or(err, h.Cluster.ReleaseLock(ctx))
}

// backUpLocked makes and proves a backup, if one is still due, and then deletes the expired ones. The
// caller must have the lock of the cluster (AcquireLock).
func (h Maker) backUpLocked(ctx context.Context, o Options) error {
	next, state, err := h.decide(ctx, o) // another node may have made the backup meanwhile
	if err != nil || next.Action == catalog.Wait {
		return err
	}
	id := next.Backup.ID
	if next.Action != catalog.Prove {
		id, err = h.makeCopy(ctx, o, state, next)
	}
	if err == nil {
		err = h.prove(ctx, id, false)
	}
	proofError := err
	if err != nil && !errors.As(err, new(verdict)) {
		if ctx.Err() == nil {
			h.RecordFault(ctx, catalog.Fault{Kind: catalog.FailedBackup, Node: h.Node, Cluster: state.Cluster(), Time: time.Now(), Problem: err.Error()})
		}
		return err
	}
	c, err := h.Store.Read(ctx)
	if err == nil {
		err = h.Store.Forget(ctx, c.Expired(h.Policy, time.Now()))
	}
	return cmp.Or(proofError, err)
}

// makeCopy copies the data of this node into the store, and returns the id of the copy, which is no
// backup before it is proven.
func (h Maker) makeCopy(ctx context.Context, o Options, state server.State, next catalog.Next) (string, error) {
	l, err := server.NewLayout(state.Values)
	if err != nil {
		return "", err
	}
	source, now := state.Source(h.Node), time.Now()
	b := catalog.Backup{
		ID: now.UTC().Format("20060102T150405Z-") + h.Node, Base: next.Backup.ID, Begun: now, Size: disk.Size(l.Datadir),
		ServerStarted: source.Started, Version: source.Version,
	}
	omitted, err := h.Server.ReadOmissions(ctx)
	if err != nil {
		return "", err
	}
	b.Unreplicated, b.KeyFiles = formatList(omitted.UnreplicatedTables), formatList(omitted.KeyFiles)
	h.Printf("copying the data of %s: %s, because %s", h.Node, b.Kind(), next.Reason)
	if err := h.Server.WriteMarker(ctx, b.ID); err != nil {
		return "", err
	}
	dir := h.Directory(node.CopyDirectory)
	copyData := func(ctx context.Context) error { return h.Server.CopyData(ctx, dir, l, &b, next.Backup) }
	// The proof needs room for all data, also after an incremental copy.
	err = disk.WithSpace(ctx, h.Work, b.Room(), func(ctx context.Context) error {
		if o.Here {
			return copyData(ctx)
		}
		return disk.WithCheck(ctx, h.requireNoFloatingIP, copyData)
	})
	if err == nil {
		b.Last = archive.LastPosition(ctx, l, b.GTID)
		h.Printf("writing %s to the backup store", disk.FormatBytes(disk.Size(dir)))
		_, err = h.Store.Save(ctx, dir, h.Node, b.Tags())
	}
	return b.ID, cmp.Or(err, os.RemoveAll(dir))
}

// requireNoFloatingIP returns an error if this node has the floating IP. At the end of a copy, the server
// commits nothing, so clients would wait. An error of Pacemaker is no reason to end a copy.
func (h Maker) requireNoFloatingIP(ctx context.Context) error {
	nodes, _ := h.Cluster.Nodes(ctx)
	if slices.ContainsFunc(nodes, func(n catalog.Node) bool { return n.Name == h.Node && n.HasAddress }) {
		return fmt.Errorf("the floating IP has moved to %s, and its clients would wait for the backup; the next run makes the backup on another node", h.Node)
	}
	return nil
}

// formatList returns names for a message and a tag, which must stay short.
func formatList(names []string) string {
	const limit = 20
	text := strings.Join(names[:min(limit, len(names))], ", ")
	if len(names) > limit {
		text += fmt.Sprintf(", and %d more", len(names)-limit)
	}
	return binlog.Printable(text)
}

// decide returns whether this node makes a backup now, and of which kind. Reason is set, also if
// the action is Wait.
func (h Maker) decide(ctx context.Context, o Options) (catalog.Next, server.State, error) {
	wait := func(reason string) (catalog.Next, server.State, error) {
		return catalog.Next{Action: catalog.Wait, Reason: reason}, server.State{}, nil
	}
	c, err := h.Store.Read(ctx)
	if err != nil {
		return catalog.Next{}, server.State{}, err
	}
	nodes, err := h.Cluster.Nodes(ctx)
	if err != nil {
		return catalog.Next{}, server.State{}, err
	}
	now := time.Now()
	state, err := h.Server.ReadState(ctx)
	c = c.Of(state.Cluster())
	if reason := c.Obstacle(nodes, h.Node, h.Policy, now); reason != "" && !o.Here {
		return wait(reason) // also if the server does not run
	}
	if err != nil {
		return catalog.Next{}, server.State{}, err
	}
	if !state.IsSynced() {
		return wait("the server of this node is not synced")
	}
	source := state.Source(h.Node)
	next := c.Next(source, h.Policy, now)
	if o.Now {
		next = c.NextCopy(source, h.Policy, now)
	}
	if o.Full && next.Action != catalog.Wait {
		next = catalog.Next{Action: catalog.Full, Reason: "--full"}
	}
	return next, state, nil
}
