// Package change has the actions of holdfast-cluster that change a node or the cluster, each as a [step.Plan]. It does
// no I/O. Each action can be repeated at any time, and continues where an earlier run was interrupted.
//
// Nodes of different releases take turns. So the names and values in the CIB, and the rule about the mtime of the option
// file, must stay as they are.
package change

import (
	"errors"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/system/pacemaker"
)

// Task is one run of an action on one node.
type Task struct {
	config.Settings
	Options
	Node    string
	Action  string // as it is typed, such as "upgrade" or "add db4"
	Request string // the ID of the request for which the action runs; "" if an operator has started it
	Work    string // a private directory, which is deleted afterwards

	SettingsFile string // the path; "" is [config.File]

	addsNoDefaults bool      // see [plan.WithoutNewDefaults]
	hasTrial       bool      // Prepare leaves an option file that needs a restart to [Task.restartOnTrial]
	undoEdit       step.Plan // follows a request that a node has rolled back
	hasLiveOptions bool      // a dry run has shown how the running server gets the shared options
}

// Options are the options of the command line.
type Options struct {
	DryRun, AllowReadOnly, Force, Reboot, Confirmed, HasOtherBackup bool
}

// The limits of waits. None of them ends while a server stops or joins, which takes hours with a large database.
const (
	turnLimit  = 4 * time.Hour
	readyLimit = 15 * time.Minute // until all resources run
	stopLimit  = 5 * time.Minute  // until a server begins its shutdown
	joinLimit  = 2 * time.Minute  // until a node has joined Pacemaker's cluster, or Pacemaker answers again
)

func (t Task) promoteLimit() time.Duration { return time.Duration(t.PromoteTimeout) * time.Second }

// unlessDry omits plans from a dry run, because they depend on the changes before them.
func (t Task) unlessDry(plans ...step.Plan) step.Plan { return step.If(!t.DryRun, plans...) }

// refuse ends the action with a message, unless it is "".
func refuse(message string) step.Plan { return step.If(message != "", step.Failf("%s", message)) }

// retry repeats an attempt while it waits. what completes "waited for".
func retry(limit time.Duration, what string, attempt step.Plan) step.Plan {
	return step.Retry(attempt, limit, stopsOrJoins, func(reason string) step.Plan {
		return step.Failf("waited %d s for %s; last state: %s. See pcs status and journalctl -u pacemaker", int(limit.Seconds()), what, reason)
	})
}

// stopsOrJoins also reads the state of the unit, because Pacemaker may be stopped on this node.
func stopsOrJoins(o *state.Observation) bool {
	c, _ := o.Cluster() // without an answer, it has no nodes
	return slices.ContainsFunc(c.NodeNames(), func(node string) bool { return c.IsShuttingDown(node) || c.IsJoining(node) }) ||
		o.Unit(state.MariaDB).State == "deactivating"
}

// chooser returns a plan for a state of the cluster.
type chooser func(*state.Observation, state.Cluster) step.Plan

// ifAnswered waits unless Pacemaker answers, so that no decision takes a failed query for a value that is not set. A
// dry run goes on with an empty cluster.
func (t Task) ifAnswered(choose chooser) step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		c, err := o.Cluster()
		if err != nil && !t.DryRun {
			return step.Wait(err.Error())
		}
		return choose(o, c)
	})
}

// decide chooses a plan as soon as Pacemaker answers.
func (t Task) decide(choose chooser) step.Plan {
	return step.Sequence(
		retry(joinLimit, "an answer of Pacemaker", t.ifAnswered(func(*state.Observation, state.Cluster) step.Plan { return nil })),
		// The wait has ended without a step, so this is the same observation.
		t.ifAnswered(choose))
}

// await waits until missing returns "".
func (t Task) await(limit time.Duration, what string, missing func(*state.Observation, state.Cluster) string) step.Plan {
	return t.unlessDry(retry(limit, what, t.ifAnswered(func(o *state.Observation, c state.Cluster) step.Plan { return step.Wait(missing(o, c)) })))
}

// reasonIf returns the reason if the condition is true, or "".
func reasonIf(condition bool, reason string) string {
	if condition {
		return reason
	}
	return ""
}

// awaitReady waits until all resources run on the nodes, and Pacemaker has nothing left to do.
func (t Task) awaitReady(limit time.Duration, nodes []string) step.Plan {
	return t.await(limit, "all resources to run", func(o *state.Observation, c state.Cluster) string {
		if reason := c.NotRunning(t.Settings, nodes); reason != "" {
			return reason
		}
		if !o.Output(pacemaker.AwaitIdle()...).OK() {
			return "Pacemaker has not finished its actions"
		}
		// These actions may have changed the state.
		later, err := (&state.Observation{Source: o.Source}).Cluster()
		if err != nil {
			return err.Error()
		}
		return later.NotRunning(t.Settings, nodes)
	})
}

func (t Task) awaitJoined() step.Plan {
	return t.await(joinLimit, t.Node+" to join the cluster", func(_ *state.Observation, c state.Cluster) string {
		return reasonIf(!c.Node(t.Node).Online, t.Node+" is offline")
	})
}

// awaitStopped waits for the end of the server's process, which can outlast Pacemaker's stop. It also reads the
// attribute, because the unit fails after its own timeout, and leaves the process.
func (t Task) awaitStopped() step.Plan {
	return t.unlessDry(retry(stopLimit, "the server of "+t.Node+" to stop", step.Decide(func(o *state.Observation) step.Plan {
		if unit := o.Unit(state.MariaDB); !unit.IsDown() {
			return step.Wait("mariadb.service is " + unit.State)
		}
		c, err := o.Cluster()
		if errors.Is(err, state.ErrNoAnswer) && o.Unit(state.Pacemaker).IsActive() {
			return step.Wait(err.Error())
		}
		return step.Wait(reasonIf(c.IsShuttingDown(t.Node), "the server of "+t.Node+" is shutting down"))
	})))
}

// requireMember ends the action unless this machine is a running node of the cluster.
func (t Task) requireMember() step.Plan {
	return t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
		if !t.HasNode(t.Node) {
			return step.Failf("this machine, %s, is not in NODES; run the command on a node of NODES", t.Node)
		}
		return step.If(!o.Unit(state.Pacemaker).IsActive(), step.Failf("Pacemaker does not run on %s; first start it with: pcs cluster start", t.Node))
	}))
}

func setAttribute(node, name, value string) step.Plan {
	return step.Quiet(pacemaker.SetAttribute(node, name, value)...)
}

// deleteAttributes deletes those of the attributes that a node has.
func deleteAttributes(c state.CIB, node string, names ...string) step.Plan {
	var plans []step.Plan
	for _, name := range names {
		plans = append(plans, step.If(c.Permanent(node, name) != "", step.Quiet(pacemaker.DeleteAttribute(node, name)...)))
	}
	return step.Sequence(plans...)
}

func each(items []string, plan func(string) step.Plan) step.Plan {
	var plans []step.Plan
	for _, item := range items {
		plans = append(plans, plan(item))
	}
	return step.Sequence(plans...)
}

// where returns the items for which a condition is true.
func where(items []string, condition func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return !condition(item) })
}

func list(items []string) string { return strings.Join(items, " ") }
