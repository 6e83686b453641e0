package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
)

// crashNodes kills the servers of the lost nodes, and cuts the power of these nodes if off is true. The
// other servers continue if they have the majority of the last view.
func (s *simulation) crashNodes(lost []*fakeNode, off bool) {
	before := s.votes()
	for _, n := range lost {
		n.killServer()
		if off {
			n.online, n.role, n.failed, n.stateFile, s.attrs[n.name] = false, "Stopped", false, "", map[string]string{}
		}
	}
	if 2*s.votes() > before {
		s.formView()
		return
	}
	for _, n := range s.nodes {
		n.primary = false
	}
}

// votes returns the number of votes in the primary component.
func (s *simulation) votes() int {
	if s.hasArbitrator {
		return len(s.viewMembers()) + 1
	}
	return len(s.viewMembers())
}

// chooseNode simulates an operator who chooses a waiting node to bootstrap. Later writes of other nodes are then
// given up, and these nodes count as diverged.
func (s *simulation) chooseNode(n *fakeNode) {
	if !n.online || n.role != "Unpromoted" || n.running || n.diverged || n.innodb.IsNone() || len(s.members()) > 0 ||
		s.attrs[n.name]["galera-position"] == "" {
		return
	}
	s.attrs[n.name]["galera-bootstrap"] = "true"
	acked, bootstraps := s.lastAcknowledged, s.bootstraps
	s.lastAcknowledged = n.innodb.Seqno
	var ahead []*fakeNode
	for _, other := range s.nodes {
		if !other.diverged && other.innodb.Seqno > n.innodb.Seqno {
			other.diverged = true
			ahead = append(ahead, other)
		}
	}
	s.runPacemaker()
	if s.bootstraps > bootstraps {
		// The agent also gives up the last transaction before the view of n alone: in the simulation, a view has no
		// seqno of its own.
		for _, other := range s.nodes {
			record, _ := bootstrap.ParseHistory(s.permanent[other.name]["galera-history"])
			other.diverged = other.diverged || record.Bypassed && other.innodb.Seqno > record.BypassedAt
		}
		return
	}
	s.lastAcknowledged = acked // the node cannot start
	delete(s.attrs[n.name], "galera-bootstrap")
	for _, other := range ahead {
		other.diverged = false
	}
}

// longestWait is longer than each state transfer and recovery of runEvent.
const longestWait = 5 * time.Minute

// ignoreOfflineNodes simulates an operator who gives up the data of all offline nodes, with an attribute of n.
func (s *simulation) ignoreOfflineNodes(n *fakeNode) {
	if len(s.members()) > 0 || n.diverged || s.attrs[n.name]["galera-position"] == "" {
		return
	}
	var lost []*fakeNode
	best := int64(-1)
	for _, other := range s.nodes {
		if !other.online {
			lost = append(lost, other)
		} else if !other.diverged {
			best = max(best, other.innodb.Seqno)
		}
	}
	acked := s.lastAcknowledged
	s.lastAcknowledged = min(acked, best)
	s.attrs[n.name]["galera-ignore"] = strings.Join(names(lost), ",")
	s.now = s.now.Add(longestWait)
	s.runElection()
	if len(s.members()) == 0 { // for instance because another node cannot start
		s.lastAcknowledged = acked
		delete(s.attrs[n.name], "galera-ignore")
		return
	}
	for _, other := range lost {
		other.diverged = other.diverged || other.innodb.Seqno > best
	}
}

// newestNode returns a node whose server an operator may start first: it was a member of the last primary
// component, and has all acknowledged writes. It returns nil if there is no such node.
func (s *simulation) newestNode() *fakeNode {
	for _, n := range s.nodes {
		state, err := wsrep.ParseGrastate([]byte(n.grastate))
		if n.canStartByHand() && err == nil && !state.Position.IsNone() && n.innodb.Seqno >= s.lastAcknowledged &&
			slices.ContainsFunc(s.view.Members, func(m wsrep.Member) bool { return m.Name == n.name }) {
			return n
		}
	}
	return nil
}

// canStartByHand reports whether an operator may start the server of the node. It must not if the data
// conflict with the cluster, because the agent would replace them first. With two_node_mode, the resource must not be banned:
// otherwise the agent does not find the server.
func (n *fakeNode) canStartByHand() bool {
	record, _ := bootstrap.ParseHistory(n.s.permanent[n.name]["galera-history"])
	return n.online && !n.running && !n.diverged && !record.Bypassed && !n.upgrade && !n.s.now.Before(n.recoveryEnds) &&
		(!n.banned || len(n.s.nodes) > 2)
}

// maintain begins maintenance mode, in which an operator starts servers, clients write, and some servers
// end. Then it ends maintenance mode.
func (s *simulation) maintain(r *rand.Rand) {
	s.setMaintenance(true)
	for range 1 + r.IntN(2) {
		s.startAndEndServers(r)
	}
	if r.IntN(2) == 0 {
		s.refresh()
	}
	s.setMaintenance(false)
}

