package joining

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/service"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// These errors end the wait of an action. The server continues to run.
var (
	errStillJoining   = errors.New("the server is still joining the cluster")
	errClusterStopped = errors.New("no other node is a member of the cluster any more; this node waits until a node is elected to bootstrap the cluster")
)

// peerCheckInterval is the time between two checks that a peer is still a member of the cluster.
const peerCheckInterval = 2 * time.Second

// startWatch watches a starting server for the action that waits for it. It logs and publishes the
// progress, and ends the wait if the action must not wait any longer.
type startWatch struct {
	*local.Node
	// newCluster is true for a server that needs no peer: check never ends its wait.
	newCluster        bool
	joinTimeout       time.Duration // how long the action waits for a join
	serverStatus      string
	peersChecked      time.Time
	checksWithoutPeer int // consecutive checks that found no member among the peers
	// receivesData is true while the server receives missing data. It is also true for a server
	// that does not answer yet: one that finds no cluster ends by itself.
	receivesData      bool
	progressPublished time.Time // time of the last update
	started           time.Time // time of the first check
	disconnectedSince time.Time // zero while the server is connected
	pausedAt          string    // the position of a server that pauses the cluster
	pausedSince       time.Time
}

// holdsUpPeers reports whether the server has paused the cluster at one position for a moment. Only a monitor can end that.
func (w *startWatch) holdsUpPeers(st mariadb.Status) bool {
	if !st.RequestsPause || st.Committed != w.pausedAt {
		w.pausedAt, w.pausedSince = st.Committed, w.Clock.Now()
	}
	return system.Elapsed(w.Clock, w.pausedSince) >= fitness.StallLimit/2 && st.RequestsPause
}

// disconnectedLimit is how long a server that answers may have no connection to the cluster. With
// some values of wsrep_sst_method the server connects only after it has started to answer.
const disconnectedLimit = 3 * time.Second

// errJoinFailed means that Galera has closed its connection to the cluster, and only a restart
// opens it again.
var errJoinFailed = errors.New("the server failed to join and closed its connection to the cluster; Pacemaker restarts the server")

// hasJoinFailed reports whether Galera has closed its connection for good: the server was
// disconnected for disconnectedLimit. This happens when a state transfer fails, for instance when
// the donor did not send all missing write-sets (ReplicatorSMM::recv_IST, "node restart required").
// The server goes on running, with the status Disconnected, or non-Primary if it was already
// applying write-sets.
func (w *startWatch) hasJoinFailed(st mariadb.Status) bool {
	if !st.IsDisconnected() {
		w.disconnectedSince = time.Time{}
		return false
	}
	now := w.Clock.Now()
	if w.disconnectedSince.IsZero() {
		w.disconnectedSince = now
	}
	return now.Sub(w.disconnectedSince) >= disconnectedLimit
}

// progressInterval is the time between two updates of the published progress. A short join
// publishes none.
const progressInterval = 15 * time.Second

// noPeerLimit is how many checks in a row must find no peer before the cluster counts as stopped. A
// single check may fall between two states of the cluster.
const noPeerLimit = 2

// deadlineReserve is the time that promote needs at its end to publish that the server is still
// joining.
const deadlineReserve = 15 * time.Second

// isDeadlineNear reports whether the action must end now and leave the join to the monitor.
func (w *startWatch) isDeadlineNear(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	if !ok {
		return false
	}
	left := deadline.Sub(w.Clock.Now())
	return left < min(deadlineReserve, w.Request.Meta.Timeout()/4)
}

// check logs and publishes the progress of the server. status describes what the server is doing;
// "" if this is unknown. check returns an error if the action must end its wait: errStillJoining,
// errClosedPort or errClusterStopped. It reads the state of the peers only every peerCheckInterval, because this
// costs a process.
func (w *startWatch) check(ctx context.Context, status string) error {
	if status != "" && status != w.serverStatus {
		w.serverStatus = status
		w.Log.Info("the server is starting: " + status)
	}
	if w.started.IsZero() {
		w.started = w.Clock.Now()
	}
	isLong := w.isDeadlineNear(ctx) || w.receivesData && w.Clock.Now().Sub(w.started) >= w.joinTimeout
	if !w.newCluster && (isLong || w.Host.BadLink() != "" || w.Scheduler.MustYield(ctx)) {
		return errStillJoining
	}
	w.publishProgress(ctx)
	if w.newCluster || w.Clock.Now().Sub(w.peersChecked) < peerCheckInterval {
		return nil
	}
	w.peersChecked = w.Clock.Now()
	s, err := w.CIB.Status(ctx)
	if err != nil {
		w.Log.Warn("could not read the state of the other nodes from Pacemaker; the server continues to join the cluster", "error", err)
		return nil
	}
	if s.Value(w.Name, nodestate.ClosedPort) != "" {
		return errClosedPort
	}
	if s.HasPromotedPeer() {
		w.checksWithoutPeer = 0
		return nil
	}
	if w.checksWithoutPeer++; w.checksWithoutPeer < noPeerLimit {
		return nil
	}
	return errClusterStopped
}

