package main

import (
	"testing"
	"time"

	"holdfast/ocf"
)

// promote waits until an arbitrator has stopped. If the node has lost quorum meanwhile, it must not
// bootstrap.
func TestPromoteDecidesAfterArbitratorStops(t *testing.T) {
	for name, c := range map[string]struct{ noQuorum, runs bool }{
		"with quorum": {false, true}, "without quorum": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.startAfterCrash()
			s.attrs["db1"]["galera-arbitrator"] = "true"
			begin := s.now
			s.beforeStatus = func() {
				if s.now.Sub(begin) > 2*time.Second {
					delete(s.attrs["db1"], "galera-arbitrator")
					s.noQuorum = c.noQuorum
				}
			}
			code, reason := s.runAction("db3", "promote")
			if n := s.node("db3"); code != ocf.Success || n.running != c.runs {
				t.Errorf("promote: %v %s, running %v", code, reason, n.running)
			}
		})
	}
}
