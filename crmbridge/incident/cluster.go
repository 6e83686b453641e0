package incident

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/rules/nodestate"
)

// OCF exit statuses that state the role of a resource (OCF 1.1, section 2.4, and Pacemaker's
// monitor).
const (
	ocfOK         = 0
	ocfNotRunning = 7
	ocfPromoted   = 8
)

// statusTimeout is Pacemaker's PCMK_EXEC_TIMEOUT.
const statusTimeout = 2

// instance is a resource on a node.
type instance struct{ resource, node string }

// cluster is Pacemaker's state at one time, built from events.
type cluster struct {
	known            map[string]ResourceInfo // the floating IP and galera resources
	roles            map[instance]Role
	pending          map[instance]bool   // an operation has started and not ended
	failed           map[instance]string // the magic of the failed result
	nodes            map[string]NodeState
	leaving          map[string]bool // the node was asked to shut down, and has not joined again
	standby          map[string]bool
	maintenance      map[string]bool     // nodes in maintenance; "" for the whole cluster
	settings         map[Change]string   // values, by resource ("" for the cluster) and name
	unfit            map[instance]bool   // its agent reports that it should not serve clients
	fitness          map[instance]string // the attribute, since it first blocked commits
	dc               string
	ring             string // ID of Corosync's newest membership
	lastKnownAddress Event  // the newest ServiceKnown: where the floating IP was before this node booted
	clock            map[string]Clock
	views            map[string]Event // the newest Galera view of each server
}

// newCluster returns a state in which nothing is known.
func newCluster() *cluster {
	return &cluster{
		known: map[string]ResourceInfo{}, roles: map[instance]Role{}, pending: map[instance]bool{},
		failed: map[instance]string{}, nodes: map[string]NodeState{}, leaving: map[string]bool{},
		standby: map[string]bool{}, maintenance: map[string]bool{}, settings: map[Change]string{},
		unfit: map[instance]bool{}, fitness: map[instance]string{}, clock: map[string]Clock{}, views: map[string]Event{},
	}
}

// clone returns a deep copy.
func (c *cluster) clone() *cluster {
	n := *c
	n.known, n.roles, n.pending = maps.Clone(c.known), maps.Clone(c.roles), maps.Clone(c.pending)
	n.failed, n.nodes, n.leaving = maps.Clone(c.failed), maps.Clone(c.nodes), maps.Clone(c.leaving)
	n.standby, n.maintenance, n.settings = maps.Clone(c.standby), maps.Clone(c.maintenance), maps.Clone(c.settings)
	n.unfit, n.fitness, n.clock, n.views = maps.Clone(c.unfit), maps.Clone(c.fitness), maps.Clone(c.clock), maps.Clone(c.views)
	return &n
}

// apply updates the state with an event. If the event reports that the node that recorded it now
// belongs to another cluster, Pacemaker's previous state is deleted.
func (c *cluster) apply(e Event) {
	switch e.Kind {
	case ResourceKnown:
		c.known[e.Known.Resource] = e.Known
	case ResourceRunning:
		c.applyHistory(instance{e.Known.Resource, e.Node}, e.Known.Role)
	case OperationBegun, OperationEnded:
		c.applyOperation(e)
	case NodeChanged:
		c.applyNodeState(e.Node, e.State)
	case ShutdownRequested:
		c.leaving[e.Node] = true
	case StandbySet, StandbyCleared:
		c.standby[e.Node] = e.Kind == StandbySet
	case MaintenanceSet, MaintenanceCleared:
		c.maintenance[e.Node] = e.Kind == MaintenanceSet
	case SettingChanged:
		c.settings[Change{Resource: e.Change.Resource, Name: e.Change.Name}] = e.Change.Value
	case AttributeChanged:
		if database := c.unfitDatabase(e); database != "" {
			c.unfit[instance{database, e.Node}] = e.Change.Value != ""
		}
		if database := c.blockedDatabase(e); database != "" {
			c.fitness[instance{database, e.Node}] = e.Change.Value
		}
	case DCChanged:
		c.dc = e.Node
	case AnotherCluster:
		n := newCluster()
		n.ring, n.clock, n.views = c.ring, c.clock, c.views
		*c = *n
	case ServiceKnown:
		c.lastKnownAddress = e
	case ClockChanged:
		c.clock[e.Observer] = e.Clock
	case ViewChanged:
		c.views[e.Node] = e
	default:
	}
	c.ring = cmp.Or(e.Ring, c.ring)
}

// hasSetting reports whether a resource, or its clone or group, has a meta-attribute with this name
// and value.
func (c *cluster) hasSetting(resource, name, value string) bool {
	parent := c.known[resource].Parent
	return c.settings[Change{Resource: resource, Name: name}] == value || c.settings[Change{Resource: parent, Name: name}] == value
}

// databaseOfAttribute returns the galera resource to which a changed node attribute belongs, if the
// attribute has the given name of package nodestate; otherwise "".
func (c *cluster) databaseOfAttribute(e Event, attribute string) string {
	name, found := nodestate.ResourceOf(e.Change.Name, attribute)
	if !found || !c.isDatabase(name) {
		return ""
	}
	return name
}

