package serving

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// adoptRunningServer takes over a server that is a member although this agent did not promote it:
// Pacemaker was restarted, or an operator has started the server. It restores the promotion score,
// which may be missing. After an error, the next monitor tries again. st is the status of the server.
func adoptRunningServer(ctx context.Context, n *local.Node, st mariadb.Status) {
	ctx, cancel := context.WithTimeout(ctx, phase.LockTimeout) // its disk may have stalled
	defer cancel()
	err := Adopt(ctx, n, st)
	if err == nil {
		err = restoreScore(ctx, n)
	}
	if err != nil {
		err = errors.Join(err, n.Saved.Enter(phase.Stopped))
	}
	err = errors.Join(err, n.Saved.Update(func(s *phase.State) { s.AttributesChecked = time.Time{} })) // they may be out of date
	if err != nil {
		n.Log.Warn("could not take over a running server; the next monitor tries again", "error", err)
	}
}

// Adopt does for a server that is already a member what the agent otherwise does before
// it starts the server. It deletes the report of the node, which would count in an election, and
// installs the drop-in of mariadb.service. Without the drop-in, systemd would restart the server
// after a crash, and demote would not see it down. st is the status of the server.
//
// An operator may have bootstrapped the cluster, or created a new one. So Adopt also
// writes the records. It returns an error if it cannot, and the node must not be promoted then: other
// nodes could join a new cluster and lose their data.
func Adopt(ctx context.Context, n *local.Node, st mariadb.Status) error {
	if err := n.Server.Prepare(ctx, n.ServerOptions()); err != nil { // no reason to fail: the server works
		n.Log.Warn("could not install the agent's drop-in for mariadb.service, so systemd may restart the server after a crash", "error", err)
	}
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	if err := errors.Join(n.RequireStopped(ctx), n.CIB.Update(ctx, n.CIB.Own().ReportDeletions()...)); err != nil {
		return err
	}
	uuid, err := n.Data.ClusterUUID(ctx, st)
	if err != nil {
		return err
	}
	n.Data.SetReached(ctx, bootstrap.Position{}) // the server may have received other data
	if err := recordLoneServer(ctx, n, uuid); err != nil {
		return err
	}
	return n.CIB.RecordBootstrap(ctx, uuid)
}

// recordLoneServer writes [bootstrap.LoneRecords] if the running server is the only one of its view. uuid is that of its
// cluster. Without a login, the view is unknown, and the records stay.
func recordLoneServer(ctx context.Context, n *local.Node, uuid string) error {
	limited, cancel := context.WithTimeout(ctx, system.StartAnswerTimeout)
	defer cancel()
	stored, _ := n.Database.LastView(limited)
	view, _ := n.Data.TranslateView(stored)
	if len(view.Members) != 1 {
		return nil
	}
	records, err := n.CIB.Records(ctx)
	if err != nil {
		return err
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return err
	}
	var nodes []bootstrap.Node
	for _, name := range s.Listed {
		node, _ := s.Own.On(name).ReadReport(s.Attributes) // an invalid report counts as none
		node.History = records.History(name)
		nodes = append(nodes, node)
	}
	return n.CIB.WriteRecords(ctx, bootstrap.LoneRecords(nodes, uuid, view))
}

// checkAttributes corrects the attributes that decide the next election, and reports whether they are right now. mistake is
// the message for pcs status about one that only an operator may delete. Errors are only logged, because a healthy server
// must not fail for them.
func checkAttributes(ctx context.Context, n *local.Node, st mariadb.Status) (isRight bool, mistake string) {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	transient, records, err := n.CIB.Attributes(ctx)
	if err == nil {
		err = recordHistory(ctx, n, records, st)
	}
	if err == nil {
		// An operator may have set them after the election. They would then decide the next one, perhaps weeks later, and
		// lose the writes since.
		deletions := records.ElectionDeletions(transient)
		for _, change := range deletions {
			n.Log.Warn("deleting an attribute for an election, because the cluster is running", "attribute", change.Name, "node", change.Node)
		}
		err = n.CIB.Update(ctx, deletions...)
	}
	// An operator has made this node a member. But a repair marks a node that differs before it restarts the server.
	if err == nil && records.LostVote() != "" && records.Permanent[n.Name][nodestate.Differs] == "" {
		err = n.Cluster.DeletePermanent(ctx, n.Name, n.CIB.Own().Name(nodestate.Inconsistent))
	}
	if err != nil {
		n.Log.Warn("could not check the node attributes; the next monitor tries again", "error", err)
	}
	mistake = records.MistakeReason()
	return err == nil && mistake == "", mistake
}

// recordHistory writes the UUID of the server's cluster as the record of this node, if that is missing or wrong: after the
// promotion, after an error, or if an operator has created a new cluster or restored an old CIB. It does nothing if the
// UUID is unknown. The record outlives the node's disk: a cluster that has had data never starts empty by itself.
func recordHistory(ctx context.Context, n *local.Node, records resource.Records, st mariadb.Status) error {
	uuid, err := n.Data.ClusterUUID(ctx, st)
	if err != nil || uuid == "" || records.History(n.Name) == (bootstrap.History{UUID: uuid}) {
		return err
	}
	return n.CIB.WriteRecords(ctx, map[string]bootstrap.History{n.Name: {UUID: uuid}})
}
