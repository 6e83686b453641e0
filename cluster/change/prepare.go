package change

import (
	"cmp"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// Prepare configures this node.
func (t Task) Prepare() step.Plan {
	if !t.HasNode(t.Node) {
		return step.One(step.Step{Err: config.Errorf("the host name of this machine, %s, is not in NODES=%s; correct NODES or the host name", t.Node, t.Value("NODES"))})
	}
	return step.Sequence(
		t.requirePackages(),
		step.Decide(func(o *state.Observation) step.Plan {
			return step.Sequence(
				refuse(o.Corosync().Foreign(t.Name)),
				step.If(!t.addsNoDefaults || !o.Corosync().IsCluster(), requireRoomForLogs(o)),
				step.If(!t.hasTrial, t.requireWorkingOptions(o)),
				t.prepareBackups(),
				// pcs refuses to create a cluster on such a node.
				step.If(o.Corosync().IsDefault(), step.Change("Debian's default one-node cluster removed", "pcs", "cluster", "destroy", "--force")))
		}),
		disableServerUnit(),
		t.prepareSecrets(),
		step.Decide(t.prepareSharedOptions),
		step.Decide(func(o *state.Observation) step.Plan {
			return step.If(!t.awaitsTrial(o), t.writeOptionFile(plan.EncryptionStep(t.Settings, o), false))
		}),
		t.applyIDs(),
		step.Decide(func(o *state.Observation) step.Plan {
			pcsd := o.Unit("pcsd.service")
			return step.Sequence(
				each(plan.HiddenOptions(o), func(message string) step.Plan { return step.Sayf("%s", message) }),
				step.If(!pcsd.IsEnabled() || !pcsd.IsActive(), step.Change("pcsd enabled and started", "systemctl", "enable", "--now", "pcsd.service")))
		}))
}

func (t Task) awaitsTrial(o *state.Observation) bool {
	return t.hasTrial && plan.NeedsRestart(o.Read(state.OptionFile), t.preparedFile(o))
}

func (t Task) readSettings(o *state.Observation) string {
	return o.Read(cmp.Or(t.SettingsFile, config.File))
}

// requireWorkingOptions ends the action if the server could not start with the files that Prepare writes.
func (t Task) requireWorkingOptions(o *state.Observation) step.Plan {
	if o.Corosync().IsCluster() {
		// With addsNoDefaults, the judged file could be another one than is written.
		return step.If(!t.addsNoDefaults || t.CacheSize != "", refuse(plan.Obstacle(t.Settings, o, o.SharedOptions())))
	}
	shared, err := config.ParseServerFile(o.Read(config.ServerFile))
	if err != nil {
		return step.One(step.Step{Err: err})
	}
	return refuse(plan.Obstacle(t.Settings, o, shared))
}

// prepareSharedOptions installs server.cnf on a machine that is no node yet; on a node, only migrate does. It also makes the first
// record, from which migrate finds the later edits.
func (t Task) prepareSharedOptions(o *state.Observation) step.Plan {
	version, _ := o.Version(t.readSettings(o)) // requireWorkingOptions has the error
	if !o.Corosync().IsCluster() {
		return step.Sequence(writeShared(o, version.Options, time.Time{}), t.unlessDry(writePrivate(o, state.RecordFile, version)))
	}
	version.Options, version.ServerFile = o.SharedOptions(), o.SharedOptions().String()
	return step.If(!t.DryRun && !o.Exists(state.RecordFile), writePrivate(o, state.RecordFile, version))
}

// requireRoomForLogs ends an action that would turn the binary logs on without room for them.
func requireRoomForLogs(o *state.Observation) step.Plan {
	return step.If(!o.OwnOptions().Has("log_bin"), refuse(plan.LacksRoomForLogs(o)))
}

func (t Task) requirePackages() step.Plan {
	return t.unlessDry(step.Decide(func(o *state.Observation) step.Plan { return refuse(plan.MissingPackages(t.Settings, o)) }))
}

// disableServerUnit lets only Pacemaker start the server. It does not stop a server that Pacemaker has started.
func disableServerUnit() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		server := o.Unit(state.MariaDB)
		return step.Sequence(
			step.If(server.IsEnabled(), step.Change("mariadb.service disabled, because only Pacemaker may start the server", "systemctl", "disable", "--quiet", state.MariaDB)),
			step.If(server.IsActive() && !o.Unit(state.Pacemaker).IsActive(), step.Change("mariadb.service stopped", "systemctl", "stop", state.MariaDB).Unlimited()))
	})
}

// writeOptionFile writes the file for a step of the encryption. If the server need not read it, the file keeps its mtime,
// so that restart leaves the server alone. With isApplied, the caller sets the new options in the running server.
func (t Task) writeOptionFile(encryption string, isApplied bool) step.Plan {
	const path = state.OptionFile
	return step.Decide(func(o *state.Observation) step.Plan {
		file, old := o.Stat(path), o.Read(path)
		write := step.Write{Path: path, Text: plan.OptionFile(t.Settings, o, encryption)}
		if t.addsNoDefaults {
			write.Text = plan.WithoutNewDefaults(write.Text, t.Settings, o)
		}
		if strings.TrimSpace(old) == strings.TrimSpace(write.Text) {
			return nil
		}
		if isApplied || !plan.NeedsRestart(old, write.Text) {
			write.Modified = file.Modified
		}
		return step.Sequence(
			copyToOld(o, path),
			step.One(step.Step{Write: &write, IsChange: true, Message: path + " written; a running server reads the file at its next start"}))
	})
}

// copyToOld saves a file that is about to be replaced.
func copyToOld(o *state.Observation, path string) step.Plan {
	// An existing copy would keep its mode until it has the new text.
	save := step.Change("old "+path+" copied to "+path+".old", "cp", "--preserve", "--remove-destination", path, path+".old")
	return step.If(o.Exists(path), save)
}
