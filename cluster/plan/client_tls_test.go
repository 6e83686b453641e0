package plan_test

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestCertificateForClients(t *testing.T) {
	const own, earlier, later = state.CertificateFile, statetest.EarlierFile, statetest.LaterFile
	both := []string{"ssl-cert=/db.crt", "ssl-key=/db.key"}
	for _, test := range []struct {
		name, setting, step, file string
		options                   []string
		want                      string // ssl_cert, ssl_key, ssl-mode of [sst] and require_secure_transport, as the server gets them
	}{
		{"default", "JOIN", plan.Encrypted, later, nil, own + "," + own + ",,"},
		{"required", "REQUIRE_TLS=yes", plan.Encrypted, later, nil, own + "," + own + ",,ON"},
		{"required by the operator", "JOIN", plan.Encrypted, earlier, []string{"require_secure_transport=ON"}, own + "," + own + ",,ON"},
		{"rsync stays without stunnel", "SST_METHOD=rsync", plan.Plain, later, nil, own + "," + own + ",DISABLED,"},
		{"first step of encrypt", "SST_METHOD=rsync", plan.Transfers, later, nil, own + "," + own + ",,"},
		{"in an earlier file", "JOIN", plan.Plain, earlier, both, "/db.crt,/db.key,,"},
		{"in a later file", "JOIN", plan.Plain, later, both, "/db.crt,/db.key,,"},
		{"with its key in one file", "JOIN", plan.Encrypted, later, both[:1], "/db.crt,,,"},
		{"of a client", "JOIN", plan.Encrypted, later, append([]string{"[client]"}, both...), own + "," + own + ",,"},
	} {
		m, s := statetest.Healthy(t), statetest.Settings(t, test.setting)
		m.WriteOptions(test.file, test.options...)
		text := plan.OptionFile(s, m.Observe(), test.step)
		m.Write(state.OptionFile, text)
		all := m.Observe().Options()
		if got := strings.Join([]string{all.Get("ssl_cert"), all.Get("ssl_key"), all.Get("sst.ssl_mode"), all.Get("require_secure_transport")}, ","); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
		if plan.OptionFile(s, m.Observe(), test.step) != text {
			t.Errorf("%s: a second run writes another file", test.name)
		}
	}
}
