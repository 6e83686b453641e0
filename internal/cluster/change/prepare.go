package change

import (
	"strings"

	"holdfast/internal/cluster/config"
	"holdfast/internal/cluster/plan"
	"holdfast/internal/cluster/state"
	"holdfast/internal/cluster/step"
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
				t.prepareBackups(),
				// pcs refuses to create a cluster on such a node.
				step.If(o.Corosync().IsDefault(), step.Change("Debian's default one-node cluster removed", "pcs", "cluster", "destroy", "--force")))
		}),
		disableServerUnit(),
		t.prepareSecrets(),
		step.Decide(func(o *state.Observation) step.Plan {
			return t.writeOptionFile(plan.EncryptionStep(t.Settings, o), false)
		}),
		applyIDs(),
		step.Decide(func(o *state.Observation) step.Plan {
			pcsd := o.Unit("pcsd.service")
			return step.Sequence(
				each(plan.HiddenOptions(o), func(message string) step.Plan { return step.Sayf("%s", message) }),
				step.If(!pcsd.IsEnabled() || !pcsd.IsActive(), step.Change("pcsd enabled and started", "systemctl", "enable", "--now", "pcsd.service")))
		}))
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
			step.If(file.Exists, step.Change("old "+path+" copied to "+path+".old", "cp", "--preserve", path, path+".old")),
			step.One(step.Step{Write: &write, IsChange: true, Message: path + " written; a running server reads the file at its next start"}))
	})
}
