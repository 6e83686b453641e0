package joining

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/service"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/pacemaker"
)

// Bootstrap starts the server as the first member of the cluster, and completes the promotion. deletions are the changes
// that delete the result of the election and the operator's choice, which count once. internal/rules/bootstrap/DESIGN.md shows what
// happens if everything ends after any of these steps.
func Bootstrap(ctx context.Context, n *local.Node, own datadir.Report, plan bootstrap.Plan, deletions []pacemaker.Change) error {
	// Write the records before the server starts. If this node is lost later, the other nodes must
	// not continue from their older data. And data of bypassed nodes beyond this position must
	// never be mixed with the cluster's new transactions.
	if err := n.CIB.WriteRecords(ctx, bootstrap.BypassRecords(plan.Nodes, n.Name, plan.View, plan.Bypassed)); err != nil {
		return err
	}
	// The report goes first. While it exists, the peers elect this node again, and publish the result again.
	if err := n.CIB.Update(ctx, append(n.CIB.Own().ReportDeletions(), deletions...)...); err != nil {
		return err
	}
	n.Log.Info("Node <"+n.Name+"> is bootstrapping the cluster", "position", own.Position)
	if err := setSafeToBootstrap(ctx, n, own); err != nil {
		return err
	}
	w := &startWatch{Node: n, newCluster: true}
	err := w.start(ctx, own, service.StartOptions{NewCluster: true, Position: own.StartPosition})
	if err == nil {
		err = n.CIB.RecordBootstrap(ctx, "") // the record of this node is right, or recordNewCluster replaces it
	}
	if err := w.finishPromotion(ctx, err); err != nil || !own.Position.IsNone() {
		return err
	}
	return recordNewCluster(ctx, n, plan.Nodes, plan.Bypassed)
}

// grastateVersion is the version of grastate.dat that Galera 4 writes (saved_state.cpp).
const grastateVersion = "2.1"

// setSafeToBootstrap writes safe_to_bootstrap: 1 to grastate.dat, and the UUID of the data if the
// file has none. If the file exists without safe_to_bootstrap: 1, Galera refuses a bootstrap
// (ReplicatorSMM::connect in replicator_smm.cpp). Without the UUID, Galera ignores the recovered
// position and begins a new history, which the other nodes would take for another cluster.
func setSafeToBootstrap(ctx context.Context, n *local.Node, own datadir.Report) error {
	state := wsrep.Grastate{Version: grastateVersion, Position: bootstrap.Position{UUID: own.Position.UUID, Seqno: -1}}
	switch {
	case !own.NoGrastate:
		state = *own.State
	case own.Position.IsNone() && !own.Denied:
		return nil // there is no file, and a new cluster needs none
	}
	if state.SafeToBootstrap {
		return nil
	}
	n.Log.Info("writing safe_to_bootstrap: 1 to grastate.dat, because this node bootstraps the cluster", "uuid", state.Position.UUID)
	if err := n.Files.SetSafeToBootstrap(ctx, state); err != nil {
		return fmt.Errorf("set safe_to_bootstrap in grastate.dat: %w", err)
	}
	return nil
}

// recordNewCluster writes the permanent records of this node and the bypassed nodes after the
// bootstrap of a cluster without data, which has a UUID only now. Without a record, nodes with data
// of an earlier cluster could join this one and lose them, or continue the earlier cluster when
// this node is lost.
func recordNewCluster(ctx context.Context, n *local.Node, nodes []bootstrap.Node, bypassed []string) error {
	st, _ := n.AwaitAnswer(ctx) // after an error, the UUID comes from grastate.dat
	uuid, err := n.Data.ClusterUUID(ctx, st)
	if err == nil && uuid == "" {
		err = errors.New("the server reports no cluster UUID")
	}
	if err == nil {
		i := slices.IndexFunc(nodes, func(node bootstrap.Node) bool { return node.Name == n.Name })
		nodes[i].Position = bootstrap.Position{UUID: uuid}
		err = n.CIB.WriteRecords(ctx, bootstrap.BypassRecords(nodes, n.Name, bootstrap.View{}, bypassed))
	}
	if err != nil {
		return fmt.Errorf("record the UUID of the new cluster: %w", err)
	}
	return nil
}
