// Package joining is the phase from the start of a server until the node may be promoted: the server joins a running
// cluster, or bootstraps one.
//
// A state transfer can take hours, but an action cannot. So an action starts the server and ends; the monitor of the
// unpromoted role waits. When the server is synced and its data are on the disk, the monitor sets the promotion score,
// and Pacemaker promotes the instance. Until then no resource starts there that needs the server.
//
// If a cluster runs when the resource starts, start begins the join. If the cluster starts later, the
// monitor does. promote begins a join only if Pacemaker may not promote all instances, or to report why a
// join has failed. If it cannot wait for the end, it deletes the score, Pacemaker demotes the node, and
// demote leaves the server running.
//
// That way is worse. Pacemaker keeps only the last action and the last failure of a resource.
// After such a demote an old failure of the monitor looks current, and Pacemaker restarts the
// resource. A start clears a failure, a demote does not (unpack_rsc_op in lib/pengine/unpack.c of
// 2.1.5).
package joining

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// How long an action waits for a join, if Pacemaker has no other work.
const (
	// StartWait also delays "crm_resource --wait" and "pcs node unstandby --wait": an operator who restarts one node after
	// another must not stop the next node too early.
	StartWait = 30 * time.Second
	// MonitorWait is more than most joins need. The node is then promoted without waiting for the next monitor.
	MonitorWait = 5 * time.Second
	// promoteWait: with the failure-timeout of holdfast-cluster, an old failure has expired by then.
	promoteWait = 2 * time.Minute
)

// ErrNotRecorded means that no server was started, because the join could not be recorded.
var ErrNotRecorded = errors.New("could not record that this node joins the cluster")

// Join starts the server as a member of the cluster of peer, in start or in a monitor. After limit, or when Pacemaker has
// other work, it returns, and the server goes on joining. A failed join is no error: the node waits again, and
// needsPromotion is true if a promotion should try again and report the error. A failed start would ban the node at once.
func Join(ctx context.Context, n *local.Node, peer string, own datadir.Report, limit time.Duration) (needsPromotion bool, err error) {
	records, err := n.CIB.Records(ctx)
	if err == nil {
		err = recordJoin(ctx, n, records, peer, own)
	}
	if err != nil {
		n.Log.Warn("could not record that this node joins the cluster; the next monitor tries again", "error", err)
		n.EnsureArbitrator(ctx) // also deletes the fitness of a joiner
		return false, nil
	}
	if err := n.Saved.Enter(phase.Joining); err != nil {
		return false, err
	}
	w := &startWatch{Node: n, receivesData: true, joinTimeout: limit}
	switch err = w.start(ctx, own, joinOptions(ctx, n, records, own)); {
	case err == nil:
		n.Log.Info("Galera started")
		n.Health.Show(ctx, fitness.Verdict{})
		return false, makePromotable(ctx, n)
	case errors.Is(err, errStillJoining):
		return false, endActionWhileJoining(ctx, n, w.serverStatus)
	case readClosedPort(ctx, n) != "":
		if _, err := postponeJoin(ctx, n); err != nil {
			n.Log.Warn("could not stop the server; the next monitor tries again", "error", err)
		}
		return false, nil
	}
	n.Log.Warn("the server could not join the cluster", "error", err)
	if err := stopAndPublishPosition(ctx, n); err != nil {
		n.Log.Warn("this node cannot join or bootstrap a cluster now; the next monitor tries again", "error", err)
		return false, nil
	}
	return !errors.Is(err, errClusterStopped), nil
}

// JoinInPromotion is Join for promote. After a failed start it returns the error; the server may still run, and the record
// of the join stays.
func JoinInPromotion(ctx context.Context, n *local.Node, records resource.Records, peer string, own datadir.Report) error {
	if err := recordJoin(ctx, n, records, peer, own); err != nil {
		return fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}
	if err := n.Saved.Enter(phase.Joining); err != nil {
		return err
	}
	w := &startWatch{Node: n, receivesData: true, joinTimeout: promoteWait}
	return w.finishPromotion(ctx, w.start(ctx, own, joinOptions(ctx, n, records, own)))
}

// Promote promotes a node whose server already runs, or waits for it as JoinInPromotion does. isRunning is false if the
// server has yet to be started.
func Promote(ctx context.Context, n *local.Node) (isRunning bool, err error) {
	if st, err := n.AwaitAnswer(ctx); system.IsAnswer(err) && (st.IsSyncedOrDonor() || st.HasJoined()) && !n.IsStopping(ctx) {
		if n.Saved.Phase == phase.Joining && !awaitFlushed(ctx, n) {
			return true, endActionWhileJoining(ctx, n, flushingStatus)
		}
		n.Health.Judge(ctx, monitor.Reading{Status: st})
		return true, completePromotion(ctx, n)
	}
	if !n.IsJoining(ctx) {
		return false, nil
	}
	w := &startWatch{Node: n, receivesData: true, joinTimeout: promoteWait}
	return true, w.finishPromotion(ctx, w.awaitSynced(ctx))
}

