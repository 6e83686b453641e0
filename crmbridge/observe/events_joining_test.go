package observe

import (
	"slices"
	"testing"
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
	"holdfast/internal/system/corosync"
)

// TestIsOtherCluster: a new cluster replaces Debian's default cluster of one node. If Pacemaker
// only lost its last changes in a crash, the cluster is the same.
func TestIsOtherCluster(t *testing.T) {
	document := func(text string) *cib.Document {
		d, err := cib.Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	const node1, three = `<node id="1" uname="node1"/>`, `<node id="1" uname="db1"/><node id="2" uname="db2"/><node id="3" uname="db3"/>`
	cibOf := func(version, nodes string) *cib.Document {
		return document(`<cib ` + version + `><configuration><crm_config/><nodes>` + nodes + `</nodes><resources/><constraints/></configuration><status/></cib>`)
	}
	const late, early = `admin_epoch="0" epoch="5" num_updates="7"`, `admin_epoch="0" epoch="4" num_updates="90"`
	previous := cibOf(late, node1)
	for _, c := range []struct {
		name    string
		facts   []cib.Fact // of the previous CIB
		current *cib.Document
		want    bool
	}{
		{"there is no previous CIB", nil, cibOf(early, three), false},
		{"the new cluster has no nodes yet", previous.ReportedFacts(), cibOf(`admin_epoch="0" epoch="0" num_updates="0"`, ""), true},
		{"the new cluster has its nodes", previous.ReportedFacts(), cibOf(early, three), true},
		{"the last change was lost", previous.ReportedFacts(), cibOf(early, node1), false},
		{"the new cluster has the same version", previous.ReportedFacts(), cibOf(late, three), true},
		{"a node was added", previous.ReportedFacts(), cibOf(`admin_epoch="0" epoch="6" num_updates="0"`, node1+`<node id="2" uname="db2"/>`), false},
		{"the next version has no nodes", previous.ReportedFacts(), cibOf(`admin_epoch="0" epoch="6" num_updates="0"`, ""), false},
	} {
		if got := isOtherCluster(previous.Version(), c.facts, c.current); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// TestEventsOfAnotherCluster: the translator reports the new cluster with its state, and deletes the
// state of the previous cluster.
func TestEventsOfAnotherCluster(t *testing.T) {
	translator := newTranslator("db1", fakeMachine{})
	at := func(what any) observation { return observation{source: sourceCIB, received: time.Now(), what: what} }
	first := cibSnapshot{version: cib.Version{Epoch: 5}, facts: []cib.Fact{cib.Cluster{DC: "1"}, cib.Node{ID: "1", Name: "node1"}}}
	translator.translate(at(first))
	translator.translate(at(connected{since: time.Now()}))
	events := translator.translate(at(cibSnapshot{isOtherCluster: true, facts: []cib.Fact{cib.Cluster{}}}))
	if len(events) != 2 || events[0].Kind != incident.AnotherCluster || events[0].Initial || events[1].Kind != incident.DCChanged || !events[1].Initial {
		t.Errorf("events %v", events)
	}
	if name := translator.cib.nodeName("1"); name != "1" {
		t.Errorf("a node of the previous cluster still has the name %s", name)
	}
}

// TestStatesOfAMinority: after a flapping link, the DC of the smaller partition reports the nodes of
// the larger one as lost. They have never left each other.
func TestStatesOfAMinority(t *testing.T) {
	type nodes = []uint32
	merge, mergeOfFive := []nodes{{1, 3}, {1, 2, 3}}, []nodes{{1, 3, 4}, {1, 2, 3, 4, 5}}
	for _, c := range []struct {
		name        string
		memberships []nodes       // of Corosync on db1
		after       time.Duration // from them to the changes of the CIB
		lost        []nodes       // in each change of the CIB
		expected    string        // the expected state of the lost nodes
		want        int           // events on db1
	}{
		{"a majority with this node", merge, time.Second, []nodes{{1, 3}}, "member", 0},
		{"one node after another", merge, time.Second, []nodes{{3}, {1}}, "member", 0},
		{"a majority of five with this node", mergeOfFive, time.Second, []nodes{{1, 3, 4}}, "member", 0},
		{"one of them is really lost", append(mergeOfFive, nodes{1, 2, 3, 5}), time.Second, []nodes{{1, 3, 4}}, "member", 1},
		{"one of them was fenced", merge, time.Second, []nodes{{3}}, "down", 1},
		{"the node that has returned", merge, time.Second, []nodes{{2}}, "member", 1},
		{"a later loss, which the CIB reports first", merge, time.Minute, []nodes{{3}}, "member", 1},
		{"this node has lost its peers", []nodes{{1, 2, 3}}, time.Second, []nodes{{2, 3}}, "member", 2},
		{"the peers have lost this node", []nodes{{1}, {1, 2, 3}}, time.Second, []nodes{{1}}, "member", 1},
		{"the peers have lost this node after a merge", append(merge, nodes{1}, nodes{1, 2, 3}), time.Second, []nodes{{1}}, "member", 1},
		{"a minority with this node", []nodes{{1, 3}, {1, 2, 3, 4, 5}}, time.Second, []nodes{{1, 3}}, "member", 2},
	} {
		translator := newTranslator("db1", fakeMachine{})
		translator.corosync.names = map[uint32]string{1: "db1", 2: "db2", 3: "db3", 4: "db4", 5: "db5"}
		at := observation{source: sourceQuorum, received: time.Now()}
		size := int(slices.Max(slices.Concat(c.memberships...)))
		for _, members := range c.memberships {
			translator.membershipEvents(at, corosync.Event{Kind: corosync.Membership, Members: members})
			translator.membershipEvents(at, corosync.Event{Kind: corosync.QuorumChanged, Quorate: 2*len(members) > size})
		}
		at = observation{source: sourceCIB, received: at.received.Add(c.after)}
		var events []incident.Event
		for _, lost := range c.lost {
			var patch cibPatch
			for _, id := range lost {
				node := translator.corosync.names[id]
				patch.changes = append(patch.changes, cib.Change{
					Before: cib.NodeState{ID: node, Name: node, Member: true, Online: true, Join: "member", Expected: "member"},
					After:  cib.NodeState{ID: node, Name: node, Join: "down", Expected: c.expected},
				})
			}
			events = append(events, translator.patchEvents(at, patch)...)
		}
		if len(events) != c.want {
			t.Errorf("%s: got the events %v, want %d", c.name, events, c.want)
		}
	}
}

// TestOwnStateWithoutDC: a controller that has just started can write that it is online before it
// writes that its node is a member. The node has not left Corosync, and its server still runs.
func TestOwnStateWithoutDC(t *testing.T) {
	for _, c := range []struct {
		name  string
		dc    string
		state cib.NodeState
		want  int // new events on db1
	}{
		{"the membership is not written yet", "", cib.NodeState{Online: true}, 0},
		{"the membership is written", "", cib.NodeState{Member: true, Online: true}, 1},
		{"the controller is offline", "", cib.NodeState{Member: true}, 1},
		{"a DC has lost this node", "db2", cib.NodeState{Expected: "member"}, 1},
	} {
		translator := newTranslator("db1", fakeMachine{})
		at := observation{source: sourceCIB, received: time.Now()}
		translator.snapshotEvents(at, cibSnapshot{facts: []cib.Fact{
			cib.Cluster{DC: c.dc}, cib.Node{ID: "1", Name: "db1"}, cib.Node{ID: "2", Name: "db2"},
		}})
		c.state.ID, c.state.Name = "1", "db1"
		events := translator.patchEvents(at, cibPatch{changes: []cib.Change{{After: c.state}}})
		if len(events) != c.want || c.want > 0 && events[0].Initial {
			t.Errorf("%s: got the events %v, want %d new ones", c.name, events, c.want)
		}
	}
}
