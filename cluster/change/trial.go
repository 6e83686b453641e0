package change

import (
	"maps"
	"slices"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Option files that need a restart are written only while their node has the turn. So the other servers keep files with which
// they have started, whenever one of them crashes, and the node with the floating IP is the last.

// restartOnTrial restarts the server if it needs new option files, or has not read its present ones. If it does not start with
// new files, the old ones return, and the action fails.
func (t Task) restartOnTrial() step.Plan {
	t.Action, t.Force = "restart", false
	t = t.withPresentMode()
	isNeeded := func(o *state.Observation, _ state.Cluster) bool {
		return t.needsNewFiles(o) || o.ChangedOptionFile() != ""
	}
	return step.Sequence(
		t.watchTrial(t.roll(isNeeded, t.decide(t.beginTrial))),
		t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
			return step.If(o.Exists(state.TrialFile), step.Quiet("rm", "-f", state.TrialFile))
		}), step.Sayf("the server of %s has read its option files", t.Node)))
}

// readServerFile returns the options in server.cnf. If the file has become invalid since the check of migrate, it returns the
// options that the server has now.
func readServerFile(o *state.Observation) config.ServerOptions {
	all, err := config.ParseServerFile(o.Read(config.ServerFile))
	if err != nil {
		return o.SharedOptions()
	}
	return all
}

func (t Task) needsNewFiles(o *state.Observation) bool {
	return plan.NeedsRestart(o.Read(state.OptionFile), t.preparedFile(o)) ||
		!t.hasLiveOptions && len(readServerFile(o).Changed(o.SharedOptions())) > 0
}

// beginTrial saves the old files, and writes the new ones. The server is stopped.
func (t Task) beginTrial(o *state.Observation, c state.Cluster) step.Plan {
	trial := state.Trial{Request: t.Request, Since: o.Now(), OldFailure: c.LastFailure(state.Galera, t.Node), OldFiles: map[string]string{
		state.OptionFile: o.Read(state.OptionFile), state.SharedOptionFile: o.Read(state.SharedOptionFile),
	}}
	return step.If(t.needsNewFiles(o),
		step.If(!t.DryRun && o.Trial().Request != t.Request, writePrivate(o, state.TrialFile, trial)),
		writeShared(o, readServerFile(o), time.Time{}),
		// The own file depends on the other ones.
		step.Decide(func(o *state.Observation) step.Plan {
			return t.writeOptionFile(plan.EncryptionStep(t.Settings, o), false)
		}))
}

// watchTrial runs a plan until the server has failed to start in the trial of this request.
func (t Task) watchTrial(p step.Plan) step.Plan {
	return func(o *state.Observation) (*step.Step, step.Plan) {
		if trial := o.Trial(); t.Request != "" && trial.Request == t.Request {
			if c, err := o.Cluster(); err == nil && trial.Failure == "" && c.Turn().Node == t.Node && !c.IsInStandby(t.Node) {
				trial.Failure = plan.WithoutSecrets(o.StartFailure(trial, c), o.SharedOptions())
			}
			if trial.Failure != "" {
				return step.Sequence(writePrivate(o, state.TrialFile, trial), t.rollBack(trial)).Next(o)
			}
		}
		s, rest := p.Next(o)
		if s == nil {
			return nil, nil
		}
		return s, t.watchTrial(rest)
	}
}

// rollBack lets the server start with its old files. The turn stays until the request has ended, so that no other node tries the
// new ones.
func (t Task) rollBack(trial state.Trial) step.Plan {
	restore := step.Decide(func(o *state.Observation) step.Plan {
		return each(slices.Sorted(maps.Keys(trial.OldFiles)), func(path string) step.Plan {
			write := step.Write{Path: path, Text: trial.OldFiles[path]}
			if path == state.SharedOptionFile {
				write = sharedWrite(write.Text)
			}
			switch {
			case o.Read(path) == write.Text:
				return nil
			case write.Text == "":
				return step.Change(path+" deleted again", "rm", "-f", path)
			}
			return step.One(step.Step{Write: &write, IsChange: true, Message: "the old " + path + " is back"})
		})
	})
	// After three failures, or one in a start, Pacemaker would wait for two minutes. The agent may be in another attempt with the
	// new files, so the failures are deleted again at the end.
	forgetFailures := t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
		return step.If(c.LastFailure(state.Galera, t.Node) != "",
			step.Try(pacemaker.CleanUp(state.Galera, t.Node)...))
	})
	ready := t.awaitReady(t.promoteLimit(), []string{t.Node})
	return step.Sequence(
		step.Sayf("the server does not start with the new option files: %s", trial.Failure),
		restore, forgetFailures, ready, forgetFailures, ready,
		step.Decide(func(o *state.Observation) step.Plan {
			trial.IsUndone = true
			return writePrivate(o, state.TrialFile, trial)
		}),
		step.Failf("the server did not start with the new options, and runs with its old ones again: %s", trial.Failure))
}

// closeUndone ends a request after a node has returned to its old files. The other nodes do not begin while that node has the
// turn, or has failed.
func closeUndone(c state.Cluster, node string) step.Plan {
	return step.If(c.Request().Nodes[node] == nodestate.Failed, step.If(c.Turn().Node == node, endTurn(node)), closeRequest(c.CIB))
}
