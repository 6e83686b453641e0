package mariadb

import (
	"context"
	"errors"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// newClient returns a client with check_user=check. The test itself is the server. The client can also log in
// as serverUser: the user "nobody" if root runs the test, and otherwise the user who runs it.
func newClient(t *testing.T, s *sqlServer) (m *Local, serverUser string) {
	t.Helper()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	if serverUser = me.Username; me.Uid == "0" {
		serverUser = "nobody"
	}
	dir := t.TempDir()
	pid := filepath.Join(dir, "pid")
	if err := os.WriteFile(pid, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Local{
		Socket: s.socket, ServerUser: serverUser, User: "check", Password: "secret",
		PIDFile: pid, StatusFile: filepath.Join(dir, "wsrep-status.json"),
	}, serverUser
}

// If the server refuses the login as check_user, the agent connects as the server's OS user. It returns the
// state, and the command that repairs the account.
func TestStatusWithRefusedAccount(t *testing.T) {
	const grant = "login as check refused; run: GRANT USAGE ON *.* TO 'check'@'localhost' IDENTIFIED BY 'PASSWORD' REQUIRE NONE"
	for name, c := range map[string]struct {
		atLogin, atQuery sqlError
		want             string
	}{
		"password changed": {atLogin: sqlError{1045, "Access denied for user 'check'@'localhost' (using password: YES)"}, want: grant},
		"dropped":          {atLogin: sqlError{1698, "Access denied for user 'check'@'localhost'"}, want: grant},
		"expired at login": {atLogin: sqlError{1862, "Your password has expired."}, want: grant},
		"expired":          {atQuery: sqlError{1820, "You must SET PASSWORD before executing this statement"}, want: grant},
		"no privilege":     {atQuery: sqlError{1227, "Access denied; you need the SUPER privilege"}, want: grant},
		"locked": {atLogin: sqlError{4151, "Access denied, this account is locked"},
			want: "login as check refused; run: ALTER USER 'check'@'localhost' ACCOUNT UNLOCK"},
		"blocked": {atLogin: sqlError{4150, "User is blocked"}, want: "login as check refused; run: FLUSH PRIVILEGES"},
		"init_connect": {atQuery: sqlError{1184, "Aborted connection"},
			want: "login as check refused (init_connect); run: GRANT CONNECTION ADMIN ON *.* TO 'check'@'localhost'"},
		"limit": {atQuery: sqlError{1226, "User 'check' has exceeded the 'max_queries_per_hour' resource (current value: 1)"},
			want: "login as check refused: User 'check' has exceeded the 'max_queries_per_hour' resource (current value: 1)"},
		"accepted": {},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSQLServer(t)
			if c.atLogin.number != 0 {
				s.atLogin["check"] = c.atLogin
			}
			if c.atQuery.number != 0 {
				s.atQuery["check"] = c.atQuery
			}
			m, _ := newClient(t, s)
			st, err := m.Status(t.Context())
			if want := (Status{ClusterStatus: Primary, State: StateSynced, LoginProblem: c.want}); err != nil || st != want {
				t.Errorf("%+v, %v; want %+v", st, err, want)
			}
			if len(st.LoginProblem) > 127 {
				t.Errorf("Pacemaker truncates %q, which has %d characters", st.LoginProblem, len(st.LoginProblem))
			}
		})
	}
}

// Without check_user the agent connects as root, who may have a password that the agent does not know.
func TestStatusWithRefusedRoot(t *testing.T) {
	s := newSQLServer(t)
	m, serverUser := newClient(t, s)
	m.User, m.Password = "", ""
	s.atLogin["root"] = sqlError{1045, "Access denied for user 'root'@'localhost' (using password: NO)"}
	want := Status{ClusterStatus: Primary, State: StateSynced,
		LoginProblem: "login as root refused; on each node run: echo MYSQL_USERNAME=" + serverUser + " >>" + clustercheckFile()}
	if st, err := m.Status(t.Context()); err != nil || st != want {
		t.Errorf("%+v, %v; want %+v", st, err, want)
	}
	s.atLogin[serverUser] = sqlError{1698, "Access denied for user"}
	want = Status{Unknown: true, IsLoginRefused: true, LoginProblem: "login as " + serverUser + " refused; run: GRANT USAGE ON *.* TO '" +
		serverUser + "'@'localhost' IDENTIFIED VIA unix_socket REQUIRE NONE"}
	if st, err := m.Status(t.Context()); err != nil || st != want {
		t.Errorf("%+v, %v; want %+v", st, err, want)
	}
}

const syncedFile = `{
	"date": "2026-12-17 16:30:24.071",
	"warnings": [ { "msg": "an older server does not escape "status": { "state": "JOINED" } }" } ],
	"status": {
		"state": "SYNCED",
		"comment": "Operational",
		"progress": { "from": -1, "to": -1, "total": 0, "done": 0, "indefinite": -1 }
	}
}
`

