package check

import (
	"crypto/x509"
	"slices"
	"strings"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/certificate"
	"holdfast/internal/rules/findings"
)

// checkClientTLS judges the certificate that each running server sends in a handshake, because any of them can get a
// floating IP.
func (c *checker) checkClientTLS() {
	if !c.o.IsRoot {
		c.unknownf("only root can read the authority of the certificates")
		return
	}
	if !c.o.Exists(state.SecretFile) && c.o.ClientCertificateFile() == "" {
		c.wrongf("this node cannot issue a certificate for clients, because %s does not exist; copy the file from another node, or write the same 256 random bytes into it on every node, and run: holdfast-cluster migrate", state.SecretFile)
		return
	}
	var without, own, operators []string
	for _, node := range c.Names() {
		switch offer := c.o.Reports(state.Certificates)[node].ClientTLS; {
		case !c.cluster.IsPromoted(node): // other findings name it
		case offer == nil:
			c.unknownf("%s does not report the certificate for clients; it needs holdfast-cluster.service of this version, and root must be able to log in to its server", node)
		case offer.File == "":
			without = append(without, node)
		case offer.File == state.CertificateFile:
			own = append(own, node)
			c.checkOffer(node, *offer)
		default:
			operators = append(operators, node)
			c.checkOffer(node, *offer)
		}
	}
	if len(without) > 0 {
		c.wrongf("clients cannot use TLS with a verified certificate on %s; run: holdfast-cluster migrate", strings.Join(without, " "))
	}
	if len(own) > 0 && len(operators) > 0 {
		c.wrongf("clients get your own certificate on %s, but that of the cluster on %s, and would reject one after a failover; set ssl_cert and ssl_key on all nodes or on none",
			strings.Join(operators, " "), strings.Join(own, " "))
	}
	if slices.Contains(own, c.o.Node) && plan.EncryptionStep(c.Settings, c.o) != plan.Encrypted { // otherwise checkEncryption does it
		c.checkRenewal()
	}
	if len(own) > 0 {
		c.otherwise("the servers offer TLS to clients, with certificates that are valid for the floating IPs")
	} else if len(operators) > 0 {
		c.otherwise("the servers offer TLS to clients, with your own certificates")
	}
}

func (c *checker) checkOffer(node string, offer state.ClientTLS) {
	offered, isOwn := offer.Offered(), offer.File == state.CertificateFile
	renewal := "replace " + offer.File + " there, and run: mariadb -e 'FLUSH LOCAL SSL'"
	if isOwn {
		renewal = "run there: systemctl restart holdfast-certificate"
	}
	var expiry findings.Finding
	if offered != nil {
		expiry = findings.Certificate("the certificate that the server of "+node+" offers to clients", offered.NotAfter, c.o.Now(), renewal)
	}
	switch {
	case offered == nil:
		c.wrongf("the server of %s offers no TLS to clients; remove skip-ssl from its option files if they have it, and run: holdfast-cluster restart --all", node)
	case isOwn && !certificate.IsSignedBy(offered, c.authorities()...):
		c.wrongf("clients with the authority of %s reject the certificate of %s; make sure that all nodes have the same %s, %s, and then: holdfast-cluster restart --all", c.o.Node, node, state.SecretFile, renewal)
	case expiry.Grade != findings.OK:
		c.addShared(expiry)
	case isOwn:
		names := c.cluster.FloatingAddresses()
		if c.cluster.WriterPort().IsOpen() {
			names = append(names, node, c.cluster.NodeAddress(node))
		}
		if missing := certificate.Uncovered(offered, names); len(missing) > 0 {
			c.wrongf("the certificate that the server of %s offers to clients is not valid for %s; %s", node, strings.Join(missing, " "), renewal)
		}
	}
	if c.RequireTLS && !offer.IsRequired {
		c.wrongf("REQUIRE_TLS=yes is set, but the server of %s accepts clients without TLS; remove require_secure_transport from your own option files, run holdfast-cluster prepare on every node, and then: holdfast-cluster restart --all", node)
	}
}

// authorities returns those that this node trusts.
func (c *checker) authorities() []*x509.Certificate {
	return certificate.Authorities(certificate.Parse(c.o.Read(state.CertificateFile)))
}
