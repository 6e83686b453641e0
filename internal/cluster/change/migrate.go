package change

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/config"
	"holdfast/internal/cluster/plan"
	"holdfast/internal/cluster/state"
	"holdfast/internal/cluster/step"
	"holdfast/internal/nodestate"
)

// Migrate brings a running cluster to its settings, from one node. It changes nothing until the checks have passed.
// Then it is a request like those of --all.
func (t Task) Migrate() step.Plan {
	return step.Sequence(
		t.requireMember(), t.requireNoOtherRequest(),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			return step.If(!c.Request().IsOpen(), t.requireAllNodes(o, c), t.requireMigratable(o, c))
		}),
		t.All(),
		t.unlessDry(t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			return step.Sequence(refuse(plan.MissingLinkOption(t.Settings, o.Corosync())), refuse(plan.Pending(t.Settings, o, c)))
		})),
		t.firstBackup(),
		step.Decide(func(o *state.Observation) step.Plan {
			return step.If(plan.Unencrypted(t.Settings, o) != "", step.Sayf("next: %s", plan.Unencrypted(t.Settings, o)))
		}))
}

// AdviseMigration follows prepare, which leaves a stricter wsrep_mode to migrate.
func (t Task) AdviseMigration() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		return step.If(plan.OptionFile(t.Settings, o, plan.Plain) != plan.NewOptionFile(t.Settings, o, plan.Plain),
			step.Sayf("wsrep_mode stays as it is, because it changes on all nodes together; next, run on one node: holdfast-cluster migrate"))
	})
}

// requireMigratable ends the action if it could not finish, or could lock applications out.
func (t Task) requireMigratable(o *state.Observation, c state.Cluster) step.Plan {
	reports, reason := o.Reports(state.Configuration), c.NotRunning(t.Settings, t.Names())
	return step.Sequence(
		refuse(plan.OlderNodes(t.Settings, reports)), t.requireReadOnlyAdmin(o),
		step.Decide(t.requireSetup), t.requirePackages(), requireRoomForLogs(o),
		each(t.Names(t.Node), func(node string) step.Plan { return t.requireSameSettings(node, reports[node].Settings) }),
		step.If(reason != "", step.Failf("migrate needs all nodes in service, but %s; see holdfast-cluster status", reason)),
		t.requireReplicatedTables(),
		t.requireFenceDevices(t.Names(), t.Names()),
		t.authenticate(t.Names()))
}

// requireSameSettings compares the settings of another node, because each node applies its own.
func (t Task) requireSameSettings(node string, other map[string]string) step.Plan {
	if other == nil {
		return step.Failf("%s reports no valid %s; to see why, run holdfast-cluster check there", node, config.File)
	}
	own := t.Shared()
	own[config.WriterPortKey] = t.Value(config.WriterPortKey) // Shared omits it if it is empty
	keys := where(slices.Sorted(maps.Keys(own)), func(key string) bool { return own[key] != other[key] })
	return step.If(len(keys) > 0, step.Failf("%s and %s have different values for %s; write the same settings on every node", t.Node, node, strings.Join(keys, ", ")))
}

// migrateNode is the part of a node. Each stage can be repeated, and begins only when all nodes have finished the one
// before. The restart comes before the configuration of the cluster: the early takeover needs wsrep_notify_cmd.
func (t Task) migrateNode() step.Plan {
	return step.Sequence(
		t.withPresentMode().Prepare(), t.finishStage(1),
		step.Decide(t.writeMode), t.applyMode(), t.finishStage(2),
		step.Decide(func(o *state.Observation) step.Plan {
			t := t // a dry run has not written the option file
			t.Force = t.DryRun && plan.NeedsRestart(o.Read(state.OptionFile), t.preparedFile(o))
			return t.restart()
		}),
		t.unlessDry(t.applyMode()), // a server that was starting may have read the old file
		t.finishStage(3),
		step.If(t.Node == t.Names()[0] || t.DryRun, t.configureCluster()))
}

// withPresentMode returns a task that leaves wsrep_mode in the option file as it is; see [plan.OptionFile].
func (t Task) withPresentMode() Task {
	t.AllowNonInnoDB = false
	return t
}

// preparedFile returns the option file after the first stage.
func (t Task) preparedFile(o *state.Observation) string {
	return plan.OptionFile(t.withPresentMode().Settings, o, plan.EncryptionStep(t.Settings, o))
}

// writeMode changes wsrep_mode in the prepared option file. The file keeps its mtime, because this needs no restart.
func (t Task) writeMode(o *state.Observation) step.Plan {
	encryption := plan.EncryptionStep(t.Settings, o)
	write := step.Write{Path: state.OptionFile, Text: plan.NewOptionFile(t.Settings, o, encryption), Modified: o.Stat(state.OptionFile).Modified}
	return step.If(write.Text != t.preparedFile(o),
		step.One(step.Step{Write: &write, IsChange: true, Message: "wsrep_mode written into " + state.OptionFile}))
}

// finishStage stores in the request that this node has finished a stage, and waits for the other nodes.
func (t Task) finishStage(stage int) step.Plan {
	return t.unlessDry(retry(turnLimit, "the other nodes", t.ifAnswered(func(_ *state.Observation, c state.Cluster) step.Plan {
		stages := c.Request().Stages
		behind := where(t.Names(), func(node string) bool { return stages[node] < stage })
		return step.Sequence(
			step.If(stages[t.Node] < stage, modify(nodestate.StagePair(t.Request, t.Node, stage))),
			step.Wait(reasonIf(len(behind) > 0, "all nodes must first "+[]string{"be prepared", "have the same wsrep_mode", "use their options"}[stage-1])))
	})))
}
