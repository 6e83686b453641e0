package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// newClusterWithLongIST returns a cluster in which db1 has been excluded for longer than the tolerated pause, and
// receives an IST.
func newClusterWithLongIST(t *testing.T) *simulation {
	s := newTolerantCluster(t)
	n := s.node("db1")
	n.primary = false
	s.formView()
	s.monitorAll()
	s.now = s.now.Add(11 * time.Second)
	n.primary = true
	s.formView()
	n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateJoining, Comment: "Joining: receiving State Transfer"}
	s.monitorAll()
	return s
}

func TestLongISTOutlastsFailedStatus(t *testing.T) {
	s := newClusterWithLongIST(t)
	s.noStatus = true
	if code, reason := s.runAction("db1", "monitor", inPromotedRole); code != ocf.RunningPromoted {
		t.Errorf("%v %s", code, reason)
	}
}

func TestLongISTOutlastsOutage(t *testing.T) {
	s := newClusterWithLongIST(t)
	members := s.separateServers()
	s.monitorAll()
	s.monitorAll()
	s.reconnect(members)
	s.monitorAll()
}

// A non-primary server hangs, and has no usable status file.
func TestHungNonPrimaryServer(t *testing.T) {
	s := newTolerantCluster(t)
	s.separateServers()
	s.monitorAll()
	s.node("db3").hung = true
	s.now = s.now.Add(10 * time.Second)
	s.runElection()
	if s.bootstraps != 2 {
		t.Errorf("%d bootstraps, want the first one and another", s.bootstraps)
	}
	s.checkAllPromoted()
}

// Galera cannot restore the primary component without the arbitrator of the last view.
func TestOutageWithArbitrator(t *testing.T) {
	for _, c := range []struct {
		arbitrator        string
		isOnline, isEnded bool
	}{
		{wsrep.ArbitratorName + "db3", true, false},
		{wsrep.ArbitratorName + "db3", false, true},
		{"garb", false, false}, // on another machine
	} {
		s := newTolerantCluster(t)
		s.stopInstance(s.node("db3"))
		s.node("db3").online = c.isOnline
		for _, n := range s.separateServers() {
			n.view.Members = append([]wsrep.Member{{UUID: "garb", Name: c.arbitrator}}, n.view.Members...)
		}
		s.runPromotedMonitor("db2")
		code, reason := s.runAction("db1", "monitor", inPromotedRole)
		if strings.Contains(reason, "cannot restore it without db3") != c.isEnded || (code != ocf.RunningPromoted) != c.isEnded {
			t.Errorf("%+v: %v %s", c, code, reason)
		}
	}
}

// sessionDatabase is a fakeDatabase that is a shortwait.Server. Its session is only good for a damaged note.
type sessionDatabase struct{ *fakeDatabase }

func (sessionDatabase) Administer(_ context.Context, use func(mariadb.Session) error) error {
	var session mariadb.Session
	return use(session)
}

// database returns the agent's connection to the server of n.
func (s *simulation) database(n *fakeNode, socket string) system.Database {
	if s.noteDir != "" {
		return sessionDatabase{&fakeDatabase{s, n, socket}}
	}
	return &fakeDatabase{s, n, socket}
}

func TestExcludedServerRepairsSuspectTimeout(t *testing.T) {
	s := newTolerantCluster(t)
	s.noteDir = t.TempDir()
	note := filepath.Join(s.noteDir, "galera-galera.suspect-timeout")
	if err := os.WriteFile(note, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.separateServers()
	code := s.runPromotedMonitor("db1")
	if content, err := os.ReadFile(note); code != ocf.RunningPromoted || err != nil || len(content) > 0 {
		t.Errorf("the monitor returns %v, and leaves the note %q, %v", code, content, err)
	}
}
