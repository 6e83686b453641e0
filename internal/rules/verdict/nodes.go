package verdict

import (
	"cmp"
	"slices"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/wsrep"
)

func (n NodeFacts) server() *Server {
	if n.Report == nil {
		return nil
	}
	return n.Report.Server
}

// hasListedAddresses reports whether the report shows which floating IPs the node lacks.
func (n NodeFacts) hasListedAddresses() bool { return n.Report != nil && n.Report.Addresses != nil }

func (j judgement) isOutsideOfView(name string) bool {
	return j.members != nil && !slices.Contains(j.members, name)
}

// serverProblem returns why the server of a node cannot commit, according to the servers themselves; or "".
func (j judgement) serverProblem(n NodeFacts) string {
	switch {
	case j.isOutsideOfView(n.Name):
		return "the server is not in the primary component"
	case n.Report == nil:
		return ""
	case n.Report.Outage() == "" && n.server() != nil && n.server().IsReadOnly:
		return "the server is read-only"
	}
	return n.Report.Outage()
}

// whyNoService returns why clients could not commit on a node, according to the servers and the agent; or "".
func (j judgement) whyNoService(n NodeFacts) string {
	// For these causes, the answer of a server is newer than the attribute of its agent.
	isRefuted := n.server() != nil && slices.Contains([]fitness.Cause{fitness.NonPrimary, fitness.Joining, fitness.Stopping}, n.Fitness.Cause)
	switch problem := j.serverProblem(n); {
	case problem != "":
		return problem
	case n.Fitness.IsStall(), n.Fitness.Level == fitness.Unfit && !isRefuted:
		return cmp.Or(n.Reason, "the server is unfit")
	case !n.IsPromoted && n.server() == nil:
		return cmp.Or(n.Reason, "the server is not promoted")
	}
	return ""
}

// findHolder returns the node that has a floating IP, or "".
func (j judgement) findHolder(a AddressFacts) string {
	// A node that has just lost its place can have the address for another moment.
	holders := j.names(func(n NodeFacts) bool { return n.Report != nil && n.Report.Holds(a.Address) })
	if i := slices.IndexFunc(holders, func(name string) bool { return j.serverProblem(j.node(name)) == "" }); i >= 0 {
		return holders[i]
	}
	expected, isServing := a.Started, !j.isOutsideOfView(a.Started)
	if a.Wait != nil { // the last holder leaves Galera's view when it gives the address up
		expected, isServing = a.Wait.LastHolder, slices.Contains(j.members, a.Wait.LastHolder)
	}
	isUnreported := func(name string) bool { return name != "" && !j.node(name).hasListedAddresses() }
	switch {
	case len(holders) > 0:
		return holders[0]
	case isUnreported(expected) && isServing:
		return expected
	case a.Wait != nil:
		return ""
	case !isServing && j.node(expected).Report == nil && isUnreported(a.Successor) && slices.Contains(j.members, a.Successor) && a.Refusal == "":
		return a.Successor // it cannot report its lease while Corosync waits for the holder, but the address answers
	case isUnreported(expected):
		return expected
	}
	return ""
}

func (j judgement) judgeAddress(a AddressFacts) FloatingIP {
	ip := FloatingIP{Resource: a.Resource, Address: a.Address.String(), Port: a.Port, Holder: j.findHolder(a), Wait: a.Wait}
	ip.IsLeased = ip.Holder != "" && a.Started != "" && ip.Holder != a.Started && j.isOutsideOfView(a.Started)
	if s := j.node(a.Successor); a.Wait == nil && ip.Holder == a.Started && !j.isOutsideOfView(s.Name) && (s.Report == nil || !s.Report.IsTakeoverSilent) {
		ip.Successor = a.Successor
	}
	return ip
}

func (j judgement) judgeNode(facts NodeFacts, addresses []FloatingIP) Node {
	n := Node{
		Name: facts.Name, Role: facts.Role, Cause: facts.Fitness.Cause, Reason: withoutLossOfData(facts.Reason), Vote: j.vote(facts.Name),
		Fencing: j.fencing(facts), FloatingIPs: []string{}, HasReported: facts.Report != nil, LinkProblem: facts.LinkProblem,
		Difference: facts.Difference, Outvoted: facts.Outvoted,
	}
	if facts.HasServer && facts.IsOnline { // a lost node has no attributes
		n.Fitness = cmp.Or(string(facts.Fitness.Level), "good")
	}
	// The agent needs a moment to publish a problem, and a frozen node publishes nothing.
	if problem := j.serverProblem(facts); facts.HasServer && facts.Fitness.Level != fitness.Unfit && problem != "" {
		n.Fitness, n.Reason = string(fitness.Unfit), problem
	}
	if facts.Report != nil {
		n.CertificateEnd, n.Disks = facts.Report.CertificateEnd, facts.Report.Disks
	}
	if s := facts.server(); s != nil {
		n.Queue = new(s.Queue)
	}
	for _, ip := range addresses {
		if ip.Holder == n.Name {
			n.FloatingIPs = append(n.FloatingIPs, ip.Address)
		}
	}
	return n
}

func (j judgement) vote(name string) Vote {
	switch {
	case j.members == nil:
		return UnknownVote
	case slices.Contains(j.members, name):
		return ByServer
	case slices.Contains(j.members, wsrep.ArbitratorName+name):
		return ByArbitrator
	}
	return NoVote
}

func (j judgement) fencing(n NodeFacts) Fencing {
	switch {
	case n.Role == Unclean && n.HasFailedFencing:
		return FencingFailed
	case n.Role == Unclean:
		return FencingPending
	case n.Device == nil:
		return FencingUnknown
	case !j.IsFencingEnabled || n.Device.IsStopped:
		return FencingImpossible
	}
	return FencingReady
}
