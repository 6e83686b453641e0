package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/cib"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// observation is all that the decisions use.
type observation struct {
	cib.State
	node        string
	controllers []controller // of all nodes, in the same order on each; only while there is no DC
	isUnsaved   bool         // the file of the CIB has an older configuration
}

// controller is Pacemaker's controller on a node.
type controller struct {
	node      string
	isPending bool // it runs, and waits for a DC
}

type kind int

const (
	election   kind = iota // all nodes are there, and wait for dc-deadtime
	ban                    // a resource that the clients need waits for failure-timeout
	lostCancel             // the transition waits for the result of a cancelled monitor
	unsaved                // the CIB manager has given up writing to the disk
)

// wait is a wait of Pacemaker that this node can end.
type wait struct {
	kind     kind
	resource string
	// patience is how long it must last, because it may end by itself. pause is the same after an attempt to end it, and
	// doubles with each further one.
	patience, pause time.Duration
	// isInterrupted: Pacemaker does not wait now, but the outage goes on. So earlier attempts still count.
	isInterrupted bool
}

// String returns the message for the log.
func (w wait) String() string {
	return map[kind]string{
		election:   "all nodes are there; starting the election of a DC",
		ban:        "clients are not served; clearing the failures of " + w.resource + ", so that Pacemaker tries this node again",
		lostCancel: "confirming that the monitor of " + w.resource + " has ended, because the new DC can miss this",
		unsaved:    "Pacemaker has not saved its configuration; making it try again. If this repeats, check the disk of " + pacemaker.SavedCIBFile,
	}[w.kind]
}

const (
	// moveTime is longer than a floating IP needs to move.
	moveTime = 3 * time.Second
	// electionTime is longer than the other nodes need to elect one of them. They can do so only while Pacemaker keeps a
	// node stopped that does not report.
	electionTime = 15 * time.Second
	longestPause = 2 * time.Minute
)

// findWaits returns the waits that this node can end.
func findWaits(o observation) []wait {
	if o.Cluster.DC == "" {
		return findElection(o)
	}
	if !o.Cluster.Quorate || !isMember(o.State, o.node) {
		return nil
	}
	var waits []wait
	for _, server := range o.Primitives("holdfast", "galera") {
		waits = append(waits, findBans(o, server.ID)...)
		if isManaged(o, server.ID) && hasLostMonitor(o.History(o.node, server.ID)) {
			waits = append(waits, wait{kind: lostCancel, resource: server.ID, patience: 2 * time.Second, pause: 3 * time.Second})
		}
	}
	if o.isUnsaved {
		waits = append(waits, wait{kind: unsaved, patience: 5 * time.Second, pause: 10 * time.Second})
	}
	return waits
}

// findElection lets one node after another try, because two calls at once could disturb the election.
func findElection(o observation) []wait {
	own := slices.IndexFunc(o.controllers, func(c controller) bool { return c.node == o.node })
	if own < 0 || slices.ContainsFunc(o.controllers, func(c controller) bool { return !c.isPending }) {
		return nil
	}
	const turn = 2 * time.Second
	return []wait{{kind: election, patience: time.Duration(own) * turn, pause: time.Duration(len(o.controllers)) * turn}}
}

func isMember(s cib.State, node string) bool {
	return slices.ContainsFunc(s.NodeStates, func(n cib.NodeState) bool { return n.Name == node && n.Online && n.Join == "member" })
}

// isManaged reports whether Pacemaker starts and stops a resource on this node.
func isManaged(o observation, resource string) bool {
	return !o.Maintenance(o.node) && cib.IsTrue(setting(o.State, resource, "is-managed", "true")) && !cib.IsTrue(setting(o.State, resource, "maintenance", "false"))
}

