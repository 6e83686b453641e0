package main

import (
	"testing"

	"holdfast/ocf"
)

// Before systemd stops the server, the floating IP moves to another server that can serve clients. It
// stays if there is none.
func TestMoveFloatingIPs(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*simulation)
		want   string // the node with the floating IP
		unfit  bool   // db1 must not get a floating IP
	}{
		{"other servers", func(*simulation) {}, "db2", true},
		{"floating IP on another node", func(s *simulation) { s.floatingIP = "db3" }, "db3", true},
		{"Pacemaker does not react", func(s *simulation) { s.beforeStatus = nil }, "db1", true},
		{"no other server", func(s *simulation) {
			for _, name := range []string{"db2", "db3"} {
				s.node(name).killServer()
				s.node(name).role = "Stopped"
			}
		}, "db1", true},
		{"other servers are unfit", func(s *simulation) {
			s.attrs["db2"]["galera-unfit"], s.attrs["db3"]["galera-unfit"] = "true", "true"
		}, "db1", true},
		{"server has crashed", func(s *simulation) { s.node("db1").killServer() }, "db1", false},
		{"maintenance", func(s *simulation) { s.node("db1").unmanaged = true }, "db1", false},
		{"server started by hand", func(s *simulation) { s.node("db1").role = "Unpromoted" }, "db1", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			s.floatingIP = "db1"
			s.beforeStatus = func() { // Pacemaker follows the location rule
				if s.attrs["db1"]["galera-unfit"] == "true" && s.attrs["db2"]["galera-unfit"] == "" && s.node("db2").running && s.floatingIP == "db1" {
					s.floatingIP = "db2"
				}
			}
			test.change(s)
			begin := s.now
			if code, reason := s.runAction("db1", moveFloatingIPsAction); code != ocf.Success {
				t.Errorf("exit status %v, reason %q", code, reason)
			}
			if s.floatingIP != test.want {
				t.Errorf("the floating IP is on %s, want %s", s.floatingIP, test.want)
			}
			if took := s.now.Sub(begin); took > 2*moveFloatingIPsTimeout {
				t.Errorf("the stop of the server was delayed by %v", took)
			}
			if unfit := s.attrs["db1"]["galera-unfit"] == "true"; unfit != test.unfit {
				t.Errorf("galera-unfit is set: %v, want %v", unfit, test.unfit)
			}
		})
	}
}

// The server is unfit until systemd has stopped it, and the message about its full disk stays. If the server
// then runs again without Pacemaker's help, the next monitor finds it fit.
func TestMonitorOfServerBeingStopped(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db1 := s.node("db1")
	free := db1.freeSpace
	db1.freeSpace = 0
	s.runPromotedMonitor("db1")
	message, cleared := db1.statusMessage, db1.failuresCleared
	s.runAction("db1", moveFloatingIPsAction)
	db1.stopping = true
	s.runPromotedMonitor("db1")
	if message == "" || db1.statusMessage != message || db1.failuresCleared != cleared || s.attrs["db1"]["galera-unfit"] != "true" {
		t.Errorf("the message was %q and is %q; galera-unfit=%s", message, db1.statusMessage, s.attrs["db1"]["galera-unfit"])
	}
	db1.freeSpace, db1.stopping = free, false
	if code := s.runPromotedMonitor("db1"); code != ocf.RunningPromoted || s.attrs["db1"]["galera-unfit"] != "" {
		t.Errorf("monitor: %v, galera-unfit=%s", code, s.attrs["db1"]["galera-unfit"])
	}
}
