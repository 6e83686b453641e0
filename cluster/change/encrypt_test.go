package change

import (
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
)

func plainCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t, threeNodes, "ENCRYPTION=no\n")
	w.configure(threeNodes, "ENCRYPTION=yes\n")
	return w
}

// Galera rejects a suspect timeout that is longer than the other two.
func TestEncryptSetsTheTimeoutsInOrder(t *testing.T) {
	t.Parallel()
	w := plainCluster(t)
	w.doAtOnce("encrypt")[1].succeeds().prints("the replication is encrypted").runs(
		"inactive_timeout=PT15.000S", "install_timeout=PT10.000S", "suspect_timeout=PT5.000S", "pcs node standby", "pcs node standby",
		"suspect_timeout=PT0.500S", "install_timeout=PT1.000S", "inactive_timeout=PT1.500S")
}

func TestEncryptWaitsForAllNodes(t *testing.T) {
	t.Parallel()
	w := plainCluster(t)
	first := w.do("db1", "encrypt").waits("holdfast-cluster encrypt must also run on db2 db3")
	w.start("db2", "encrypt")
	w.after("--node db3 --name holdfast-encryption --update ready", func(*process) { w.node("db3").isBroken = true; w.tick() })
	w.do("db3", "encrypt")
	first.waits("the server is not promoted on db3")
	w.onAll(func(m *machine) { first.expect(!m.Stat(state.OptionFile+".old").Exists, "no new option file") })
}

func TestEncryptNeedsOneSecret(t *testing.T) {
	t.Parallel()
	w := plainCluster(t)
	w.node("db3").write(state.SecretFile, newSecret)
	w.doAtOnce("encrypt")[0].fails("/etc/pacemaker/authkey is not the same on all nodes")
	w.onAll(func(m *machine) { m.write(state.SecretFile, oldSecret) })
	for _, p := range w.processes {
		p.kill()
	}
	w.operate(w.doAtOnce("encrypt")...)
	w.expectClean()
}

func TestChangeOfTheEncryptionIsRejected(t *testing.T) {
	t.Parallel()
	option := func(text string) func(*machine) {
		return func(m *machine) { m.answers["my_print_defaults --mysqld"] = state.Result{Stdout: text + "\n"} }
	}
	otherKey := option("--wsrep_provider_options=socket.ssl_key=/etc/ssl/db.key")
	for _, test := range []struct {
		name, command string
		prepare       func(*machine)
		want          string
	}{
		{"setting", "encrypt", func(m *machine) { m.configure(threeNodes, "ENCRYPTION=no\n") }, "the settings have ENCRYPTION=no; set ENCRYPTION=yes"},
		{"other certificates", "encrypt", otherKey, "another option file sets certificates for Galera (socket.ssl_key=/etc/ssl/db.key)"},
		{"other provider options", "encrypt", option("--wsrep_provider_options=gcache.size=1G"), "overrides that of " + state.OptionFile},
		{"missing packages", "encrypt", func(m *machine) { m.isLacking = true }, "required packages are not installed"},
		{"no certificate", "encrypt", func(m *machine) {
			delete(m.files, state.CertificateFile)
			m.answers[certificateUnit] = state.Result{}
		}, state.CertificateFile + " does not exist"},
		{"rekey without encryption", "rekey", offerSecret, "the servers run with ENCRYPTION=no; first run: holdfast-cluster encrypt --all"},
		{"renew without encryption", "renew", func(*machine) {}, "the servers run with ENCRYPTION=no"},
		{"renew of other certificates", "renew", otherKey, "you must renew them yourself"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := plainCluster(t)
			test.prepare(w.node("db2"))
			w.do("db2", test.command).fails(test.want)
			w.expectClean()
		})
	}
}

func TestRenewRestartsNoServer(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, "")
	w.do("db2", "renew").succeeds()
	w.expectEvents("renew", "db2")
	w.expectEvents("start", "")
}

func TestRekeyKeepsTheOldSecret(t *testing.T) {
	t.Parallel()
	secret := func(text string) func(*machine) { return func(m *machine) { m.write(state.NewSecretFile, text) } }
	afterTrust := func(do func(*process)) func(*machine) {
		return func(m *machine) { m.after("--node db2 --name "+nodestate.NewAuthority, do) }
	}
	for _, test := range []struct {
		name          string
		prepare       func(*machine)
		failure, wait string
	}{
		{"short", secret("short"), "authkey.new has less than 32 bytes", ""},
		{"old", secret(oldSecret), "authkey.new is the same as", ""},
		{"wrong", secret(newSecret + "!"), "", "authkey.new is not the same on db2 and db1"},
		{"missing elsewhere", func(m *machine) { delete(m.node("db3").files, state.NewSecretFile) }, "", "holdfast-cluster rekey must also run on db3"},
		{"changed", afterTrust(func(p *process) { secret(newSecret + "!")(p.machine) }), "authkey.new was changed while", ""},
		{"deleted", func(m *machine) {
			m.execute(state.Command{Args: []string{issuer, "trust", state.NewSecretFile}})
			delete(m.files, state.NewSecretFile)
		}, "authkey.new was deleted before", ""},
		{"the server is starting", func(m *machine) {
			m.answers["us+utc "+state.MariaDB] = state.Result{Stdout: "ActiveState=activating\n"}
		}, "", "the server of db2 is starting"},
		{"the server is not ready", func(m *machine) {
			m.answers["SHOW GLOBAL STATUS"] = state.Result{Stdout: "wsrep_ready\tOFF\n"}
			m.answers["restart "+certificateUnit] = failure("ERROR 1047 (08S01): WSREP has not yet prepared node for application use")
		}, "", "the server of db2 is not ready"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newCluster(t, threeNodes, "")
			w.onAll(offerSecret)
			test.prepare(w.node("db2"))
			p := w.doAtOnce("rekey")[1]
			if test.failure != "" {
				p.fails(test.failure)
			} else {
				p.waits(test.wait)
			}
			p.expect(w.node("db2").Read(state.SecretFile) == oldSecret, "the old secret")
			w.expectEvents("standby", "")
		})
	}
}

// The marks of db2 and db3 have expired, and these nodes have no new secret any more.
func TestRekeyContinuesDaysLater(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"rekey", "rekey --all"} {
		w := newCluster(t, threeNodes, "")
		w.onAll(offerSecret)
		w.after("--node db3 --name holdfast-rekey --update", func(*process) { w.processes[0].kill() })
		w.doAtOnce("rekey")[2].succeeds()
		w.pass(72 * time.Hour)
		p := w.do("db1", command)
		if command == "rekey" {
			p.waits("run holdfast-cluster rekey on db2 db3")
			w.do("db2 db3", command).changesNothing()
		}
		p.succeeds()
		w.expectEvents("standby", "db2 db3 db1")
		w.expectClean()
	}
}

func TestEncryptGoesOnAfterADay(t *testing.T) {
	t.Parallel()
	w := plainCluster(t)
	hasFailed := false
	w.after("unstandby db3", func(*process) { w.node("db3").server.isReadOnly, hasFailed = !hasFailed, true })
	w.do("db1", "encrypt --all").fails("read-only")
	w.pass(5 * time.Hour)
	w.pass(20 * time.Hour)
	w.node("db3").server.isReadOnly = false
	w.do("db1", "encrypt --all").succeeds()
}
