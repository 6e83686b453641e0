package main

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/base/cli"
	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/wire"
	"holdfast/tests/surface"
)

func TestSurface(t *testing.T) {
	surface.Check(t, "holdfast-proxy", surface.Commands(newCommand()),
		surface.ExitStatuses(map[string]int{"success": cli.ExitOK, "failure": cli.ExitFailed, "wrong usage": cli.ExitUsage}),
		surface.Literals(t, "metric", `^([a-z_]+_total|cluster_up|files_ok|sessions|pinned_sessions)$`, "metrics/metrics.go"))
}

func TestTheWatcherNoticesANodeWithoutPower(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.onCommand("SELECT 42", false, func(*link, []byte) []byte {
		f.node.Store(1) // no packet tells the session
		return nil
	})
	f.expect("result", f.doAll(c, "SELECT 42")+" "+f.metric("failovers_total"), "42 1")
}

func TestAQueryHasNoLimitButAnOutageHas(t *testing.T) {
	f := startProxy(t, "--give-up-after", "5s")
	c, idle := f.connect(classic), f.connect(classic)
	f.expect("a long query", c.do("SELECT SLEEP(6)")+" "+f.metric("reconnects_total"), "0 0")
	f.isAway.Store(true)
	f.expect("a query during the outage", c.do("SELECT 1")+" "+f.metric("cluster_up"), "1927 0")
	f.isAway.Store(false)
	await(t, "the cluster is back", func() bool { return f.metric("cluster_up") == "1" })
	f.expect("a session that was idle", idle.do("SELECT 1"), "1")
}

func TestAClientThatLeavesEndsItsQuery(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	c.send(wire.Query("SELECT SLEEP(1000)"))
	f.awaitQuery("SLEEP", true)
	c.Close()
	await(t, "the session ends", func() bool { return f.metric("sessions") == "0" })
}

func TestPasswordsAreCheckedAndFilesAreReadAgain(t *testing.T) {
	f := startProxy(t)
	logIn := func(user, password string) string {
		return f.dial("unix", f.dir+"/socket", classic, user, password).problem
	}
	f.expect("wrong logins", logIn(f.name, "wrong")+logIn(f.name, "")+logIn("root", ""), "104510451045")
	c := f.connect(classic)
	f.expect("a change of user", c.changeUser(f.name+"b", "wrong", f.name)+" "+c.do("SELECT CURRENT_USER()"), "1045 "+f.name+"@%")

	f.writeFile(f.name+".cnf", "[client]\n")
	await(t, "the bad file is noticed", func() bool { return f.metric("files_ok") == "0" })
	f.expect("the old password", logIn(f.name, password), "")

	certificate, public, _ := newCertificate("Galera cluster", "192.0.2.1") // the cluster's own authority needs no name
	f.relay.certificate.Store(&certificate)
	f.expect("an unknown authority", logIn(f.name, password), fmt.Sprint(mysql.ER_HANDSHAKE_ERROR))
	f.exec(t, "ALTER USER "+f.name+" IDENTIFIED BY 'new'")
	f.writeFile("ca.pem", string(public))
	f.writeFile(f.name+".cnf", "\ufeff[client]\r\nuser = "+f.name+"\r\npassword = new\r\n")
	await(t, "the new files count", func() bool { return logIn(f.name, "new") == "" })
	f.expect("the old password", logIn(f.name, password), "1045")
	f.cutSessions()
	f.expect("the old session", c.do("SELECT 1"), "1")
	if strings.Contains(f.log.String(), password) {
		t.Error("the log has a password")
	}
}

func TestGoDriverWithTLSAndEd25519(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	if _, err := f.root.Exec("INSTALL SONAME 'auth_ed25519'"); err == nil { // mariadb-server-core lacks it
		f.exec(t, fmt.Sprintf("ALTER USER %s IDENTIFIED VIA ed25519 USING PASSWORD('%s')", f.name, password))
	}
	f.start()
	db := must(sql.Open("mysql", fmt.Sprintf("%s:%s@unix(%s/socket)/%[1]s?tls=skip-verify", f.name, password, f.dir)))
	defer db.Close()
	tx := must(db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted}))
	id := must(must(tx.Exec("INSERT INTO t (v) VALUES (?)", 7)).LastInsertId())
	f.failOver()
	must(tx.Exec("UPDATE t SET v = v + ? WHERE id = ?", 1, id))
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	f.expect("data", f.data(), "0,0 8")
}

func TestTheStartIsRefusedWithARemedy(t *testing.T) {
	stranger, public, _ := newCertificate("company", "192.0.2.1")
	for _, test := range []struct {
		name    string
		prepare func(f *fixture)
		options []string
		status  int
		message string
	}{
		{"no procedures", func(f *fixture) {
			f.exec(f.t, "DROP PROCEDURE "+commitmark.Database+".open_mark")
			f.t.Cleanup(func() { f.exec(f.t, commitmark.Statements()...) })
		}, nil, 1, "run holdfast-cluster setup"},
		{"wrong password", func(f *fixture) {
			f.writeFile(f.name+".cnf", "[client]\nuser=nobody\npassword=x")
			f.writeFile(f.name+"b.cnf", "[client]\nuser="+f.name+"b\npassword=x")
		}, nil, 1, "check the file of --account"},
		{"other authority", func(f *fixture) { f.writeFile("ca.pem", string(public)) }, nil, 1, "holdfast-cluster authority"},
		{"other machine of an authority", func(f *fixture) {
			f.writeFile("ca.pem", string(public))
			f.relay.certificate.Store(&stranger)
		}, nil, 1, "a name of the certificate"},
		{"no certificate", func(f *fixture) { f.writeFile("ca.pem", "text") }, nil, 2, "no certificate in PEM format"},
		{"no file", func(f *fixture) { os.Remove(f.dir + "/ca.pem") }, nil, 2, "no such file"},
		{"no cluster", func(f *fixture) { f.isAway.Store(true) }, []string{"--give-up-after", time.Second.String()}, 1, "no node answers"},
		{"a file at the socket's path", func(f *fixture) { f.writeFile("socket", "data") }, nil, 1, "unused path"},
		{"a list with a gap", func(*fixture) {}, []string{"--cluster", "127.0.0.1,"}, 2, "give the floating IP"},
	} {
		t.Run(test.name, func(t *testing.T) { // not parallel: one changes the server
			f := newFixture(t)
			test.prepare(f)
			if status := f.run(t.Context(), test.options...); status != test.status || !strings.Contains(f.log.String(), test.message) {
				t.Errorf("got status %d and %q; expected %d and %q", status, f.log.String(), test.status, test.message)
			}
		})
	}
}

func TestAPortAloneMeansLoopback(t *testing.T) {
	for _, address := range []string{"0", ":0"} {
		listener := must(listen(t.Context(), "--listen", address))
		if listener.Close(); !strings.HasPrefix(listener.Addr().String(), "127.0.0.1:") {
			t.Errorf("--listen %s listens on %s", address, listener.Addr())
		}
	}
}
