package change

import (
	"cmp"
	"path"
	"slices"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/system/pacemaker"
)

// A secret of a fence device reaches another node only in a sealed proposal (distribute.go). Each node copies the secrets from
// its own settings into files, which the CIB names. The files that Pacemaker uses change only after every node has proven that
// its secrets work, so a wrong settings file cannot break the fencing.

// StoreCommand is the hidden command that sends [state.FenceStore] to the other nodes.
const StoreCommand = "store-fence-secrets"

// WriteFenceSecrets writes the secrets of the fence devices of some nodes into their files on this node.
func (t Task) WriteFenceSecrets(targets []string) step.Plan {
	return each(where(targets, t.HasNode), func(node string) step.Plan {
		return step.If(t.HasFencing(), step.Decide(func(o *state.Observation) step.Plan {
			d, id := state.NewDevice(t.Settings, node), state.FenceDevice(node)
			var writes []step.Plan
			for _, f := range d.Files {
				if o.Read(f.Name) != f.Value {
					writes = append(writes, step.One(step.Step{Write: &step.Write{Path: f.Name, Text: f.Value, IsPrivate: true}, IsChange: true}))
				}
			}
			if len(writes) == 0 {
				return nil
			}
			isReplaced := o.Exists(d.Files[0].Name) && o.Unit(state.Pacemaker).IsActive()
			return step.Sequence(
				step.Quiet("install", "--directory", "--mode=0700", path.Dir(d.Files[0].Name)), step.Sequence(writes...),
				step.If(d.HasCachedSecret && isReplaced && o.SavedCIB().Has(id),
					step.Quiet(pacemaker.SetMetaAttribute(id, "holdfast-secrets", t.Node+"-"+timestamp(o))...)))
		}))
	})
}

// prepareFenceSecrets writes the files that Pacemaker cannot be using yet.
func (t Task) prepareFenceSecrets(o *state.Observation) step.Plan {
	return t.WriteFenceSecrets(where(t.Names(), func(node string) bool {
		files := state.NewDevice(t.Settings, node).Files
		return len(files) > 0 && (!o.Corosync().IsCluster() || !o.Exists(files[0].Name))
	}))
}

// withSecrets returns those of the nodes whose fence devices have secrets.
func (t Task) withSecrets(nodes []string) []string {
	return where(nodes, func(node string) bool { return t.HasFencing() && len(state.NewDevice(t.Settings, node).Files) > 0 })
}

// unstored returns those of the targets whose secrets are not in the files of every tester.
func (t Task) unstored(o *state.Observation, testers, targets []string) []string {
	return where(t.withSecrets(targets), func(target string) bool {
		return slices.ContainsFunc(testers, func(node string) bool {
			r := o.FenceReports(t.Settings, state.Fencing)[node]
			return r != nil && slices.Contains(r.Unstored, target)
		})
	})
}

// requireFenceTargets ends the action if Pacemaker would fence a wrong node.
func (t Task) requireFenceTargets(o *state.Observation) step.Plan {
	return each(plan.WrongFenceOptions(t.Settings, o), func(message string) step.Plan { return step.One(step.Step{Err: config.Errorf("%s", message)}) })
}

// requireFenceDevices ends the action unless the testers can use the fence devices of the targets as the settings
// describe them. It tests only the devices that would change, in a new cluster only those with secrets, and changes nothing.
func (t Task) requireFenceDevices(testers, targets []string) step.Plan {
	return step.Sequence(
		step.Decide(t.requireFenceTargets),
		step.If(t.HasFencing(), t.unlessDry(t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			candidates := targets
			if !c.Has(state.Galera) { // no device works yet, and the check after the setup tests them
				candidates = t.withSecrets(targets)
			}
			changed := where(candidates, func(node string) bool {
				return !plan.HasFenceDevice(t.Settings, c.CIB, node, state.NewDevice(t.Settings, node).Parameters) || len(t.unstored(o, testers, []string{node})) > 0
			})
			return step.If(len(changed) > 0, t.awaitFenceReports(testers), each(testers, func(node string) step.Plan { return t.proveFenceDevices(node, changed) }))
		}))))
}

func (t Task) awaitFenceReports(nodes []string) step.Plan {
	return t.await(joinLimit, "every node to report its fence options", func(o *state.Observation, c state.Cluster) string {
		for _, node := range nodes {
			if _, hasAnswered := o.FenceReports(t.Settings, state.Fencing)[node]; !hasAnswered {
				return cmp.Or(reasonIf(!c.Node(node).Online, node+" is not online"), state.Service+" does not answer on "+node+"; start it there")
			}
		}
		return ""
	})
}

