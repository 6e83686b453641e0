package main

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cib"
)

func TestStepAfterDelay(t *testing.T) {
	healthy, crashed, banned := newCluster(), newCluster(), newCluster()
	fails("galera", "3", "db1", "db2", "db3")(crashed) // ended at once
	fails("vip", "3", "db1", "db2", "db3")(banned)     // ended after moveTime
	synctest.Test(t, func(t *testing.T) {
		present, ended := healthy, 0
		s := service{
			log: slog.New(slog.DiscardHandler), node: "db1", pace: pace{},
			readCIB: func(context.Context) (cib.State, error) { return present.State, nil },
			endWait: func(context.Context, observation, wait) error { ended++; return nil },
		}
		if s.step(t.Context(), snapshot{state: crashed.State}); ended > 0 {
			t.Fatal("the service has ended a wait of an old CIB")
		}
		present = banned
		s.step(t.Context(), snapshot{state: banned.State})
		time.Sleep(time.Minute)
		for begin := time.Now(); time.Since(begin) < moveTime; time.Sleep(recheckInterval) {
			if s.step(t.Context(), snapshot{state: banned.State}); ended > 0 {
				t.Fatal("the pause of the service has counted as the time of a wait")
			}
		}
		if s.step(t.Context(), snapshot{state: banned.State}); ended != 1 {
			t.Errorf("the service has ended %d waits, want the one that lasts", ended)
		}
	})
}
