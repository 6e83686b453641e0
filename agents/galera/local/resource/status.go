package resource

import (
	"fmt"
	"slices"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Status is the status of the cluster, as one node of the resource sees it.
type Status struct {
	*pacemaker.Status
	Own    nodestate.Of // the resource on this node
	Listed []string     // Pacemaker's names of the nodes in wsrep_cluster_address
}

// Value returns an attribute of the resource on a node. name is a constant of the package attribute.
func (s *Status) Value(node, name string) string { return s.Own.On(node).Value(s.Attributes, name) }

// Missing returns the changes that the attributes do not have yet.
func (s *Status) Missing(changes ...pacemaker.Change) []pacemaker.Change {
	return nodestate.Missing(s.Attributes, changes...)
}

// InstanceOn returns the instance of the resource on a node; false if Pacemaker runs none there.
func (s *Status) InstanceOn(node string) (pacemaker.Instance, bool) {
	for _, i := range s.Instances {
		if i.Resource == s.Own.Resource && i.Node == node {
			return i, true
		}
	}
	return pacemaker.Instance{}, false
}

// PrimaryPeer returns another node whose server is in the primary component; false if there is none. Only then may a
// server begin to join.
func (s *Status) PrimaryPeer() (string, bool) {
	for _, i := range s.Instances {
		if i.Resource == s.Own.Resource && i.Node != s.Own.Node && s.IsPrimary(i.Node) {
			return i.Node, true
		}
	}
	return "", false
}

// HasPromotedPeer reports whether another node has a promoted server, which may be non-primary. A server that is
// already joining waits as long as such a peer does: it may be a member of the view that Galera has to restore.
func (s *Status) HasPromotedPeer() bool {
	return slices.ContainsFunc(s.Instances, func(i pacemaker.Instance) bool {
		return i.Resource == s.Own.Resource && i.Node != s.Own.Node && s.hasPromotedServer(i.Node)
	})
}

// hasPromotedServer reports whether a node is promoted and has not failed. A promoted node that publishes a position
// does not count: its server is down (see waiting.PostponePromotion).
func (s *Status) hasPromotedServer(node string) bool {
	instance, _ := s.InstanceOn(node)
	return instance.Promoted && !instance.Failed && s.Node(node).Online && s.Value(node, nodestate.Position) == ""
}

// IsPrimary reports whether a node has a promoted server in the primary component.
func (s *Status) IsPrimary(node string) bool {
	return s.hasPromotedServer(node) && !s.Own.On(node).IsNonPrimary(s.Attributes)
}

// FitPeers returns the other nodes with a promoted server that can serve clients.
func (s *Status) FitPeers() []string {
	var peers []string
	for _, i := range s.Active(s.Own.Resource) {
		if i.Node != s.Own.Node && s.IsPrimary(i.Node) && s.Value(i.Node, nodestate.Unfit) == "" {
			peers = append(peers, i.Node)
		}
	}
	return peers
}

// JoiningPeers returns the other nodes whose servers are joining. Each needs a member as its donor. A joiner without
// one gives up after five minutes (sst-initial-timeout), and each attempt changes the membership.
func (s *Status) JoiningPeers() []string {
	var joiners []string
	for _, i := range s.Active(s.Own.Resource) {
		peer := s.Own.On(i.Node)
		if i.Node != s.Own.Node && i.Managed && peer.ReadFitness(s.Attributes).Cause == fitness.Joining {
			joiners = append(joiners, i.Node)
		}
	}
	return joiners
}

// IsPeerAwaitingPromotion reports whether Pacemaker is about to promote another node. Unmanaged
// instances do not count, as in maintenance mode.
func (s *Status) IsPeerAwaitingPromotion() bool {
	return slices.ContainsFunc(s.Active(s.Own.Resource), func(i pacemaker.Instance) bool {
		return i.Node != s.Own.Node && !i.Promoted && i.Managed && i.PromotionBan == "" && slices.Contains(s.Listed, i.Node) &&
			s.Own.On(i.Node).HasScore(s.Attributes)
	})
}

// NodeWithoutInstance returns the first of the named nodes that is online but does not run the
// resource, so that it will never report its data; "" if there is none.
func (s *Status) NodeWithoutInstance(names []string) string {
	for _, name := range names {
		_, started := s.InstanceOn(name)
		if s.Node(name).Online && !started {
			return name
		}
	}
	return ""
}

// PromotionBanReason returns the message for pcs status if a constraint forbids the promotion of the
// server on a node; else "".
func (s *Status) PromotionBanReason(node string) string {
	instance, _ := s.InstanceOn(node)
	if instance.PromotionBan == "" {
		return ""
	}
	return fmt.Sprintf("a constraint forbids the promotion of %s; run: pcs constraint delete %s", node, instance.PromotionBan)
}

// IsFailoverPending reports whether Pacemaker has not finished its reaction to the failure of a peer. A peer that is
// only offline or unfit does not count, because it can stay so for days. Nor does one that starts again: Pacemaker
// shows it as failed until the start has ended.
func (s *Status) IsFailoverPending() bool {
	return slices.ContainsFunc(s.Nodes, func(n pacemaker.Node) bool { return n.Unclean }) ||
		slices.ContainsFunc(s.Instances, func(i pacemaker.Instance) bool {
			isOnUnfitNode := i.IsFloatingIP() && s.Value(i.Node, nodestate.Unfit) != ""
			return i.Managed && i.Node != s.Own.Node && (i.Failed && !i.Starting || isOnUnfitNode)
		})
}

// HasServerEnded reports whether the server of a node is down, or Pacemaker is about to stop it or to fence the node. A
// server that began to join when this one was already non-primary is a new one.
func (s *Status) HasServerEnded(node string) bool {
	instance, isStarted := s.InstanceOn(node)
	peer := s.Own.On(node)
	own, other := s.Own.ReadFitness(s.Attributes), peer.ReadFitness(s.Attributes)
	if own.Cause == fitness.NonPrimary && other.Cause == fitness.Joining && other.Since.After(own.Since) {
		return true
	}
	return s.IsLost(node) || !isStarted || instance.Failed ||
		peer.Value(s.Attributes, nodestate.Position) != "" || peer.Value(s.Attributes, nodestate.Stopping) != ""
}

// IsLost reports whether a node is offline, or Pacemaker is about to fence it.
func (s *Status) IsLost(node string) bool { return !s.Node(node).Online || s.Node(node).Unclean }

// hasReport reports whether a node has reported its data, and the report is up to date. The report
// can be outdated if the resource is started there but not managed, as in maintenance mode: an
// operator may run the server, and no monitor updates the report.
func (s *Status) hasReport(node string) bool {
	instance, started := s.InstanceOn(node)
	return s.Value(node, nodestate.Position) != "" && (instance.Managed || !started)
}

// PeerWithoutReport returns a node other than name that runs the resource but has not reported its
// data; "" if there is none. A server may run there, and a bootstrap would create a second cluster.
func (s *Status) PeerWithoutReport(name string) string {
	for _, i := range s.Instances {
		if i.Resource == s.Own.Resource && i.Node != name && slices.Contains(s.Listed, i.Node) && !s.hasReport(i.Node) {
			return i.Node
		}
	}
	return ""
}

// Report returns a node with the report in its attributes. Without a valid report that is up to date (see hasReport),
// Reported is false in the result.
func (s *Status) Report(node string) (bootstrap.Node, error) {
	if !s.hasReport(node) {
		return bootstrap.Node{Name: node}, nil
	}
	return s.Own.On(node).ReadReport(s.Attributes)
}

// NodeWithArbitrator returns a node that runs an arbitrator; "" if no node does.
func (s *Status) NodeWithArbitrator() string {
	for _, n := range s.Nodes {
		if s.Attribute(n.Name, nodestate.Arbitrator) != "" {
			return n.Name
		}
	}
	return ""
}
