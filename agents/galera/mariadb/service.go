package mariadb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"holdfast/agents/internal/arbitrator"
)

const (
	unitName = "mariadb.service"
	// stopPollInterval is the time between two checks of a stopping server. It is short because
	// each failover waits for the stop, and systemd needs only milliseconds to notice the end.
	stopPollInterval  = 20 * time.Millisecond
	startPollInterval = time.Second
	replaceJobs       = "replace"
)

// Service controls mariadb.service over D-Bus (org.freedesktop.systemd1(5)).
type Service struct {
	Datadir, PIDFile string // of the server
	RedoLogDir       string // of InnoDB

	log     string    // the log file of the started server; "": the journal
	started time.Time // when Start was called
	conn    *dbus.Conn
}

// connect returns the connection to systemd, which it opens at the first call. ctx limits only the
// opening: the clean-up after the action's deadline also needs the connection.
func (s *Service) connect(ctx context.Context) (*dbus.Conn, error) {
	if s.conn != nil {
		return s.conn, nil
	}
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel) // ctx only limits the connecting
	conn, err := dbus.NewWithContext(life)
	if !stop() || err != nil {
		cancel()
		return nil, fmt.Errorf("connect to systemd: %w", errors.Join(err, ctx.Err()))
	}
	s.conn = conn // the end of the process closes it
	return conn, nil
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
		if (Host{}).Executable(path) { // systemd would create a missing file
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

// Release deletes the drop-ins of mariadb.service after a stop. systemd then reloads its
// configuration in the background, because the rest of a stop does not depend on it. The function
// wait waits for the reload and returns its error. wait is never nil, even if err is set.
func (s *Service) Release(ctx context.Context) (wait func() error, err error) {
	nothing := func() error { return nil }
	if err := errors.Join(deleteStartOptions(), removeIfExists(helperLog), removeIfExists(helperOutput)); err != nil {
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
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	if err := conn.ReloadContext(ctx); err != nil {
		return fmt.Errorf("reload the configuration of systemd: %w", err)
	}
	return nil
}

// Start starts mariadb.service with options and start, and waits until the server is ready. Each
// second it calls onStatus with the server's status text. If onStatus returns an error or ctx ends,
// Start returns an error, but the server continues to start.
func (s *Service) Start(ctx context.Context, options Options, start StartOptions, onStatus func(context.Context, string) error) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	if err := writeStartOptions(options, start); err != nil {
		return err
	}
	_ = conn.ResetFailedUnitContext(ctx, unitName) // resets the start limit
	s.started, s.log = time.Now(), options.Log
	result := make(chan string, 1)
	// Start, not restart: the options must never reach a server that already runs.
	if _, err := conn.StartUnitContext(ctx, unitName, replaceJobs, result); err != nil {
		return errors.Join(fmt.Errorf("start %s: %w", unitName, err), deleteStartOptions())
	}
	// The start of a server that receives its data can outlast this call. The unit deletes the
	// options when the server is ready or has failed: until then they keep debian-start away.
	return s.awaitStart(ctx, result, onStatus)
}

// awaitStart waits for the result of the start job. Each second it calls onStatus with the server's
// status text. An error of onStatus ends the wait, but not the start.
func (s *Service) awaitStart(ctx context.Context, result <-chan string, onStatus func(context.Context, string) error) error {
	tick := time.NewTicker(startPollInterval)
	defer tick.Stop()
	status := "no status reported"
	for {
		select {
		case r := <-result:
			if r != "done" {
				return errors.Join(fmt.Errorf("mariadb.service failed to start (%s); see journalctl -u mariadb", r), deleteStartOptions())
			}
			return nil
		case <-ctx.Done():
			return fmt.Errorf("mariadb.service was not ready in time (%s): %w", status, ctx.Err())
		case <-tick.C:
			if st, err := s.State(ctx); err == nil && st.StatusText != "" {
				status = st.StatusText
			}
			if err := onStatus(ctx, status); err != nil {
				return err
			}
		}
	}
}

// Stop stops mariadb.service, any other server that uses datadir, and a helper run. It kills a
// server that does not end within grace, or earlier if the server is frozen or idle. killReason is
// the reason if it killed mariadb.service, else "".
func (s *Service) Stop(ctx context.Context, grace time.Duration) (killReason string, err error) {
	if err := errors.Join(deleteStartOptions(), s.stopHelper(ctx)); err != nil {
		return "", err
	}
	state, err := s.State(ctx)
	if err != nil {
		return "", err
	}
	if !state.IsDown() {
		if killReason, err = s.stopUnit(ctx, grace, state); err != nil {
			return killReason, err
		}
	}
	return killReason, s.stopStray(ctx, grace)
}

// stopUnit stops the processes of the unit, whose current state is state. It kills them after
// grace, or earlier if the server hangs: it is frozen, or has done no work for idleLimit.
// killReason is the reason; "" if the processes ended by themselves.
func (s *Service) stopUnit(ctx context.Context, grace time.Duration, state UnitState) (killReason string, err error) {
	// A signal instead of a stop job: the unit is ordered before pacemaker.service. So during a
	// stop of Pacemaker the job would wait for Pacemaker, which waits for this agent.
	if err := s.signalUnit(ctx, syscall.SIGTERM); err != nil {
		return "", fmt.Errorf("stop %s: %w", unitName, err)
	}
	killReason = fmt.Sprintf("it did not stop within %v", grace.Round(time.Second))
	if state.Frozen { // a frozen process does not handle SIGTERM
		grace, killReason = 0, "it was frozen, by a signal or by systemctl freeze"
	}
	hasEnded := func(ctx context.Context) (bool, error) {
		if isServerAlive(state.MainPID) {
			return false, nil // saves a query to systemd
		}
		st, err := s.State(ctx)
		return err == nil && st.IsDown(), err
	}
	var detector idleDetector
	isIdle := false
	ended, err := pollUntil(ctx, grace, func(ctx context.Context) (bool, error) {
		if now := time.Now(); detector.isDue(now) {
			did, known := readActivity(state.MainPID)
			isIdle = known && detector.update(now, did)
		}
		ok, err := hasEnded(ctx)
		isIdle = isIdle && !ok
		return ok || isIdle, err
	})
	switch {
	case err != nil:
		return "", err
	case isIdle:
		killReason = fmt.Sprintf("it did not stop, and did no work for %v", idleLimit)
	case ended:
		return "", nil
	}
	if err := s.signalUnit(ctx, syscall.SIGKILL); err != nil {
		return killReason, fmt.Errorf("kill %s: %w", unitName, err)
	}
	// systemd does not notice the end of processes in a frozen unit.
	_ = s.conn.ThawUnit(ctx, unitName) // after an error, pollUntil fails too
	ok, err := pollUntil(ctx, time.Hour, hasEnded)
	switch {
	case err != nil || ok:
		return killReason, err
	case isServerAlive(state.MainPID):
		return killReason, fmt.Errorf("the server (process %d) does not end after SIGKILL; check its disk", state.MainPID)
	}
	return killReason, errors.New("the server has ended, but systemd reports mariadb.service as active; run: systemctl status mariadb")
}

// signalUnit sends a signal to all processes of the unit. It is no error if the unit has already
// ended.
func (s *Service) signalUnit(ctx context.Context, sig syscall.Signal) error {
	err := s.conn.KillUnitWithTarget(ctx, unitName, dbus.All, int32(sig))
	if isUnitUnloaded(err) {
		return nil
	}
	return err
}

// isUnitUnloaded reports whether err means that systemd has unloaded the unit. It unloads an
// inactive unit that no other unit refers to, and a signal does not load it again (systemd.unit(5),
// CollectMode=; org.freedesktop.systemd1(5), KillUnit).
func isUnitUnloaded(err error) bool {
	answer := godbus.Error{}
	return errors.As(err, &answer) && answer.Name == "org.freedesktop.systemd1.NoSuchUnit"
}

// BlockedThreads returns the server's threads that wait for a disk; none if no server runs.
func (s *Service) BlockedThreads() BlockedThreads {
	pid, ok := readPID(s.PIDFile)
	if !ok {
		return nil
	}
	return readBlockedThreads("/proc/" + strconv.Itoa(pid) + "/task")
}

// readPID returns the process ID in a PID file; false if there is none. The process may have ended.
func readPID(file string) (int, bool) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, false
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	return pid, err == nil
}

