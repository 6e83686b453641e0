package change

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
)

// Encrypt enables TLS for the replication and the state transfers of a running cluster. A node takes a step only when
// every node has taken the one before, so that the nodes can always connect to each other.
func (t Task) Encrypt() step.Plan {
	t.addsNoDefaults = true
	if t.Encryption = cmp.Or(t.Encryption, plan.Encrypted); t.Encryption != plan.Encrypted {
		return step.One(step.Step{Err: config.Errorf("the settings have ENCRYPTION=%s; set ENCRYPTION=yes on every node, and run holdfast-cluster encrypt again", t.Encryption)})
	}
	lacksTLS := func(o *state.Observation, _ state.Cluster) bool {
		return slices.Contains([]string{plan.Plain, plan.Transfers}, plan.EncryptionStep(t.Settings, o))
	}
	steps := step.Sequence(
		t.runStep(plan.Ready, t.issueCertificate()),
		// The timeout is set again, because the server may have been restarted since. From now on the option file has it.
		t.runStep(plan.Transfers, t.requireOneAuthority(), t.awaitNoJoin(), t.writeOptionFile(plan.Transfers, false), t.setSuspectTimeout(plan.LongSuspectTimeout)),
		t.runStep(plan.Optional, t.roll(lacksTLS, t.writeOptionFile(plan.Optional, false))),
		t.runStep(plan.Required, t.writeOptionFile(plan.Required, false), t.restart()),
		t.runStep(plan.Encrypted, t.writeOptionFile(plan.Encrypted, true), t.setSuspectTimeout(t.SuspectTimeout)))
	return step.Sequence(
		t.requirePackages(), t.requireMember(), t.requireNoOtherRequest(), step.Decide(t.requireOwnOptions),
		t.recordSettings("ENCRYPTION"),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			if plan.EncryptionStep(t.Settings, o) != plan.Encrypted || !hasTaken(c, t.Node, plan.Encrypted) {
				return steps
			}
			// This node is encrypted, but the other nodes may wait for its attribute.
			return t.unlessDry(setAttribute(t.Node, nodestate.Encryption, plan.Encrypted), t.runStep(plan.Encrypted))
		}),
		t.unlessDry(
			step.Quiet("systemctl", "start", certificateUnit), // it also writes the file that crmbridge reads
			t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
				return deleteAttributes(c.CIB, t.Node, nodestate.Encryption, nodestate.Authority)
			}),
			step.Sayf("the replication is encrypted")))
}

// requireOwnOptions ends the action if another option file overrides its options.
func (t Task) requireOwnOptions(o *state.Observation) step.Plan {
	if other := o.OtherCertificates(); len(other) > 0 {
		return step.Failf("another option file sets certificates for Galera (%s), so holdfast-cluster changes nothing; remove these options from that file and from %s", list(other), state.OptionFile)
	}
	return step.If(!o.UsesOwnProvider(), step.Failf("wsrep_provider_options in %s overrides that of %s; run holdfast-cluster prepare, which copies all options to %[2]s, and then remove wsrep_provider_options from the other file",
		o.FileWith(state.Provider), state.OptionFile))
}

// hasTaken reports whether a node has taken a step. A node deletes its attribute after the last step.
func hasTaken(c state.Cluster, node, name string) bool {
	order := []string{plan.Ready, plan.Transfers, plan.Optional, plan.Required, plan.Encrypted}
	last := c.Permanent(node, nodestate.Encryption)
	return last == "" && name == plan.Encrypted || slices.Index(order, last) >= slices.Index(order, name)
}

// runStep does the work of a step unless this node has done it, and waits until the other nodes have done it. After
// an interruption the work is done again.
func (t Task) runStep(name string, work ...step.Plan) step.Plan {
	return step.Sequence(
		t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
			// In a dry run, the attribute is also missing because the steps before have not set it.
			isNew := t.DryRun && c.Permanent(t.Node, nodestate.Encryption) == ""
			// The operator may have corrected the secret since this node has published its authority.
			isRepeated := name == plan.Ready && c.Permanent(t.Node, nodestate.Encryption) == name
			return step.If(isNew || isRepeated || !hasTaken(c, t.Node, name), step.Sequence(work...), setAttribute(t.Node, nodestate.Encryption, name))
		}),
		t.await(turnLimit, "the other nodes", func(_ *state.Observation, c state.Cluster) string {
			missing := where(t.Names(), func(node string) bool { return !hasTaken(c, node, name) })
			if t.Request != "" {
				return reasonIf(len(missing) > 0, "the step "+name+" is not finished on "+list(missing))
			}
			return reasonIf(len(missing) > 0, "holdfast-cluster encrypt must also run on "+list(missing))
		}))
}

func (t Task) issueCertificate() step.Plan {
	return step.Sequence(
		step.Change("this node has a certificate", "systemctl", "start", certificateUnit),
		step.Decide(func(o *state.Observation) step.Plan {
			if o.Authority() == "" && !t.DryRun {
				return step.Failf("%s does not exist; to see the reason, run: journalctl -u holdfast-certificate", state.CertificateFile)
			}
			return step.Sequence(t.setSuspectTimeout(plan.LongSuspectTimeout), setAttribute(t.Node, nodestate.Authority, cmp.Or(o.Authority(), "ID")))
		}))
}

// requireOneAuthority ends the action if the servers would reject each other. pcs copies the same secret to all nodes,
// but in a cluster without pcs the nodes can have different secrets.
func (t Task) requireOneAuthority() step.Plan {
	return t.unlessDry(t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
		differs := func(node string) bool {
			return c.Permanent(node, nodestate.Authority) != c.Permanent(t.Node, nodestate.Authority)
		}
		return step.If(slices.ContainsFunc(t.Names(), differs), deleteAttributes(c.CIB, t.Node, nodestate.Encryption),
			step.Failf("/etc/pacemaker/authkey is not the same on all nodes; copy the file from one node to the others, and run holdfast-cluster encrypt again. First end the command on the other nodes; after --all, run: holdfast-cluster abort"))
	}))
}

// awaitNoJoin lets the first node wait until every server runs. The other nodes follow at once.
func (t Task) awaitNoJoin() step.Plan {
	return t.await(turnLimit, "every server to run", func(_ *state.Observation, c state.Cluster) string {
		isFirst := !slices.ContainsFunc(t.Names(), func(node string) bool { return hasTaken(c, node, plan.Transfers) })
		return reasonIf(isFirst, c.NotRunning(t.Settings, t.Names()))
	})
}

// setSuspectTimeout sets the timeouts of the running server. Galera requires that suspect_timeout is always the
// shortest of them, so the order matters.
func (t Task) setSuspectTimeout(milliseconds int) step.Plan {
	// After a reboot, a worker starts before the server does.
	started := retry(t.promoteLimit(), "the server of "+t.Node+" to start", step.Decide(func(o *state.Observation) step.Plan {
		return step.Wait(reasonIf(!o.Unit(state.MariaDB).IsActive(), "the server of "+t.Node+" does not run yet"))
	}))
	return step.Sequence(step.If(t.Request != "", started), step.Decide(func(o *state.Observation) step.Plan {
		var plans []step.Plan
		for i, name := range []string{"suspect", "install", "inactive"} {
			statement := fmt.Sprintf("SET GLOBAL wsrep_provider_options='evs.%s_timeout=%s'", name, plan.GaleraDuration((i+1)*milliseconds))
			plans = append(plans, step.Quiet(o.Statement(statement)...))
		}
		if milliseconds >= plan.LongSuspectTimeout {
			slices.Reverse(plans)
		}
		return step.Sequence(plans...)
	}))
}
