package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/certificate"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// RekeyWarning returns what the operator must know before rekey, or "".
func RekeyWarning(o *state.Observation) string {
	return reasonIf(o.ClientCertificateFile() == state.CertificateFile && o.Exists(state.NewSecretFile),
		"clients that verify the servers cannot connect after rekey unless they have the new authority; give them the output of holdfast-cluster authority, which has the old and the new one")
}

// Rekey replaces the secret of the certificate authority in a running cluster. A node takes a step only when every
// node has taken the one before, so that the servers can always connect to each other:
//
//  1. it trusts the old and the new authority; its attribute is trusted-ID
//  2. it has a certificate of the new authority; the attribute is used-ID
//  3. it trusts only the new authority, and its server is restarted; the attribute is deleted
//
// The files show which step is next.
func (t Task) Rekey() step.Plan {
	hasOldAuthorities := func(o *state.Observation, _ state.Cluster) bool { return t.DryRun || o.HasOldAuthorities() }
	return step.Sequence(t.requireMember(), t.requireNoOtherRequest(), t.requireSameRelease(), step.Decide(t.requireOwnCertificates),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			if nodes := o.RekeyingNodes(c.CIB, t.Names()); !slices.Contains(nodes, t.Node) {
				return step.Sequence(
					step.Sayf("%s has no %s: nothing to do", t.Node, state.NewSecretFile),
					step.If(len(nodes) > 0,
						step.Sayf("if another node waits for the new secret on %s, copy %s from there, and repeat this command", t.Node, state.NewSecretFile),
						t.finish())) // the node with the floating IP may wait for this one
			}
			hasSecret := o.Exists(state.NewSecretFile)
			return step.Sequence(
				step.If(hasSecret, t.trustNewAuthority(o.Read(state.NewSecretFile), o.Read(state.SecretFile))),
				step.If(hasSecret || o.Exists(state.AuthoritiesFile), t.useNewAuthority()),
				t.updateCertificate("the certificate file has only the new authority"),
				t.roll(hasOldAuthorities, nil),
				step.Quiet(pacemaker.DeleteAttribute(t.Node, nodestate.NewAuthority)...),
				t.unlessDry(step.Sayf("the server of %s rejects certificates of the old secret", t.Node)))
		}))
}

func (t Task) trustNewAuthority(secret, old string) step.Plan {
	const file, present = state.NewSecretFile, state.SecretFile
	switch {
	case len(secret) < certificate.ShortestSecret:
		return step.Failf("%s has less than 32 bytes; write 256 random bytes into it, the same on every node", file)
	case secret == old:
		return step.Failf("%s is the same as %s; delete %[1]s, or write a new secret into it", file, present)
	}
	return step.Sequence(
		step.Change("both authorities written to "+state.AuthoritiesFile, issuer, "trust", file),
		t.updateCertificate("the server trusts the new authority"),
		t.finishRekeyStep("trusted", "used"),
		step.Decide(func(o *state.Observation) step.Plan {
			return step.If(o.Read(file) != secret, step.Failf("%s was changed while holdfast-cluster rekey ran; make sure that all nodes have the same new secret, and repeat this command", file))
		}),
		step.Quiet("chown", "--reference="+present, file), step.Quiet("chmod", "--reference="+present, file), step.Quiet("sync", file),
		step.Change(present+" replaced", "mv", file, present))
}

func (t Task) useNewAuthority() step.Plan {
	return step.Sequence(
		t.updateCertificate("the server has a new certificate"),
		t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
			return step.If(o.Authority() != o.NewAuthority(),
				step.Failf("%s was deleted before it had replaced the old secret; write the new secret of the other nodes into it again, and repeat this command", state.NewSecretFile))
		})),
		// A node without the attribute has finished: it had the attribute when this node replaced the secret.
		t.finishRekeyStep("used", "finished"),
		step.Change(state.AuthoritiesFile+" deleted", "rm", state.AuthoritiesFile))
}

// updateCertificate writes the certificate file, and makes the server read it. The unit is restarted, because a start
// would only wait for a run of the timer that has read the earlier files.
func (t Task) updateCertificate(message string) step.Plan {
	return step.Sequence(
		t.unlessDry(
			step.Try("systemctl", "restart", certificateUnit), // the second run shows a lasting failure
			retry(t.promoteLimit(), "the server of "+t.Node+" to start", step.Decide(awaitReloadableServer))),
		step.Change(message, "systemctl", "restart", certificateUnit))
}

// finishRekeyStep publishes the step of this node, and waits until every node has taken it or the next one.
func (t Task) finishRekeyStep(name, next string) step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		id := cmp.Or(o.NewAuthority(), "ID") // a dry run has not written the file
		return step.Sequence(setAttribute(t.Node, nodestate.NewAuthority, name+"-"+id), t.await(turnLimit, "the other nodes", func(_ *state.Observation, c state.Cluster) string {
			for _, node := range t.Names() {
				switch taken, authority, _ := strings.Cut(cmp.Or(c.Permanent(node, nodestate.NewAuthority), "finished-"+id), "-"); {
				case authority != id:
					return fmt.Sprintf("%s is not the same on %s and %s; on the node with the wrong file, end holdfast-cluster rekey, copy the file again, and repeat the command", state.NewSecretFile, t.Node, node)
				case taken != name && taken != next:
					return fmt.Sprintf("holdfast-cluster rekey must also run on %s, with the same %s", node, state.NewSecretFile)
				}
			}
			return ""
		}))
	})
}
