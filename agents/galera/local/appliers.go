package local

import (
	"context"
	"strconv"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// Several appliers can deadlock, or apply write-sets in an order that breaks a foreign key. The statements that have caused
// this usually go on, so the servers then use only one.

const (
	// oneApplierTime is how long the servers use only one applier after a node was stuck. One applier is slower, above all
	// on a slow disk. An error of the appliers costs a state transfer, so after that only an operator ends the limit.
	oneApplierTime = time.Hour
	// voteNewsTime is how long each monitor reads the CIB after the members have changed. An outvoted node records the cause
	// only after it has left.
	voteNewsTime = 20 * time.Second
)

// oneApplierProperty returns the name of the cluster property.
func (n *Node) oneApplierProperty() string { return nodestate.Name(n.Resource, nodestate.OneApplier) }

// isOneApplierRequired reports whether the cluster property is set.
func (n *Node) isOneApplierRequired(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, system.PublishTimeout/4)
	defer cancel()
	value, err := n.Cluster.Property(ctx, n.oneApplierProperty())
	return value != "", err
}

// StartsWithOneApplier reports whether the next server must use one applier from its start. It saves the usual number for later.
func (n *Node) StartsWithOneApplier(ctx context.Context) (bool, error) {
	value, err := n.Cluster.Property(ctx, n.oneApplierProperty())
	if err != nil || value == "" {
		return n.Saved.Appliers != "", err
	}
	config, err := n.Server.Config(ctx, n.ServerOptions())
	if err != nil {
		return true, err
	}
	return true, n.Saved.Update(func(s *phase.State) { s.Appliers = strconv.Itoa(config.Appliers) })
}

// LimitAppliers lets the server, whose status is st, use one applier while the cluster property is set, and until oneApplierTime
// after the last stuck node. It only logs an error.
func (n *Node) LimitAppliers(ctx context.Context, st mariadb.Status, seesStuckNode bool) {
	if err := n.limitAppliers(ctx, st, seesStuckNode); err != nil {
		n.Log.Warn("could not change the number of appliers; the next monitor tries again", "error", err)
	}
}

func (n *Node) limitAppliers(ctx context.Context, st mariadb.Status, seesStuckNode bool) error {
	if servers := strconv.Itoa(st.Servers()); servers != n.Saved.Servers {
		if err := n.Saved.Update(func(s *phase.State) { s.Servers, s.ServersChanged = servers, n.Clock.Now() }); err != nil {
			return err
		}
	}
	age := system.Elapsed(n.Clock, n.Saved.SawStuckNode)
	if seesStuckNode && age >= time.Minute {
		if err := n.useOneApplier(ctx, "a node is stuck, so this server uses one applier for an hour"); err != nil {
			return err
		}
		return n.Saved.Update(func(s *phase.State) { s.SawStuckNode = n.Clock.Now() })
	}
	isStuckOver := n.Saved.Appliers != "" && age >= oneApplierTime
	isDue := !n.Health.HasHealthyAttributes() || system.Elapsed(n.Clock, n.Saved.ServersChanged) < voteNewsTime
	if !isDue || st.ClusterStatus == "" { // the latter: the server does not answer
		return nil
	}
	switch isRequired, err := n.isOneApplierRequired(ctx); {
	case err != nil:
		return nil //nolint:nilerr // a message would end the monitor, and the next check reads the CIB again
	case isRequired:
		return n.useOneApplier(ctx, "parallel appliers have failed on a node, so this server uses one applier")
	case isStuckOver:
		return n.restoreAppliers(ctx)
	}
	return nil
}

// useOneApplier saves the usual number first, so that a later process restores it.
func (n *Node) useOneApplier(ctx context.Context, message string) error {
	ctx, cancel := context.WithTimeout(ctx, system.AnswerTimeout)
	defer cancel()
	count, err := n.Appliers.Appliers(ctx)
	if err != nil || count <= 1 {
		return err
	}
	n.Log.Warn(message, "wsrep_slave_threads", count)
	if err := n.Saved.Update(func(s *phase.State) { s.Appliers = strconv.Itoa(count) }); err != nil {
		return err
	}
	return n.Appliers.SetAppliers(ctx, 1)
}

func (n *Node) restoreAppliers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, system.AnswerTimeout)
	defer cancel()
	count, err := n.Appliers.Appliers(ctx)
	if err != nil {
		return err
	}
	if usual, _ := strconv.Atoi(n.Saved.Appliers); count == 1 && usual > 1 { // otherwise an operator has changed it
		if err := n.Appliers.SetAppliers(ctx, usual); err != nil {
			return err
		}
	}
	return n.Saved.Update(func(s *phase.State) { s.Appliers = "" })
}

// BlameAppliers sets the cluster property if the last server has probably lost its vote because of parallel appliers. It
// then also changes the message of [Node.InconsistentError].
func (n *Node) BlameAppliers(ctx context.Context) {
	code := n.ServerLog.OrderErrorOfLostVote(ctx)
	if code == 0 {
		return
	}
	isRequired, _ := n.isOneApplierRequired(ctx) // after an error, it is set again
	limited, cancel := context.WithTimeout(ctx, system.AnswerTimeout)
	defer cancel()
	count, err := n.Appliers.Appliers(limited)
	if config, _ := n.Server.CachedConfig(); err != nil && !isRequired && n.Saved.Appliers == "" { // the server has ended
		count = config.Appliers
	}
	if count <= 1 {
		return
	}
	if n.applierError = code; isRequired {
		return
	}
	failure := nodestate.ApplierFailure{Time: n.Clock.Now(), Node: n.Name, Error: code}
	if err := n.Cluster.SetProperty(ctx, n.oneApplierProperty(), failure.String()); err != nil {
		n.Log.Warn("could not limit the cluster to one applier; set wsrep_slave_threads=1 on all nodes", "error", err)
	}
}
