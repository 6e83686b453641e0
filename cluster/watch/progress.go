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
// After a delay, the node may have lost the floating IP, so the watcher reads Pacemaker's state again. The result is then false: the
// watcher skips this round, and the old pulses and answers expire before the next one.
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