// finishPromotion ends a promotion. err is the error of the server's start. The promotion also
// succeeds if the server is still joining, or if the cluster has stopped meanwhile. In the second
// case, the agent stops the server until a node is elected to bootstrap the cluster.
func (w *startWatch) finishPromotion(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, errClusterStopped):
		return abandonJoin(ctx, w.Node)
	case errors.Is(err, errStillJoining):
		w.Log.Warn("state transfer still running; the promotion is retried when the server is synced", "state", w.serverStatus)
		return endActionWhileJoining(ctx, w.Node, w.serverStatus)
	case err != nil && !w.newCluster && readClosedPort(ctx, w.Node) != "":
		_, err := postponeJoin(ctx, w.Node)
		return err
	case err != nil:
		return err
	}
	w.Log.Info("Galera started")
	w.Health.Show(ctx, fitness.Verdict{})
	return completePromotion(ctx, w.Node)
}

// completePromotion saves that the server is a member, and sets the promotion score.
// The first monitor records the cluster's UUID for this node.
func completePromotion(ctx context.Context, n *local.Node) error {
	if err := n.Saved.Enter(phase.Member); err != nil {
		return err
	}
	// A server that was started by hand has no waits yet, and a load balancer uses a promoted server at once.
	if err := errors.Join(n.Host.PublishSocket(n.Socket), n.Host.NotifyService()); err != nil {
		n.Log.Warn("the sessions of the server are not checked; see systemctl status holdfast-takeover.socket", "error", err)
	}
	return makePromotable(ctx, n)
}

// makePromotable sets the promotion score of this node, whose server is synced or a donor. Pacemaker
// then promotes the instance. It also deletes the report of this
// node, and clears an earlier problem in pcs status. The caller changes the saved phase of the server, if
// necessary.
func makePromotable(ctx context.Context, n *local.Node) error {
	n.Health.ClearReason(ctx)
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return err
	}
	// With a report, peers would not see the cluster that the node is in, and could bootstrap another one.
	changes := s.Missing(append(n.CIB.Own().ReportDeletions(), n.CIB.Own().Score(nodestate.PromotionScore))...)
	if len(changes) > 0 {
		n.Log.Info("the server is synced; requesting the promotion of this node")
	}
	return n.CIB.Update(ctx, changes...)
}

// RequestPromotion sets the promotion score of this node when a monitor finds that its server has joined. st is the status
// of the server. reason is the message for pcs status, for example if a constraint forbids the promotion.
func RequestPromotion(ctx context.Context, n *local.Node, s *resource.Status, st mariadb.Status) (reason string, err error) {
	if ban := s.PromotionBanReason(n.Name); ban != "" {
		n.Health.Show(ctx, fitness.Verdict{})
		return ban, nil
	}
	if !awaitFlushed(ctx, n) {
		n.Health.ShowJoining(ctx, "joining: "+flushingStatus)
		return "", nil
	}
	return n.Health.Judge(ctx, monitor.Reading{Status: st}).Alarm, makePromotable(ctx, n)
}

// endActionWhileJoining lets an action end while the server goes on joining. It deletes the promotion score until the
// server is synced. It publishes status, the server's last status text.
func endActionWhileJoining(ctx context.Context, n *local.Node, status string) error {
	if err := n.CIB.Update(ctx, n.CIB.Own().Score("")); err != nil {
		return err
	}
	n.Health.ShowJoining(ctx, "joining: "+status)
	return nil
}

// joinOptions returns the options with which the server joins the cluster.
func joinOptions(ctx context.Context, n *local.Node, records resource.Records, own datadir.Report) service.StartOptions {
	return service.StartOptions{Position: own.StartPosition, Donors: preferredDonors(ctx, n, records)}
}

// preferredDonors returns the peers that can send a state transfer without delaying the writes of
// clients. A donor commits nothing until the joiner has accepted its connection (process_state_req
// in galera/src/replicator_str.cpp), and with rsync until the SST has ended. The other servers do
// not wait for it.
//
// It returns none if the administrator has set wsrep_sst_donor. It also returns none if the last join
// of this node did not finish, because the preferred donor may be unable to send its data. records
// are those from before recordJoin.
//
// While nodes are or were just stuck, only the position counts: a stuck server looks synced to Galera, and sends nothing.
func preferredDonors(ctx context.Context, n *local.Node, records resource.Records) []string {
	if config, _ := n.Server.CachedConfig(); config.SSTDonor != "" {
		return nil
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		n.Log.Warn("could not read the state of the other nodes from Pacemaker; the donor may be the node with the floating IP", "error", err)
		return nil
	}
	donors := chooseDonors(n, s, records)
	if len(n.UnreachableDonors) == 0 {
		return donors
	}
	isUseless := func(node string) bool {
		return node == n.Name || !s.IsPrimary(node) || slices.Contains(n.UnreachableDonors, node)
	}
	if donors = slices.DeleteFunc(donors, isUseless); len(donors) > 0 {
		return donors
	}
	return slices.DeleteFunc(slices.Clone(s.Listed), isUseless)
}

// chooseDonors is preferredDonors if all ports are open.
func chooseDonors(n *local.Node, s *resource.Status, records resource.Records) []string {
	// An SST copies the differences of its donor.
	equal := slices.DeleteFunc(s.FitPeers(), func(node string) bool { return s.Attribute(node, nodestate.Differs) != "" })
	switch {
	case s.HasStuckPeer() || system.Elapsed(n.Clock, n.Saved.SawStuckNode) < time.Minute:
		return s.PeersAhead()
	case len(equal) < len(s.FitPeers()):
		if idle := slices.DeleteFunc(slices.Clone(equal), s.HasFloatingIPForWriting); len(idle) > 0 {
			return idle
		}
		return equal
	case records.History(n.Name).Joining:
		return nil
	}
	return slices.DeleteFunc(s.FitPeers(), s.HasFloatingIPForWriting)
}
