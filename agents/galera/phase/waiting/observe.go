package waiting

import (
	"context"
	"errors"
	"fmt"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/internal/address"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
)

// observe prepares this node, and reads its data and the CIB. With an error, the result has only what concerns this node.
func observe(ctx context.Context, n *local.Node) (observation, error) {
	o := observation{problem: prepareNode(ctx, n)}
	if o.isPrepared = o.problem == nil; o.isPrepared {
		o.own, o.problem = n.Data.ReadReport(ctx)
	}
	o.mayRun = o.problem != nil && (local.IsTemporary(o.problem) || checkNoServerRuns(ctx, n) != nil)
	if err := o.addCluster(ctx, n); err != nil || o.mayRun || !o.isPrepared {
		return o, err
	}
	var err error
	if o.records, err = recordMissedVote(ctx, n, o.records); err != nil {
		return o, err
	}
	_, hasPeer := o.status.PrimaryPeer()
	record := o.records.History(n.Name)
	o.hasIncompleteSST = o.problem != nil && (hasPeer || record.Joining) && hasIncompleteSST(ctx, n, o.records)
	o.hasBypassedSST = o.problem != nil && hasPeer && record.Bypassed && hasTracesOfSST(ctx, n)
	return o, nil
}

// addCluster adds the saved state and the CIB to an observation.
func (o *observation) addCluster(ctx context.Context, n *local.Node) (err error) {
	o.age, o.mayReadView, o.directories = n.Saved.Age(), n.Data.MayRead(), append([]string{n.Datadir}, n.OtherData...)
	if o.status, err = n.CIB.Status(ctx); err != nil || o.mayRun {
		return err
	}
	o.records.Own = n.CIB.Own()
	o.transient, o.records.Permanent, err = n.Cluster.Attributes(ctx)
	return err
}

// addLastView returns the observation with the view in the data, if it can be read.
func addLastView(ctx context.Context, n *local.Node, o observation) observation {
	o.mayReadView = false
	if _, err := readLastView(ctx, n, o.own); errors.Is(err, datadir.ErrReadingView) {
		o.mayRun = true
	} else if again, err := n.Data.ReadReport(ctx); err == nil {
		o.own = again
	}
	return o
}

// readLastView reads the view for an election. After a failure, the next attempt has to wait.
func readLastView(ctx context.Context, n *local.Node, own datadir.Report) (bootstrap.View, error) {
	view, err := n.Data.ReadLastView(ctx, own)
	if err != nil && !errors.Is(err, datadir.ErrReadingView) {
		err = errors.Join(err, n.Saved.Update(func(s *phase.State) { s.ReadFailed = n.Clock.Now() }))
		n.Log.Warn("could not read which nodes were in the last primary component; the election of a node to bootstrap the cluster may wait for all nodes", "error", err)
	}
	return view, err
}

// hasIncompleteSST reports whether the data are those of an SST that was interrupted, or whose files a power cut has
// emptied. It returns false if the cluster went on without the last writes of this node, because such data must be kept.
//
// Call it only beside a primary peer, or if the node has not been promoted since its join. Otherwise it may have
// acknowledged writes, and an election must not take its data for none.
func hasIncompleteSST(ctx context.Context, n *local.Node, records resource.Records) bool {
	return !records.History(n.Name).Bypassed && hasTracesOfSST(ctx, n)
}

// hasTracesOfSST reports whether the files look like those of an SST that was interrupted, or that a power cut has emptied.
func hasTracesOfSST(ctx context.Context, n *local.Node) bool {
	grastate, _, err := n.Data.ReadGrastate(ctx)
	if err != nil || grastate == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	return grastate.Position.IsNone() || n.Files.HasLostSST(ctx)
}

// recordMissedVote is [local.Node.RecordLostVote] for a server that has ended before a monitor could read its state. Its data
// then look like those of an interrupted DDL statement, and only its log shows the difference. It returns the new records.
func recordMissedVote(ctx context.Context, n *local.Node, records resource.Records) (resource.Records, error) {
	record := records.History(n.Name)
	if record.Joining || record.Bypassed || record.UUID == "" {
		return records, nil
	}
	state, found, err := n.Data.ReadGrastate(ctx)
	if err != nil || !datadir.IsDenied(state, found) || !n.ServerLog.HasLoggedLostVote(ctx) || n.ServerLog.HasLoggedIOError(ctx) {
		return records, err
	}
	n.BlameAppliers(ctx)
	n.Log.Warn(n.InconsistentError().Error())
	if err := n.RecordInconsistent(ctx, records); err != nil {
		return records, err
	}
	return n.CIB.Records(ctx)
}

// manualServerReason returns the message for pcs status if an operator has started a server on
// another node; else "". A bootstrap beside that server would create a second cluster. The message
// also replaces the advice to start the resource on that node: the other nodes would join its server,
// and could keep writes that it lacks.
//
// It connects to Galera's port of each online node. An arbitrator also listens there, so nodes with
// an arbitrator do not count: Promote calls manualServerReason again when all arbitrators have
// ended.
func manualServerReason(ctx context.Context, n *local.Node, s *resource.Status) string {
	nodes := map[string]string{} // by address
	var addresses []string
	for i, address := range address.WithPorts(n.Address) {
		name := n.Names.Nodes[i]
		if name != n.Name && s.Node(name).Online && s.Attribute(name, nodestate.Arbitrator) == "" {
			nodes[address] = name
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 {
		return ""
	}
	name := nodes[n.Server.FindListener(ctx, addresses)]
	_, started := s.InstanceOn(name)
	switch {
	case name == "":
		return ""
	case started: // the next monitor there deletes the report of the node
		return "waiting for the server on " + name + ", which an operator has started"
	}
	return fmt.Sprintf("a server that Pacemaker did not start runs on %s; on %s run: systemctl stop mariadb", name, name)
}
