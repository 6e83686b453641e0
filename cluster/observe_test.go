package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/verdict"
)

// changingMachine runs the commands on a later machine from a time on.
type changingMachine struct {
	*statetest.Machine
	later *statetest.Machine
	from  time.Time
}

func (m changingMachine) Run(c state.Command) state.Result {
	if time.Now().Before(m.from) {
		return m.Machine.Run(c)
	}
	return m.later.Run(c)
}

func TestSuccessorMayNeedAMoment(t *testing.T) {
	args := []string{"check", settingsOption(t)}
	synctest.Test(t, func(t *testing.T) {
		m := statetest.Healthy(t)
		m.SetSimulation("vip", "db3")
		delete(m.Nodes["db3"].Attributes, "vip-takeover")
		if got := execute(on(t.Context(), m), args...); got.status != 1 || !strings.Contains(got.stdout, "has no successor") {
			t.Errorf("without a successor: %+v", got)
		}
		late := changingMachine{m, statetest.Healthy(t), time.Now().Add(2 * time.Second)}
		if got := execute(context.WithValue(t.Context(), machineKey{}, host.Machine{Node: m.Node, Simulated: late}), args...); got.status != 0 {
			t.Errorf("with a successor after two seconds: %+v", got)
		}
	})
}

// slowMachine gets the echo of Corosync after five seconds.
type slowMachine struct{ *statetest.Machine }

func (m slowMachine) IsCorosyncSilent() bool {
	time.Sleep(5 * time.Second)
	return false
}

// TestStatusWaitsOnlyForASourceThatIsSlow runs on a simulated clock.
func TestStatusWaitsOnlyForASourceThatIsSlow(t *testing.T) {
	for _, test := range []struct {
		name, late string
		age, takes time.Duration
		status     int
	}{
		{"the service has found a silent source", "true", 0, statusPatience, 2},
		{"the service has found none", "false", 0, 5 * time.Second, 0},
		{"the verdict of the service is old", "true", time.Second, 5 * time.Second, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, begin := statetest.Healthy(t), time.Now()
			m.Files[verdict.File] = statetest.File{Text: `{"level": "critical", "late": ` + test.late + `}`, Modified: begin.Add(-test.age)}
			got := execute(context.WithValue(t.Context(), machineKey{}, host.Machine{Node: m.Node, Simulated: slowMachine{m}}), "status")
			if got.status != test.status || time.Since(begin) != test.takes {
				t.Errorf("%s: after %v: %+v", test.name, time.Since(begin), got)
			}
			time.Sleep(time.Minute) // until the read has ended
		})
	}
}
