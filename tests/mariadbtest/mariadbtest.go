// Package mariadbtest starts real servers and stores for tests with the build tag mariadb. These tests
// need root, and the packages on which holdfast-backup depends; the lab runs them on a node. [Fake] and [Absent]
// need none of that.
package mariadbtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// options are those of a node with packaging/backup/80-binary-logs.cnf, with small files. %[1]s is the
// directory of the server.
const options = `[client]
socket = %[1]s/socket
[mariadbd]
socket = %[1]s/socket
datadir = %[1]s/data
tmpdir = %[1]s
log_error = %[1]s/error.log
character_set_server = utf8mb4
innodb_log_file_size = 16M
binlog_format = ROW
innodb_autoinc_lock_mode = 2
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = gcache.size=8M
wsrep_cluster_address = gcomm://
wsrep_node_address = 127.0.0.1
log_bin = %[1]s/logs/holdfast
log_slave_updates = ON
wsrep_gtid_mode = ON
server_id = 1
gtid_domain_id = 1
`

// StrictMode is the line with which a server refuses writes that Galera does not replicate, as those of a cluster do by default.
const StrictMode = "wsrep_mode = STRICT_REPLICATION,DISALLOW_LOCAL_GTID"

// startLimit is how long a server may take to start on a busy machine.
const startLimit = 5 * time.Minute

// Server is a Galera cluster of one node, with binary logs, in a network namespace of its own.
type Server struct {
	Directory string // with data, logs, socket, my.cnf and error.log
	// Environment has more variables for the next start, such as TZ.
	Environment []string
	network     string // of a peer: the process whose network namespace it uses
	process     *exec.Cmd
	ended       chan struct{}
}

// Directory returns a temporary directory that the user mysql can enter.
func Directory(t testing.TB) string {
	t.Helper()
	directory, err := os.MkdirTemp("", "holdfast-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(directory) })
	if err := os.Chmod(directory, 0o755); err != nil {
		t.Fatal(err)
	}
	return directory
}

// Start starts a new server, which ends with the test. lines are more lines for its option file.
func Start(t testing.TB, lines ...string) *Server {
	t.Helper()
	s := &Server{Directory: Directory(t)}
	s.Configure(t, lines...)
	run(t, nil, "install", "-d", "-o", "mysql", "-g", "mysql", s.Directory, s.Directory+"/data", s.Directory+"/logs")
	run(t, nil, "mariadb-install-db", s.Option(), "--user=mysql", "--skip-test-db", "--wsrep-on=OFF", "--skip-log-bin")
	t.Cleanup(s.Stop)
	s.Restart(t)
	return s
}

// Option returns the first option for each program of MariaDB that is to use this server.
func (s *Server) Option() string { return "--defaults-file=" + filepath.Join(s.Directory, "my.cnf") }

// Client returns the client of the product for this server.
func (s *Server) Client() mariadb.Client { return mariadb.Client{Options: []string{s.Option()}} }

// Configure replaces the additional lines in the option file, for the next start.
func (s *Server) Configure(t testing.TB, lines ...string) {
	t.Helper()
	text := fmt.Sprintf(options, s.Directory) + strings.Join(lines, "\n") + "\n"
	if err := os.WriteFile(filepath.Join(s.Directory, "my.cnf"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Restart stops the server if it runs, starts it, and waits until it accepts statements.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	s.Stop()
	const start = `ip link set lo up && exec setpriv --reuid=mysql --regid=mysql --init-groups --pdeathsig=KILL mariadbd "$0"`
	process, ended := exec.Command("sh", "-c", start, s.Option()), make(chan struct{})
	process.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if s.network != "" {
		process = exec.Command("nsenter", append([]string{"--net", "--target", s.network}, process.Args...)...)
	}
	process.Env = append(os.Environ(), s.Environment...)
	result, err := program.Start(process, program.Program{})
	if err != nil {
		t.Fatal(err)
	}
	s.process, s.ended = process, ended
	go func() {
		if err := <-result; err != nil {
			fmt.Fprintln(os.Stderr, "mariadbd:", err) // the log has the cause
		}
		close(ended)
	}()
	for deadline := time.After(startLimit); ; {
		if _, err := s.Try("SELECT 1 FROM mysql.db LIMIT 0"); err == nil {
			return
		}
		select {
		case <-time.After(100 * time.Millisecond):
			continue
		case <-ended:
		case <-deadline:
		}
		log, _ := os.ReadFile(filepath.Join(s.Directory, "error.log"))
		t.Fatalf("the server does not start:\n%s", log)
	}
}

// Stop shuts the server down, if it runs.
func (s *Server) Stop() { s.end(syscall.SIGTERM) }

// Kill ends the server as a crash does, if it runs.
func (s *Server) Kill() { s.end(syscall.SIGKILL) }

func (s *Server) end(signal os.Signal) {
	if s.process != nil {
		_ = s.process.Process.Signal(signal) // it may have ended
		<-s.ended
		s.process = nil
	}
}

// Try runs statements as root, and returns the output without its last newline.
func (s *Server) Try(statements string) (string, error) {
	client := exec.Command("mariadb", s.Option(), "--batch", "--skip-column-names", "--default-character-set=utf8mb4")
	client.Stdin = strings.NewReader(statements)
	out, err := client.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// Query is Try, but an error ends the test.
func (s *Server) Query(t testing.TB, statements string) string {
	t.Helper()
	out, err := s.Try(statements)
	if err != nil {
		t.Fatalf("%.500s\n%v", statements, err)
	}
	return out
}

// NewRepository creates a repository, and returns the variables with which restic uses it.
func NewRepository(t testing.TB) []string {
	t.Helper()
	directory := t.TempDir()
	if err := os.WriteFile(directory+"/password", []byte("test"), 0o600); err != nil {
		t.Fatal(err)
	}
	environment := []string{
		"RESTIC_REPOSITORY=" + directory + "/store", "RESTIC_PASSWORD_FILE=" + directory + "/password", "RESTIC_CACHE_DIR=" + directory + "/cache",
	}
	run(t, environment, "restic", "init", "--repository-version", "2")
	return environment
}

// run runs a program with more variables, and ends the test if the program fails.
func run(t testing.TB, environment []string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Env = append(os.Environ(), environment...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
}
