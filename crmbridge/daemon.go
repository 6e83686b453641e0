package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/observe"
	"holdfast/internal/base/watchdog"
)

// handler processes events. Both methods return when handleTimer must be called next if there are
// no events until then; the zero time means never.
type handler interface {
	handle(events []incident.Event) (handleTimer time.Time, err error)
	handleTimer(now time.Time) (again time.Time, err error)
}

// loop passes all events to the handler, in one goroutine.
type loop struct {
	handler handler
	log     *slog.Logger
	status  string // the last status line that was sent to systemd
}

// run reports to systemd that the daemon is ready. Then it passes the events in updates to the
// handler, and calls handleTimer when it is due, until ctx ends or an error occurs. The result is
// never nil; when ctx ends, it is the cause of ctx. The watchdog messages are sent from the same
// loop, so that systemd restarts a daemon that hangs.
func (l *loop) run(ctx context.Context, updates <-chan observe.Update) error {
	if err := notifySystemd(daemon.SdNotifyReady); err != nil {
		return err
	}
	progress := watchdog.New()
	alarm := time.NewTimer(0)
	alarm.Stop()
	defer alarm.Stop()
	for {
		progress.Progress()
		var next time.Time
		var err error
		select {
		case u, ok := <-updates:
			if !ok { // ctx has ended
				return context.Cause(ctx)
			}
			l.updateStatus(u.Disconnected)
			next, err = l.handler.handle(u.Events)
		case now := <-alarm.C:
			next, err = l.handler.handleTimer(now)
		case <-progress.Due():
			continue
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err != nil {
			return err
		}
		alarm.Stop()
		if !next.IsZero() {
			alarm.Reset(max(time.Until(next), 0))
		}
	}
}

// updateStatus updates the status line of systemctl status if other sources than before are
// disconnected.
func (l *loop) updateStatus(disconnected []string) {
	status := "STATUS=connected to all sources"
	if len(disconnected) > 0 {
		status = "STATUS=not connected to " + strings.Join(disconnected, " ")
	}
	if status == l.status {
		return
	}
	l.status = status
	if err := notifySystemd(status); err != nil {
		l.log.Warn("cannot send the status to systemd", "error", err)
	}
}

// notifySystemd sends a state to systemd (sd_notify(3)). It does nothing if systemd did not start
// this process.
func notifySystemd(state string) error {
	if _, err := daemon.SdNotify(false, state); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("send %s to systemd: %w", state, err)
	}
	return nil
}
