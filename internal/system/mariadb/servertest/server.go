// Package servertest starts a real MariaDB server for a test.
package servertest

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Start starts a server without Galera in the network namespace of the calling thread, and returns its socket.
// The server runs as the OS user nobody, whose account is like the one that MariaDB's installation creates. The
// account app has no password. options are added to the command line. The server ends with the test.
func Start(t *testing.T, options ...string) (socket string) {
	t.Helper()
	// The user nobody cannot enter t.TempDir, and the path of a socket must be short.
	dir, err := os.MkdirTemp("", "mariadb-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	common := []string{
		"--no-defaults", "--user=nobody", "--datadir=" + dir, "--tmpdir=" + dir, "--innodb-buffer-pool-size=16M",
		"--innodb-log-file-size=4M", "--innodb-flush-log-at-trx-commit=0",
	}
	install := exec.CommandContext(t.Context(), "/usr/sbin/mariadbd", append(common, "--bootstrap")...)
	install.Stdin = strings.NewReader(systemTables(t))
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("create the system tables: %v\n%s", err, out)
	}
	const accounts = "CREATE DATABASE app;\nCREATE USER app;\nGRANT ALL ON app.* TO app;\n"
	if err := os.WriteFile(dir+"/init.sql", []byte(accounts), 0o644); err != nil {
		t.Fatal(err)
	}
	socket = filepath.Join(dir, "socket")
	common = append(common, "--socket="+socket, "--init-file="+dir+"/init.sql", "--log-error="+dir+"/log")
	server := exec.CommandContext(t.Context(), "/usr/sbin/mariadbd", append(common, options...)...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test's context has killed it
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for !sendsGreeting(socket) {
		if ctx.Err() != nil {
			log, _ := os.ReadFile(dir + "/log")
			t.Fatalf("the server does not answer:\n%s", log)
		}
		time.Sleep(50 * time.Millisecond)
	}
	return socket
}

// sendsGreeting reports whether the server accepts clients. It listens some time before that.
func sendsGreeting(socket string) bool {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // an error also fails the read
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

// systemTables returns the statements with which mariadb-install-db creates the accounts. That program needs more
// packages than mariadb-server-core.
func systemTables(t *testing.T) string {
	t.Helper()
	files, _ := filepath.Glob("/usr/share/m*/m*_system_tables.sql") // mysql or mariadb, by version
	if len(files) == 0 {
		t.Fatal("MariaDB's system tables are missing; install mariadb-server-core")
	}
	var statements strings.Builder
	statements.WriteString("CREATE DATABASE mysql;\nUSE mysql;\nSET @auth_root_socket='nobody';\n")
	for _, file := range []string{files[0], strings.TrimSuffix(files[0], ".sql") + "_data.sql"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		statements.WriteString(string(text))
	}
	return statements.String()
}