// publishProgress publishes at most every progressInterval what the server is doing.
func (w *startWatch) publishProgress(ctx context.Context) {
	now := w.Clock.Now()
	if w.progressPublished.IsZero() {
		w.progressPublished = now
	}
	if now.Sub(w.progressPublished) < progressInterval {
		return
	}
	w.progressPublished = now
	if w.newCluster {
		w.Health.ShowJoining(ctx, "starting: "+w.serverStatus)
		return
	}
	w.Health.ShowJoining(ctx, "joining: "+w.serverStatus)
}

// start starts the server, and waits until it is synced. Before the start it deletes this
// node's report for elections, and renames gvwstate.dat. If w ends the wait, the error is
// errStillJoining or errClusterStopped, and the server continues to run. After any other error the
// server may be running, too.
func (w *startWatch) start(ctx context.Context, own datadir.Report, options service.StartOptions) error {
	if err := w.Server.Prepare(ctx, w.ServerOptions()); err != nil {
		return err
	}
	var err error
	if options.OneApplier, err = w.StartsWithOneApplier(ctx); err != nil {
		w.Log.Warn("could not read whether the server must use one applier; the first monitor corrects that", "error", err)
	}
	if options.Closure = w.Host.Closure(ctx); options.Closure != nil {
		if options.Own, err = w.Server.Config(ctx, w.ServerOptions()); err != nil {
			return err
		}
	}
	// The position changes as soon as the server starts. And without a report of this node no
	// election takes place, so that no second node bootstraps.
	if err := w.CIB.Update(ctx, w.CIB.Own().ReportDeletions()...); err != nil {
		return err
	}
	if own.Lost > 0 || own.Denied || !own.Position.IsKnown() { // these data are accepted, or an SST replaces them
		w.Data.SetReached(ctx, bootstrap.Position{})
	}
	if err := w.Files.HideGvwstate(ctx); err != nil {
		return fmt.Errorf("rename gvwstate.dat: %w", err)
	}
	w.Log.Info("starting mariadb.service", "new_cluster", options.NewCluster, "start_position", options.Position, "preferred_donors", options.Donors)
	err = w.Server.Start(ctx, w.ServerOptions(), options, w.check)
	switch {
	case err == nil:
		return w.awaitSynced(ctx)
	case errors.Is(err, errClusterStopped), errors.Is(err, errStillJoining), errors.Is(err, errClosedPort):
		return err
	}
	return addLoggedCause(ctx, w.Node, err)
}

// awaitSynced waits until the server is synced, or already a donor, and its data are flushed. It returns an error if w ends
// the wait, if the server ends, or if the server closes its connection to the cluster. The status
// non-Primary is no error, because a joiner reports it while it receives write-sets (IST).
func (w *startWatch) awaitSynced(ctx context.Context) error {
	for {
		status := "no answer from the server yet"
		st, err := w.Query(ctx, system.AnswerTimeout)
		switch {
		case system.IsAnswer(err) && st.IsSyncedOrDonor():
			if w.newCluster || awaitFlushed(ctx, w.Node) {
				return nil
			}
			status, w.receivesData = flushingStatus, true
		case system.IsAnswer(err):
			status = fmt.Sprintf("wsrep_cluster_status=%s wsrep_local_state_comment=%s", st.ClusterStatus, st.Comment)
			w.receivesData = st.State == mariadb.StateJoining || st.State == mariadb.StateJoined
			if w.RecordLostVote(ctx, st) || w.hasJoinFailed(st) {
				return addLoggedCause(ctx, w.Node, errJoinFailed)
			}
			if !w.newCluster && w.holdsUpPeers(st) {
				return errStillJoining
			}
		case errors.Is(err, mariadb.ErrNoServer):
			if u, err := w.Server.State(ctx); err == nil && u.IsDown() {
				return addLoggedCause(ctx, w.Node, errors.New("mariadb.service ended while joining the cluster"))
			}
		}
		if err := w.check(ctx, status); err != nil {
			return err
		}
		if err := w.Clock.Sleep(ctx, system.PollInterval); err != nil {
			return ocf.Errorf(ocf.ErrGeneric, "the server was not synced in time: %s", status)
		}
	}
}

// addLoggedCause logs err, and returns it as the error for a failed start. If the server logged the
// reason, the error contains it.
func addLoggedCause(ctx context.Context, n *local.Node, err error) error {
	n.Log.Error("mariadb.service did not start", "error", err)
	limit := startErrorTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(limit, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	if cause := n.ServerLog.StartError(ctx); cause != "" {
		return &ocf.Error{Code: ocf.ErrGeneric, Reason: "mariadb: " + cause, Err: err}
	}
	return err
}

// startErrorTimeout is the time for the search in the server's log if the action's deadline has
// passed. The ocf package reserves a second.
const startErrorTimeout = 700 * time.Millisecond
