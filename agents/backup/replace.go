package main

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

	"holdfast/agents/backup/catalog"
	"holdfast/agents/galera/bootstrap"
	"holdfast/agents/galera/wsrep"
)

// restoreData replaces the data of this node or of the whole cluster. It continues a restore that
// was interrupted. Without --yes, it only returns an error that says what it would do.
func (h host) restoreData(ctx context.Context, kind restoreKind, o restoreOptions) error {
	last, err := h.readRestoration()
	if err != nil {
		return err
	}
	if last.isUnfinished() && (last.Kind != kind || o.point != (point{})) {
		return fmt.Errorf("another restore is not finished (%s: %s); %s", last.Kind, last.Target, last.choice())
	}
	if err := h.checkNode(ctx, kind, last.isReplacing()); err != nil {
		return h.addRestoration(err)
	}
	if last.isUnfinished() {
		if !o.yes {
			return fmt.Errorf("the last restore is not finished: %s. To continue, add --yes. holdfast-backup then %s", last.Target, kind.effect())
		}
		return h.replaceData(ctx, last, false)
	}
	s, err := h.chooseSource(ctx, kind, o.point)
	if err != nil {
		return err
	}
	l, err := h.server.readLayout(ctx)
	if err != nil {
		return err
	}
	if !o.yes {
		return fmt.Errorf("nothing is changed yet; to restore %s from the backup %s, add --yes. holdfast-backup then %s; the replaced data stay in another directory", s, s.backup().ID, kind.effect())
	}
	r, err := newRestoration(kind, s, l, last)
	if err != nil {
		return err
	}
	if err := h.prepareRestore(ctx, s, r); err != nil {
		return err
	}
	// This took hours, in which other nodes may have failed. So continue like a repeated command, which
	// checks the nodes again.
	return h.restoreData(ctx, kind, restoreOptions{yes: true})
}

// checkNode returns an error if the data of this node must not be replaced now: if this could lose the
// newest writes, or if no server would start. isReplacing is true if a restore on this node has already
// kept the data to which undo goes back.
func (h host) checkNode(ctx context.Context, kind restoreKind, isReplacing bool) error {
	nodes, err := h.cluster.nodes(ctx)
	if err != nil {
		return err
	}
	var self catalog.Node
	othersServe := false
	for _, n := range nodes {
		if n.Name == h.node {
			self = n
		} else {
			othersServe = othersServe || n.Promoted
		}
	}
	switch {
	case kind == thisNode && !othersServe && !isReplacing:
		return fmt.Errorf("no other node is promoted, so only %s may have the newest writes, and the cluster would lose them; wait until pcs status shows another node as promoted, or restore the whole cluster: holdfast-backup restore cluster", h.node)
	case kind == thisNode:
		return nil
	case self.Standby:
		return fmt.Errorf("%s is in standby, so its server would not start, and all other nodes would wait for it; first run: pcs node unstandby %s", h.node, h.node)
	case othersServe && !self.Promoted && !isReplacing:
		return fmt.Errorf("the cluster runs without the server of %s, whose data may be old; wait until pcs status shows %s as promoted or all servers as stopped, or run the command on a node that is promoted, so that undo can bring the current data of the cluster back", h.node, h.node)
	}
	return nil
}

// chooseSource returns the backup and the binary logs to restore. For the whole cluster, they lead
// to the point p. For this node, it is a backup without binary logs, because the other nodes send
// the later transactions.
func (h host) chooseSource(ctx context.Context, kind restoreKind, p point) (source, error) {
	c, err := h.readNewest(ctx)
	if err != nil {
		return source{}, err
	}
	if kind == thisNode {
		if !p.time.IsZero() || !p.transaction.IsZero() {
			return source{}, errors.New("holdfast-backup restore node always restores the current state of the cluster; omit --before")
		}
		uuid, err := h.cluster.galeraUUID(ctx)
		if err != nil {
			return source{}, err
		}
		s, err := findSource(c.Of(uuid), p)
		s.segments = nil // the other nodes send the transactions since the backup
		return s, err
	}
	s, err := h.findSource(ctx, c, p)
	if err != nil || !p.time.IsZero() || !p.transaction.IsZero() {
		return s, err
	}
	if p.backup != "" && s.backup().GTID.IsZero() { // without binary logs, the operator chooses the backup itself
		return s, nil
	}
	// The newest state of a running cluster is in its servers, and not in the store.
	uuid, err := h.runningCluster(ctx)
	if err == nil && uuid == s.backup().Cluster {
		err = errors.New("the cluster is running, so its newest transactions are not in the backup store, and a restore would lose them. To restore an earlier state, add --before. To restore the newest state, stop all servers with \"pcs resource disable galera-clone\", run \"holdfast-backup logs\" on every node, and repeat this command. To restore the data of another cluster, add --backup")
	}
	return s, err
}

