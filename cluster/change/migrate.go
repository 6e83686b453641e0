package change

import (
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
)

// Migrate brings the edits of this node to the others, and a running cluster to its settings. It changes nothing until the checks
// have passed on all nodes. If the running servers can set all edited options, that is all. Otherwise it is a request like those
// of --all.
func (t Task) Migrate() step.Plan {
	return step.Sequence(t.requireMember(), t.requireNoOtherRequest(), t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		p, err := plan.NewProposal(o, t.readSettings(o), t.Force)
		if err != nil {
			return step.One(step.Step{Err: err})
		}
		t := t
		t.Force = false // a request would store it
		if c.Request().IsOpen() && !p.HasSettings() && !p.HasOptions() {
			return t.migrateAll()
		}
		var all judgements
		var isConfigured bool
		state.Together(func() { all = t.judge(o, p) }, func() { isConfigured = !plan.HasClusterDifferences(t.Settings, o, c) })
		return step.Sequence(t.requireAllNodes(o, c), t.requireSetup(o), t.requireConsent(all), t.applyProposal(c, p, all, isConfigured))
	}))
}

// applyProposal follows the consent of all nodes. isConfigured: Pacemaker and Corosync match the settings.
func (t Task) applyProposal(c state.Cluster, p state.Proposal, all judgements, isConfigured bool) step.Plan {
	return step.Decide(func(*state.Observation) step.Plan {
		isEdited := p.HasSettings() || p.HasOptions() || all.any(func(j *state.Judgement) bool { return len(j.Files)+len(j.Live) > 0 })
		distribute := step.If(isEdited, t.distribute(c, p, all))
		t.undoEdit, t.hasLiveOptions = step.If(isEdited, t.undo(p, t.Names())), t.DryRun && len(all[t.Node].Live) > 0
		checks := t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			return step.If(!c.Request().IsOpen(), t.requireMigratable(o, c))
		})
		isPending := !isConfigured || c.Request().IsOpen() || all.any(func(j *state.Judgement) bool { return j.IsPending })
		if isPending || p.HasSettings() || !all.any(func(j *state.Judgement) bool { return len(j.Live) > 0 }) {
			return step.Sequence(assuming(p, checks), distribute, t.migrateAll())
		}
		return step.Sequence(t.requireService(c), distribute, step.Decide(func(o *state.Observation) step.Plan {
			needsRestart := func(node string) bool { r := o.Reports(state.Receipts)[node].Receipt; return r == nil || r.IsPending }
			if !t.DryRun && slices.ContainsFunc(t.Names(), needsRestart) {
				return step.Sequence(step.Sayf("a server accepts such a value only at its start"), checks, t.migrateAll())
			}
			return step.Summarize("all servers have the options of " + config.ServerFile + ", without a restart")
		}))
	})
}

// assuming runs a plan while the other nodes answer as if they had stored a proposal.
func assuming(p state.Proposal, checks step.Plan) step.Plan {
	if !p.HasSettings() {
		return checks
	}
	return func(o *state.Observation) (*step.Step, step.Plan) {
		s, rest := checks.Next(o.WithProposal(p))
		if s == nil {
			return nil, nil
		}
		return s, assuming(p, rest)
	}
}

// migrateAll lets every node do its part, and ends the command.
func (t Task) migrateAll() step.Plan {
	return step.Sequence(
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
	reports := o.Reports(state.Configuration)
	return step.Sequence(
		refuse(plan.OlderNodes(t.Settings, reports)), t.requireReadOnlyAdmin(o),
		t.requirePackages(), requireRoomForLogs(o),
		each(t.Names(t.Node), func(node string) step.Plan { return t.requireSameSettings(node, reports[node].Settings) }),
		t.requireService(c),
		t.requireReplicatedTables(),
		t.requireFenceDevices(t.Names(), t.Names()),
		t.authenticate(t.Names()))
}

func (t Task) requireService(c state.Cluster) step.Plan {
	reason := c.NotRunning(t.Settings, t.Names())
	return step.If(reason != "", step.Failf("migrate needs all nodes in service, but %s; see holdfast-cluster status", reason))
}

// requireSameSettings compares the settings of another node, because each node applies its own.
func (t Task) requireSameSettings(node string, other map[string]string) step.Plan {
	if other == nil {
		return step.Failf("%s reports no valid %s; to see why, run holdfast-cluster check there", node, config.File)
	}
	own := t.Shared()
	own[config.WriterPortKey] = t.Value(config.WriterPortKey) // Shared omits it if it is empty
	keys := where(slices.Sorted(maps.Keys(own)), func(key string) bool { return own[key] != other[key] })
	return step.If(len(keys) > 0, step.Failf("%s and %s have different values for %s; run migrate on the node whose file is right, "+
		"with --force if it has no new edit", t.Node, node, strings.Join(keys, ", ")))
}

// migrateNode is the part of a node. Each stage can be repeated, and begins only when all nodes have finished the one
// before. The restart comes before the configuration of the cluster: the early takeover needs wsrep_notify_cmd.
// wsrep_mode changes on all nodes together, and only when no node can return to its old files any more.
func (t Task) migrateNode() step.Plan {
	t.hasTrial = true
	return step.Sequence(
		t.withPresentMode().Prepare(), t.finishStage(1),
		t.restartOnTrial(), t.unlessDry(t.applyIDs()), t.finishStage(2),
		step.Decide(t.writeMode), t.applyMode(), t.finishStage(3),
		t.awaitReady(t.promoteLimit(), []string{t.Node}),
		t.unlessDry(t.applyMode()), // a server that was starting may have read the old file
		t.finishStage(4),
		step.If(t.Node == t.Names()[0] || t.DryRun, t.configureCluster()))
}

// withPresentMode returns a task that leaves wsrep_mode in the option file as it is; see [plan.OptionFile].
func (t Task) withPresentMode() Task {
	t.AllowNonInnoDB = false
	return t
}

// preparedFile returns the option file before wsrep_mode changes.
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
	goals := []string{"be prepared", "use their options", "have the same wsrep_mode", "serve"}
	return t.unlessDry(retry(turnLimit, "the other nodes", t.ifAnswered(func(_ *state.Observation, c state.Cluster) step.Plan {
		stages := c.Request().Stages
		behind := where(t.Names(), func(node string) bool { return stages[node] < stage })
		return step.Sequence(
			step.If(stages[t.Node] < stage, modify(nodestate.StagePair(t.Request, t.Node, stage))),
			step.Wait(reasonIf(len(behind) > 0, "all nodes must first "+goals[stage-1])))
	})))
}
