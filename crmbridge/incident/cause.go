package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/nodestate"
)

// eventCause is the cause that one event reports: a failure, a request, a node that returned, or
// with the kind ClusterDecision a reaction of Pacemaker to these. kind is "" if the event belongs
// to no incident.
type eventCause struct {
	event    Event
	kind     CauseKind
	resource string
	silence  time.Duration // of a lost node: since when Corosync's token had stopped; 0 if unknown
}

// causeOf returns the cause that an event of the CIB reports. c is the state before the event.
func (c *cluster) causeOf(e Event) eventCause {
	r := eventCause{event: e, resource: cmp.Or(e.Op.Resource, e.Constraint.Resource, e.Change.Resource)}
	switch e.Kind {
	case OperationBegun, OperationEnded:
		r.kind = c.operationCause(e)
	case NodeChanged:
		r.kind = c.nodeCause(e)
	case AttributeChanged:
		if r.resource = c.unfitDatabase(e); r.resource != "" {
			r.kind = ClusterDecision
			if e.Change.Value != "" {
				r.kind = DatabaseUnfit
			}
		} else if r.resource = c.blockedDatabase(e); r.resource != "" {
			r.kind = fitnessCause(e.Change.Value)
		}
	case TakenOver:
		r.kind, r.resource = c.takeoverCause(e)
	case SettingChanged:
		r.kind = settingCause(e.Change)
	default:
		r.kind = map[Kind]CauseKind{
			StandbySet: NodeStandby, StandbyCleared: StandbyOver,
			MaintenanceSet: Maintenance, MaintenanceCleared: MaintenanceOver, ShutdownRequested: NodeStopped,
			ConstraintSet: ResourceMoved, ConstraintCleared: ConstraintLifted,
		}[e.Kind]
	}
	return r
}

// operationCause returns the cause that an operation reports: a kind of failure, or ClusterDecision
// for a successful operation on galera, on a floating IP, or on a resource that had failed. The
// result is "" for any other operation, for probes, and for monitors of unmanaged resources. But a
// probe that does not find the floating IP where it was is a ClusterDecision.
func (c *cluster) operationCause(e Event) CauseKind {
	_, answers := c.failed[instance{e.Op.Resource, e.Node}]
	wasThere := c.isAddress(e.Op.Resource) && c.nodeOf(e.Op.Resource) == e.Node
	switch {
	case e.Op.IsProbe() && e.Op.RC == ocfNotRunning && wasThere:
		return ClusterDecision // it was stopped without a report
	case e.Op.IsProbe() || e.Op.isNotifyOrReload() || c.isUnmanagedMonitor(e.Op):
		return ""
	case e.Op.Failed:
		return c.failureCause(e.Op)
	case answers || c.isRecorded(e.Op.Resource):
		return ClusterDecision
	}
	return ""
}

// nodeCause returns the cause that a changed node state reports: NodeLost, NodeReturned, or
// ClusterDecision for any other change, also if the node left in order. The result is "" for an
// empty state, and for the first report about a node, unless the node itself recorded it.
func (c *cluster) nodeCause(e Event) CauseKind {
	was, known := c.nodes[e.Node]
	now := e.State
	switch {
	case now == (NodeState{}), !known && e.Node != e.Observer: // the first report is no change
		return ""
	case was.Member && !now.Member, was.isOnline() && !now.isOnline():
		if c.leaving[e.Node] && now.Expected == "down" {
			return ClusterDecision
		}
		return NodeLost
	case now.Member && !was.Member, now.isOnline() && !was.isOnline():
		return NodeReturned
	}
	return ClusterDecision
}

// failureCause returns the cause that a failed operation reports.
func (c *cluster) failureCause(o Operation) CauseKind {
	switch {
	case c.isAddress(o.Resource) && o.Action == "monitor":
		return AddressLost
	case !c.isDatabase(o.Resource):
		return ResourceFailed
	case o.RC == ocfNotRunning:
		return DatabaseDied
	case o.Status == statusTimeout:
		return DatabaseHung
	}
	return DatabaseFailed
}

// settingCause returns the cause that a changed setting reports; "" for other settings than
// target-role, stop-all-resources, is-managed and maintenance.
func settingCause(s Change) CauseKind {
	switch s.Name + "=" + s.Value {
	case "target-role=Stopped", "stop-all-resources=true":
		return Stopped
	case "is-managed=false", "maintenance=true":
		return Maintenance
	}
	return map[string]CauseKind{
		"target-role": Started, "stop-all-resources": Started, "is-managed": MaintenanceOver, "maintenance": MaintenanceOver,
	}[s.Name]
}

