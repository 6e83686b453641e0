//go:build slow

package main

import (
	"testing"

	"holdfast/agents/internal/lease"
	"holdfast/internal/rules/movesignal"
	"holdfast/ocf"
)

func (c drainCluster) signal(t *testing.T) movesignal.Signal {
	t.Helper()
	return movesignal.Signal(c.query(t, "SELECT @@global."+movesignal.Variable))
}

// repairSignal does what holdfast-takeover.service does each second.
func (c drainCluster) repairSignal(t *testing.T, last movesignal.Signal) {
	t.Helper()
	conn, err := c.nodes[0].admission().Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.SignalServing(last); err != nil {
		t.Fatal(err)
	}
}

// TestSignal: the server gets a new signal only when all sessions of the old one have ended.
func TestSignal(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	db1, last := c.nodes[0], c.signal(t)
	check := func(when string, isNew bool) {
		t.Helper()
		now := c.signal(t)
		if !now.IsServing() || (now != last) != isNew {
			t.Fatalf("%s, the signal is %q; before, it was %q", when, now, last)
		}
		last = now
	}
	client := c.open(t, c.address)
	db1.run(t, ocf.Success, "start", c.params...)
	c.repairSignal(t, "")
	check("after a second start, and a restart of the service", false)

	c.query(t, movesignal.Leaving.Statement())
	c.repairSignal(t, last)
	check("after a stop that was killed", false)
	if err := client.exec("DO 1"); err != nil {
		t.Errorf("the repair has ended a session: %v", err)
	}

	db1.run(t, ocf.Success, lease.ReleaseAction, c.params...)
	c.waitSessions(t, 0, "TRUE")
	check("after a release", true)
	db1.run(t, ocf.Success, lease.RestoreAction, c.params...)
	check("after its restoration", false)
	db1.run(t, ocf.Success, "stop", append(c.params, "drain_timeout=0")...)
	check("after a stop without a drain", true)

	for _, repair := range []func(){func() { c.repairSignal(t, last) }, func() { db1.run(t, ocf.Success, "start", c.params...) }} {
		c.query(t, movesignal.Signal("").Statement())
		repair()
		check("after a restart of the server", true)
	}
}
