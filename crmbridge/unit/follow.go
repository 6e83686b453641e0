package unit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	systemd        = "org.freedesktop.systemd1"
	manager        = "org.freedesktop.systemd1.Manager"
	managerPath    = "/org/freedesktop/systemd1"
	propertiesName = "org.freedesktop.DBus.Properties"
	busName        = "org.freedesktop.DBus"
)

// ErrDisconnected means that the connection to D-Bus or systemd was lost. Connect again, and read
// the current state.
var ErrDisconnected = errors.New("lost the connection to systemd")

// Connect connects to the system bus. Signals arrive in the order of sending, which godbus does not
// guarantee by default. The connection ends with ctx; the caller must close it in any case.
func Connect(ctx context.Context) (*dbus.Conn, error) {
	c, err := dbus.ConnectSystemBus(dbus.WithContext(ctx), dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
	if err != nil {
		return nil, fmt.Errorf("connect to the system's D-Bus: %w", err)
	}
	return c, nil
}

// readTimeout is the timeout of ReadState.
const readTimeout = 30 * time.Second

// ReadState returns the current state of a unit, on a connection of its own.
func ReadState(ctx context.Context, name string) (State, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	conn, err := Connect(ctx)
	if err != nil {
		return State{}, err
	}
	defer conn.Close()
	f, err := Follow(ctx, conn, name)
	if err != nil {
		return State{}, err
	}
	return f.Next(ctx)
}

// Follower receives the state of systemd units. It must only be used by one goroutine.
type Follower struct {
	conn    *dbus.Conn
	signals chan *dbus.Signal
	units   map[dbus.ObjectPath]*followedUnit
	ready   []State // states that Next has not returned yet
}

// followedUnit is the last known state of a unit. answered is the position of the last answer about
// it among the messages of the connection; older signals are ignored.
type followedUnit struct {
	state    State
	answered dbus.Sequence
}

// Follow subscribes to the state of units, on a connection of Connect. Units that do not run or do
// not exist are allowed. Next first returns the current state of each unit.
func Follow(ctx context.Context, conn *dbus.Conn, names ...string) (*Follower, error) {
	f := &Follower{conn: conn, signals: make(chan *dbus.Signal, 64), units: map[dbus.ObjectPath]*followedUnit{}}
	conn.Signal(f.signals)
	if err := f.subscribe(ctx, names); err != nil {
		conn.RemoveSignal(f.signals)
		return nil, fmt.Errorf("receive the states of systemd units: %w", err)
	}
	return f, nil
}

// subscribe subscribes to signals about the units, and reads their current states, which Next
// returns first.
func (f *Follower) subscribe(ctx context.Context, names []string) error {
	err := f.conn.AddMatchSignalContext(ctx, dbus.WithMatchSender(busName), dbus.WithMatchInterface(busName),
		dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, systemd))
	if err != nil {
		return fmt.Errorf("watch for a restart of systemd: %w", err)
	}
	top := f.conn.Object(systemd, managerPath)
	if err := top.CallWithContext(ctx, manager+".Subscribe", 0).Err; err != nil {
		return fmt.Errorf("subscribe: %w", err)
	}
	for _, name := range names {
		var path dbus.ObjectPath
		if err := top.CallWithContext(ctx, manager+".LoadUnit", 0, name).Store(&path); err != nil {
			return fmt.Errorf("load %s: %w", name, err)
		}
		f.units[path] = &followedUnit{state: State{Name: name}}
		err := f.conn.AddMatchSignalContext(ctx, dbus.WithMatchSender(systemd), dbus.WithMatchObjectPath(path),
			dbus.WithMatchInterface(propertiesName), dbus.WithMatchMember("PropertiesChanged"))
		if err != nil {
			return fmt.Errorf("subscribe to changes of the unit %s: %w", name, err)
		}
		if err := f.readState(ctx, path); err != nil {
			return err
		}
		f.ready = append(f.ready, f.units[path].state)
	}
	return nil
}

// readState reads all properties of a unit from systemd, and stores them. It does not queue the
// state for Next.
func (f *Follower) readState(ctx context.Context, path dbus.ObjectPath) error {
	u := f.units[path]
	call := f.conn.Object(systemd, path).CallWithContext(ctx, propertiesName+".GetAll", 0, "")
	var all properties
	if err := call.Store(&all); err != nil {
		return fmt.Errorf("read the state of %s: %w", u.state.Name, err)
	}
	u.answered, u.state.Received = call.ResponseSequence, time.Now()
	return u.state.merge(all)
}

// Next waits for the next state of a unit. It returns the cause of ctx when ctx ends, or
// ErrDisconnected if the connection is lost. The end of a process can be two changes, because
// systemd reports the process and the unit separately.
func (f *Follower) Next(ctx context.Context) (State, error) {
	for len(f.ready) == 0 {
		select {
		case s, ok := <-f.signals:
			if !ok {
				return State{}, fmt.Errorf("%w: the connection to D-Bus ended", ErrDisconnected)
			}
			if err := f.handleSignal(ctx, s, time.Now()); err != nil {
				return State{}, err
			}
		case <-ctx.Done():
			return State{}, context.Cause(ctx)
		}
	}
	s := f.ready[0]
	f.ready = f.ready[1:]
	return s, nil
}

// handleSignal updates the state of a unit from a signal, and queues the state for Next if it
// changed. It returns ErrDisconnected if systemd left the bus.
func (f *Follower) handleSignal(ctx context.Context, s *dbus.Signal, received time.Time) error {
	if s.Name == busName+".NameOwnerChanged" {
		return fmt.Errorf("%w: systemd disconnected from D-Bus", ErrDisconnected)
	}
	u, ok := f.units[s.Path]
	if !ok || s.Name != propertiesName+".PropertiesChanged" || s.Sequence < u.answered {
		return nil
	}
	var of string
	var changed properties
	var invalidated []string
	if err := dbus.Store(s.Body, &of, &changed, &invalidated); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	before := u.state
	if slices.ContainsFunc(invalidated, isStateProperty) {
		if err := f.readState(ctx, s.Path); err != nil {
			return err
		}
	} else if err := u.state.merge(changed); err != nil {
		return err
	}
	u.state.Received = before.Received
	if u.state != before {
		u.state.Received = received
		f.ready = append(f.ready, u.state)
	}
	return nil
}

// isStateProperty reports whether State contains the property with this name.
func isStateProperty(name string) bool {
	switch name {
	case "ActiveState", "SubState", "StateChangeTimestamp", "StateChangeTimestampMonotonic", "MainPID", "Result", "ExecMainPID",
		"ExecMainStartTimestamp", "ExecMainStartTimestampMonotonic", "ExecMainExitTimestamp", "ExecMainExitTimestampMonotonic",
		"ExecMainCode", "ExecMainStatus":
		return true
	}
	return false
}
