package main

import (
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
)

// members returns the nodes of the running primary component.
func (s *simulation) members() []*fakeNode {
	var members []*fakeNode
	for _, n := range s.nodes {
		if n.running && n.primary {
			members = append(members, n)
		}
	}
	return members
}

// commit adds n acknowledged transactions to the data of all members.
func (s *simulation) commit(n int64) {
	s.t.Helper()
	members := s.members()
	if len(members) == 0 {
		s.t.Fatal("no server accepts writes, because there is no primary component")
	}
	s.lastAcknowledged = members[0].innodb.Seqno + n
	for _, m := range members {
		m.advanceTo(s.lastAcknowledged)
	}
}

// advanceTo adds transactions to the data of a member. In Galera, a view has a seqno of its own, so a node that has left
// ends before it. Here, the view of a single server gets the seqno of its first transaction.
func (n *fakeNode) advanceTo(seqno int64) {
	if len(n.s.viewMembers()) == 1 && n.view.Seqno == n.innodb.Seqno && seqno > n.innodb.Seqno {
		n.view.Seqno++
	}
	n.innodb.Seqno = seqno
}

// viewMembers returns the nodes whose servers are in the primary component, joiners included.
func (s *simulation) viewMembers() []*fakeNode {
	var members []*fakeNode
	for _, n := range s.nodes {
		if n.running && (n.primary || !n.joinStarted.IsZero()) {
			members = append(members, n)
		}
	}
	return members
}

// formView forms a new primary component; its members store the view. Galera sets safe_to_bootstrap
// while a server is the only member.
func (s *simulation) formView() {
	members := s.viewMembers()
	view := wsrep.View{Cluster: s.history}
	if s.hasArbitrator {
		view.Members = append(view.Members, wsrep.Member{UUID: "garb", Name: "garb"})
	}
	for _, m := range members {
		view.Seqno = max(view.Seqno, m.innodb.Seqno)
		view.Members = append(view.Members, wsrep.Member{UUID: m.name, Name: m.name, Address: m.name + ":3306"})
	}
	if len(s.members()) > 0 {
		s.view = view
	}
	for _, m := range s.members() {
		m.view = view
		m.gvwstate = nil
		for _, member := range view.Members {
			m.gvwstate = append(m.gvwstate, member.UUID)
		}
		m.writeGrastate(wsrep.Grastate{Version: "2.1", SafeToBootstrap: len(view.Members) == 1,
			Position: bootstrap.Position{UUID: m.innodb.UUID, Seqno: -1}})
	}
}
