// Package watchdog reports the progress of a daemon's loop to systemd, which restarts a daemon that hangs (WatchdogSec).
package watchdog

import (
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// messagesPerTimeout leaves most of the timeout to a round that is slow.
const messagesPerTimeout = 10

// Watchdog belongs to one loop. If the unit has no WatchdogSec, it sends nothing.
type Watchdog struct {
	interval  time.Duration // between two messages; 0 for none
	sent      time.Time
	last      time.Time // of Progress
	isSending atomic.Bool
}

// New returns the watchdog of this process.
func New() *Watchdog {
	timeout, _ := daemon.SdWatchdogEnabled(false) // 0 for a value that is not systemd's
	return &Watchdog{interval: timeout / messagesPerTimeout, last: time.Now()}
}

// Progress reports that the loop has begun another round. It never waits.
func (w *Watchdog) Progress() {
	w.last = time.Now()
	if w.interval == 0 || w.last.Sub(w.sent) < w.interval || w.isSending.Swap(true) {
		return
	}
	w.sent = w.last
	go func() { // the socket blocks while systemd does not read it
		defer w.isSending.Store(false)
		_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog) // the next round tries again
	}()
}

// Due returns a channel for a loop that can be idle. The loop calls Progress when it receives a value.
func (w *Watchdog) Due() <-chan time.Time {
	if w.interval == 0 {
		return nil
	}
	return time.After(w.interval)
}

// Silence returns the time since the last call of Progress. After a long one, the events that wait for the loop are old.
func (w *Watchdog) Silence() time.Duration { return time.Since(w.last) }
