package change

import (
	"slices"
	"time"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/certificate"
)

const (
	issuer          = "/usr/lib/holdfast/galera-certificate"
	certificateUnit = "holdfast-certificate.service"
)

// Renew issues a new certificate for this node at once. The old one stays valid until it expires.
func (t Task) Renew() step.Plan {
	return step.Sequence(step.Decide(t.requireOwnCertificates), step.Change(t.Node+" has a new certificate, and the server uses the new certificate", issuer, "renew"))
}

// requireOwnCertificates ends the action unless the servers use the certificates of galera-certificate.
func (t Task) requireOwnCertificates(o *state.Observation) step.Plan {
	isForClients := o.ClientCertificateFile() == state.CertificateFile
	switch name := plan.EncryptionStep(t.Settings, o); {
	case name == plan.Encrypted, name == plan.Plain && isForClients:
		return nil
	case name == plan.OtherCertificates && isForClients:
		return step.Sayf("this changes only the certificate for clients; another option file sets those of the replication, so you must renew them yourself: %s", list(o.OtherCertificates()))
	case name == plan.OtherCertificates:
		return step.Failf("another option file sets the certificates, so you must renew them yourself: %s", list(o.OtherCertificates()))
	default:
		return step.Failf("the servers run with ENCRYPTION=%s; first run: holdfast-cluster encrypt --all", name)
	}
}

// awaitReloadableServer waits for a server that may have read an earlier certificate, but cannot reload it yet.
func awaitReloadableServer(o *state.Observation) step.Plan {
	if unit := o.Unit(state.MariaDB); !unit.IsActive() {
		return step.Wait(reasonIf(unit.State == "activating", "the server of "+o.Node+" is starting"))
	}
	server, err := o.Server()
	return step.Wait(reasonIf(err == nil && !server.IsReady, "the server of "+o.Node+" is not ready"))
}

// prepareCertificate issues a certificate before the option file names it, because the server does not start without
// it. The unit cannot do this, because it needs the option file. It replaces the certificate when pcs has brought the
// secret of the cluster.
func (t Task) prepareCertificate(o *state.Observation) step.Plan {
	if len(o.Read(state.SecretFile)) < certificate.ShortestSecret {
		return nil
	}
	c := o.Certificate(state.CertificateFile)
	return step.If(c == nil || len(certificate.Uncovered(c, o.SavedCIB().FloatingAddresses())) > 0,
		step.Change("the certificate of "+t.Node+" is valid for the floating IPs", issuer))
}

// coverFloatingIPs issues a certificate if the server of this node offers one that lacks a floating IP of the CIB.
func coverFloatingIPs(o *state.Observation) step.Plan {
	c := o.Certificate(state.CertificateFile)
	if c == nil || !slices.Contains(state.Submatches(`^ssl_cert *= *(\S+)`, o.Read(state.OptionFile)), state.CertificateFile) {
		return nil
	}
	missing := certificate.Uncovered(c, o.SavedCIB().FloatingAddresses())
	return step.If(len(missing) > 0,
		retry(turnLimit, "the server of "+o.Node+" to start", step.Decide(awaitReloadableServer)),
		step.Change("the certificate of "+o.Node+" is also valid for "+list(missing), "systemctl", "restart", certificateUnit))
}

// awaitCertificates gives holdfast-cluster.service on each node time to add new floating IPs to its certificate. check
// reports a node that has not done this.
func (t Task) awaitCertificates() step.Plan {
	const limit = 30 * time.Second
	attempt := step.Decide(func(o *state.Observation) step.Plan {
		authorities := certificate.Authorities(certificate.Parse(o.Read(state.CertificateFile)))
		late := where(t.Names(), func(node string) bool {
			offer := o.Reports(state.Certificates)[node].ClientTLS
			return offer != nil && offer.Offered() != nil && certificate.IsSignedBy(offer.Offered(), authorities...) &&
				len(certificate.Uncovered(offer.Offered(), append([]string{t.Address}, t.Readers...))) > 0
		})
		return step.Wait(reasonIf(len(late) > 0, "a floating IP is not in the certificate of "+list(late)))
	})
	return t.unlessDry(step.Retry(attempt, limit, func(*state.Observation) bool { return false }, func(string) step.Plan { return nil }))
}