// runningCluster returns the UUID of the Galera cluster; "" if no server runs. The server of this
// node need not run.
func (h host) runningCluster(ctx context.Context) (string, error) {
	if state, err := h.server.readState(ctx); err == nil {
		return state.cluster(), nil
	}
	nodes, err := h.cluster.nodes(ctx)
	if err != nil || !slices.ContainsFunc(nodes, func(n catalog.Node) bool { return n.Promoted }) {
		return "", err
	}
	return h.cluster.galeraUUID(ctx)
}

// newRestoration returns a restore that has not begun. last is the one before it.
func newRestoration(kind restoreKind, s source, l layout, last restoration) (restoration, error) {
	if l.outside != "" {
		return restoration{}, fmt.Errorf("the server has %s, but this restore writes all files to datadir; use \"holdfast-backup restore files\" and mariadb-backup --copy-back", l.outside)
	}
	r := restoration{Kind: kind, Step: preparing, Target: s.String() + ", from the backup " + s.backup().ID}
	if kind == thisNode {
		r.Target = "this node, from the backup " + s.backup().ID
	}
	if last.Step != "" {
		r.Previous = &last
	}
	for _, directory := range []string{l.datadir, l.logs} {
		if directory == "" {
			continue
		}
		replacement, err := newReplacement(directory, time.Now().UTC().Format("20060102T150405Z"))
		if err != nil {
			return r, fmt.Errorf("choose the directories for the restored data: %w", err)
		}
		r.Replacements = append(r.Replacements, replacement)
	}
	return r, nil
}

// prepareRestore makes the restored data ready beside those of the server, which goes on. After an
// error, it discards them.
func (h host) prepareRestore(ctx context.Context, s source, r restoration) error {
	if err := h.saveRestoration(r); err != nil {
		return err
	}
	var err error
	for _, replacement := range r.Replacements {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(replacement.New), 0o711))
	}
	if err == nil {
		err = withSpace(ctx, filepath.Dir(r.Replacements[0].New), s.backup().Size*11/10, func(ctx context.Context) error { return h.prepareData(ctx, s, &r) })
	}
	if err != nil {
		return cmp.Or(err, h.discard(r))
	}
	r.Step = prepared
	return h.saveRestoration(r)
}

// discard deletes the restored data, and makes the restore before this one the last one again. If
// it is interrupted, the next command that locks the node repeats it.
func (h host) discard(r restoration) error {
	r.Step = preparing // incomplete data must not be used any more
	if err := h.saveRestoration(r); err != nil {
		return err
	}
	for _, replacement := range r.Replacements {
		if err := os.RemoveAll(replacement.New); err != nil {
			return fmt.Errorf("delete the restored data: %w", err)
		}
	}
	h.printf("deleted the restored data (%s); the server has its data from before this restore", r.Target)
	if r.Previous == nil {
		return os.Remove(h.stateFile(restorationFile))
	}
	return h.saveRestoration(*r.Previous)
}

// prepareData writes everything that will replace the directories of the server.
func (h host) prepareData(ctx context.Context, s source, r *restoration) error {
	datadir := r.Replacements[0].New
	server, last, err := h.load(ctx, s, datadir)
	if err != nil {
		return err
	}
	if err := server.stop(); err != nil {
		return err
	}
	if r.Kind == wholeCluster && !last.gtid.IsZero() {
		r.Target += "; the last transaction is " + last.String()
	}
	state := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: s.backup().Cluster, Seqno: s.backup().Seqno}}
	if r.Kind == wholeCluster {
		// With the old uuid, a node that still has later data could join with them.
		state = wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: newUUID()}, SafeToBootstrap: true}
	}
	err = errors.Join(deleteBackupFiles(datadir), os.WriteFile(filepath.Join(datadir, "grastate.dat"), state.Format(), 0o660), chownToServer(datadir))
	for _, logs := range r.Replacements[1:] { // the server begins new ones
		err = errors.Join(err, os.Mkdir(logs.New, 0o700))
	}
	if err != nil {
		return fmt.Errorf("prepare the restored data for the server: %w", err)
	}
	for _, replacement := range r.Replacements {
		err = errors.Join(err, syncFileSystem(replacement.New))
	}
	return err
}

