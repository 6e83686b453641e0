package maker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/disk"
	"holdfast/internal/backup/node"
	"holdfast/internal/backup/pacemaker"
	"holdfast/internal/backup/scratch"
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
		return nil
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
// caller must have the lock of the cluster (acquireLock).
func (h Maker) backUpLocked(ctx context.Context, o Options) error {
	next, state, err := h.decide(ctx, o) // another node may have made the backup meanwhile
	if err != nil || next.Action == catalog.Wait {
		return err
	}
	id := next.Backup.ID
	if next.Action != catalog.Prove {
		if id, err = h.makeCopy(ctx, o, state, next); err != nil {
			return err
		}
	}
	proofError := h.Prove(ctx, id)
	if unusable := (unusableError{}); proofError != nil && !errors.As(proofError, &unusable) {
		return proofError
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
	h.Printf("copying the data of %s: %s, because %s", h.Node, b.Kind(), next.Reason)
	if err := h.Server.WriteMarker(ctx, b.ID); err != nil {
		return "", err
	}
	dir := h.Directory(node.CopyDirectory)
	copyData := func(ctx context.Context) error { return h.Server.CopyData(ctx, dir, l, &b, next.Backup) }
	// The proof needs room for all data, also after an incremental copy.
	err = disk.WithSpace(ctx, h.Work, b.Size*11/10, func(ctx context.Context) error {
		if o.Here {
			return copyData(ctx)
		}
		return disk.WithCheck(ctx, h.requireNoFloatingIP, copyData)
	})
	if err == nil {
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

// unusableError is the result of a proof that has found a problem.
type unusableError struct{ id, problem string }

func (e unusableError) Error() string {
	return fmt.Sprintf("the backup %s cannot be used: %s; the next run makes a full backup", e.id, e.problem)
}

// Prove restores a backup from the store into a scratch server, compares the data with what the
// cluster had, and writes the result to the store. If the data are not right, it then returns an
// unusableError.
func (h Maker) Prove(ctx context.Context, id string) error {
	c, err := h.Store.Read(ctx)
	if err != nil {
		return err
	}
	b, ok := c.Find(id)
	if !ok {
		return fmt.Errorf("the store has no backup %s; see holdfast-backup list", id)
	}
	chain, err := c.Chain(b)
	if err != nil {
		return fmt.Errorf("the backup %s cannot be restored: %w", id, err)
	}
	h.Printf("restoring %s into a scratch server", id)
	var proof catalog.Proof
	err = disk.WithSpace(ctx, h.Work, b.Size*11/10, func(ctx context.Context) error {
		proof, err = h.restoreAndCheck(ctx, chain)
		return err
	})
	if err != nil {
		return fmt.Errorf("the backup %s is in the store, but not proven, because it could not be restored here: %w", id, err)
	}
	text, err := json.Marshal(proof)
	if err != nil {
		return err
	}
	if err := h.Store.SaveText(ctx, "proof.json", string(text), h.Node, proof.Tags(id)); err != nil {
		return err
	}
	if proof.Problem != "" {
		return unusableError{id, proof.Problem}
	}
	h.Printf("%s is proven: counted %d of %d tables", id, proof.Counted, proof.Tables)
	return nil
}

// restoreAndCheck restores the last backup of a chain into a scratch server, and returns the result
// of the check (scratchServer.check). It stops the server again.
func (h Maker) restoreAndCheck(ctx context.Context, chain []catalog.Backup) (catalog.Proof, error) {
	dir := h.Directory(node.RestoredDirectory)
	m, err := scratch.RestoreChain(ctx, h.Store, chain, dir)
	if err != nil {
		return catalog.Proof{}, err
	}
	s, err := scratch.Start(ctx, h.Runner, dir)
	if err != nil {
		return catalog.Proof{}, err
	}
	proof, err := s.Check(ctx, m, chain[len(chain)-1].ID)
	return proof, cmp.Or(err, s.Stop())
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
