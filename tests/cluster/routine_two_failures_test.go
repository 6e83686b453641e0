//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// failure stops the server of a node, or disconnects the node from its peers.
type failure struct {
	name string
	run  func(t *testing.T, f *fixture, node string)
}

// twoFailureCases are cases in which a second server fails while another one is in standby or
// cannot start. The third server must continue the service.
func twoFailureCases() []routineCase {
	standby := failure{"standby", func(t *testing.T, f *fixture, node string) { f.putInStandby(t, node) }}
	broken := failure{"broken", breakServer}
	killed := failure{"killed", func(t *testing.T, f *fixture, node string) { f.killServer(t, node) }}
	powerCut := failure{"power-cut", func(t *testing.T, f *fixture, node string) { f.powerOff(t, node) }}
	stopped := failure{"stopped", func(t *testing.T, f *fixture, node string) { f.run(t, node, "systemctl", "stop", "mariadb") }}
	hung := failure{"hung", func(t *testing.T, f *fixture, node string) {
		f.run(t, node, "systemctl", "kill", "--signal=STOP", "mariadb")
	}}
	var cases []routineCase
	add := func(first, second failure, onHolder bool) {
		name := first.name + "-then-" + second.name
		if !onHolder {
			name = first.name + "-then-other-" + second.name
		}
		cases = append(cases, routineCase{name: name, expected: "the third server continues the service, as if all nodes were in service",
			run: func(t *testing.T, f *fixture) { testTwoFailures(t, f, first, second, onHolder) }})
	}
	// Both first failures leave an arbitrator, so each second failure needs only one of them.
	add(standby, powerCut, true)
	add(standby, stopped, true)
	add(standby, hung, true)
	add(standby, killed, false)
	add(broken, killed, true)
	add(broken, failure{"cable-out", unplugCable}, true)
	add(broken, powerCut, false)
	return append(cases,
		routineCase{name: "standby-off-then-power-cut", expected: "the service returns when the node with the power cut has booted", run: testPowerCutWithNodeOff},
		routineCase{name: "arbitrator-after-crash", expected: "the arbitrator uses the present option files, not those of the server's start", run: testArbitratorAfterCrash},
		routineCase{
			name:     "node-in-standby",
			expected: "pcs status shows a missing vote; a running cluster deletes galera-bootstrap and galera-ignore",
			run:      func(t *testing.T, f *fixture) { testArbitratorBehindFirewall(t, f); testLateOverride(t, f) },
		},
	)
}

func unplugCable(t *testing.T, f *fixture, node string) {
	t.Helper()
	if err := f.UnplugCable(t.Context(), node); err != nil {
		t.Fatal(err)
	}
}

func plugInCable(t *testing.T, f *fixture, node string) {
	t.Helper()
	if err := f.PlugInCable(t.Context(), node); err != nil {
		t.Fatal(err)
	}
}

// addInvalidOption gives a node's server an option with which it cannot start again. A running
// server keeps running.
func (f *fixture) addInvalidOption(t *testing.T, node string) {
	t.Helper()
	f.addServerOption(t, node, "innodb_no_such_setting=1")
}

// breakServer kills a node's server, which then cannot start again, because it has an invalid
// option. It returns after the failed start.
func breakServer(t *testing.T, f *fixture, node string) {
	f.addInvalidOption(t, node)
	f.killServer(t, node)
	f.waitStatus(t, node, "a failed start of the server on "+node, func(s clusterStatus) bool {
		return !slices.Contains(s.Promoted(), node) && len(s.Reasons(node)) > 0
	})
}

// testTwoFailures causes a failure on one node, and then another one on the node with the floating
// IP, or on the third node if onHolder is false. The server of the remaining node must continue the
// service without a restart, and as fast as after the second failure alone. Then the second node must
// recover.
func testTwoFailures(t *testing.T, f *fixture, first, second failure, onHolder bool) {
	alone := f.referenceWithArbitrator(t, second, onHolder)
	node, others := f.holder(t)
	survivor := others[1]
	if !onHolder {
		node, survivor = survivor, node
	}
	first.run(t, f, others[0])
	f.waitService(t, survivor, "without "+others[0])
	f.waitArbitrator(t, survivor)
	server := f.serverPID(t, survivor)
	duration := f.measureFailure(t, second, node, survivor)
	f.compareInterruption(t, "without "+others[0], interruption{duration, alone, "single failure"})
	if now := f.serverPID(t, survivor); now != server {
		t.Errorf("the server of %s was restarted: process %s, was %s", survivor, now, server)
	}
	plugInCable(t, f, node)
	f.waitPromoted(t, survivor, survivor, node)
	f.undoChanges(t, others[0])
}

