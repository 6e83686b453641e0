package main

import (
	"slices"
	"testing"
	"time"

	"holdfast/ocf"
)

func TestPreferredDonors(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*simulation)
		want   []string
	}{
		{"floating IP on db1", func(*simulation) {}, []string{"db2"}},
		{"floating IP on db2", func(s *simulation) { s.floatingIP = "db2" }, []string{"db1"}},
		{"no floating IP", func(s *simulation) { s.floatingIP = "" }, []string{"db1", "db2"}},
		{"the other server is unfit", func(s *simulation) { s.attrs["db2"]["galera-unfit"] = "true" }, nil},
		{"the other server has failed", func(s *simulation) { s.node("db2").failed = true }, nil},
		{"the other server differs", func(s *simulation) { s.attrs["db2"]["holdfast-differs"] = "true" }, []string{"db1"}},
		{"the administrator has chosen a donor", func(s *simulation) { s.node("db3").configuredDonor = "db1" }, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, n := twoOfThree(t)
			s.floatingIP = "db1"
			test.change(s)
			if code, reason := s.runAction("db3", "start"); code != ocf.Success || !n.running {
				t.Fatalf("start: %v %s, running %v", code, reason, n.running)
			}
			if !slices.Equal(n.donors, test.want) {
				t.Errorf("the preferred donors are %q, want %q", n.donors, test.want)
			}
		})
	}
}

// The preferred donor may be unable to send its data, for example because it has a newer version.
func TestGaleraChoosesDonorAfterFailedJoin(t *testing.T) {
	for name, test := range map[string]struct {
		startError string
		transfer   time.Duration
	}{
		"during the start": {startError: "WSREP: SST failed"},
		"after the start":  {transfer: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			s.floatingIP, n.startError, n.joinDuration = "db1", test.startError, test.transfer
			if code, reason := s.runAction("db3", "start"); code != ocf.Success || len(n.donors) == 0 {
				t.Fatalf("start: %v %s, preferred donors %q", code, reason, n.donors)
			}
			n.role, n.startError, n.joinDuration = "Unpromoted", "", 0
			if n.running {
				n.killServer()
			}
			s.runPacemaker()
			s.checkAllPromoted()
			if len(n.donors) > 0 {
				t.Errorf("the second attempt prefers the donors %q", n.donors)
			}
			n.killServer()
			s.runPacemaker()
			if len(n.donors) == 0 {
				t.Error("no donor is preferred after a join has succeeded")
			}
		})
	}
}
