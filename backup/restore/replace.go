package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
	"holdfast/backup/disk"
	"holdfast/backup/history"
	"holdfast/backup/node"
	"holdfast/backup/replay"
	"holdfast/backup/scratch"
	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
)

// restoreData replaces the data of this node or of the whole cluster. It continues a restore that
// was interrupted. Without --yes, it only returns an error that says what it would do.
func (h Restorer) restoreData(ctx context.Context, kind datadir.Kind, o Options) error {
	last, err := h.ReadRestoration()
	if err != nil {
		return err
	}
	if last.IsUnfinished() && (last.Kind != kind || o.Backup != "" || !o.isNewest()) {
		return fmt.Errorf("another restore is not finished (%s: %s); %s", last.Kind, last.Target, last.Choice())
	}
	if err := h.checkNode(ctx, kind, last.IsReplacing()); err != nil {
		return h.AddRestoration(err)
	}
	if last.IsUnfinished() {
		if !o.Yes {
			return fmt.Errorf("the last restore is not finished: %s. To continue, add --yes. holdfast-backup then %s", last.Target, kind.Effect())
		}
		return h.continueRestore(ctx, last, h.newLedger(o.Point))
	}
	_, stopped := h.readGrastate(ctx)
	var s source
	if kind == datadir.ThisNode {
		s, err = h.chooseNodeSource(ctx, o.Point)
	} else {
		s, err = h.chooseSource(ctx, o.Point, h.newLedger(o.Point), true)
	}
	if err != nil {
		return err
	}
	l, err := h.Server.ReadLayout(ctx)
	if err != nil {
		return err
	}
	lacks, err := h.keyShortfalls(ctx, s.backup(), l)
	if err = cmp.Or(err, s.ledger.Check(lacks...)); err != nil {
		return err
	}
	if !o.Yes {
		return fmt.Errorf("nothing is changed yet; to restore %s from the backup %s, add --yes. holdfast-backup then %s; the replaced data stay in another directory", s, s.backup().ID, kind.Effect())
	}
	r, err := newRestoration(kind, s, l, last)
	if err != nil {
		return err
	}
	if kind == datadir.WholeCluster && s.isNewest() && len(s.catalog.Backups) > 0 && h.OwnCluster(ctx) == s.backup().Cluster {
		r.Stopped = stopped
	}
	if err := h.prepareRestore(ctx, s, r); err != nil {
		return err
	}
	// This took hours, in which other nodes may have failed. So continue like a repeated command, which
	// checks the nodes again.
	return h.restoreData(ctx, kind, Options{AcceptsLoss: o.AcceptsLoss, Yes: true})
}

// continueRestore replaces the data of the servers by the restored ones, which are ready.
func (h Restorer) continueRestore(ctx context.Context, r datadir.Restoration, ledger *shortfall.Ledger) error {
	if r.Step == datadir.Prepared && !r.Stopped.IsZero() {
		running, err := h.runningCluster(ctx)
		if _, stopped := h.readGrastate(ctx); err == nil && (running != "" || !stopped.Equal(r.Stopped)) {
			err = ledger.Check(shortfall.Shortfall{
				Problem: "the cluster has run since the restore began, so the restored data lack its newest writes",
				Remedy:  "delete them with \"holdfast-backup undo --yes\", and begin again",
			})
		}
		if err != nil {
			return err
		}
	}
	if err := h.replaceData(ctx, r, false); err != nil {
		return err
	}
	ledger.AddLate(r.Remaining...)
	return ledger.Finish()
}

// checkNode returns an error if the data of this node must not be replaced now: if this could lose the
// newest writes, or if no server would start. isReplacing is true if a restore on this node has already
// kept the data to which undo goes back.
func (h Restorer) checkNode(ctx context.Context, kind datadir.Kind, isReplacing bool) error {
	nodes, err := h.Cluster.Nodes(ctx)
	if err != nil {
		return err
	}
	var self catalog.Node
	othersServe := false
	for _, n := range nodes {
		if n.Name == h.Node {
			self = n
		} else {
			othersServe = othersServe || n.Promoted
		}
	}
	switch {
	case kind == datadir.ThisNode && !othersServe && !isReplacing:
		return fmt.Errorf("no other node is promoted, so only %s may have the newest writes, and the cluster would lose them; wait until pcs status shows another node as promoted, or restore the whole cluster: holdfast-backup restore cluster", h.Node)
	case kind == datadir.ThisNode:
		return nil
	case self.Standby:
		return fmt.Errorf("%s is in standby, so its server would not start, and all other nodes would wait for it; first run: pcs node unstandby %s", h.Node, h.Node)
	case othersServe && !self.Promoted && !isReplacing:
		return fmt.Errorf("the cluster runs without the server of %s, whose data may be old; wait until pcs status shows %s as promoted or all servers as stopped, or run the command on a node that is promoted, so that undo can bring the current data of the cluster back", h.Node, h.Node)
	}
	return nil
}

