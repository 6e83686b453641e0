package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/cib"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Cluster is Pacemaker's cluster, seen from this node.
type Cluster struct {
	program.Runner
	pacemaker *pacemaker.Cluster
	Node      string // the name of this node
	Printf    func(format string, args ...any)
}

// pacemakerTime limits one of Pacemaker's tools.
const pacemakerTime = 30 * time.Second

// Connect returns the cluster of this node. It returns an error if Pacemaker does not run here.
func Connect(ctx context.Context, r program.Runner) (Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, pacemakerTime)
	defer cancel()
	c := Cluster{Runner: r, pacemaker: pacemaker.New()}
	var err error
	c.Node, err = c.pacemaker.LocalNode(ctx)
	return c, err
}

// readCIB returns the CIB, or an error if Pacemaker does not answer.
func (c Cluster) readCIB(ctx context.Context) (cib.State, error) {
	ctx, cancel := context.WithTimeout(ctx, pacemakerTime)
	defer cancel()
	out, err := c.Run(ctx, program.Program{Command: pacemaker.QueryCIB()})
	if err != nil {
		return cib.State{}, fmt.Errorf("read the configuration of Pacemaker: %w", err)
	}
	return cib.ParseState([]byte(out))
}

// agent is the type of the Galera resource, which can have any name.
const agent = "galera"

// readResource returns the CIB, and the name of the Galera resource.
func (c Cluster) readResource(ctx context.Context) (s cib.State, name string, err error) {
	s, err = c.readCIB(ctx)
	if name = s.ResourceOfType(agent).ID; err == nil && name == "" {
		err = errors.New("the cluster has no Galera resource")
	}
	return s, name, err
}

// GaleraUUID returns the UUID of the Galera cluster, as the galera agent has recorded it in the CIB. If
// no node is promoted, it returns an error.
func (c Cluster) GaleraUUID(ctx context.Context) (string, error) {
	s, name, err := c.readResource(ctx)
	if err != nil {
		return "", err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return "", err
	}
	return recordedUUID(nodes, s.Permanent(), nodestate.Name(name, nodestate.History))
}

// recordedUUID returns the UUID in the records of the promoted nodes. A node that is off can have the
// record of a former cluster. attribute is the name of the record.
func recordedUUID(nodes []catalog.Node, permanent pacemaker.Attributes, attribute string) (string, error) {
	for _, n := range nodes {
		history, err := bootstrap.ParseHistory(permanent[n.Name][attribute])
		if err == nil && history.UUID != "" && n.Promoted {
			return history.UUID, nil
		}
	}
	return "", errors.New("a restore needs the UUID of the Galera cluster, but no promoted node has written this UUID to its Pacemaker attributes; wait until pcs status shows a node as promoted, and repeat the command")
}

// DataUUIDs returns, by node, the UUID of the cluster to which its data belong, as the galera agent has recorded it in
// the CIB. It includes nodes that are offline, but none without whose data the cluster has gone on.
func (c Cluster) DataUUIDs(ctx context.Context) (map[string]string, error) {
	s, err := c.readCIB(ctx)
	uuids := map[string]string{}
	for node, attributes := range s.Permanent() {
		if history, err := bootstrap.ParseHistory(attributes[nodestate.Name(s.ResourceOfType(agent).ID, nodestate.History)]); err == nil && !history.Bypassed {
			uuids[node] = history.UUID
		}
	}
	return uuids, err
}

// Nodes returns the nodes that are online.
func (c Cluster) Nodes(ctx context.Context) ([]catalog.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, pacemakerTime)
	defer cancel()
	status, err := c.pacemaker.Status(ctx)
	if err != nil {
		return nil, err
	}
	return onlineNodes(status), nil
}

// onlineNodes returns the nodes that are online, and whether each is in standby, and has a promoted
// server and a floating IP for writing. It identifies these resources by their agents, because an administrator
// may have chosen other names.
func onlineNodes(status *pacemaker.Status) []catalog.Node {
	var nodes []catalog.Node
	for _, n := range status.Nodes {
		if !n.Online {
			continue
		}
		node := catalog.Node{Name: n.Name, Standby: n.Standby, HasAddress: status.HasFloatingIPForWriting(n.Name)}
		for _, i := range status.Instances {
			if i.Node == n.Name {
				node.Promoted = node.Promoted || strings.HasSuffix(i.Agent, ":"+agent) && i.Promoted
			}
		}
		nodes = append(nodes, node)
	}
	return nodes
}

// BusyError is the reason why this node has to wait for another one. That is no failure.
type BusyError string

func (e BusyError) Error() string { return string(e) }

// AcquireLock makes this node the only one that backs up or restores. It does not wait: while another
// node has the lock, or holdfast-cluster changes the cluster, it returns a BusyError. The lock of a
// killed run on this node, or of a node that is offline, is taken over.
func (c Cluster) AcquireLock(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*pacemakerTime)
	defer cancel()
	if err := c.checkNoChange(ctx); err != nil {
		return err
	}
	if err := c.createLock(ctx); err != nil {
		return err
	}
	// holdfast-cluster also looks again after it has taken its turn, so at least one of the two yields.
	if err := c.checkNoChange(ctx); err != nil {
		return cmp.Or(c.ReleaseLock(ctx), err)
	}
	return nil
}

// checkNoChange returns a BusyError while a node has the turn of holdfast-cluster.
func (c Cluster) checkNoChange(ctx context.Context) error {
	s, err := c.readCIB(ctx)
	if err != nil {
		return fmt.Errorf("find out whether a change of the cluster runs: %w", err)
	}
	turn := nodestate.ReadTurn(s)
	if turn.Node == "" {
		return nil
	}
	node, change := turn.Node, "holdfast-cluster "+turn.Change
	return BusyError(change + " has not finished on " + node + "; wait for it, or if it was interrupted, run " + change + " on " + node +
		" again. To give it up, run: holdfast-cluster abort")
}

func (c Cluster) createLock(ctx context.Context) error {
	create := program.Program{Command: pacemaker.BackupLock.Claim(c.Node)}
	_, err := c.Run(ctx, create)
	if err == nil {
		return nil
	}
	s, readErr := c.readCIB(ctx)
	if readErr != nil {
		return fmt.Errorf("find out whether another backup runs: %w", readErr)
	}
	holder := pacemaker.BackupLock.Holder(s)
	switch holder {
	case "":
		return fmt.Errorf("set the cluster-wide backup lock: %w", err)
	case c.Node: // this process has the lock of the node, so that run has ended
		return nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Name == holder {
			return BusyError("holdfast-backup runs on " + holder)
		}
	}
	if err := c.deleteLock(ctx, holder); err != nil {
		return err
	}
	if _, err := c.Run(ctx, create); err != nil {
		return fmt.Errorf("set the cluster-wide backup lock: %w", err)
	}
	return nil
}

// ReleaseLock deletes the lock of this node.
func (c Cluster) ReleaseLock(ctx context.Context) error {
	// Also after a signal has ended the run.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pacemakerTime)
	defer cancel()
	return c.deleteLock(ctx, c.Node)
}

func (c Cluster) deleteLock(ctx context.Context, node string) error {
	if _, err := c.Run(ctx, program.Program{Command: pacemaker.BackupLock.Release(node)}); err != nil {
		return fmt.Errorf("release the cluster-wide backup lock: %w", err)
	}
	return nil
}
