package mariadb

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/system/mariadb/servertest"
)

func connect(t *testing.T, l Login) *Conn {
	t.Helper()
	conn, err := l.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

func mustExec(t *testing.T, conn *Conn, statements ...string) {
	t.Helper()
	if err := conn.Exec(t.Context(), statements...); err != nil {
		t.Fatal(err)
	}
}

func TestRealServer(t *testing.T) {
	owner, err := OwnerLogin(servertest.Start(t, "--skip-networking"))
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]func(*testing.T, Login){
		"rows": testRows, "exact bytes": testExactBytes, "several results": testSeveralResults,
		"watched": testWatched, "end of the context": testEndOfContext, "logins": testLogins,
	} {
		t.Run(name, func(t *testing.T) { test(t, owner) })
	}
	mustExec(t, connect(t, owner), "DROP USER nobody@localhost")
	if _, err := owner.Connect(t.Context()); Number(err) == 0 {
		t.Errorf("login without an account: %v", err)
	}
}

func testRows(t *testing.T, l Login) {
	conn := connect(t, l)
	var refusal *Error
	if _, err := conn.Query(t.Context(), "KILL 99999"); !errors.As(err, &refusal) || *refusal != (Error{1094, "Unknown thread id: 99999"}) {
		t.Errorf("KILL of an unknown session: %v", err)
	}
	for statement, want := range map[string][][]string{
		"DO 1":                           nil,
		"SELECT 1 FROM DUAL WHERE FALSE": nil,
		"SELECT CURRENT_USER()":          {{"nobody@localhost"}},
		"SELECT '', NULL UNION ALL SELECT NULL, 'ä'":     {{"", ""}, {"", "ä"}},
		"SELECT REPEAT('a', 251), REPEAT('b', 70000)":    {{strings.Repeat("a", 251), strings.Repeat("b", 70000)}},
		"SELECT -1, 18446744073709551615, 1.50, 0.1e0+2": {{"-1", "18446744073709551615", "1.50", "2.1"}},
	} {
		got, err := conn.Query(t.Context(), statement)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", statement, err, diff)
		}
	}
	// The second row fails after the server has sent the first one.
	if rows, err := conn.Query(t.Context(), "SELECT ~0 + n FROM (SELECT 0 AS n UNION ALL SELECT 1) AS t"); Number(err) != 1690 || conn.Ping(t.Context()) != nil {
		t.Errorf("an error between the rows: %q, %v", rows, err)
	}
	if err := conn.Exec(t.Context(), "DO 1; DO 2"); Number(err) != 1064 {
		t.Errorf("two statements in one text: %v", err)
	}
}

func testExactBytes(t *testing.T, l Login) {
	conn, calls := connect(t, l), 0
	err := conn.Each(t.Context(), "SELECT NULL AS a, '' AS b, X'00FF0A5C' AS c", func(columns []string, values [][]byte) error {
		calls++
		if diff := cmp.Diff([][]byte{nil, {}, {0, 0xff, '\n', '\\'}}, values); diff != "" || strings.Join(columns, "") != "abc" {
			t.Errorf("columns %q (-want +got):\n%s", columns, diff)
		}
		return io.EOF
	})
	if !errors.Is(err, io.EOF) || calls != 1 {
		t.Errorf("%d calls, and the error %v; want that of the caller", calls, err)
	}
}

func testSeveralResults(t *testing.T, l Login) {
	l.MultiStatements = true
	conn := connect(t, l)
	got, err := conn.Query(t.Context(), "DO 0; SELECT 1; DO 0; SELECT 2, 3; DO 0;", "SELECT 4")
	if diff := cmp.Diff([][]string{{"1"}, {"2", "3"}, {"4"}}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if err := conn.Exec(t.Context(), "SELECT 1; KILL 99999; SELECT 2"); Number(err) != 1094 || conn.Ping(t.Context()) != nil {
		t.Errorf("an error of the second statement: %v", err)
	}
}

// A statement that is given up still runs, and one that is only slow has its result.
func testWatched(t *testing.T, l Login) {
	locker, conn, gaveUp := connect(t, l), connect(t, l), errors.New("gave up")
	mustExec(t, locker, "CREATE TABLE app.t (id INT PRIMARY KEY)", "LOCK TABLES app.t WRITE")
	rows, err := conn.QueryWatched(t.Context(), "SELECT COUNT(*) FROM app.t", func(hasResult func(time.Duration) bool) error {
		if hasResult(20 * time.Millisecond) {
			t.Error("a locked table is read")
		}
		if mustExec(t, locker, "UNLOCK TABLES"); !hasResult(time.Minute) {
			t.Error("no result after the end of the lock")
		}
		return nil
	})
	if err != nil || len(rows) != 1 || rows[0][0] != "0" {
		t.Errorf("%q, %v", rows, err)
	}
	_, err = conn.QueryWatched(t.Context(), "INSERT INTO app.t VALUES (1)", func(func(time.Duration) bool) error { return gaveUp })
	if !errors.Is(err, gaveUp) || !errors.Is(conn.Ping(t.Context()), ErrLost) {
		t.Errorf("got %v, want the error of watch, and the end of the session", err)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if rows, err := locker.Query(t.Context(), "SELECT id FROM app.t"); len(rows) == 1 {
			break
		} else if time.Now().After(deadline) {
			t.Fatalf("the server has not run the statement: %v", err)
		}
	}
}

func testEndOfContext(t *testing.T, l Login) {
	login, cancel := context.WithCancel(t.Context())
	conn, err := l.Connect(login)
	if cancel(); err != nil || conn.Ping(t.Context()) != nil {
		t.Fatalf("the session does not outlast the context of its login: %v", err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := conn.Exec(ctx, "DO SLEEP(600)"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeadlineExceeded", err)
	}
	ctx, cancel = context.WithCancel(t.Context())
	_, err = connect(t, l).QueryWatched(ctx, "DO SLEEP(600)", func(hasResult func(time.Duration) bool) error {
		if cancel(); hasResult(time.Minute) {
			t.Error("the end of the context counts as a result")
		}
		return nil
	})
	if cancel(); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want Canceled", err)
	}
}

func testLogins(t *testing.T, l Login) {
	mustExec(t, connect(t, l), "CREATE USER p@localhost IDENTIFIED BY 'secret'", "SET GLOBAL secure_auth=0",
		"CREATE USER old@localhost IDENTIFIED VIA mysql_old_password USING PASSWORD('secret')")
	connect(t, Login{Socket: l.Socket, User: "p", Password: "secret"})
	for want, login := range map[int]Login{
		AccessDenied:       {Socket: l.Socket, User: "p", Password: "wrong"},
		PluginNotSupported: {Socket: l.Socket, User: "old", Password: "secret"},
	} {
		if _, err := login.Connect(t.Context()); Number(err) != want {
			t.Errorf("%s: got %v, want the error %d", login.User, err, want)
		}
	}
}

func TestConnectWithoutAnswer(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	if _, err := OwnerLogin(socket); !errors.Is(err, fs.ErrNotExist) || !errors.Is(err, ErrNoServer) {
		t.Errorf("without a socket: %v", err)
	}
	frozen, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := (Login{Socket: socket}).Connect(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with a frozen server: %v", err)
	}
}
