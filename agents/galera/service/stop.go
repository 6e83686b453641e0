package service

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"holdfast/agents/internal/process"
)

// StopOptions state how long [Service.Stop] waits for the server.
type StopOptions struct {
	// Grace is the time after which Stop kills the server.
	Grace time.Duration
	// Choose is called regularly while the process runs; nil: always Wait. isKilled is true after SIGKILL, which a
	// process that waits for a disk outlasts.
	Choose func(ctx context.Context, isKilled bool) StopChoice
}

// StopChoice is what [Service.Stop] does about a server that has not ended yet.
type StopChoice int

// The choices.
const (
	Wait StopChoice = iota
	Return
	Kill
)

// Stopped is the result of [Service.Stop].
type Stopped struct {
	KillReason string // "" if the server was not killed
	PID        int    // of a server that still runs; 0: all processes have ended
}

// Stop stops mariadb.service, any other server that uses datadir, and a helper run. It kills a server that does not
// end in time, or earlier if the server is frozen or idle.
func (s *Service) Stop(ctx context.Context, o StopOptions) (Stopped, error) {
	if err := errors.Join(deleteStartOptions(), s.stopHelper(ctx)); err != nil {
		return Stopped{}, err
	}
	state, err := s.State(ctx)
	if err != nil {
		return Stopped{}, err
	}
	var result Stopped
	if !state.IsDown() {
		if result, err = s.stopUnit(ctx, o, state); err != nil || result.PID != 0 {
			return result, err
		}
	}
	return result, s.stopStray(ctx, o.Grace)
}

// stopUnit stops the processes of the unit, whose current state is state.
func (s *Service) stopUnit(ctx context.Context, o StopOptions, state UnitState) (result Stopped, err error) {
	// A signal instead of a stop job: the unit is ordered before pacemaker.service. So during a
	// stop of Pacemaker the job would wait for Pacemaker, which waits for this agent.
	if err := s.signalUnit(ctx, syscall.SIGTERM); err != nil {
		return result, fmt.Errorf("stop %s: %w", unitName, err)
	}
	killReason := fmt.Sprintf("it did not stop within %v", o.Grace.Round(time.Second))
	switch {
	case state.Frozen: // a frozen process does not handle SIGTERM
		o.Grace, killReason = 0, "it was frozen, by a signal or by systemctl freeze"
	case o.Grace == 0:
		killReason = "it could not have stopped in order"
	}
	choice := Wait
	isDone := func(ctx context.Context) (bool, error) {
		if !process.IsServerAlive(state.MainPID) {
			return s.hasUnitEnded(ctx)
		}
		if o.Choose != nil {
			choice = o.Choose(ctx, result.KillReason != "")
		}
		if choice == Return {
			result.PID = state.MainPID
		}
		return choice == Return, nil
	}
	var detector process.IdleDetector
	isIdle := false
	done, err := pollUntil(ctx, o.Grace, func(ctx context.Context) (bool, error) {
		ok, err := isDone(ctx)
		isIdle = !ok && detector.IsIdle(state.MainPID)
		return ok || isIdle || choice == Kill, err
	})
	switch {
	case choice == Kill:
		killReason = "it did not leave the cluster, and Pacemaker has to recover from another failure"
	case err != nil || done && !isIdle:
		return result, err
	case isIdle:
		killReason = fmt.Sprintf("it did not stop, and did no work for %v", process.IdleLimit)
	}
	result.KillReason = killReason
	if err := s.signalUnit(ctx, syscall.SIGKILL); err != nil {
		return result, fmt.Errorf("kill %s: %w", unitName, err)
	}
	// systemd does not notice the end of processes in a frozen unit.
	_ = s.call(ctx, func(conn *dbus.Conn) error { return conn.ThawUnit(ctx, unitName) }) // after an error, pollUntil fails too
	done, err = pollUntil(ctx, time.Hour, isDone)
	switch {
	case err != nil || done:
		return result, err
	case process.IsServerAlive(state.MainPID):
		return result, fmt.Errorf("the server (process %d) does not end after SIGKILL; check its disk", state.MainPID)
	}
	return result, errors.New("the server has ended, but systemd reports mariadb.service as active; run: systemctl status mariadb")
}

// hasUnitEnded reports whether the unit is down. Call it after the end of its server. If a drop-in makes systemd start
// the server again, it cancels this with a stop job.
func (s *Service) hasUnitEnded(ctx context.Context) (bool, error) {
	st, err := s.State(ctx)
	if err == nil && st.IsRestarting {
		err = s.requestStop(ctx, unitName, nil)
	}
	return err == nil && st.IsDown(), err
}

// AwaitStop waits for the end of a server for which Stop has returned, however long it works. It kills a server that
// does nothing, unless it waits for a disk: SIGKILL would not end it earlier, but would cost a recovery.
func (s *Service) AwaitStop(ctx context.Context, pid int) error {
	var detector process.IdleDetector
	for process.IsServerAlive(pid) {
		if detector.IsIdle(pid) && !process.WaitsForDisk(pid) {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("kill the server (process %d): %w", pid, err)
			}
		}
		time.Sleep(5 * stopPollInterval)
	}
	// The rest of the unit ends within moments. The next server may already run then.
	hasEnded := func(ctx context.Context) (bool, error) {
		st, err := s.State(ctx)
		return err == nil && !st.IsStopping(pid), err
	}
	if ended, err := pollUntil(ctx, process.IdleLimit, hasEnded); ended || err != nil {
		return err
	}
	if err := s.signalUnit(ctx, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill the rest of %s: %w", unitName, err)
	}
	_, err := pollUntil(ctx, time.Hour, hasEnded)
	return err
}

// signalUnit sends a signal to all processes of the unit. It is no error if the unit has already
// ended.
func (s *Service) signalUnit(ctx context.Context, sig syscall.Signal) error {
	err := s.kill(ctx, unitName, sig)
	if isUnitUnloaded(err) {
		return nil
	}
	return err
}

func (s *Service) kill(ctx context.Context, unit string, sig syscall.Signal) error {
	return s.call(ctx, func(conn *dbus.Conn) error { return conn.KillUnitWithTarget(ctx, unit, dbus.All, int32(sig)) })
}

func (s *Service) requestStop(ctx context.Context, unit string, result chan<- string) error {
	return s.call(ctx, func(conn *dbus.Conn) error {
		_, err := conn.StopUnitContext(ctx, unit, replaceJobs, result)
		return err
	})
}

// stopStray stops a server that uses datadir although mariadb.service is down. It kills the server
// after grace, or at once if the server is frozen.
func (s *Service) stopStray(ctx context.Context, grace time.Duration) error {
	pid, err := s.StrayPID(ctx)
	if err != nil || pid == 0 {
		return err
	}
	if process.IsFrozen(pid) {
		grace = 0
	}
	hasEnded := func(context.Context) (bool, error) { return !process.IsServerAlive(pid), nil }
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
