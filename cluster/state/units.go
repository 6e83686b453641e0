package state

import (
	"strings"
	"time"
)

// The units that holdfast-cluster reads or changes.
const (
	MariaDB   = "mariadb.service"
	Pacemaker = "pacemaker.service"
	// Service answers the other nodes, and starts the Worker.
	Service = "holdfast-cluster.service"
	// Worker is the transient unit that runs the part of this node in a request.
	Worker = "holdfast-change.service"
)

// Unit is the state of a unit of systemd.
type Unit struct {
	State     string    // ActiveState
	FileState string    // UnitFileState
	Started   time.Time // when the last start began
}

// IsActive reports whether the unit has started.
func (u Unit) IsActive() bool { return u.State == "active" || u.State == "reloading" }

// IsDown reports whether the unit neither runs, nor starts or stops.
func (u Unit) IsDown() bool { return u.State == "inactive" || u.State == "failed" }

// IsEnabled reports whether the unit starts at boot.
func (u Unit) IsEnabled() bool { return strings.HasPrefix(u.FileState, "enabled") }

// Unit reads the state of a unit.
func (o *Observation) Unit(name string) Unit {
	p := o.showSystemd(name, "--property=ActiveState,UnitFileState,ExecMainStartTimestamp")
	return Unit{State: p["ActiveState"], FileState: p["UnitFileState"], Started: parseTimestamp(p["ExecMainStartTimestamp"])}
}

// BootTime returns when systemd was started.
func (o *Observation) BootTime() time.Time {
	return parseTimestamp(o.showSystemd("--property=UserspaceTimestamp")["UserspaceTimestamp"])
}

func (o *Observation) showSystemd(args ...string) map[string]string {
	properties := map[string]string{}
	for line := range strings.Lines(o.Output(append([]string{"systemctl", "show", "--timestamp=us+utc"}, args...)...).Stdout) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = value
	}
	return properties
}

func parseTimestamp(text string) time.Time {
	t, _ := time.Parse("Mon 2006-01-02 15:04:05 MST", text) // zero for a unit that was never started
	return t
}
