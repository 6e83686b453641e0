package watch

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/base/watchdog"
)

func TestNoRoundWithTheStateBeforeADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watcher{progress: watchdog.New(), pacemaker: &pacemakerSource{state: &state.Cluster{}}}
		for _, step := range []struct {
			pause               time.Duration
			isCurrent, hasState bool
		}{{time.Second, true, true}, {time.Minute, false, false}, {time.Second, true, false}} {
			time.Sleep(step.pause)
			if got := w.beginRound(t.Context()); got != step.isCurrent || (w.pacemaker.state != nil) != step.hasState {
				t.Errorf("%+v: the round is current: %v; Pacemaker's state is %v", step, got, w.pacemaker.state)
			}
		}
	})
}
