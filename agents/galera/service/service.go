// Package service controls mariadb.service: its start and stop over D-Bus, the server's configuration, and runs of the
// server that only read the data. It does not decide when a server starts or stops.
//
// unit.go has how the unit is configured for a start, and stop.go when a stopping server is killed.
package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/host"
	"holdfast/agents/internal/arbitrator"
	"holdfast/agents/internal/process"
	"holdfast/internal/base/stall"
)

const (
	unitName = "mariadb.service"
	// stopPollInterval is the time between two checks of a stopping server. It is short because
	// each failover waits for the stop, and systemd needs only milliseconds to notice the end.
	stopPollInterval  = 20 * time.Millisecond
	startPollInterval = 200 * time.Millisecond
	replaceJobs       = "replace"
)

// Service controls mariadb.service over D-Bus (org.freedesktop.systemd1(5)).
type Service struct {
	Datadir, PIDFile string // of the server
	RedoLogDir       string // of InnoDB

	started    time.Time // when Start was called
	connecting sync.Mutex
	conn       *dbus.Conn
}

// Prepare must succeed before Start. It installs the drop-ins of mariadb.service and kills a helper
// run of an earlier action. It returns an error if systemd cannot start the unit, or if the unit
// would not pass the options to the server.
func (s *Service) Prepare(ctx context.Context, options Options) error {
	if _, err := startOptions(options, StartOptions{}); err != nil {
		return err
	}
	if err := errors.Join(deleteStartOptions(), s.stopHelper(ctx)); err != nil {
		return err
	}
	var skipped []string
	for _, path := range skippedPrograms() {
		if (host.Host{}).Executable(path) { // systemd would create a missing file
			skipped = append(skipped, path)
		}
	}
	u, err := s.readUnit(ctx)
	if err != nil {
		return err
	}
	changed, err := writeDropIns(dropIns(options, skipped, u.setsOptions(os.ReadFile)))
	if err != nil {
		return err
	}
	if changed {
		if err := s.reloadSystemd(ctx); err != nil {
			return err
		}
		if u, err = s.readUnit(ctx); err != nil {
			return err
		}
	}
	if err := u.state.CheckStartable(); err != nil {
		return err
	}
	return u.checkPassesOptions(os.ReadFile)
}

// FindRestartSetting returns the file in which the administrator has set Restart= against the drop-in of the agent; ""
// if there is none. Call it after Prepare.
func (s *Service) FindRestartSetting(ctx context.Context) string {
	u, err := s.readUnit(ctx)
	if err != nil || u.restart == "no" {
		return ""
	}
	return u.fileWith("Restart=", os.ReadFile)
}

// Release deletes the drop-ins of mariadb.service after a stop. systemd then reloads its
// configuration in the background, because the rest of a stop does not depend on it. The function
// wait waits for the reload and returns its error. wait is never nil, even if err is set.
func (s *Service) Release(ctx context.Context) (wait func() error, err error) {
	nothing := func() error { return nil }
	err = errors.Join(deleteStartOptions(), deleteClosure(), files.RemoveIfExists(helperLog), files.RemoveIfExists(helperOutput))
	if err != nil {
		return nothing, err
	}
	if removed, err := removeDropIns(); err != nil || !removed {
		return nothing, err
	}
	done := make(chan error, 1)
	go func() { done <- s.reloadSystemd(ctx) }()
	return func() error { return <-done }, nil
}

// reloadSystemd makes systemd read its configuration again (systemctl daemon-reload).
func (s *Service) reloadSystemd(ctx context.Context) error {
	if err := s.call(ctx, func(conn *dbus.Conn) error { return conn.ReloadContext(ctx) }); err != nil {
		return fmt.Errorf("reload the configuration of systemd: %w", err)
	}
	return nil
}

// Start starts mariadb.service with options and start, and waits until the server is ready. Meanwhile
// it calls onStatus regularly with the server's status text. If onStatus returns an error or ctx ends,
// Start returns an error, but the server continues to start.
func (s *Service) Start(ctx context.Context, options Options, start StartOptions, onStatus func(context.Context, string) error) error {
	if err := writeStartOptions(options, start); err != nil {
		return err
	}
	s.started = time.Now()
	result := make(chan string, 1)
	err := s.call(ctx, func(conn *dbus.Conn) error {
		if _, err := os.Stat(startOptionsFile); errors.Is(err, os.ErrNotExist) { // the start of a lost request has ended
			return nil
		}
		_ = conn.ResetFailedUnitContext(ctx, unitName) // resets the start limit
		// Start, not restart: the options must never reach a server that already runs.
		_, err := conn.StartUnitContext(ctx, unitName, replaceJobs, result)
		return err
	})
	if err != nil {
		return errors.Join(fmt.Errorf("start %s: %w", unitName, err), deleteStartOptions(), deleteClosure())
	}
	// The start of a server that receives its data can outlast this call. The unit deletes the
	// options when the server is ready or has failed: until then they keep debian-start away.
	r, err := s.awaitStartJob(ctx, result, onStatus)
	if err == nil && r != jobDone {
		return errors.Join(fmt.Errorf("mariadb.service failed to start (%s); see journalctl -u mariadb", r), deleteStartOptions())
	}
	return err
}

