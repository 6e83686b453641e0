package main

import (
	"context"
	"slices"
	"time"

	"holdfast/agents/galera/service"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/ocf"
)

// setMaintenance begins or ends maintenance mode, in which Pacemaker runs no monitors. At its end
// Pacemaker first runs the monitors of all instances. It promotes none in this transition.
func (s *simulation) setMaintenance(on bool) {
	for _, n := range s.nodes {
		n.unmanaged = on
	}
	if on {
		return
	}
	for _, n := range slices.Backward(s.nodes) {
		if n.online && n.role != "Stopped" {
			s.runAction(n.name, "monitor", "OCF_RESKEY_CRM_meta_role="+n.role)
		}
	}
}

// refresh probes all nodes, like pcs resource refresh.
func (s *simulation) refresh() {
	for _, n := range s.nodes {
		if !n.online {
			continue
		}
		code, _ := s.runAction(n.name, "monitor", probeAction)
		role, ok := map[ocf.Code]string{ocf.RunningPromoted: "Promoted", ocf.Success: "Unpromoted", ocf.NotRunning: "Stopped"}[code]
		n.role, n.failed = role, !ok
		if !ok {
			n.role = "Promoted"
		}
	}
}

// startServerByHand starts a server outside of Pacemaker's control: with systemctl, or with
// galera_new_cluster if no other server runs. For the latter, the operator sets safe_to_bootstrap in
// grastate.dat, as Galera's error message advises.
func (n *fakeNode) startServerByHand() {
	n.s.now = n.s.now.Add(time.Second)
	isFirst := len(n.s.members()) == 0
	if state, err := wsrep.ParseGrastate([]byte(n.grastate)); err == nil && isFirst {
		state.SafeToBootstrap = true
		n.writeGrastate(state)
	}
	bootstraps := n.s.bootstraps
	start := service.StartOptions{NewCluster: isFirst, Position: n.innodb.String()} // the unit passes the position
	err := (&fakeServer{n.s, n}).Start(n.s.t.Context(), service.Options{}, start, func(context.Context, string) error { return nil })
	if err != nil {
		n.s.t.Errorf("start the server of %s by hand: %v", n.name, err)
	}
	n.s.bootstraps = bootstraps
}

// stopServerByHand stops the server like systemctl stop mariadb.
func (n *fakeNode) stopServerByHand() {
	if _, err := (&fakeServer{n.s, n}).Stop(n.s.t.Context(), service.StopOptions{}); err != nil {
		n.s.t.Error(err)
	}
	n.lastWrite = n.s.now
}

// crashDuringDDL is crashNodes while all servers execute a DDL statement. Meanwhile, grastate.dat
// has the zero UUID (SavedState::mark_unsafe in saved_state.cpp). The lost nodes have a part of the
// statement's effects, and the others complete it.
func (s *simulation) crashDuringDDL(lost []*fakeNode, off bool) {
	s.ddls++
	alone := len(s.viewMembers()) == 1 && !s.hasArbitrator
	members := s.members()
	s.crashNodes(lost, off)
	for _, n := range members {
		if n.running {
			n.advanceTo(n.innodb.Seqno + 1)
			s.lastAcknowledged = max(s.lastAcknowledged, n.innodb.Seqno)
			continue
		}
		n.interruptedDDL = s.ddls
		n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: bootstrap.NoPosition(), SafeToBootstrap: alone})
	}
}
