package unit

import (
	"errors"
	"fmt"
	"time"

	"github.com/godbus/dbus/v5"
)

// ErrMalformed means that a property has an unexpected type.
var ErrMalformed = errors.New("invalid message from systemd")

// Moment is a time by both clocks of the node; zero if unset.
type Moment struct {
	Real      time.Time
	Monotonic time.Duration // time since the boot, without suspension
}

// IsZero reports whether the moment is unset.
func (m Moment) IsZero() bool { return m.Monotonic == 0 && m.Real.IsZero() }

// State is the state of a systemd unit.
type State struct {
	Name     string // for example mariadb.service
	Received time.Time
	Active   string // active, activating, deactivating, inactive, failed
	Sub      string // for example running, dead
	Changed  Moment // of Active and Sub
	// The following fields are only set for services.
	MainPID uint32 // 0 while there is no process
	Result  string // success, or how it failed: signal, exit-code, timeout, ...
	Main    Process
}

// Process is the newest main process of a service, which may have ended.
type Process struct {
	PID             uint32
	Started, Exited Moment // while the process runs, Exited is zero or belongs to the previous process
	Code            int32  // how the process ended, as si_code of waitid(2): 1 exited, 2 killed, 3 dumped
	Status          int32  // the exit status, or the number of the signal
}

// Running reports whether the main process of the service exists.
func (s State) Running() bool { return s.MainPID != 0 }

// properties are the properties in a D-Bus message.
type properties map[string]dbus.Variant

// merge updates the state with the properties of a message. A property with an unexpected type is
// not copied, and is an error.
func (s *State) merge(p properties) error {
	m := merger{p: p}
	copyProperty(&m, "ActiveState", &s.Active)
	copyProperty(&m, "SubState", &s.Sub)
	m.copyMoment("StateChangeTimestamp", &s.Changed)
	copyProperty(&m, "MainPID", &s.MainPID)
	copyProperty(&m, "Result", &s.Result)
	copyProperty(&m, "ExecMainPID", &s.Main.PID)
	m.copyMoment("ExecMainStartTimestamp", &s.Main.Started)
	m.copyMoment("ExecMainExitTimestamp", &s.Main.Exited)
	copyProperty(&m, "ExecMainCode", &s.Main.Code)
	copyProperty(&m, "ExecMainStatus", &s.Main.Status)
	return m.err
}

// merger copies properties to variables, and collects errors.
type merger struct {
	p   properties
	err error
}

// copyProperty copies a property to a variable. If the message does not have the property, the
// variable keeps its value.
func copyProperty[T any](m *merger, name string, to *T) {
	v, ok := m.p[name]
	if !ok {
		return
	}
	t, ok := v.Value().(T)
	if !ok {
		m.err = errors.Join(m.err, fmt.Errorf("%w: the property %s has the unexpected type %s", ErrMalformed, name, v.Signature()))
		return
	}
	*to = t
}

// copyMoment copies the property name and its monotonic twin, which are times in microseconds.
func (m *merger) copyMoment(name string, to *Moment) {
	var wall, monotonic uint64
	copyProperty(m, name, &wall)
	copyProperty(m, name+"Monotonic", &monotonic)
	if _, ok := m.p[name]; ok {
		to.Real = time.Time{}
		if wall != 0 {
			to.Real = time.UnixMicro(int64(wall))
		}
	}
	if _, ok := m.p[name+"Monotonic"]; ok {
		to.Monotonic = time.Duration(monotonic) * time.Microsecond
	}
}
