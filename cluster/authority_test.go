package main

import (
	"strings"
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/certificate"
)

func TestAuthority(t *testing.T) {
	const next = "the next secret of the simulated cluster"
	authority := func(secret string) string {
		a, err := certificate.NewAuthority(secret)
		if err != nil {
			t.Fatal(err)
		}
		return certificate.Format(a.Certificate)
	}
	present, other := authority(statetest.Secret), authority(next)
	operators := func(m *statetest.Machine) {
		m.Write("/db.crt", certificate.Format(certificate.Parse(m.Issue(next, 100))[0]))
		m.WriteOptions(statetest.LaterFile, "ssl_cert=/db.crt", "ssl_key=/db.key", "ssl_ca=/ca.crt")
	}
	for _, test := range []struct {
		name          string
		change        func(*statetest.Machine)
		want, failure string
	}{
		{"healthy", func(*statetest.Machine) {}, present, ""},
		{"before rekey", func(m *statetest.Machine) { m.Write(state.NewSecretFile, next) }, present + other, ""},
		{"during rekey", func(m *statetest.Machine) {
			m.Write(state.SecretFile, next)
			m.Write(state.AuthoritiesFile, other+present)
			m.Write(state.CertificateFile, m.Issue(next, 100))
		}, other + present, ""},
		{"short new secret", func(m *statetest.Machine) { m.Write(state.NewSecretFile, "") }, "", "authkey.new is no valid secret"},
		{"of the operator", func(m *statetest.Machine) { operators(m); m.Write("/ca.crt", present+other) }, other, ""},
		{"of the operator, unknown", operators, "", "neither that file nor ssl_ca has its authority"},
		{"not migrated", func(m *statetest.Machine) { m.Write(state.OptionFile, "") }, "", "run: holdfast-cluster migrate"},
		{"no cluster", func(m *statetest.Machine) { delete(m.Files, state.CorosyncFile) }, "", "after holdfast-cluster setup"},
	} {
		m := statetest.Healthy(t)
		test.change(m)
		if got := execute(on(t.Context(), m), "authority"); got.stdout != test.want || !strings.Contains(got.stderr, test.failure) || (got.status != 0) != (test.failure != "") {
			t.Errorf("%s: %+v", test.name, got)
		}
	}
}

func TestRekeyWarnsOfClients(t *testing.T) {
	m := statetest.Healthy(t)
	m.Write(state.NewSecretFile, "the next secret of the simulated cluster")
	if got := execute(on(t.Context(), m), "rekey", "--dry-run", settingsOption(t)); !strings.Contains(got.stderr, "warning: clients that verify the servers cannot connect after rekey") {
		t.Errorf("%+v", got)
	}
}
