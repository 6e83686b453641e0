package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// reexecLimit is how long systemd may be away. It leaves the bus during systemctl daemon-reexec, which apt runs in each
// upgrade of systemd and of the C library.
const reexecLimit = 30 * time.Second

// call makes a request to systemd, and repeats it if systemd has left without an answer. The lost request may have had its effect.
func (s *Service) call(ctx context.Context, request func(*dbus.Conn) error) error {
	for begin := time.Now(); ; time.Sleep(stopPollInterval) {
		conn, err := s.connect(ctx)
		if err == nil {
			err = request(conn)
		}
		if !isLost(err) || ctx.Err() != nil || time.Since(begin) > reexecLimit {
			return err
		}
	}
}

// isLost reports whether an error comes from the bus or from the connection, so that systemd has not refused anything.
func isLost(err error) bool {
	if answer, ok := errors.AsType[godbus.Error](err); ok {
		name := strings.TrimPrefix(answer.Name, "org.freedesktop.DBus.Error.")
		return slices.Contains([]string{"NoReply", "ServiceUnknown", "NameHasNoOwner", "Disconnected"}, name)
	}
	causes := []error{godbus.ErrClosed, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.ECONNREFUSED, syscall.EPIPE}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// connect returns the connection to systemd, and opens one if there is none. ctx limits only the
// opening: the clean-up after the action's deadline also needs the connection.
func (s *Service) connect(ctx context.Context) (*dbus.Conn, error) {
	s.connecting.Lock()
	defer s.connecting.Unlock()
	if s.conn != nil {
		if s.conn.Connected() {
			return s.conn, nil
		}
		s.conn.Close()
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

// unitProperty returns a property of the interface Unit.
func (s *Service) unitProperty(ctx context.Context, unit, name string) (value any, err error) {
	err = s.call(ctx, func(conn *dbus.Conn) error {
		property, err := conn.GetUnitPropertyContext(ctx, unit, name)
		if err == nil {
			value = property.Value.Value()
		}
		return err
	})
	return value, err
}

const (
	// jobDone is systemd's result of a job that has succeeded.
	jobDone = "done"
	// jobEnded stands for the result of a job whose signal is lost, because systemd was not on the bus when the job ended.
	jobEnded = "ended"
)

// awaitJob returns the result of the job of a unit. It calls poll regularly, unless that is nil; an error of poll ends the wait.
func (s *Service) awaitJob(ctx context.Context, unit string, signal <-chan string, poll func() error) (string, error) {
	tick := time.NewTicker(startPollInterval)
	defer tick.Stop()
	// The signal comes on another connection than the answers, so it gets some time.
	const patience = 5
	for polls := 0; polls < patience; {
		select {
		case result := <-signal:
			return result, nil
		case <-ctx.Done():
			return "", ctx.Err()
		case <-tick.C:
		}
		value, _ := s.unitProperty(ctx, unit, "Job") // after an error, the job may still exist
		if job, _ := value.([]any); len(job) > 0 && job[0] == uint32(0) {
			polls++
		}
		if poll != nil {
			if err := poll(); err != nil {
				return "", err
			}
		}
	}
	return jobEnded, nil
}

// isAnswer reports whether systemd has refused a request with an error of this name.
func isAnswer(err error, name string) bool {
	answer, ok := errors.AsType[godbus.Error](err)
	return ok && answer.Name == "org.freedesktop.systemd1."+name
}