// unfitDatabase returns the galera resource whose agent changed its report that the server should
// not serve clients; otherwise "".
func (c *cluster) unfitDatabase(e Event) string { return c.databaseOfAttribute(e, nodestate.Unfit) }

// applyNodeState updates the state of a node. An empty state is ignored for members: right after
// its start, Pacemaker has not written one yet. The pending operations of an offline node have
// ended, and the failures of a node that is not a member are deleted.
func (c *cluster) applyNodeState(name string, now NodeState) {
	if now == (NodeState{}) && c.nodes[name].Member {
		return
	}
	hasJoined := now.Member && !c.nodes[name].Member
	if hasJoined || now.Expected != "down" { // it can also be lost before it has left in order
		delete(c.leaving, name)
	}
	if c.nodes[name] = now; now.isOnline() {
		return
	}
	maps.DeleteFunc(c.pending, func(i instance, _ bool) bool { return i.node == name })
	if !now.Member {
		maps.DeleteFunc(c.roles, func(i instance, _ Role) bool { return i.node == name && c.failed[i] != "" })
		maps.DeleteFunc(c.failed, func(i instance, _ string) bool { return i.node == name })
		maps.DeleteFunc(c.unfit, func(i instance, _ bool) bool { return i.node == name })
		maps.DeleteFunc(c.fitness, func(i instance, _ string) bool { return i.node == name })
	}
}

// applyHistory updates the role of a resource on a node after the history of its operations in the
// CIB was replaced or deleted. role follows from the new history; it is RoleUnknown if there is
// none. Then pending operations have ended, but the resource keeps its role if the node is online.
func (c *cluster) applyHistory(i instance, role Role) {
	if role == RoleStopped || role == RoleUnknown {
		delete(c.pending, i)
	}
	if role == RoleStopped || role == c.servingRole(i.resource) { // an earlier failure was repaired
		delete(c.failed, i)
	}
	if role != RoleUnknown || !c.isOnline(i.node) {
		c.setRole(i, role)
	}
}

// setRole sets the role of an instance. A floating IP that runs on this node loses its role on all
// others.
func (c *cluster) setRole(i instance, role Role) {
	if role == RoleStopped || role == RoleUnknown {
		delete(c.roles, i)
		return
	}
	if c.isAddress(i.resource) { // a floating IP runs on one node only
		maps.DeleteFunc(c.roles, func(o instance, _ Role) bool { return o.resource == i.resource })
	}
	c.roles[i] = role
}

// applyOperation updates the state with the start or the end of an operation. A node runs one
// operation on a resource at a time. Before another one starts, Pacemaker cancels the monitor, which
// then has no end in the CIB.
func (c *cluster) applyOperation(e Event) {
	o, at := e.Op, instance{e.Op.Resource, e.Node}
	switch {
	case o.Action == "notify":
		return
	case e.Kind == OperationBegun:
		if c.isRecorded(o.Resource) {
			c.pending[at] = true
		}
		return
	}
	delete(c.pending, at)
	if o.Failed && !o.IsProbe() {
		if !c.isUnmanagedMonitor(o) {
			c.failed[at] = o.Magic
		}
		return
	}
	if !c.isRecorded(o.Resource) {
		if o.Action != "stop" { // a stop does not repair the resource
			delete(c.failed, at)
		}
		return
	}
	delete(c.failed, at)
	if role := roleAfter(o); role != "" {
		c.setRole(at, role)
	}
}

// roleAfter returns the role of a resource after a successful operation; "" if the operation does
// not show it.
func roleAfter(o Operation) Role {
	switch {
	case o.Action == "stop", o.RC == ocfNotRunning:
		return RoleStopped
	case o.Action == "promote", o.RC == ocfPromoted:
		return RolePromoted
	case o.Action == "start", o.Action == "demote", o.IsProbe() && o.RC == ocfOK:
		return RoleStarted
	}
	return ""
}

// isRecorded reports whether operations on a resource are recorded: only those on galera and
// floating IP resources, or all if these are not known yet.
func (c *cluster) isRecorded(resource string) bool {
	_, known := c.known[resource]
	return known || len(c.known) == 0
}

// isAddress reports whether a resource is a floating IP.
func (c *cluster) isAddress(resource string) bool { return c.known[resource].Role == RoleAddress }

// isDatabase reports whether a resource runs the MariaDB servers.
func (c *cluster) isDatabase(resource string) bool { return c.known[resource].Role == RoleDatabase }

// isOnline reports whether a node is an online member. Unknown nodes count as online.
func (c *cluster) isOnline(node string) bool {
	n, known := c.nodes[node]
	return !known || n.isOnline()
}

// isManaged reports whether Pacemaker manages a resource on a node. It does not while the resource,
// the node or the whole cluster is in maintenance. But it starts the resources of an offline node
// elsewhere, also if that node is in maintenance.
func (c *cluster) isManaged(i instance) bool {
	return !c.isUnmanaged(i.resource) && !c.maintenance[""] && (!c.maintenance[i.node] || !c.isOnline(i.node))
}

