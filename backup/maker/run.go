package maker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/cluster"
	"holdfast/backup/disk"
	"holdfast/backup/node"
	"holdfast/backup/server"
	"holdfast/internal/system/binlog"
)

// Maker makes and proves backups on a node.
type Maker struct{ node.Host }

// Options are the options of "run".
type Options struct {
	Now  bool // although no backup is due
	Full bool
	Here bool // although another node is preferred, or this one has the floating IP
}

// ErrNotOwnTurn means that a run has done nothing, because the backups are the job of another node now.
var ErrNotOwnTurn = errors.New("no backup now")

// BackUp makes and proves a backup, if a backup is due and this node has to make it. If the backup is the job of another
// node, the error is ErrNotOwnTurn, unless the options ask this node for it.
func (h Maker) BackUp(ctx context.Context, o Options) error {
	// A run that was killed has left its lock, with which no other node makes a backup.
	if err := h.Cluster.ReleaseLock(ctx); err != nil {
		return err
	}
	next, _, err := h.decide(ctx, o)
	if errors.Is(err, ErrNotOwnTurn) || err == nil && next.Action == catalog.Wait {
		if err == nil {
			h.Printf("no backup now: %s", next.Reason)
		}
		// The unit of the binary logs does not run on a node that never had any.
		_, archiveError := archive.Archiver{Host: h.Host}.Update(ctx)
		return cmp.Or(archiveError, err)
	}
	if err != nil {
		return err
	}
	err = h.Cluster.AcquireLock(ctx)
	if errBusy := cluster.BusyError(""); errors.As(err, &errBusy) {
		return o.decline(errBusy.Error())
	}
	if err != nil {
		return err
	}
	err = h.backUpLocked(ctx, o)
	if releaseError := h.Cluster.ReleaseLock(ctx); releaseError != nil && (err == nil || errors.Is(err, ErrNotOwnTurn)) {
		return releaseError
	}
	return err
}

// DeclinedError is the reason why this node has not begun the backup that an operator asked it for.
type DeclinedError string

func (e DeclinedError) Error() string { return "no backup was made: " + string(e) }

// decline returns the error of a run that makes no backup on this node for a reason.
func (o Options) decline(reason string) error {
	if o.Now || o.Here {
		return DeclinedError(reason)
	}
	return fmt.Errorf("%w: %s", ErrNotOwnTurn, reason)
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
	c, err := h.Store.ReadUncached(ctx)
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
	b.Unreplicated, b.KeyFiles = binlog.Printable(catalog.FormatList(omitted.UnreplicatedTables)), binlog.Printable(catalog.FormatList(omitted.KeyFiles))
	b.KeyService = omitted.KeyService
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

// decide returns whether a backup is due, and of which kind. Reason is set, also if the action is Wait. If this
// node cannot make the backup, it returns the error of [Options.decline].
func (h Maker) decide(ctx context.Context, o Options) (catalog.Next, server.State, error) {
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
	if reason := c.Obstacle(nodes, h.Node, o.Now, h.Policy, now); reason != "" && !o.Here {
		return catalog.Next{}, server.State{}, o.decline(reason) // also if the server does not run
	}
	if err != nil {
		return catalog.Next{}, server.State{}, err
	}
	if !state.IsSynced() {
		return catalog.Next{}, server.State{}, o.decline("the server of this node is not synced")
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