// replaceData stops the servers, replaces the content of their directories, and starts the servers
// again. The new content is the restored one, or with isUndo the old one. After an interruption,
// replaceData continues, also if isUndo has changed.
func (h host) replaceData(ctx context.Context, r restoration, isUndo bool) error {
	if r.Step != starting || r.IsUndo != isUndo {
		if err := h.replaceDirectories(ctx, &r, isUndo); err != nil {
			return err
		}
	}
	if err := h.startServers(ctx, r); err != nil {
		return err
	}
	r.Step, r.HasDisabled = finished, false
	if err := h.saveRestoration(r); err != nil {
		return err
	}
	if isUndo {
		h.printf("undone: %s", r.Target)
	} else {
		h.printf("restored: %s", r.Target)
	}
	h.printf("to bring the replaced data back, run: holdfast-backup undo --yes. To delete them, run: rm -r %s", strings.Join(r.replacedData(), " "))
	return nil
}

// replaceDirectories stops the servers and replaces the content of their directories.
func (h host) replaceDirectories(ctx context.Context, r *restoration, isUndo bool) error {
	for _, replacement := range r.Replacements {
		// An interrupted replacement may have moved the new content already.
		if _, err := os.Stat(replacement.source(isUndo)); err != nil && r.Step != replacing {
			return fmt.Errorf("find the directory that is to replace the data of the server: %w", err)
		}
	}
	if r.Step == finished {
		r.Step = starting // after an interruption, the servers can start again with the data that they have
	}
	if err := h.stopServers(ctx, r); err != nil {
		return err
	}
	r.Step, r.IsUndo = replacing, isUndo
	if err := h.saveRestoration(*r); err != nil {
		return err
	}
	for _, replacement := range r.Replacements {
		replace := replacement.apply
		if isUndo {
			replace = replacement.revert
		}
		if err := replace(); err != nil {
			return fmt.Errorf("%w; %s", err, r.choice())
		}
		h.printf("the replaced content of %s is in %s", replacement.Directory, replacement.source(!isUndo))
	}
	r.Step = starting
	return h.saveRestoration(*r)
}

// stopServers saves r and stops the servers. It saves first, because a repeated command could not
// distinguish the setting of this restore from that of the operator.
func (h host) stopServers(ctx context.Context, r *restoration) error {
	isDisabled, err := h.cluster.isDisabled(ctx, r.Kind)
	if err != nil {
		return err
	}
	r.HasDisabled = r.HasDisabled || !isDisabled
	if err := h.saveRestoration(*r); err != nil {
		return err
	}
	return h.cluster.stop(ctx, r.Kind)
}

// startServers starts the servers with their new data, but keeps a standby of the operator. A disabled
// cluster always starts: a restore of the newest state requires that the operator disables it, and this
// node must bootstrap it before a node with the replaced data can.
func (h host) startServers(ctx context.Context, r restoration) error {
	if r.Kind == thisNode && !r.HasDisabled {
		isStandby, err := h.cluster.isDisabled(ctx, r.Kind)
		if err != nil {
			return err
		}
		if isStandby {
			h.printf("%s was already in standby, and stays in standby; to start its server, run: pcs node unstandby %s", h.node, h.node)
			h.printf("keep the replaced data until the server has joined the cluster")
			return nil
		}
	}
	return h.cluster.start(ctx, r.Kind)
}

// undo brings the old data back that the last restore on this node has replaced. After that,
// another undo brings the restored data back. If the restore has replaced nothing yet, undo deletes
// the restored data. Without --yes, undo only returns an error that says what it would do.
func (h host) undo(ctx context.Context, yes bool) error {
	r, err := h.readRestoration()
	if err != nil {
		return err
	}
	if r.Step == "" {
		return errors.New("there is no restore on this node that could be undone")
	}
	if r.Step == prepared {
		if !yes {
			return fmt.Errorf("the last restore has not replaced any data yet: %s. To delete the restored data, and to start the servers if the restore has stopped them, add --yes", r.Target)
		}
		if r.HasDisabled {
			if err := h.cluster.enable(ctx, r.Kind); err != nil {
				return err
			}
		}
		return h.discard(r)
	}
	if err := h.checkNode(ctx, r.Kind, r.Kind == wholeCluster || r.isReplacing()); err != nil {
		return err
	}
	isUndo := r.isReplacing() || !r.IsUndo
	if !yes {
		return fmt.Errorf("the last restore on this node was: %s. To switch back to the data that were set aside in %s, add --yes. holdfast-backup then %s",
			r.Target, r.Replacements[0].source(isUndo), r.Kind.effect())
	}
	return h.replaceData(ctx, r, isUndo)
}