// chooseNodeSource returns the backup for this node. It has no binary logs, because the other nodes send the later
// transactions.
func (h Restorer) chooseNodeSource(ctx context.Context, p Point) (source, error) {
	if !p.isNewest() {
		return source{}, errors.New("holdfast-backup restore node always restores the current state of the cluster; omit --before")
	}
	ledger := h.newLedger(p)
	c, err := h.readNewest(ctx)
	if err = cmp.Or(err, ledger.Check(storeShortfalls(c)...)); err != nil {
		return source{}, err
	}
	uuid, err := h.Cluster.GaleraUUID(ctx)
	if err != nil {
		return source{}, err
	}
	c = c.Of(uuid)
	s, err := findSource(catalog.Catalog{Backups: c.Backups}, p)
	if err != nil {
		return s, err
	}
	s.catalog, s.ledger = catalog.Catalog{}, ledger
	found := backupShortfalls(s.backup())
	keys, err := replay.Player{Host: h.Host}.LogKeys(ctx, s.backup())
	if err != nil {
		return s, err
	}
	isAbandoned, err := history.IsAbandoned(ctx, h.Store, c, s.backup(), h.Directory(node.LogsDirectory), keys...)
	if isAbandoned {
		found = append(found, shortfall.Shortfall{
			Problem: "the backup " + s.backup().ID + " has transactions that the cluster has lost, as after a forced bootstrap, so this node would differ from the others",
			Remedy:  "first run on another node: holdfast-backup run --now",
		})
	}
	return s, cmp.Or(err, ledger.Check(found...))
}

// newRestoration returns a restore that has not begun. last is the one before it.
func newRestoration(kind datadir.Kind, s source, l server.Layout, last datadir.Restoration) (datadir.Restoration, error) {
	if l.Outside != "" {
		return datadir.Restoration{}, fmt.Errorf("the server has %s, but this restore writes all files to datadir; use \"holdfast-backup restore files\" and mariadb-backup --copy-back", l.Outside)
	}
	r := datadir.Restoration{Kind: kind, Step: datadir.Preparing, Target: s.String() + ", from the backup " + s.backup().ID}
	if kind == datadir.ThisNode {
		r.Target = "this node, from the backup " + s.backup().ID
	}
	if last.Step != "" {
		r.Previous = &last
	}
	for _, directory := range []string{l.Datadir, l.Logs} {
		if directory == "" {
			continue
		}
		replacement, err := datadir.NewReplacement(directory, time.Now().UTC().Format("20060102T150405Z"))
		if err != nil {
			return r, fmt.Errorf("choose the directories for the restored data: %w", err)
		}
		r.Replacements = append(r.Replacements, replacement)
	}
	return r, nil
}

// prepareRestore makes the restored data ready beside those of the server, which goes on. After an
// error, it discards them.
func (h Restorer) prepareRestore(ctx context.Context, s source, r datadir.Restoration) error {
	if err := h.SaveRestoration(r); err != nil {
		return err
	}
	var err error
	for _, replacement := range r.Replacements {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(replacement.New), 0o711))
	}
	if err == nil {
		err = disk.WithSpace(ctx, filepath.Dir(r.Replacements[0].New), s.backup().Room(), func(ctx context.Context) error { return h.prepareData(ctx, s, &r) })
	}
	if err != nil {
		return cmp.Or(err, h.Discard(r))
	}
	r.Step = datadir.Prepared
	return h.SaveRestoration(r)
}

// prepareData writes everything that will replace the directories of the server.
func (h Restorer) prepareData(ctx context.Context, s source, r *datadir.Restoration) error {
	directory := r.Replacements[0].New
	restored, description, err := h.load(ctx, s, directory)
	if err != nil {
		return err
	}
	if r.Kind == datadir.WholeCluster {
		if r.Target = description; !s.backup().GTID.IsZero() {
			r.Target += "; from the backup " + s.backup().ID
		}
		r.Remaining, err = findIdleEvents(ctx, restored.Client)
	}
	if err := cmp.Or(err, restored.Stop()); err != nil {
		return err
	}
	state := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: s.backup().Cluster, Seqno: s.backup().Seqno}}
	if r.Kind == datadir.WholeCluster {
		// With the old uuid, a node that still has later data could join with them.
		state = wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: newUUID()}, SafeToBootstrap: true}
	}
	err = errors.Join(scratch.DeleteBackupFiles(directory), os.WriteFile(filepath.Join(directory, "grastate.dat"), state.Format(), 0o660), server.ChownToServer(directory))
	for _, logs := range r.Replacements[1:] { // the server begins new ones
		err = errors.Join(err, os.Mkdir(logs.New, 0o700))
	}
	if err != nil {
		return fmt.Errorf("prepare the restored data for the server: %w", err)
	}
	for _, replacement := range r.Replacements {
		err = errors.Join(err, datadir.SyncFileSystem(replacement.New))
	}
	return err
}