// Started returns when the last server was started; zero if this is unknown.
func (s *Service) Started(ctx context.Context) time.Time {
	if !s.started.IsZero() {
		return s.started
	}
	state, _ := s.State(ctx) // an earlier action has started the server
	return state.Started
}

// awaitStartJob returns the result of the start job. It calls onStatus regularly with the server's
// status text. An error of onStatus ends the wait, but not the start.
func (s *Service) awaitStartJob(ctx context.Context, signal <-chan string, onStatus func(context.Context, string) error) (string, error) {
	status := "no status reported"
	var statusErr error
	result, err := s.awaitJob(ctx, unitName, signal, func() error {
		if st, err := s.State(ctx); err == nil && st.StatusText != "" {
			status = st.StatusText
		}
		statusErr = onStatus(ctx, status)
		return statusErr
	})
	if err != nil && statusErr == nil {
		return "", fmt.Errorf("mariadb.service was not ready in time (%s): %w", status, err)
	}
	if result != jobEnded {
		return result, err
	}
	state, err := s.State(ctx)
	if state.Active == "active" {
		return jobDone, nil
	}
	return state.Active, err
}

// isUnitUnloaded reports whether err means that systemd has unloaded the unit. It unloads an
// inactive unit that no other unit refers to, and a signal does not load it again (systemd.unit(5),
// CollectMode=; org.freedesktop.systemd1(5), KillUnit).
func isUnitUnloaded(err error) bool { return isAnswer(err, "NoSuchUnit") }

// BlockedThreads returns the server's threads that wait for a disk; none if no server runs.
func (s *Service) BlockedThreads() process.BlockedThreads {
	return process.ReadBlockedThreads(s.PIDFile)
}

// Activity returns the result of [process.Activity].
func (*Service) Activity(pid int) string { return process.Activity(pid) }

// StrayPID returns the process ID of a server that uses datadir outside of mariadb.service; 0 if
// there is none. Call it only while mariadb.service is down, because it would also return the
// server of that unit. It returns 0 while the agent itself runs a server in helperUnit, for
// example to recover the position.
func (s *Service) StrayPID(ctx context.Context) (int, error) {
	if runs, err := s.IsHelperRunning(ctx); err != nil || runs { // the server belongs to the agent's helper unit
		return 0, err
	}
	return stall.Get(ctx, s.Datadir, func() (int, error) { return process.FindServer(s.Datadir), nil })
}

// pollUntil calls check until it returns true or an error. After limit or at the end of ctx, it
// returns false without an error.
func pollUntil(ctx context.Context, limit time.Duration, check func(context.Context) (bool, error)) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if ok, err := check(ctx); ok {
			return true, nil
		} else if err != nil && ctx.Err() == nil {
			return false, err
		}
		select {
		case <-ctx.Done():
			return false, nil
		case <-time.After(stopPollInterval):
		}
	}
}

// LacksArbitrator reports whether garbd is installed, but the arbitrator's unit is not active. An
// unknown state counts as not active.
func (s *Service) LacksArbitrator(ctx context.Context) bool {
	if !(host.Host{}).Executable(arbitrator.Program) {
		return false
	}
	state, err := s.activeState(ctx, arbitrator.Unit)
	return err != nil || state != "active" // StartArbitrator returns the error
}

// StartArbitrator saves the settings and requests the start of the arbitrator, which votes for this
// node while its server is down. It does not wait for the start.
func (s *Service) StartArbitrator(ctx context.Context, settings arbitrator.Settings) error {
	content, err := settings.Encode()
	if err != nil {
		return err
	}
	if err := files.WriteRunFile(arbitrator.SettingsPath, content); err != nil {
		return fmt.Errorf("write the arbitrator's settings: %w", err)
	}
	return s.call(ctx, func(conn *dbus.Conn) error { return arbitrator.Start(ctx, conn) })
}
