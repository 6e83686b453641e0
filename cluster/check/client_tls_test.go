package check_test

import (
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestClientTLS(t *testing.T) {
	const address = "192.168.205.70"
	offers := func(secret string, days int, addresses ...string) func(*machine) {
		return func(m *machine) { m.Peers["db2"].ClientTLS.Certificate = m.Issue(secret, days, addresses...) }
	}
	operators := func(days int) func(*machine) {
		return func(m *machine) {
			m.WriteOptions(statetest.LaterFile, "ssl_cert=/own.pem", "ssl_key=/own.key")
			m.Print("s_client", m.Issue("the secret of a company's authority", days))
		}
	}
	toPeers := func(m *machine) { m.CopyToPeers() }
	checkRows(t, "tls", []row{
		{"released option file", "", all(writes(state.OptionFile, "# encryption: yes\n"), toPeers), "on db1 db2 db3; run: holdfast-cluster migrate"},
		{"not restarted", "", fails("s_client", "MySQL server does not support SSL."), "the server of db1 offers no TLS to clients"},
		{"floating IP is missing", "", offers(statetest.Secret, 100, "192.168.205.69"), "the server of db2 offers to clients is not valid for " + address + "; run there: systemctl restart"},
		{"new reader", "", func(m *machine) { m.AddReader("192.168.205.81", "db1") }, "db1 offers to clients is not valid for 192.168.205.81\ndb2 offers\ndb3 offers"},
		{"not reloaded", "", offers(statetest.Secret, 5, address), "the server of db2 offers to clients expires on 2027-01-10 12:00:00 UTC; run there"},
		{"another secret", "", offers("the secret of quite another cluster", 100, address), "clients with the authority of db1 reject the certificate of db2"},
		{"of the operator", "", all(operators(100), toPeers), ""},
		{"of the operator, expires soon", "", all(operators(100), toPeers, operators(5)), "db1 offers to clients expires on 2027-01-10 12:00:00 UTC; replace /own.pem there"},
		{"of the operator, on one node", "", operators(100), "your own certificate on db1, but that of the cluster on db2 db3"},
		{"required", "REQUIRE_TLS=yes", all(prints(state.RequiredTLSQuery, "1\n"), toPeers), ""},
		{"not yet required", "REQUIRE_TLS=yes", prints(state.RequiredTLSQuery, "1\n"), "the server of db2 accepts clients without TLS\nthe server of db3"},
		{"no renewal without encryption", "", all(editsOwnFile("# encryption: yes", "# encryption: no"), stops("holdfast-certificate.timer")), "is not renewed automatically"},
		{"no secret", "", all(deletes(state.SecretFile), writes(state.OptionFile, "")), "/etc/pacemaker/authkey does not exist"},
		{"old peer", "", func(m *machine) { m.Peers["db3"].ClientTLS = nil }, "- db3 does not report"},
		{"not root", "", notRoot, "- only root"},
	})
}
