package main

import (
	"context"
	"strings"
	"testing"
	"time"
)

func (f *fakeServer) OrderErrorOfLostVote(context.Context) int { return f.n.orderError }

func (f *fakeCluster) Property(_ context.Context, name string) (string, error) {
	return f.s.properties[name], nil
}

func (f *fakeCluster) SetProperty(_ context.Context, name, value string) error {
	f.s.properties[name] = value
	return nil
}

func (s *simulation) checkAppliers(when string, want int) {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.appliers != want {
			s.t.Errorf("%s, %s has %d appliers, want %d", when, n.name, n.appliers, want)
		}
	}
}

func TestOneApplierAfterErrorOfParallelAppliers(t *testing.T) {
	s, n := outvote(t)
	n.orderError = 1452
	if _, reason := s.runAction("db3", "monitor", inPromotedRole); !strings.Contains(reason, "1452, probably of parallel appliers") {
		t.Errorf("monitor: %s", reason)
	}
	s.monitorFor(1)
	if s.node("db1").appliers != 1 || s.node("db2").appliers != 1 {
		t.Errorf("the other nodes have %d and %d appliers", s.node("db1").appliers, s.node("db2").appliers)
	}
	s.runPacemaker()
	s.checkAllPromoted()
	s.now = s.now.Add(2 * time.Hour)
	s.monitorFor(2)
	s.checkAppliers("after two hours", 1)
	for _, n := range s.nodes {
		n.reboot()
	}
	s.runPacemaker()
	s.checkAllPromoted()
	for _, n := range s.nodes {
		if !n.hasStartedWithOne {
			t.Errorf("after a reboot, %s has started with several appliers", n.name)
		}
	}
	delete(s.properties, "galera-one-applier")
	s.monitorFor(62)
	s.checkAppliers("without the property", 4)
}

func TestDataAreBlamedWithOneApplier(t *testing.T) {
	s, n := outvote(t)
	n.orderError, n.appliers = 1452, 1
	if _, reason := s.runAction("db3", "monitor", inPromotedRole); !strings.Contains(reason, "its data differed") ||
		len(s.properties) > 0 {
		t.Errorf("monitor: %s; properties: %v", reason, s.properties)
	}
}

func TestErrorOfAppliersThatNoMonitorSaw(t *testing.T) {
	s, n := outvote(t)
	n.hasLostVote, n.orderError = true, 1451
	n.reboot()
	s.runPacemaker()
	s.monitorFor(62)
	s.checkAppliers("after the join", 1)
}