// replaceData stops the servers, replaces the content of their directories, and starts the servers
// again. The new content is the restored one, or with isUndo the old one. After an interruption,
// replaceData continues, also if isUndo has changed.
func (h Restorer) replaceData(ctx context.Context, r datadir.Restoration, isUndo bool) error {
	if r.Step != datadir.Starting || r.IsUndo != isUndo {
		if err := h.replaceDirectories(ctx, &r, isUndo); err != nil {
			return err
		}
	}
	if err := h.startServers(ctx, r); err != nil {
		return err
	}
	r.Step, r.HasDisabled = datadir.Finished, false
	if err := h.SaveRestoration(r); err != nil {
		return err
	}
	if state, err := h.Server.ReadState(ctx); err == nil { // a node in standby has no server
		if l, err := server.NewLayout(state.Values); err == nil && l.Datadir != r.Replacements[0].Directory {
			return fmt.Errorf("the data in %s were replaced, but the server has started with those in %s; repeat the restore while the server runs", r.Replacements[0].Directory, l.Datadir)
		}
	}
	if isUndo {
		h.Printf("undone: %s", r.Target)
	} else {
		h.Printf("restored: %s", r.Target)
	}
	h.Printf("to bring the replaced data back, run: holdfast-backup undo --yes. To delete them, run: rm -r %s", strings.Join(r.ReplacedData(), " "))
	return nil
}

// replaceDirectories stops the servers and replaces the content of their directories.
func (h Restorer) replaceDirectories(ctx context.Context, r *datadir.Restoration, isUndo bool) error {
	for _, replacement := range r.Replacements {
		// An interrupted replacement may have moved the new content already.
		if _, err := os.Stat(replacement.Source(isUndo)); err != nil && r.Step != datadir.Replacing {
			return fmt.Errorf("find the directory that is to replace the data of the server: %w", err)
		}
	}
	if r.Step == datadir.Finished {
		r.Step = datadir.Starting // after an interruption, the servers can start again with the data that they have
	}
	if err := h.stopServers(ctx, r); err != nil {
		return err
	}
	r.Step, r.IsUndo = datadir.Replacing, isUndo
	if err := h.SaveRestoration(*r); err != nil {
		return err
	}
	for _, replacement := range r.Replacements {
		replace := replacement.Apply
		if isUndo {
			replace = replacement.Revert
		}
		if err := replace(); err != nil {
			return fmt.Errorf("%w; %s", err, r.Choice())
		}
		h.Printf("the replaced content of %s is in %s", replacement.Directory, replacement.Source(!isUndo))
	}
	r.Step = datadir.Starting
	return h.SaveRestoration(*r)
}

// stopServers saves r and stops the servers. It saves first, because a repeated command could not
// distinguish the setting of this restore from that of the operator.
func (h Restorer) stopServers(ctx context.Context, r *datadir.Restoration) error {
	isDisabled, err := h.Cluster.IsDisabled(ctx, r.Kind)
	if err != nil {
		return err
	}
	r.HasDisabled = r.HasDisabled || !isDisabled
	if err := h.SaveRestoration(*r); err != nil {
		return err
	}
	return h.Cluster.Stop(ctx, r.Kind)
}

// startServers starts the servers with their new data, but keeps a standby of the operator. A disabled
// cluster always starts: a restore of the newest state requires that the operator disables it, and this
// node must bootstrap it before a node with the replaced data can.
func (h Restorer) startServers(ctx context.Context, r datadir.Restoration) error {
	if r.Kind == datadir.ThisNode && !r.HasDisabled {
		isStandby, err := h.Cluster.IsDisabled(ctx, r.Kind)
		if err != nil {
			return err
		}
		if isStandby {
			h.Printf("%s was already in standby, and stays in standby; to start its server, run: pcs node unstandby %s", h.Node, h.Node)
			h.Printf("keep the replaced data until the server has joined the cluster")
			return nil
		}
	}
	return h.Cluster.Start(ctx, r.Kind)
}

// Undo brings the old data back that the last restore on this node has replaced. After that,
// another undo brings the restored data back. If the restore has replaced nothing yet, undo deletes
// the restored data. Without --yes, undo only returns an error that says what it would do.
func (h Restorer) Undo(ctx context.Context, yes bool) error {
	r, err := h.ReadRestoration()
	if err != nil {
		return err
	}
	if r.Step == "" {
		return errors.New("there is no restore on this node that could be undone")
	}
	if r.Step == datadir.Prepared {
		if !yes {
			return fmt.Errorf("the last restore has not replaced any data yet: %s. To delete the restored data, and to start the servers if the restore has stopped them, add --yes", r.Target)
		}
		if r.HasDisabled {
			if err := h.Cluster.Enable(ctx, r.Kind); err != nil {
				return err
			}
		}
		return h.Discard(r)
	}
	if err := h.checkNode(ctx, r.Kind, r.Kind == datadir.WholeCluster || r.IsReplacing()); err != nil {
		return err
	}
	isUndo := r.IsReplacing() || !r.IsUndo
	if !yes {
		return fmt.Errorf("the last restore on this node was: %s. To switch back to the data that were set aside in %s, add --yes. holdfast-backup then %s",
			r.Target, r.Replacements[0].Source(isUndo), r.Kind.Effect())
	}
	return h.replaceData(ctx, r, isUndo)
}

// newUUID returns a random UUID (RFC 9562, version 4).
func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