// StrayPID returns the process ID of a server that uses datadir outside of mariadb.service; 0 if
// there is none. Call it only while mariadb.service is down, because it would also return the
// server of that unit. It returns 0 while the agent itself runs a server in helperUnit, for
// example to recover the position.
func (s *Service) StrayPID(ctx context.Context) (int, error) {
	if runs, err := s.IsHelperRunning(ctx); err != nil || runs { // the server belongs to the agent's helper unit
		return 0, err
	}
	return runWithContext(ctx, s.Datadir, func() (int, error) { return findServer(s.Datadir), nil })
}

// stopStray stops a server that uses datadir although mariadb.service is down. It kills the server
// after grace, or at once if the server is frozen.
func (s *Service) stopStray(ctx context.Context, grace time.Duration) error {
	pid, err := s.StrayPID(ctx)
	if err != nil || pid == 0 {
		return err
	}
	if isFrozen(pid) {
		grace = 0
	}
	hasEnded := func(context.Context) (bool, error) { return !isServerAlive(pid), nil }
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if err := syscall.Kill(pid, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("send %s to the server outside of mariadb.service (process %d): %w", signal, pid, err)
		}
		if ok, _ := pollUntil(ctx, grace, hasEnded); ok {
			return nil
		}
		grace = time.Hour // the deadline of ctx limits the wait
	}
	return fmt.Errorf("the server outside of mariadb.service (process %d) does not end after SIGKILL; check its disk", pid)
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

// removeIfExists deletes a file. A missing file is no error.
func removeIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("delete %s: %w", filepath.Base(path), err)
	}
	return nil
}

// LacksArbitrator reports whether garbd is installed, but the arbitrator's unit is not active. An
// unknown state counts as not active.
func (s *Service) LacksArbitrator(ctx context.Context) bool {
	if !isExecutable(arbitrator.Program) {
		return false
	}
	state, err := s.activeState(ctx, arbitrator.Unit)
	return err != nil || state != "active" // StartArbitrator returns the error
}

// StartArbitrator saves the settings and requests the start of the arbitrator, which votes for this
// node while its server is down. It does not wait for the start. mariadb.service must be down,
// because the start would stop it.
func (s *Service) StartArbitrator(ctx context.Context, settings arbitrator.Settings) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	content, err := settings.Encode()
	if err != nil {
		return err
	}
	if err := writeRunFile(arbitrator.SettingsPath, content); err != nil {
		return fmt.Errorf("write the arbitrator's settings: %w", err)
	}
	return arbitrator.Start(ctx, conn)
}