// findBans returns a wait for each resource that the clients lack, and that this node could run.
func findBans(o observation, server string) []wait {
	members, serving := findServers(o.State, server)
	var waits []wait
	add := func(resource string, patience time.Duration) {
		if !o.IsDisabled(resource) {
			waits = append(waits, wait{ban, resource, patience, electionTime, !isBanned(o, resource)})
		}
	}
	// After a crash, the node reports at once. After another failure, it may delay an election that does not need it.
	failure, _ := o.History(o.node, server).Entry("last_failure_0")
	switch hasCrashed := failure.Interval > 0 && failure.Status == cib.StatusDone; {
	case len(serving) > 0:
	case !hasCrashed:
		add(server, electionTime)
	case len(members) > 0:
		add(server, moveTime)
	default:
		add(server, 0)
	}
	for _, address := range floating.Read(o.State).Resources {
		roles := o.Roles(address.ID)
		if slices.Contains(serving, o.node) && !slices.ContainsFunc(serving, func(node string) bool { return roles[node] == cib.Started }) {
			add(address.ID, moveTime)
		}
	}
	return waits
}

// findServers returns the nodes with a promoted server in the primary component, and those on which clients can commit.
func findServers(s cib.State, server string) (members, serving []string) {
	roles := s.Roles(server)
	for _, peer := range (nodestate.Of{Resource: server}).Peers(s.Transient()) {
		if roles[peer.Name] != cib.Promoted {
			continue
		}
		if members = append(members, peer.Name); peer.Level != fitness.Unfit {
			serving = append(serving, peer.Name)
		}
	}
	return members, serving
}

// isBanned reports whether Pacemaker has stopped a resource on this node, and only its failures keep it stopped. A stop
// that has failed needs fencing or an operator.
func isBanned(o observation, resource string) bool {
	history := o.History(o.node, resource)
	last, _ := history.Entry("last_0")
	if last.Action != "stop" || last.Pending() || last.Failed() || o.IsLeaving(o.node) || !isManaged(o, resource) {
		return false
	}
	count := 0
	for name, value := range o.Transient()[o.node] {
		if strings.HasPrefix(name, "fail-count-"+resource+"#") {
			count += pacemaker.ParseScore(value)
		}
	}
	failure, _ := history.Entry("last_failure_0")
	const firstHardError, lastHardError = 2, 6 // they ban the node at once
	isHard := failure.RC >= firstHardError && failure.RC <= lastHardError
	threshold := pacemaker.ParseScore(setting(o.State, resource, "migration-threshold", "INFINITY")) // 0 means never
	return count > 0 && (isHard || threshold > 0 && count >= threshold)
}

// setting returns a meta-attribute of a resource, which inherits it from its clone, and from the defaults.
func setting(s cib.State, resource, name, defaultValue string) string {
	var value string
	for _, r := range s.Lineage(resource) {
		value = cmp.Or(value, s.SettingsOf(r.ID)[name])
	}
	return cmp.Or(value, s.SettingsOf("")[name], defaultValue)
}

// hasLostMonitor reports whether a recurring monitor still runs, and a new DC has got only its failure. The cancellation of
// such a monitor deletes nothing from the CIB, which is the only confirmation that this DC accepts.
func hasLostMonitor(h cib.History) bool {
	failure, _ := h.Entry("last_failure_0")
	last, _ := h.Entry("last_0")
	_, hasEntry := h.Entry(fmt.Sprint("monitor_", failure.Interval.Milliseconds()))
	return failure.Interval > 0 && failure.Refreshed && !hasEntry && !last.Pending() && last.CallID < failure.CallID
}

// pace remembers since when each wait lasts, and how often this node has tried to end it.
type pace map[subject]timing

type subject struct {
	kind     kind
	resource string
}

type timing struct {
	since time.Time
	pause time.Duration // 0 before the first attempt
}

// restart lets the time of each wait begin again. The earlier attempts still count.
func (p pace) restart() {
	for s, t := range p {
		p[s] = timing{pause: t.pause}
	}
}

// due returns those of the present waits that must be ended now. It forgets the others.
func (p pace) due(waits []wait, now time.Time) []wait {
	maps.DeleteFunc(p, func(s subject, _ timing) bool {
		return !slices.ContainsFunc(waits, func(w wait) bool { return s == subject{w.kind, w.resource} })
	})
	var due []wait
	for _, w := range waits {
		s := subject{w.kind, w.resource}
		t := p[s]
		switch t.since = cmp.Or(t.since, now); {
		case w.isInterrupted:
			t.since = time.Time{}
		case now.Sub(t.since) >= cmp.Or(t.pause, w.patience):
			due, t = append(due, w), timing{now, min(max(2*t.pause, w.pause), longestPause)}
		}
		p[s] = t
	}
	return due
}
