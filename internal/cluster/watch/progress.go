package watch

import (
	"context"
	"time"
)

// delayLimit is the time between two rounds after which their sources are old. Rounds begin one or two seconds apart.
const delayLimit = 4 * time.Second

// isDelayed reports whether the service has stood still since the last round began, as on a paused machine.
func (w *watcher) isDelayed() bool { return w.progress.Silence() > delayLimit }

// beginRound reports progress to systemd. Only the rounds count: an alert, a repair and the build of an index run beside them, and
// may take any time.
//
// After a delay, it reads Pacemaker's state anew, because the node may not be the holder any more. It then returns false, so that the
// pulses and the answers that have waited are gone before the next round.
func (w *watcher) beginRound(ctx context.Context) (isCurrent bool) {
	isCurrent = !w.isDelayed()
	w.progress.Progress()
	if isCurrent {
		return true
	}
	w.pacemaker.change(func() { w.pacemaker.state = nil })
	read := make(chan struct{})
	go func() {
		defer close(read)
		w.pacemaker.readState()
	}()
	select {
	case <-read:
	case <-time.After(pacemakerPatience): // Pacemaker then counts as silent
	case <-ctx.Done():
	}
	w.echoed = time.Now() // Corosync could not deliver a pulse meanwhile
	w.progress.Progress()
	return false
}