// causeOutsideCIB returns the cause that an event of another source than the CIB reports. Its kind
// is "" if the event reports no failure, or if Pacemaker stopped the resource.
func (g *group) causeOutsideCIB(e Event) eventCause {
	r := eventCause{event: e, resource: g.after.resourceOf(e)}
	switch e.Kind {
	case UnitDied, DatabaseChanged:
		isStopped := e.Unit.Job || e.Change.Value == disconnecting
		switch {
		case r.resource == "" || g.stoppedByPacemaker(e, r.resource):
		case e.Kind == UnitDied && !isStopped:
			r.kind = DatabaseDied
		case isStopped && !g.before.isManaged(instance{r.resource, e.Node}):
			r.kind = Maintenance
		}
	case AddressRemoved:
		switch _, isRelease := releasedFor(e, g.after, g.events); {
		case r.resource == "" || isRelease || e.Address.Lease || g.stoppedByPacemaker(e, r.resource):
		case g.before.isUnmanaged(r.resource): // an administrator works on this floating IP
			r.kind = Maintenance
		default:
			r.kind = AddressLost
		}
	case AddressAdded:
		if e == g.root {
			r.kind = Maintenance
		}
	case ServerHangs:
		r.kind = DatabaseHung
	case QuorumLost:
		if !g.leftInOrder() {
			r.kind = QuorumLoss
		}
	default:
	}
	return r
}

// resourceOf returns the galera or floating IP resource whose change an event of another source
// than the CIB reports; "" if there is none.
func (c *cluster) resourceOf(e Event) string {
	ip, _, _ := strings.Cut(e.Address.Prefix, "/")
	for _, name := range sortedKeys(c.known) {
		k, isIt := c.known[name], false
		switch e.Kind {
		case UnitDied, UnitStopping:
			isIt = k.Unit == e.Unit.Name
		case AddressAdded, AddressRemoved:
			isIt = k.IP == ip
		case ServerHangs, DatabaseChanged:
			isIt = k.Role == RoleDatabase
		default:
		}
		if isIt {
			return name
		}
	}
	return ""
}

// leftInOrder reports whether at least one node was asked to leave the cluster, and every node that
// is offline was asked.
func (g *group) leftInOrder() bool {
	nodes := sortedKeys(g.after.nodes)
	isLost := func(node string) bool { return !g.after.isOnline(node) && !g.isAskedToLeave(node) }
	return slices.ContainsFunc(nodes, g.isAskedToLeave) && !slices.ContainsFunc(nodes, isLost)
}

// isAskedToLeave reports whether a shutdown of Pacemaker on a node was requested before or during
// the incident.
func (g *group) isAskedToLeave(node string) bool {
	return g.before.leaving[node] || slices.ContainsFunc(g.events, func(e Event) bool {
		return e.Kind == ShutdownRequested && e.Node == node
	})
}

// stoppedByPacemaker reports whether Pacemaker stopped or demoted a resource when it ended,
// according to the event end. The CIB can report the stop up to clockSlack after end, because the
// kernel and systemd are faster. A server that died before the stop was reported counts as failed,
// not as stopped.
func (g *group) stoppedByPacemaker(end Event, resource string) bool {
	stopping, isKilled := false, end.Kind == UnitDied && !end.Unit.Job
	for _, e := range g.events {
		if e.Op.Resource != resource || e.Node != end.Node {
			continue
		}
		stops := e.Op.Action == "stop" || e.Op.Action == "demote"
		late := e.At.Wall.Sub(end.At.Wall)
		switch {
		case late > clockSlack && !e.Op.startedBefore(end.At.Wall):
			return stopping
		case late > 0:
			return stopping || stops && !e.Op.Failed && !isKilled
		}
		stopping = stops
	}
	return stopping
}

// startedBefore reports whether an operation started at most clockSlack before t, by the clock of
// its node.
func (o Operation) startedBefore(t time.Time) bool {
	return !o.Changed.After(t) && t.Sub(o.Changed) <= clockSlack
}

// maxCauses is the maximum number of causes in a record. In a mass failure the first ones are
// enough.
const maxCauses = 32

// causes returns the failures and requests of an incident, with the main cause first: at least one,
// and at most maxCauses.
func (g *group) causes() []Cause {
	var all []Cause
	for _, r := range g.eventCauses() {
		all = addCause(all, newCause(r))
	}
	g.addEvidence(all)
	slices.SortStableFunc(all, func(a, b Cause) int { return g.rank(a) - g.rank(b) })
	return all
}

// eventCauses returns the failures and requests that all sources reported, sorted by time. If there
// is none, it returns one cause: ClusterDecision if Pacemaker acted for an unknown reason, or
// ServiceUnseen if the CIB did not report the incident.
func (g *group) eventCauses() []eventCause {
	causes := slices.Clone(g.causesInCIB)
	for _, e := range g.events {
		if e.Source != FromCIB {
			causes = append(causes, g.causeOutsideCIB(e))
		}
	}
	causes = slices.DeleteFunc(causes, func(r eventCause) bool { return r.kind == "" || r.kind == ClusterDecision })
	if len(causes) == 0 {
		r := eventCause{event: g.root, kind: ClusterDecision, resource: g.root.Op.Resource}
		if g.root.Source != FromCIB {
			r.kind = ServiceUnseen
		}
		return []eventCause{r}
	}
	slices.SortStableFunc(causes, func(a, b eventCause) int {
		return a.event.At.Wall.Compare(b.event.At.Wall)
	})
	return causes
}

