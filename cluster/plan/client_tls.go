package plan

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// offersOwnCertificate reports whether the option file names the certificate of this node for clients. It does not if that
// would override an operator's certificate, or if the node cannot issue one: a server without its file does not start.
func offersOwnCertificate(o *state.Observation) bool {
	if o.Corosync().IsCluster() && !o.Exists(state.SecretFile) {
		return false
	}
	for _, option := range o.Options() {
		if (option.Name == "ssl_cert" || option.Name == "ssl_key") && option.Value != state.CertificateFile {
			return o.IsSetLater("ssl_cert") && o.IsSetLater("ssl_key")
		}
	}
	return true
}

// clientTLS returns the lines of the option file for the clients of the server, and those for the section [sst].
func clientTLS(s config.Settings, o *state.Observation, encryptsTransfers bool) (server, transfers string) {
	if offersOwnCertificate(o) {
		server = "ssl_cert = " + state.CertificateFile + "\nssl_key  = " + state.CertificateFile + "\n"
		// The script for rsync would take the certificate for clients as an order to use stunnel, on this node alone.
		hasOther := slices.ContainsFunc(o.OtherCertificates(), func(option string) bool { return strings.HasPrefix(option, "tcert=") })
		if !encryptsTransfers && !hasOther && cmp.Or(o.ClientCertificateFile(), state.CertificateFile) == state.CertificateFile {
			transfers = "ssl-mode = DISABLED"
		}
	}
	if s.RequireTLS {
		server += "require_secure_transport = ON\n"
	}
	return server, transfers
}