// If the server refuses all logins, the agent reads its state from its status file.
func TestStatusWithoutLogin(t *testing.T) {
	denied := sqlError{1045, "Access denied"}
	unknown := Status{Unknown: true, IsLoginRefused: true}
	for name, c := range map[string]struct {
		file string
		age  time.Duration
		want Status
	}{
		"status file":               {syncedFile, 0, Status{ClusterStatus: Primary, State: StateSynced, Comment: "Synced", IsLoginRefused: true}},
		"file of an earlier server": {syncedFile, 24 * time.Hour, unknown},
		"no file":                   {"", 0, unknown},
		"a file without a state":    {"{}", 0, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSQLServer(t)
			m, serverUser := newClient(t, s)
			s.atLogin["check"], s.atLogin[serverUser] = denied, denied
			if c.file != "" {
				writeAged(t, m.StatusFile, c.file, c.age)
			}
			st, err := m.Status(t.Context())
			if !strings.HasPrefix(st.LoginProblem, "login as check refused; run: GRANT") {
				t.Errorf("the login problem is %q", st.LoginProblem)
			}
			if st.LoginProblem = ""; err != nil || st != c.want {
				t.Errorf("%+v, %v; want %+v", st, err, c.want)
			}
		})
	}
}

// writeAged writes a file that looks as if it was last changed this long ago.
func writeAged(t *testing.T, path, text string, age time.Duration) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	written := time.Now().Add(-age)
	if err := os.Chtimes(path, written, written); err != nil {
		t.Fatal(err)
	}
}

// Errors that do not concern the account are returned, even if the status file contains Synced.
func TestStatusOfFailingServer(t *testing.T) {
	for name, c := range map[string]struct {
		first, second sqlError
		want          error
	}{
		"no free connection":                      {first: sqlError{1040, "Too many connections"}, want: ErrBusy},
		"no free connection for the second login": {sqlError{1045, "Access denied"}, sqlError{1040, "Too many connections"}, ErrBusy},
		"shutdown": {sqlError{1045, "Access denied"}, sqlError{1053, "Server shutdown in progress"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSQLServer(t)
			m, serverUser := newClient(t, s)
			s.atLogin["check"], s.atLogin[serverUser] = c.first, c.second
			writeAged(t, m.StatusFile, syncedFile, 0)
			if st, err := m.Status(t.Context()); err == nil || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("%+v, %v; want the error %v", st, err, c.want)
			}
		})
	}
}

// If the agent cannot connect over TCP, the address may be wrong, so the server need not have failed.
func TestLoginOverTCPFails(t *testing.T) {
	l := login{user: "check", tcp: "db1.invalid:3306"}
	for _, err := range []error{ErrNoServer, context.DeadlineExceeded, &net.DNSError{}} {
		if !l.needsOtherLogin(err) || l.provesServerRuns(err) {
			t.Errorf("%v over TCP: needsOtherLogin %v, provesServerRuns %v; want true, false", err, l.needsOtherLogin(err), l.provesServerRuns(err))
		}
	}
	if l.needsOtherLogin(ErrBusy) || l.needsOtherLogin(nil) {
		t.Error("the server answered over TCP, but the agent tries another login")
	}
}

func TestWsrepState(t *testing.T) {
	for state, want := range map[string]int{"SYNCED": StateSynced, "DONOR": StateDonor, "JOINED": StateJoined} {
		if st, err := wsrepState(state); err != nil || st.ClusterStatus != Primary || st.State != want {
			t.Errorf("%s: %+v, %v", state, st, err)
		}
	}
	for state, disconnected := range map[string]bool{"JOINING": false, "CONNECTED": false, "DISCONNECTING": false, "DISCONNECTED": true} {
		if st, err := wsrepState(state); err != nil || st.ClusterStatus == Primary || st.IsDisconnected() != disconnected {
			t.Errorf("%s: %+v, %v", state, st, err)
		}
	}
	if st, err := wsrepState("ANOTHER"); err == nil {
		t.Errorf("an unknown state is accepted: %+v", st)
	}
}

// dialAs connects as another user, and later connections of this process must not. Without root's privileges
// both users are the same.
func TestDialAs(t *testing.T) {
	uid := os.Geteuid()
	if uid == 0 {
		uid = 65534
	}
	path := filepath.Join(openDirectory(t), "s.sock")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if err := os.Chmod(path, 0o777); err != nil {
		t.Fatal(err)
	}
	for range 20 { // threads are reused
		for as, want := range map[int]int{uid: uid, 0: os.Geteuid()} {
			conn, err := dialAs(t.Context(), "unix", path, as)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if got := peerUser(t, listener); got != want {
				t.Fatalf("connected as %d, want %d", got, want)
			}
		}
	}
}

