package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/host"
	"holdfast/internal/cluster/state"
	"holdfast/internal/cluster/state/statetest"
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
	for _, args := range [][]string{{"status"}, {"check", settingsOption(t)}} {
		synctest.Test(t, func(t *testing.T) {
			m := statetest.Healthy(t)
			m.SetSimulation("vip", "db3")
			delete(m.Nodes["db3"].Attributes, "vip-takeover")
			if got := execute(on(t.Context(), m), args...); got.status != 1 || !strings.Contains(got.stdout, "has no successor") {
				t.Errorf("%s without a successor: %+v", args[0], got)
			}
			late := changingMachine{m, statetest.Healthy(t), time.Now().Add(2 * time.Second)}
			if got := execute(context.WithValue(t.Context(), machineKey{}, host.Machine{Node: m.Node, Simulated: late}), args...); got.status != 0 {
				t.Errorf("%s with a successor after two seconds: %+v", args[0], got)
			}
		})
	}
}
