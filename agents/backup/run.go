package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"holdfast/agents/backup/catalog"
)

// runOptions are the options of "run".
type runOptions struct {
	now  bool // although no backup is due
	full bool
	here bool // although another node is preferred, or this one has the floating IP
}

// backUp makes and proves a backup, if a backup is due and this node has to make it.
func (h host) backUp(ctx context.Context, o runOptions) error {
	// A run that was killed has left its lock, with which no other node makes a backup.
	if err := h.cluster.releaseLock(ctx); err != nil {
		return err
	}
	next, _, err := h.decide(ctx, o)
	if err != nil {
		return err
	}
	if next.Action == catalog.Wait {
		h.printf("no backup now: %s", next.Reason)
		return nil
	}
	err = h.cluster.acquireLock(ctx)
	if errBusy := busyError(""); errors.As(err, &errBusy) {
		h.printf("no backup now: %v", errBusy)
		return nil
	}
	if err != nil {
		return err
	}
	err = h.backUpLocked(ctx, o)
	return cmp.Or(err, h.cluster.releaseLock(ctx))
}

// backUpLocked makes and proves a backup, if one is still due, and then deletes the expired ones. The
// caller must have the lock of the cluster (acquireLock).
func (h host) backUpLocked(ctx context.Context, o runOptions) error {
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
	proofError := h.prove(ctx, id)
	if unusable := (unusableError{}); proofError != nil && !errors.As(proofError, &unusable) {
		return proofError
	}
	c, err := h.store.read(ctx)
	if err == nil {
		err = h.store.forget(ctx, c.Expired(h.policy, time.Now()))
	}
	return cmp.Or(proofError, err)
}

// makeCopy copies the data of this node into the store, and returns the id of the copy, which is no
// backup before it is proven.
func (h host) makeCopy(ctx context.Context, o runOptions, state serverState, next catalog.Next) (string, error) {
	l, err := newLayout(state.values)
	if err != nil {
		return "", err
	}
	source, now := state.source(h.node), time.Now()
	b := catalog.Backup{
		ID: now.UTC().Format("20060102T150405Z-") + h.node, Base: next.Backup.ID, Begun: now, Size: directorySize(l.datadir),
		ServerStarted: source.Started, Version: source.Version,
	}
	h.printf("copying the data of %s: %s, because %s", h.node, b.Kind(), next.Reason)
	if err := h.server.writeMarker(ctx, b.ID); err != nil {
		return "", err
	}
	dir := h.directory(copyDirectory)
	copyData := func(ctx context.Context) error { return h.server.copyData(ctx, dir, l, &b, next.Backup) }
	// The proof needs room for all data, also after an incremental copy.
	err = withSpace(ctx, h.work, b.Size*11/10, func(ctx context.Context) error {
		if o.here {
			return copyData(ctx)
		}
		return withCheck(ctx, h.requireNoFloatingIP, copyData)
	})
	if err == nil {
		h.printf("writing %s to the backup store", formatBytes(directorySize(dir)))
		_, err = h.store.save(ctx, dir, h.node, b.Tags())
	}
	return b.ID, cmp.Or(err, os.RemoveAll(dir))
}

// requireNoFloatingIP returns an error if this node has the floating IP. At the end of a copy, the server
// commits nothing, so clients would wait. An error of Pacemaker is no reason to end a copy.
func (h host) requireNoFloatingIP(ctx context.Context) error {
	nodes, _ := h.cluster.nodes(ctx)
	if slices.ContainsFunc(nodes, func(n catalog.Node) bool { return n.Name == h.node && n.HasAddress }) {
		return fmt.Errorf("the floating IP has moved to %s, and its clients would wait for the backup; the next run makes the backup on another node", h.node)
	}
	return nil
}

// unusableError is the result of a proof that has found a problem.
type unusableError struct{ id, problem string }

func (e unusableError) Error() string {
	return fmt.Sprintf("the backup %s cannot be used: %s; the next run makes a full backup", e.id, e.problem)
}

// prove restores a backup from the store into a scratch server, compares the data with what the
// cluster had, and writes the result to the store. If the data are not right, it then returns an
// unusableError.
func (h host) prove(ctx context.Context, id string) error {
	c, err := h.store.read(ctx)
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
	h.printf("restoring %s into a scratch server", id)
	var proof catalog.Proof
	err = withSpace(ctx, h.work, b.Size*11/10, func(ctx context.Context) error {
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
	if err := h.store.saveText(ctx, "proof.json", string(text), h.node, proof.Tags(id)); err != nil {
		return err
	}
	if proof.Problem != "" {
		return unusableError{id, proof.Problem}
	}
	h.printf("%s is proven: counted %d of %d tables", id, proof.Counted, proof.Tables)
	return nil
}

// restoreAndCheck restores the last backup of a chain into a scratch server, and returns the result
// of the check (scratchServer.check). It stops the server again.
func (h host) restoreAndCheck(ctx context.Context, chain []catalog.Backup) (catalog.Proof, error) {
	dir := h.directory(restoredDirectory)
	m, err := h.restoreChain(ctx, chain, dir)
	if err != nil {
		return catalog.Proof{}, err
	}
	s, err := startScratch(ctx, h.runner, dir)
	if err != nil {
		return catalog.Proof{}, err
	}
	proof, err := s.check(ctx, m, chain[len(chain)-1].ID)
	return proof, cmp.Or(err, s.stop())
}

// decide returns whether this node makes a backup now, and of which kind. Reason is set, also if
// the action is Wait.
func (h host) decide(ctx context.Context, o runOptions) (catalog.Next, serverState, error) {
	wait := func(reason string) (catalog.Next, serverState, error) {
		return catalog.Next{Action: catalog.Wait, Reason: reason}, serverState{}, nil
	}
	c, err := h.store.read(ctx)
	if err != nil {
		return catalog.Next{}, serverState{}, err
	}
	nodes, err := h.cluster.nodes(ctx)
	if err != nil {
		return catalog.Next{}, serverState{}, err
	}
	now := time.Now()
	state, err := h.server.readState(ctx)
	c = c.Of(state.cluster())
	if reason := c.Obstacle(nodes, h.node, h.policy, now); reason != "" && !o.here {
		return wait(reason) // also if the server does not run
	}
	if err != nil {
		return catalog.Next{}, serverState{}, err
	}
	if !state.isSynced() {
		return wait("the server of this node is not synced")
	}
	source := state.source(h.node)
	next := c.Next(source, h.policy, now)
	if o.now {
		next = c.NextCopy(source, h.policy, now)
	}
	if o.full && next.Action != catalog.Wait {
		next = catalog.Next{Action: catalog.Full, Reason: "--full"}
	}
	return next, state, nil
}
