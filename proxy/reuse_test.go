package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// leave ends a client, and waits until its connection is free.
func (f *fixture) leave(c *client) {
	c.do("ping: ") // a session is counted only after its login is answered
	before := f.metric("sessions")
	c.quit()
	await(f.t, "the session ends", func() bool { return f.metric("sessions") != before })
}

// reconnect lets a new client log in until it gets the connection of the last one, which lasts only for a moment.
func (f *fixture) reconnect(use func() *client, logIn func() *client) (c *client) {
	f.t.Helper()
	await(f.t, "a connection is used again", func() bool {
		last := use()
		id := f.serverID(last)
		f.leave(last)
		c = logIn()
		return c.problem != "" || f.serverID(c) == id
	})
	return c
}

func TestANewClientGetsNothingOfTheLastOne(t *testing.T) {
	f := startProxy(t)
	f.exec(t, "CREATE ROLE "+f.name+"role", "GRANT "+f.name+"role TO "+f.name, "SET DEFAULT ROLE "+f.name+"role FOR "+f.name)
	const query = "SELECT CURRENT_USER(), CURRENT_ROLE(), DATABASE(), @a, LAST_INSERT_ID(), IS_USED_LOCK(DATABASE()), " +
		"GROUP_CONCAT(variable_name, " +
		"'=', variable_value ORDER BY 1) FROM information_schema.session_variables WHERE variable_name NOT REGEXP " +
		"'^(session_track|timestamp|pseudo_thread|rand_seed|gtid_|wsrep_(patch|provider|start)|.*_gtid)' AND variable_name IN " +
		"(SELECT variable_name FROM information_schema.system_variables WHERE variable_scope <> 'GLOBAL')"
	for _, capabilities := range []uint32{classic, modern | mysql.CLIENT_IGNORE_SPACE | mysql.CLIENT_INTERACTIVE} {
		c := f.reconnect(func() *client {
			last := f.connect(capabilities)
			f.doAll(last, "SET NAMES latin1, @a = 1, time_zone = '+01:00', autocommit = 0", "CREATE TEMPORARY TABLE x (i INT)",
				"DO GET_LOCK(DATABASE(), 0)", "INSERT INTO t (v) VALUES (1)")
			return last
		}, func() *client { return f.dial("unix", f.dir+"/socket", capabilities, f.name+"b", password) })
		direct := f.dial("tcp", f.testServer.address, capabilities, f.name+"b", password)
		got, expected := strings.Split(f.doAll(c, query), ","), strings.Split(f.doAll(direct, query), ",")
		f.expect("the session", firstDifference(expected, got), "")
		f.expect("its tables", c.do("SELECT * FROM x")+" "+f.data(), "1146 0,0")
	}
	role := f.reconnect(func() *client { return f.connect(classic) },
		func() *client { return f.connect(classic) }).do("SELECT CURRENT_ROLE()")
	f.expect("the default role", role, f.name+"role")
	if f.metric("reused_connections_total") == "0" {
		t.Error("no connection is counted as used again")
	}
}

func TestAConnectionServesOnlyClientsThatCouldHaveMadeIt(t *testing.T) {
	f := startProxy(t)
	last := f.connect(classic)
	id := f.serverID(last)
	f.leave(last)
	if f.serverID(f.connect(modern)) == id {
		t.Error("a client with other flags has got the connection")
	}
	last = f.connect(classic)
	f.doAll(last, "SET profiling = 1", "SELECT 'private'", "SET profiling = DEFAULT", "reset: ")
	f.leave(last)
	last = f.connect(classic)
	f.expect("the profiles of the last client", last.do("SHOW PROFILES"), "")
	f.leave(last)
	f.exec(t, "ALTER USER "+f.name+"b ACCOUNT LOCK")
	f.leave(f.connect(classic))
	f.expect("a locked account", f.dial("unix", f.dir+"/socket", classic, f.name+"b", password).problem, "4151")

	f.leave(f.connect(classic))
	await(t, "the spare connections end", func() bool { // the watcher and the modern client stay
		return f.read("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '"+f.name+"'") == "2"
	})
}

func TestInitConnectRunsForEachClient(t *testing.T) {
	f := newFixture(t).start() // not parallel: it changes the server
	f.leave(f.connect(classic))
	f.exec(t, "SET GLOBAL init_connect = 'SET @greeted = 1'")
	defer f.exec(t, "SET GLOBAL init_connect = ''")
	for range 2 {
		c := f.connect(classic)
		f.expect("the variable", c.do("SELECT @greeted"), "1")
		f.leave(c)
	}
}

func TestAChangeOfUserKeepsTheConnection(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	id := f.serverID(c)
	f.doAll(c, "BEGIN", increase, "user: b")
	f.expect("the session", f.doAll(c, "SELECT CURRENT_USER(), @@in_transaction")+" "+f.serverID(c), f.name+"b@%,0 "+id)
	f.onCommand(f.name+"\x00", false, cutLink)
	f.expect("through a move", c.changeUser(f.name, password, f.name)+f.doAll(c, increase, "SELECT CURRENT_USER()")+" "+f.data(),
		f.name+"@% 1,0")
}

func TestAPasswordIsReplacedWithoutARefusedLogin(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const native = "mysql_native_password USING PASSWORD('%s')"
	f.exec(t, fmt.Sprintf("ALTER USER %s IDENTIFIED VIA "+native+" OR "+native, f.name, password, "new"))
	f.writeFile("new.cnf", "[client]\nuser="+f.name+"\npassword=new\n")
	f.start("--account", f.dir+"/new.cnf")
	logIn := func(password string) *client { return f.dial("unix", f.dir+"/socket", classic, f.name, password) }
	old := logIn(password)
	for _, password := range []string{"new", password, "new"} {
		c := logIn(password)
		f.expect(password, c.problem+c.do("SELECT 1"), "1")
		f.leave(c)
	}
	f.exec(t, "ALTER USER "+f.name+" IDENTIFIED BY 'new'")
	f.failOver()
	f.expect("a session and a login with the old password", old.do("SELECT 1")+" "+logIn(password).problem, "1 1045")
}

func TestOneBadAccountDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	for _, spoil := range []string{"DROP USER %s", "ALTER USER %s PASSWORD EXPIRE", "ALTER USER %s ACCOUNT LOCK"} {
		f := newFixture(t)
		f.exec(t, fmt.Sprintf(spoil, f.name))
		f.start()
		c := f.dial("unix", f.dir+"/socket", classic, f.name+"b", password)
		f.failOver()
		if f.doAll(c, increase); f.connect(classic).problem == "" || !strings.Contains(f.log.String(), "log in as "+f.name+":") {
			t.Errorf("%s: the account is not refused and named:\n%s", spoil, f.log.String())
		}
	}
}