// proveFenceDevices tests one device at a time, because a power strip may accept only one session. A node never runs its
// own device, and often cannot reach it.
func (t Task) proveFenceDevices(tester string, targets []string) step.Plan {
	const unchanged = "; the fence devices of the cluster were not changed"
	return each(targets, func(target string) step.Plan {
		return step.Decide(func(o *state.Observation) step.Plan {
			reports := o.FenceReports(t.Settings, state.Fencing)
			switch r := reports[tester]; {
			case r == nil:
				return step.Failf("%s does not answer on %s; start it there, and repeat this command%s", state.Service, tester, unchanged)
			case r.Devices[target] != reports[t.Node].Devices[target]:
				return step.Failf("%s on %s is missing, not valid, or has other fence options for %s than %s; write the same settings on every node, and repeat this command%s", config.File, tester, target, t.Node, unchanged)
			case tester == target:
				return nil
			}
			answers := o.FenceReports(t.Settings, state.FenceTest(tester, target))
			_, hasAnswered := answers[target]
			node, _ := t.Settings.Node(target)
			switch r := cmp.Or(answers[tester], new(state.FenceReport)); {
			case r.IsOff && (hasAnswered || o.HasPcsd(node.Address())):
				return step.Failf("%s%s", state.WrongMachine(target), unchanged)
			case !r.IsUsable:
				return step.Failf("%s could not fence %s with the options in its %s: %s%s", tester, target, config.File, cmp.Or(r.Failure, "the node did not answer; repeat this command"), unchanged)
			}
			return step.Sayf("%s can use the fence device of %s", tester, target)
		})
	})
}

// storeFenceSecrets must run before the CIB gets the fence devices of the targets. It proves that the testers can use
// them, and lets every node write their files.
func (t Task) storeFenceSecrets(testers, targets []string) step.Plan {
	others := where(testers, func(node string) bool { return node != t.Node })
	return step.Sequence(t.requireFenceDevices(testers, targets), step.If(len(t.withSecrets(targets)) > 0,
		t.WriteFenceSecrets(targets),
		step.Decide(func(o *state.Observation) step.Plan {
			unstored := t.unstored(o, others, targets)
			return step.If(len(unstored) > 0,
				step.Change("every node has the secrets of the fence devices of "+list(unstored), append([]string{"holdfast-cluster", StoreCommand}, unstored...)...),
				t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
					return each(where(others, func(node string) bool {
						return o.FenceReports(t.Settings, state.Fencing)[node] == nil || len(t.unstored(o, []string{node}, targets)) > 0
					}), func(node string) step.Plan {
						return step.Failf("%s has not written the secrets of the fence devices; see journalctl -u holdfast-cluster there, and repeat this command", node)
					})
				})))
		})),
		t.unlessDry(t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
			return step.If(slices.ContainsFunc(targets, func(node string) bool { return slices.Contains(c.FenceSecrets(), state.FenceDevice(node)) }),
				step.Sayf("the secrets of the fence devices leave the CIB; the user hacluster and the group haclient could read them until now, so set new ones as in security.md"))
		})))
}

// requireAnyFenceDevice keeps a machine from joining with secrets that no device accepts. One device that fails is no
// reason, because it may belong to a lost node.
func (t Task) requireAnyFenceDevice(o *state.Observation) step.Plan {
	var failure error
	for _, node := range t.withSecrets(t.Names(t.Node)) {
		if _, failure = o.ReadPower(t.Settings, node); failure == nil {
			return nil
		}
	}
	return step.If(failure != nil, step.Failf("%s could not fence any other node: %v", t.Node, failure))
}

// moveOldCopies moves the files of Pacemaker that can have the secrets from an earlier CIB to a directory of root.
// Pacemaker needs none of them. The copies of the CIB go last, because they show that something is left to do.
func moveOldCopies(o *state.Observation) step.Plan {
	const log = "/var/log/pacemaker/pacemaker.log"
	copies, directory := o.OldCopiesWithSecrets(), "/var/backups/holdfast-pacemaker-"+timestamp(o)
	move := func(patterns ...string) step.Plan {
		var files []string
		for _, pattern := range patterns {
			files = append(files, o.Glob(pattern)...)
		}
		return step.If(len(files) > 0, step.Quiet(append([]string{"mv", "--target-directory=" + directory}, files...)...))
	}
	return step.If(len(copies) > 0,
		step.Quiet("install", "--directory", "--mode=0700", directory),
		move("/var/lib/pacemaker/pengine/pe-*.bz2", log+"?*"),
		step.If(o.Exists(log), step.Quiet("cp", log, directory), step.Quiet("truncate", "--size=0", log)), // Pacemaker keeps it open
		move(withSuffix(copies, "*")...),                                                                  // with their checksums
		step.Quiet("chown", "--recursive", "root:root", directory),
		step.Change("Pacemaker's log and old copies of the CIB moved to "+directory+", because they have secrets of the fence devices", "chmod", "--recursive", "go=", directory))
}

func withSuffix(words []string, suffix string) []string {
	var all []string
	for _, word := range words {
		all = append(all, word+suffix)
	}
	return all
}
