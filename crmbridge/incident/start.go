package incident

import "slices"

// existingCluster has the versions of the CIB that a starting node received from an existing
// cluster.
type existingCluster struct {
	members map[string]bool // versions in which another node is an online member
	dc      string          // version in which there is a DC
}

// add stores the CIB version of an event that shows another online member or a DC, and ignores all
// other events. isClusterStart looks for the last version with a DC among all versions with a
// member, so only the last version with a DC is stored.
func (c *existingCluster) add(e Event) {
	switch {
	case e.Kind == DCChanged && e.Node != "":
		c.dc = e.CIB
	case e.Node != e.Observer && e.State.Online && e.State.Expected == "member":
		if c.members == nil {
			c.members = map[string]bool{}
		}
		c.members[e.CIB] = true
	}
}

// isClusterStart reports whether the incident is the start of a cluster, not the return of the node
// that recorded it to an existing one. When a cluster starts, the nodes become members before there
// is a DC. A node that joins an existing cluster receives both in one version of the CIB.
func (g *group) isClusterStart() bool {
	joins := g.existing.members[g.root.CIB] || g.existing.members[g.existing.dc]
	own := g.kind == NodeReturned && g.root.Node == g.root.Observer && g.root.State.Expected == ""
	return own && !joins && !g.before.hasAddress()
}

// startCauses returns the causes of the start of a cluster. The main cause is cluster-start, or
// cluster-lost if the floating IP was up when crmbridge last ran on the node that recorded the
// incident: then all nodes were lost. Causes that belong to every start, such as a returned node,
// become evidence of the main cause.
func (g *group) startCauses(causes []Cause) []Cause {
	first := Cause{Kind: ClusterStarted}
	if last := g.before.lastKnownAddress; last.Node != "" {
		first = Cause{Kind: ClusterLost, Node: last.Node, Evidence: []Evidence{newEvidence(last)}}
	}
	rest := slices.DeleteFunc(causes, func(c Cause) bool {
		part := c.Kind == NodeReturned || c.Kind == QuorumLoss || c.Kind == ClusterDecision
		if part {
			first.Evidence = append(first.Evidence, c.Evidence...)
		}
		return part
	})
	slices.SortStableFunc(first.Evidence, func(a, b Evidence) int { return a.At.Compare(b.At) })
	return append([]Cause{first}, rest...)
}

// isOwnReturn reports whether the cause c is that the node that recorded the incident had just
// returned to the cluster: Pacemaker acted for an unknown reason, shortly after crmbridge had
// reconnected to the CIB and Corosync. gap is the gap in the events of the CIB that ended then.
func (g *group) isOwnReturn(c Cause, gaps []Event) (gap Event, returned bool) {
	if c.Kind != ClusterDecision {
		return Event{}, false
	}
	ended := func(source Source) int {
		return slices.IndexFunc(gaps, func(e Event) bool {
			since := g.root.At.Wall.Sub(e.Until)
			isOwn := e.Source == source && e.Observer == g.root.Observer
			return isOwn && !e.Until.IsZero() && since >= 0 && since <= maxReaction
		})
	}
	i := ended(FromCIB)
	if i < 0 || ended(FromCorosync) < 0 {
		return Event{}, false
	}
	return gaps[i], true
}