// openDirectory returns a temporary directory that other users can enter, unlike that of t.TempDir.
func openDirectory(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "galera")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// peerUser accepts a connection, and returns the UID of the client.
func peerUser(t *testing.T, listener net.Listener) int {
	t.Helper()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var peer *unix.Ucred
	var peerErr error
	err = raw.Control(func(fd uintptr) { peer, peerErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = errors.Join(err, peerErr); err != nil {
		t.Fatal(err)
	}
	return int(peer.Uid)
}

// While the queue of new connections is full, the agent tries again until its deadline.
func TestDialWithFullQueue(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.sock")
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	if err := errors.Join(syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	first, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if _, err := net.Dial("unix", path); !errors.Is(err, syscall.EAGAIN) {
		t.Fatalf("the queue is not full: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*backlogPause)
	defer cancel()
	if _, err := dial(ctx, "unix", path); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeadlineExceeded", err)
	}
	accepted := make(chan int)
	time.AfterFunc(3*backlogPause, func() {
		nfd, _, _ := syscall.Accept(fd)
		accepted <- nfd
	})
	conn, err := dial(t.Context(), "unix", path)
	syscall.Close(<-accepted)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

// A stopped server is ErrNoServer, and a server that does not answer is not.
func TestStatusWithoutServer(t *testing.T) {
	m := &Local{Socket: filepath.Join(t.TempDir(), "no.sock")}
	if _, err := m.Status(t.Context()); !errors.Is(err, ErrNoServer) {
		t.Errorf("got %v, want ErrNoServer", err)
	}
	if err := classifyError(context.DeadlineExceeded); errors.Is(err, ErrNoServer) {
		t.Errorf("a timeout is reported as %v", err)
	}
}

// The server accepts the connection, but sends nothing.
func TestStatusTimeout(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "mysqld.sock")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	m := &Local{Socket: socket}
	if _, err := m.Status(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeadlineExceeded", err)
	}
}

// FuzzReadStatus: whatever values the server returns, only a synced server that accepts queries and writes must count
// as healthy.
func FuzzReadStatus(f *testing.F) {
	f.Add("Primary", "4", "Synced", "ON", "OFF")
	f.Add("", "", "", "", "")
	f.Add("non-Primary", "-1", "Initialized", "OFF", "NO_LOCK")
	f.Fuzz(func(t *testing.T, status, state, comment, ready, readOnly string) {
		st := parseStatus(map[string]string{
			"wsrep_cluster_status": status, "wsrep_local_state": state, "wsrep_local_state_comment": comment,
			"wsrep_ready": ready, "read_only": readOnly,
		})
		if healthy := st.State == StateSynced && !st.NotReady && st.ReadOnly == ""; healthy && (ready == "OFF" || readOnly == "ON") {
			t.Errorf("%+v counts as healthy", st)
		}
	})
}

func TestHasLeftCluster(t *testing.T) {
	const view = "my_uuid: 1267003f-0866-11f2-8126-02efc1c36d17\n#vwbeg\nview_id: 3 1267003f-0866-11f2-8126-02efc1c36d17 3\nbootstrap: 0\n" +
		"member: 1267003f-0866-11f2-8126-02efc1c36d17 0\n#vwend\n"
	for _, test := range []struct {
		state                      string
		hasView, isViewSaved, want bool
	}{
		{"SYNCED", true, true, false}, {"SYNCED", false, true, false}, {"DISCONNECTING", true, true, false}, {"JOINING", false, true, false},
		{"", true, true, false}, {"", false, false, false}, {"", false, true, true}, {"DISCONNECTING", false, false, true},
	} {
		dir := t.TempDir()
		c := &Local{StatusFile: dir + "/status"}
		var err error
		if test.state != "" {
			err = os.WriteFile(c.StatusFile, []byte(`{"status": {"state": "`+test.state+`"}}`), 0o600)
		}
		if test.hasView {
			err = errors.Join(err, os.WriteFile(dir+"/gvwstate.dat", []byte(view), 0o600))
		}
		if got := c.HasLeftCluster(t.Context(), dir, test.isViewSaved); err != nil || got != test.want {
			t.Errorf("%+v: got %v, %v", test, got, err)
		}
	}
}

// The end of a monitor must not look like a failure of the server.
func TestStatusIgnoresCancellation(t *testing.T) {
	m, _ := newClient(t, newSQLServer(t))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	cancel()
	if st, err := m.Status(ctx); err != nil || st.State != StateSynced {
		t.Errorf("%+v, %v", st, err)
	}
}
