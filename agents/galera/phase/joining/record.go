package joining

import (
	"context"
	"errors"
	"strings"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
)

// recordJoin records in the CIB that this node starts to join the cluster of peer. From now on, an
// election does not use the last view in its data, and the node is not a bypassed one any more. If
// the former record shows that the node needs an SST, it deletes grastate.dat, so that Galera
// requests one. It writes no record if none has the UUID of that cluster.
func recordJoin(ctx context.Context, n *local.Node, records resource.Records, peer string, own datadir.Report) error {
	n.Log.Info("joining the cluster", "peer", peer, "position", own.Position)
	if err := n.Files.ProtectCopies(ctx, n.Aside("")); err != nil {
		return err
	}
	uuid, previous := records.ClusterUUID(peer), records.History(n.Name)
	if uuid == "" {
		return nil
	}
	if previous.NeedsSST {
		if err := n.Files.DeleteGrastate(ctx); err != nil {
			return err
		}
	}
	if own.Lost > 0 && !previous.Bypassed {
		// The start deletes the position that shows that the data went back in time. Then only the mark of this join keeps
		// their view out of elections, so undoRecordJoin must not remove it.
		previous = bootstrap.History{}
	}
	if err := n.Saved.Update(func(s *phase.State) { s.HistoryBeforeJoin = previous.String() }); err != nil {
		return err
	}
	return n.CIB.WriteRecords(ctx, map[string]bootstrap.History{n.Name: {UUID: uuid, Joining: true}})
}

// neverJoined reports whether the joining server still waits for its first primary view. Galera writes
// each primary view to gvwstate.dat, which was hidden before the start. With pc.recovery=no it writes
// none, so neverJoined returns false if the configuration sets pc.recovery, and after an error.
func neverJoined(ctx context.Context, n *local.Node) bool {
	if n.Saved.Phase != phase.Joining {
		return false
	}
	config, err := n.Server.Config(ctx, n.ServerOptions())
	if err != nil || strings.Contains(config.ProviderOptions, "pc.recovery") {
		return false
	}
	if view, err := n.Files.Gvwstate(ctx); err != nil || len(view.Members) > 0 {
		return false
	}
	// Galera also deletes the file when it closes its connection, for example after a failed state transfer
	// (PC::close in gcomm/src/pc.cpp). Such a server listens on its socket, or it is ending.
	if _, err := n.Query(ctx, system.AnswerTimeout); !errors.Is(err, mariadb.ErrNoServer) {
		return false
	}
	unit, err := n.Server.State(ctx)
	return err == nil && !unit.IsDown() && unit.Active != "deactivating"
}

// undoRecordJoin restores gvwstate.dat, which the start renamed, and the record from before
// recordJoin. Call it after the stop of a server that never joined: the last view in its data is
// still valid. With the record of recordJoin, an election could wait for more nodes than necessary.
func undoRecordJoin(ctx context.Context, n *local.Node) error {
	previous, err := bootstrap.ParseHistory(n.Saved.HistoryBeforeJoin)
	if err != nil || previous.UUID == "" || previous.Joining {
		return err
	}
	if err := n.Files.RestoreGvwstate(ctx); err != nil {
		return err
	}
	return n.CIB.WriteRecords(ctx, map[string]bootstrap.History{n.Name: previous})
}

// abandonJoin stops a server whose cluster has no other member any more, and publishes the position
// for an election. Otherwise Galera would wait for the members of its last view forever, and they
// would wait for this node's position.
func abandonJoin(ctx context.Context, n *local.Node) error {
	n.Log.Warn("the cluster stopped while this node was joining; stopping the server until a node is elected to bootstrap the cluster")
	return stopAndPublishPosition(ctx, n)
}

// stopAndPublishPosition stops a server that could not join, deletes the promotion score, and
// publishes the position of the data. Then the node waits, as if the server had not been started.
// While the position cannot be read (local.IsTemporary), this is left to a later monitor.
func stopAndPublishPosition(ctx context.Context, n *local.Node) error {
	hasNeverJoined := neverJoined(ctx, n)
	grace := local.JoinerGracePeriod
	if _, err := n.Query(ctx, system.AnswerTimeout); errors.Is(err, mariadb.ErrNoServer) {
		grace = local.SilentJoinerGracePeriod
	}
	if _, err := n.Server.Stop(ctx, service.StopOptions{Grace: grace}); err != nil {
		return err
	}
	if hasNeverJoined {
		if err := undoRecordJoin(ctx, n); err != nil {
			n.Log.Warn("could not restore the record of this node in the CIB; the next bootstrap of the cluster may wait for more nodes than necessary", "error", err)
		}
	}
	if err := n.Saved.Enter(phase.Waiting); err != nil {
		return err
	}
	n.Health.Show(ctx, fitness.Verdict{})
	r, err := n.Data.ReadReport(ctx)
	if local.IsTemporary(err) { // a later monitor publishes the report
		return n.CIB.Update(ctx, n.CIB.Own().Score(""))
	}
	if err != nil {
		return err
	}
	return n.CIB.Update(ctx, append([]pacemaker.Change{n.CIB.Own().Score("")}, n.CIB.Own().ReportChanges(r.Report)...)...)
}