// startAndEndServers starts random servers by hand, acknowledges writes, and stops or kills random servers.
func (s *simulation) startAndEndServers(r *rand.Rand) {
	if first := s.newestNode(); len(s.members()) == 0 && first != nil {
		first.startServerByHand()
	}
	for _, n := range s.nodes {
		if len(s.members()) > 0 && n.canStartByHand() && r.IntN(2) == 0 {
			n.startServerByHand()
		}
	}
	if len(s.members()) > 0 {
		s.commit(int64(r.IntN(5)))
	}
	if len(s.nodes) == 2 {
		s.refresh()
	}
	for _, n := range s.members() {
		switch r.IntN(4) {
		case 0:
			n.stopServerByHand()
		case 1:
			s.crashNodes([]*fakeNode{n}, false)
		}
	}
}

var lives = flag.Uint64("lives", defaultLives, "how many sequences of random events to run for each kind of cluster")

// Nodes and agents fail at random, and operators intervene. The simulation fails the test if a write is lost
// or a second cluster is created. At the end all nodes return, and the cluster must recover.
func TestRandomLives(t *testing.T) {
	for name, newCluster := range map[string]func(*testing.T) *simulation{
		"three nodes":                       newSimulation,
		"three nodes that tolerate a pause": newTolerantCluster,
		"two nodes":                         newTwoNodes,
		"two nodes and an arbitrator": func(t *testing.T) *simulation {
			s := newTwoNodes(t)
			s.hasArbitrator = true
			return s
		},
	} {
		for seed := range *lives {
			t.Run(fmt.Sprintf("%s/%d", name, seed), func(t *testing.T) {
				newCluster(t).runRandomEvents(rand.New(rand.NewPCG(seed, 0)))
			})
		}
	}
}

// runRandomEvents runs 25 random events, and then checks that the cluster recovers.
func (s *simulation) runRandomEvents(r *rand.Rand) {
	s.t.Helper()
	s.runPacemaker()
	for range 25 {
		n := s.nodes[r.IntN(len(s.nodes))]
		s.runEvent(r, n)
		s.runPacemaker()
		s.callsUntilKill, s.noRecords, n.viewUnreadable = 0, false, false
		s.now = s.now.Add(time.Duration(r.IntN(10)) * time.Minute)
		if s.t.Failed() {
			s.t.FailNow()
		}
	}
	for _, n := range s.nodes {
		n.online, n.upgrade, n.missing, n.banned, n.statusMessage = true, false, nil, false, ""
	}
	emptied := "" // the node whose files the operator has moved out
	for range 5 {
		for _, n := range s.nodes { // the operator follows the advice in pcs status
			switch {
			case strings.Contains(n.statusMessage, "systemctl stop mariadb"):
				n.stopServerByHand()
			case strings.Contains(n.statusMessage, "move the files out of") && !n.running:
				n.diverged, n.grastate, n.innodb = false, "", bootstrap.NoPosition()
				n.lastWrite, emptied = s.now, n.name
			case emptied != "" && strings.HasSuffix(n.statusMessage, "galera-ignore -v "+emptied):
				s.attrs[n.name]["galera-ignore"] = emptied
			}
			n.statusMessage = ""
		}
		s.now = s.now.Add(longestWait)
		s.cleanup()
		s.runPacemaker()
	}
	s.checkAllPromoted()
}

// runEvent is one random event, mostly on the node n.
func (s *simulation) runEvent(r *rand.Rand, n *fakeNode) {
	other := s.nodes[r.IntN(len(s.nodes))]
	off := r.IntN(2) == 0
	events := 18
	if n.env["OCF_RESKEY_tolerated_pause"] != "" {
		events += 3
	}
	event := r.IntN(events)
	if testing.Verbose() {
		s.t.Logf("event %d on %s, also %s, off %t", event, n.name, other.name, off)
	}
	switch event {
	case 0:
		s.crashNodes([]*fakeNode{n}, off)
	case 1:
		s.crashNodes([]*fakeNode{n, other}, off)
	case 2:
		if n.online {
			n.killedAfterLeave = off
			s.runAction(n.name, "stop")
			n.online, n.role, n.stateFile, n.killedAfterLeave = false, "Stopped", "", false
		}
	case 3:
		n.online = true
	case 4:
		s.callsUntilKill = 1 + r.IntN(300)
	case 5:
		if len(s.members()) > 0 {
			s.commit(int64(r.IntN(5)))
		}
	case 6:
		s.noRecords = len(s.members()) == len(s.nodes)
	case 7:
		n.viewUnreadable = true
	case 8:
		n.joinDuration = time.Duration(r.IntN(5)) * time.Minute
	case 9: // all nodes lose power, and one returns
		s.crashNodes(s.nodes, true)
		n.online = true
		s.runPacemaker()
		s.chooseNode(n)
	case 10:
		n.upgrade = !n.upgrade
	case 11:
		n.recoveryDuration = time.Duration(r.IntN(5)) * time.Minute
	case 12:
		s.crashNodes(s.nodes, true)
		n.online, other.online = true, true
		s.runPacemaker()
		s.ignoreOfflineNodes(n)
	case 13: // datadir disappears, or is there again
		n.missing = map[string]bool{"/var/lib/mysql": !n.missing["/var/lib/mysql"]}
	case 14: // Pacemaker does not start the resource there, as after a failed start
		n.banned = !n.banned
	case 15:
		s.maintain(r)
	case 16:
		s.crashDuringDDL([]*fakeNode{n, other}, off)
	case 17:
		s.crashDuringDDL(s.nodes, off)
	default:
		s.runOutage(r, n)
	}
}
