package observe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker/ipc"
)

// fencingView is the translator's copy of the fencing history. Operations are identified by
// request, because they have no ID when they start.
type fencingView struct {
	running map[ipc.Fencing]bool
	read    bool      // the history was read
	newest  time.Time // the newest completion in it
}

// newFencingView returns a copy of an empty fencing history.
func newFencingView() fencingView { return fencingView{running: map[ipc.Fencing]bool{}} }

// fencingKey returns only the fields that are the same from the start to the end of a fencing
// operation.
func fencingKey(f ipc.Fencing) ipc.Fencing {
	return ipc.Fencing{Target: f.Target, Action: f.Action, Origin: f.Origin, Client: f.Client}
}

// fencingEvents returns the fencing operations that started or ended since the last update. After
// a reconnect, these include the operations that ended while crmbridge was not connected to the
// fencer.
func (t *translator) fencingEvents(o observation, s fencingUpdate) []incident.Event {
	isReconnect := t.consumeReconnect(sourceFencer, t.fencing.read)
	var events []incident.Event
	if f := s.ended; f != nil {
		delete(t.fencing.running, fencingKey(*f))
		events = append(events, t.newEvent(o, fencingEvent(incident.FencingEnded, *f, s.status != 0, s.reason)))
	}
	running, newest := map[ipc.Fencing]bool{}, t.fencing.newest
	for _, f := range s.history {
		switch f.State {
		case ipc.FencingQuery, ipc.FencingExecuting, ipc.FencingDuplicate:
			running[fencingKey(f)] = true
			if !t.fencing.running[fencingKey(f)] {
				e := fencingEvent(incident.FencingRequested, f, false, "")
				if e.Initial = !t.fencing.read; isReconnect {
					e.Basis = incident.Estimated
				}
				events = append(events, t.newEvent(o, e))
			}
		case ipc.FencingDone, ipc.FencingFailed:
			if isReconnect && f.Completed.After(newest) {
				e := fencingEvent(incident.FencingEnded, f, f.State == ipc.FencingFailed, "")
				e.At, e.Basis = incident.Moment{Wall: f.Completed.UTC()}, incident.Logged
				events = append(events, t.newEvent(o, e))
			}
			if f.Completed.After(t.fencing.newest) {
				t.fencing.newest = f.Completed
			}
		}
	}
	t.fencing.running, t.fencing.read = running, true
	return events
}

// fencingEvent creates the event of a fencing operation. reason is only used if the operation
// failed.
func fencingEvent(kind incident.Kind, f ipc.Fencing, failed bool, reason string) incident.Event {
	e := incident.Event{Kind: kind, Node: f.Target, Fencing: incident.Fencing{
		Operation: f.Operation, Action: f.Action, Origin: f.Origin, Delegate: f.Delegate, Client: f.Client, Failed: failed,
	}}
	if failed {
		e.Fencing.Reason = strings.TrimSpace(reason)
	}
	return e
}

// corosyncView is the translator's copy of Corosync's membership.
type corosyncView struct {
	names   map[uint32]string
	members []uint32      // nil before the first membership
	quorate *bool         // nil before the first quorum event
	hold    time.Duration // corosync.Settings.Hold
	timeout time.Duration // the silence after which Corosync removes a node
	// mergedAt is when nodes last joined the partition of this node while it was quorate. stayed are the
	// members of that partition that have not left since; none after a loss of quorum.
	mergedAt time.Time
	stayed   []uint32
}

// storeMembers stores the membership that Corosync reported at a time. If a node joins a quorate
// partition, it also stores this time and the members that stayed.
func (v *corosyncView) storeMembers(members []uint32, at time.Time) {
	isNew := func(id uint32) bool { return !slices.Contains(v.members, id) }
	if v.quorate != nil && *v.quorate && slices.ContainsFunc(members, isNew) {
		v.mergedAt, v.stayed = at, v.members
	}
	v.stayed = slices.DeleteFunc(v.stayed, func(id uint32) bool { return !slices.Contains(members, id) })
	v.members = append([]uint32{}, members...)
}

// store stores the names of the nodes and the timers.
func (v *corosyncView) store(s corosync.Settings) {
	v.hold, v.timeout = s.Hold, s.Token+s.Consensus
	v.names = map[uint32]string{}
	for _, n := range s.Nodes {
		v.names[n.ID] = n.Name
	}
}

// nodeName returns the name of a node by its Corosync ID, or the ID if the name is unknown.
func (v *corosyncView) nodeName(id uint32) string {
	if name := v.names[id]; name != "" {
		return name
	}
	return strconv.FormatUint(uint64(id), 10)
}

// membershipEvents returns who joined or left, or whether quorum was gained or lost, compared with
// the last known state. Corosync's own lists of joined and left nodes only cover the last change.
func (t *translator) membershipEvents(o observation, c corosync.Event) []incident.Event {
	v := &t.corosync
	isFirst := v.members == nil
	isReconnect := t.reconnected[sourceQuorum] && !isFirst
	// The format is that of Corosync's log: CS_PRI_RING_ID in include/corosync/corotypes.h.
	ring := fmt.Sprintf("%d.%x", c.Ring.Node, c.Ring.Sequence)
	var events []incident.Event
	add := func(kind incident.Kind, node string, initial bool) {
		e := incident.Event{Kind: kind, Node: node, Ring: ring, Initial: initial}
		if isReconnect {
			e.Basis = incident.Estimated
		}
		events = append(events, t.newEvent(o, e))
	}
	switch c.Kind {
	case corosync.Membership:
		for _, id := range c.Members {
			if !slices.Contains(v.members, id) {
				add(incident.NodeJoined, v.nodeName(id), isFirst)
			}
		}
		for _, id := range v.members {
			if !slices.Contains(c.Members, id) {
				add(incident.NodeLeft, v.nodeName(id), false)
			}
		}
		v.storeMembers(c.Members, o.received)
		if isReconnect {
			v.stayed = nil // any node may have left in between
		}
	case corosync.QuorumChanged:
		t.consumeReconnect(sourceQuorum, true) // quorum is the last message of the initial state
		if v.quorate != nil && *v.quorate == c.Quorate {
			break
		}
		kind := incident.QuorumLost
		if c.Quorate {
			kind = incident.QuorumGained
		} else {
			v.stayed = nil
		}
		add(kind, t.node, v.quorate == nil)
		v.quorate = &c.Quorate
	}
	return events
}