// isAddedByHand reports whether the event is a new floating IP that Pacemaker neither manages nor starts.
func (c *cluster) isAddedByHand(e Event) bool {
	if e.Kind != AddressAdded {
		return false
	}
	i := instance{c.resourceOf(e), e.Node}
	return i.resource != "" && !c.isManaged(i) && !c.pending[i]
}

// isUnmanaged reports whether an administrator unmanaged a resource, or its clone or group, or set
// it into maintenance.
func (c *cluster) isUnmanaged(resource string) bool {
	return c.hasSetting(resource, "is-managed", "false") || c.hasSetting(resource, "maintenance", "true")
}

// isUnmanagedMonitor reports whether an operation is the recurring monitor of an unmanaged resource.
// Its failure does not count, because Pacemaker does not repair the resource, and an administrator
// can have stopped it. Only the kernel and systemd report what happened, as in maintenance, when
// there are no monitors.
func (c *cluster) isUnmanagedMonitor(o Operation) bool {
	return o.Action == "monitor" && !o.IsProbe() && c.isUnmanaged(o.Resource)
}

// nodeOf returns the online node on which a floating IP runs, or "". resource is the name of the
// floating IP in Pacemaker.
func (c *cluster) nodeOf(resource string) string {
	for i := range c.roles {
		if i.resource == resource && c.isOnline(i.node) {
			return i.node
		}
	}
	return ""
}

// hasAddress reports whether any floating IP runs.
func (c *cluster) hasAddress() bool {
	isUp := func(name string) bool { return c.nodeOf(name) != "" }
	return slices.ContainsFunc(c.addresses(), isUp)
}

// addresses returns the IDs of the floating IP resources, sorted.
func (c *cluster) addresses() []string {
	isOther := func(name string) bool { return !c.isAddress(name) }
	return slices.DeleteFunc(sortedKeys(c.known), isOther)
}

// isUpOrDisabled reports whether the service is up, or an administrator disabled every floating IP.
func (c *cluster) isUpOrDisabled() bool {
	return !slices.ContainsFunc(c.addresses(), func(name string) bool { return !c.isDisabled(name) }) || c.isUp()
}

// isUp reports whether the service is up in Pacemaker's state.
func (c *cluster) isUp() bool {
	return newServiceHistory(c.facts()).stateAt(time.Time{}) == serviceUp
}

// isDisabled reports whether target-role is Stopped for a resource, its clone or its group, or
// whether stop-all-resources is true.
func (c *cluster) isDisabled(resource string) bool {
	return c.settings[Change{Name: "stop-all-resources"}] == "true" || c.hasSetting(resource, "target-role", "Stopped")
}

// isChanging reports whether an operation is pending, or a node that was asked to shut down still
// has resources.
func (c *cluster) isChanging() bool {
	if len(c.pending) > 0 {
		return true
	}
	for i := range c.roles {
		if c.leaving[i.node] && c.isOnline(i.node) {
			return true
		}
	}
	return false
}

// isJoining reports whether a node is a member of Corosync, but has not yet joined the DC.
func (c *cluster) isJoining(node string) bool {
	return c.nodes[node].Member && c.nodes[node].Join != "member" && !c.leaving[node]
}

// isWaitingFor reports whether Pacemaker waits for a node, which is joining or must be fenced. This
// can take days if an administrator must repair the node.
func (c *cluster) isWaitingFor(node string) bool {
	n, hasFencing := c.nodes[node], c.settings[Change{Name: "stonith-enabled"}] != "false"
	return c.isJoining(node) || !n.Member && n.Expected == "member" && hasFencing
}

// hasNewUnfit reports whether a server is unfit that was not in the state before.
func (c *cluster) hasNewUnfit(before *cluster) bool {
	for i, unfit := range c.unfit {
		if unfit && !before.unfit[i] {
			return true
		}
	}
	return false
}

// isFinished reports whether an incident is finished: the cluster is not changing and waits for no
// node, there is no new failure, and the floating IPs and promoted servers that ran in before, the
// state before the incident, run again. Not required are disabled resources, resources in
// maintenance, and servers whose node is offline, in standby or shutting down.
func (c *cluster) isFinished(before *cluster) bool {
	if c.isChanging() || slices.ContainsFunc(sortedKeys(c.nodes), c.isWaitingFor) {
		return false
	}
	for i, magic := range c.failed {
		if before.failed[i] != magic {
			return false
		}
	}
	if c.hasNewUnfit(before) || c.isBlockedSince(before) {
		return false
	}
	for i, role := range before.roles {
		switch {
		case c.isDisabled(i.resource), !c.isManaged(i):
		case c.isAddress(i.resource):
			if c.nodeOf(i.resource) == "" {
				return false
			}
		case !c.isOnline(i.node) || c.standby[i.node] || c.leaving[i.node]:
		case role == RolePromoted && c.roles[i] != RolePromoted:
			return false
		}
	}
	return true
}