// referenceWithArbitrator returns the interruption by a single failure, for the comparison with a cluster that has an
// arbitrator. An arbitrator does not shorten its wait for a dead server (short_wait), so only an orderly stop can take
// less than evs.suspect_timeout.
func (f *fixture) referenceWithArbitrator(t *testing.T, second failure, onHolder bool) time.Duration {
	t.Helper()
	suspectTimeout, err := time.ParseDuration(f.suspectTimeout(t, "db1") + "s")
	if err != nil {
		t.Fatal(err)
	}
	alone := f.measureSingleFailure(t, second, onHolder)
	if second.name == "stopped" {
		return alone
	}
	return max(alone, suspectTimeout)
}

// waitFaultInStatus waits until Pacemaker on witness shows a fault on victim: the node is offline,
// its server is not promoted, or it has a failed action, also if the cluster has recovered already.
func (f *fixture) waitFaultInStatus(t *testing.T, witness, victim string) {
	t.Helper()
	f.waitStatus(t, witness, "the fault on "+victim+" in the status", func(s clusterStatus) bool {
		return !slices.Contains(s.Online(), victim) || !slices.Contains(s.Promoted(), victim) || len(s.Reasons(victim)) > 0
	})
}

// testPowerCutWithNodeOff shuts one node down and then cuts the power of another one. So the
// cluster loses its quorum until that node has booted again.
func testPowerCutWithNodeOff(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	f.putInStandby(t, others[0])
	if err := f.Shutdown(t.Context(), others[0]); err != nil {
		t.Fatal(err)
	}
	f.waitPowerOff(t, others[0])
	f.waitService(t, others[1], "with "+others[0]+" off")
	f.powerOff(t, holder)
	waitUntil(t, f.timeout, "the loss of quorum on "+others[1], func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, others[1])
		return s.String(), err == nil && !s.Summary.Quorum.WithQuorum
	})
	f.powerOn(t, holder)
	f.waitService(t, others[1], "after "+holder+" has booted, with "+others[0]+" still off")
}

// testArbitratorAfterCrash changes Galera's options while a server runs, as "holdfast-cluster encrypt"
// does. Then the server crashes and stays down.
func testArbitratorAfterCrash(t *testing.T, f *fixture) {
	const option = "gmcast.time_wait=PT6S"
	holder, others := f.holder(t)
	node := others[0]
	options := f.run(t, node, "sh", "-c", "my_print_defaults mariadbd | sed -n 's/^--wsrep_provider_options=//p'")
	// The agent starts no server with this bind_address.
	f.addServerOption(t, node, "bind_address=127.0.0.1\nwsrep_provider_options="+strings.TrimSpace(options)+"; "+option)
	f.killServer(t, node)
	f.waitArbitrator(t, holder)
	if command := f.run(t, node, "pgrep", "--list-full", "--exact", "garbd"); !strings.Contains(command, option) {
		t.Errorf("the arbitrator does not have %s: %s", option, command)
	}
	f.undoAllChanges(t)
}

// testArbitratorBehindFirewall blocks Galera's port on a node in standby: first before the arbitrator
// starts, and then while it is a member.
func testArbitratorBehindFirewall(t *testing.T, f *fixture) {
	const witness, node = "db1", "db3"
	waitMessage := func(want bool) {
		t.Helper()
		waitUntil(t, f.timeout, fmt.Sprintf("a missing vote in pcs status to be %v", want), func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, witness, "pcs", "status", "--full")
			return fmt.Sprint(out, err), err == nil && strings.Contains(out, "no vote in Galera: garbd cannot join") == want
		})
	}
	f.putInStandby(t, node)
	for _, command := range []string{"restart", "is-active"} {
		f.blockGaleraPort(t, node)
		f.run(t, node, "systemctl", command, "holdfast-arbitrator")
		waitMessage(true)
		f.undoChanges(t, node)
		f.waitArbitrator(t, witness)
		waitMessage(false)
	}
}
