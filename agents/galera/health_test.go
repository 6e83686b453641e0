package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// Reasons in the attribute galera-state.
const (
	reasonNoAnswer     = "server does not answer in time"
	reasonNoConnection = "no free connection: clients use all of them"
	reasonDiskStalled  = "disk stalled: it does not answer"
	reasonLagging      = "lags behind the cluster"
)

// The monitor publishes the problem of a member, and deletes the attributes when the problem is solved.
func TestHealthIsPublished(t *testing.T) {
	for name, c := range map[string]struct {
		status          mariadb.Status
		want            string
		unfitForReading string
	}{
		"donor":     {mariadb.Status{State: mariadb.StateDonor, Comment: "Donor/Desynced"}, "Donor/Desynced: may lag behind the cluster", ""},
		"lagging":   {mariadb.Status{State: mariadb.StateDonor, Comment: "Donor/Desynced", Queued: fitness.LagLimit}, reasonLagging, "true"},
		"joined":    {mariadb.Status{State: mariadb.StateJoined, Comment: "Joined"}, "Joined: may lag behind the cluster", ""},
		"joining":   {mariadb.Status{State: mariadb.StateJoining, Comment: "Joining"}, "Joining: not Synced", "true"},
		"unknown":   {mariadb.Status{State: -1}, "unknown state: not Synced", "true"},
		"not ready": {mariadb.Status{State: mariadb.StateSynced, NotReady: true}, "not ready: refuses queries (wsrep_ready=OFF)", "true"},
		"read-only": {mariadb.Status{State: mariadb.StateSynced, ReadOnly: "read_only=0"}, "read-only: refuses writes; run SET GLOBAL read_only=0", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			n := s.node("db1")
			n.status = c.status
			n.status.ClusterStatus = mariadb.Primary
			for _, want := range [][2]string{{c.want, c.unfitForReading}, {}} {
				if code, reason := s.runAction("db1", "monitor"); code != ocf.RunningPromoted {
					t.Errorf("%v %q", code, reason)
				}
				if got := [2]string{s.attrs["db1"]["galera-state"], s.attrs["db1"]["galera-unfit-for-reading"]}; got != want {
					t.Errorf("galera-state and galera-unfit-for-reading are %q, want %q", got, want)
				}
				n.status = mariadb.Status{}
				n.letTimePass(fitness.HoldTime)
			}
		})
	}
}

// A donor that has lagged behind stays unfit for reading until it is synced.
func TestLaggingDonor(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, test := range []struct {
		state, queued int
		unfit         string
	}{
		{mariadb.StateDonor, 0, ""}, {mariadb.StateDonor, fitness.LagLimit, "true"}, {mariadb.StateJoined, 0, "true"}, {mariadb.StateSynced, 0, ""},
	} {
		s.node("db1").status = mariadb.Status{ClusterStatus: mariadb.Primary, State: test.state, Queued: test.queued}
		s.runAction("db1", "monitor", inPromotedRole)
		if got := s.attrs["db1"]["galera-unfit-for-reading"]; got != test.unfit {
			t.Errorf("%+v: galera-unfit-for-reading is %q", test, got)
		}
	}
}

// Clients of the floating IP cannot reach a server that has another port than the other servers.
func TestServerWithAnotherPort(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, n := range s.nodes {
		n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateSynced, Port: "3306", Members: "db1:3306,db2:3306,db3:3307"}
	}
	s.node("db3").status.Port = "3307"
	for _, n := range s.nodes {
		code, reason := s.runAction(n.name, "monitor", inPromotedRole)
		unfit := s.attrs[n.name]["galera-unfit"]
		if isOther := n.name == "db3"; code != ocf.RunningPromoted || (unfit != "") != isOther ||
			isOther != strings.HasPrefix(reason, "port=3307, but the other servers have port=3306; set port=3306") {
			t.Errorf("%s: %v %q, unfit %q", n.name, code, reason, unfit)
		}
	}
}

// The monitor of a healthy server reads the attributes in the CIB only after attributesCheckInterval.
func TestHealthyServerIsCheckedWithoutCIB(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, wait := range []time.Duration{attributesCheckInterval, 0, attributesCheckInterval} {
		s.now = s.now.Add(wait)
		s.cibReads = 0
		if code := s.runPromotedMonitor("db1"); code != ocf.RunningPromoted || (s.cibReads > 0) != (wait > 0) {
			t.Errorf("after %v: %s, the monitor read the CIB %d times", wait, code, s.cibReads)
		}
	}
}

// Pacemaker or an operator deletes the attributes of a server that lags behind. The next monitor writes
// them again.
func TestDeletedHealthIsPublishedAgain(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db1")
	n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateDonor, Queued: fitness.LagLimit}
	for _, deleted := range []string{"", "galera-state", "galera-unfit-for-reading"} {
		delete(s.attrs["db1"], deleted)
		s.runAction("db1", "monitor")
		if a := s.attrs["db1"]; a["galera-state"] != reasonLagging || a["galera-unfit-for-reading"] != "true" {
			t.Errorf("%q was deleted, and the attributes are %v", deleted, a)
		}
	}
}

// If the agent is killed while it publishes the health, a later monitor corrects the attributes.
func TestHealthAfterKilledAgent(t *testing.T) {
	for call := 1; call < 40; call++ {
		s := newSimulation(t)
		s.runPacemaker()
		s.node("db3").freeSpace = 0
		s.callsUntilKill = call
		s.runPromotedMonitor("db3")
		s.callsUntilKill = 0
		s.node("db3").freeSpace = 1 << 30
		s.runPromotedMonitor("db3")
		if s.attrs["db3"]["galera-unfit"] != "" || s.attrs["db3"]["galera-state"] != "" {
			t.Fatalf("killed at call %d; the attributes still show the problem:\n%s", call, s)
		}
	}
}