// isSame reports whether two causes describe the same failure or request. All failures of one
// server are the same, and so are the reports of all nodes about a stall.
func (c Cause) isSame(o Cause) bool {
	isServer := exactness(c.Kind) >= 0 && exactness(o.Kind) >= 0
	return (c.Node == o.Node || c.Kind == ClusterStalled) && c.Resource == o.Resource && (c.Kind == o.Kind || isServer)
}

// exactness orders the causes that describe one server that does not serve clients, from vague to
// precise. It returns -1 for all other causes.
func exactness(kind CauseKind) int {
	return slices.Index([]CauseKind{Maintenance, DatabaseUnfit, DatabaseFailed, DatabaseHung, DatabaseDied, DatabaseInconsistent}, kind)
}

// addEvidence adds the events of the incident to the evidence of those causes in all that they
// support. It also changes the kind of a cause from NodeLost to NodeFenced if Pacemaker requested
// the fencing before the node had left the cluster.
func (g *group) addEvidence(all []Cause) {
	for i := range all {
		c := &all[i]
		for _, e := range g.events {
			if e.Kind == FencingRequested && c.Kind == NodeLost && c.Node == e.Node && !g.hadLeft(e) {
				c.Kind = NodeFenced
			}
			if g.isEvidenceFor(e, *c) {
				c.Evidence = append(c.Evidence, newEvidence(e))
			}
		}
		slices.SortStableFunc(c.Evidence, func(a, b Evidence) int { return a.At.Compare(b.At) })
		c.Evidence = slices.Compact(c.Evidence)
	}
}

// isEvidenceFor reports whether an event is further evidence for a cause.
func (g *group) isEvidenceFor(e Event, c Cause) bool {
	isNode := c.Node == e.Node && (c.Kind == NodeLost || c.Kind == NodeFenced)
	switch e.Kind {
	case TokenLost:
		return c.Kind == NodeLost || c.Kind == QuorumLoss
	case NodeLeft, LinkDown:
		return isNode || c.Kind == QuorumLoss || c.Kind == NodeStopped && c.Node == e.Node
	case FencingRequested:
		return isNode
	case AttributeChanged:
		isText := g.after.databaseOfAttribute(e, nodestate.State) == c.Resource && e.Change.Value != "" && !e.isFitness()
		return isText && c.Kind.Failure() && c.Node == e.Node
	case UnitStopping: // a later stop is Pacemaker's reaction, and a much earlier one is another stop
		early := c.Evidence[0].At.Sub(e.At.Wall)
		isServer := c.Node == e.Node && c.Resource != "" && c.Resource == g.after.resourceOf(e)
		return isServer && c.Kind.Failure() && early > 0 && early <= clockSlack
	case ProbeBad:
		return c.Kind.Failure()
	default:
		return false
	}
}

// hadLeft reports whether a node had already left the cluster when its fencing was requested.
func (g *group) hadLeft(fencing Event) bool {
	for _, e := range slices.Backward(g.events) {
		isReport := e.Kind == NodeLeft || e.Kind == NodeChanged
		if isReport && e.Node == fencing.Node && !e.At.Wall.After(fencing.At.Wall) {
			return !e.State.isOnline() // also if Corosync reported it, without a state
		}
	}
	return false
}

// rank returns the importance of a cause, 0 for the most important: the first cause with the lowest
// rank is the main cause. The loss of a node is more important than the failures of its resources,
// which can be reported first. The failure of a resource that clients do not use, or the return of
// a node, is only the main cause if there is no other.
func (g *group) rank(c Cause) int {
	isLoss := c.Kind == NodeLost || c.Kind == QuorumLoss
	switch {
	case isLoss && g.kind.Failure() && c.Evidence[0].At.Sub(g.root.At.Wall) <= clockSlack:
		return 0
	case c.Kind == ResourceFailed:
		return 2
	case c.Kind.Neutral():
		return 3
	}
	return 1
}

// isPlanned reports whether administrators caused the whole incident: there is a request, and no
// failure except fencing by hand.
func (g *group) isPlanned(causes []Cause) bool {
	planned := false
	for _, c := range causes {
		byHand := c.Kind == NodeFenced && slices.ContainsFunc(g.events, func(e Event) bool {
			return e.Node == c.Node && e.isFencedByHand()
		})
		if c.Kind.Failure() && !byHand {
			return false
		}
		planned = planned || !c.Kind.Neutral()
	}
	return planned
}

// isFencedByHand reports whether the event is a fencing that an administrator, not Pacemaker,
// requested.
func (e Event) isFencedByHand() bool {
	return e.Kind == FencingRequested && !strings.HasPrefix(e.Fencing.Client, "pacemaker-controld")
}

// newEvidence converts an event to evidence.
func newEvidence(e Event) Evidence {
	return Evidence{e.Kind, e.At.Wall, e.Source, e.Observer, e.Basis, Describe(e), e.CIB}
}
