package scratch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// Server is a server of its own for restored data. It reaches no other files and no network, writes no
// binary log, runs no events, and is not a member of the cluster.
//
// The account of Client is only in the memory of the server, so FLUSH PRIVILEGES removes it.
type Server struct {
	server.Client
	Shortfalls []shortfall.Shortfall // data that Replay could not get right
	datadir    string
	directory  *os.File // datadir, for the path of the socket
	process    *exec.Cmd
	log        *program.LineWriter
	gone       chan struct{} // closed when the process has ended
	result     error         // of the process, once gone is closed
	isStopped  bool
}

// ownPrefix begins the names of the files that the scratch server has in datadir while it runs. The
// directory of a database has no hyphen in its name.
const ownPrefix = "holdfast-scratch-"

// temporaryDirectory is datadir, in which the programs run. MariaDB would split its full path at each colon.
const temporaryDirectory = "."

// loginUser has all privileges and no password.
const loginUser = "holdfast-scratch"

// loginStatements returns what creates an account that is not in the data. With --skip-grant-tables none would be
// needed, but the server would refuse all statements on accounts and events.
func loginStatements() []string {
	return []string{
		"REPLACE INTO mysql.global_priv VALUES ('localhost', '" + loginUser + `', '{"access": 18446744073709551615}')`,
		"FLUSH PRIVILEGES",
		"DELETE FROM mysql.global_priv WHERE Host = 'localhost' AND User = '" + loginUser + "'",
	}
}

// loginFile has loginStatements. Only the scratch server sees it.
const loginFile = "/etc/holdfast-scratch.sql"

// fixedOptions returns the options that take precedence over those of the source.
func fixedOptions() []string {
	return []string{
		// Relative paths, because the kernel limits the length of the path of a socket.
		"--socket=" + ownPrefix + "socket", "--pid-file=" + ownPrefix + "pid", "--init-file=" + loginFile,
		"--skip-networking", "--skip-log-bin", "--wsrep-on=OFF", "--event-scheduler=OFF", "--performance-schema=OFF",
		// The server ignores DATA DIRECTORY and INDEX DIRECTORY, and creates all tables in datadir.
		"--skip-symbolic-links",
		"--innodb-buffer-pool-dump-at-shutdown=OFF", "--innodb-flush-log-at-trx-commit=0",
		// A transaction that was open during the backup keeps its locks until it is rolled back, which can take hours.
		"--innodb-lock-wait-timeout=100000000",
		"--max-allowed-packet=1G", "--plugin-maturity=unknown",
		"--skip-slave-start", "--relay-log=" + relayBase, "--relay-log-index=" + relayBase, "--replicate-same-server-id",
		// By default, the replication thread replaces a table that exists, which would hide a wrong replay.
		"--slave-ddl-exec-mode=STRICT",
		// The source has accepted each statement, maybe with other settings in its session.
		"--system-versioning-alter-history=KEEP", "--innodb-strict-mode=OFF", "--skip-strict-password-validation",
		// The data can list these plugins, but not their settings.
		"--loose-simple-password-check=OFF", "--loose-cracklib-password-check=OFF", "--loose-password-reuse-check=OFF", "--loose-sql-error-log=OFF",
	}
}

// shutdownLimit is how long the scratch server may take to stop.
const shutdownLimit = 10 * time.Minute

// startLimit is how long the scratch server may take to start.
const startLimit = 10 * time.Minute

// Start starts a server with restored data. The caller must stop it.
//
// The server runs as its user from the beginning. With --user it would change the user itself, and
// the kernel would then not end it together with this program (prctl(2), PR_SET_PDEATHSIG).
func Start(ctx context.Context, r program.Runner, datadir string) (*Server, error) {
	account, err := server.Account()
	if err != nil {
		return nil, err
	}
	if datadir, err = filepath.Abs(datadir); err != nil {
		return nil, err
	}
	seal, err := readSeal(datadir)
	if err != nil {
		return nil, err
	}
	seal.Files[loginFile] = []byte(strings.Join(loginStatements(), ";\n") + ";\n")
	// The login has no password, so only root and the user of the server may reach the socket.
	if err := errors.Join(os.Chmod(datadir, 0o700), server.ChownToServer(datadir)); err != nil {
		return nil, err
	}
	// After an interruption, these data are not used. MariaDB 11.8 can hang if it gets SIGTERM while it
	// starts, and would then keep the lock of this node.
	p := program.Program{Account: account, Dir: datadir, Stop: syscall.SIGKILL, Seal: seal, Env: []string{"TZ=:" + localZone}, Command: append([]string{
		"mariadbd", "--defaults-file=" + filepath.Join(datadir, server.OptionFile), "--datadir=" + datadir, "--tmpdir=" + temporaryDirectory,
		"--innodb-buffer-pool-size=" + bufferPool(datadir),
	}, fixedOptions()...)}
	s := &Server{datadir: datadir, process: r.Prepare(ctx, p), log: &program.LineWriter{}}
	if s.directory, err = os.Open(datadir); err != nil {
		return nil, err
	}
	s.Client = server.Client{Runner: r, Options: []string{"--no-defaults", "--socket=" + s.socket(), "--user=" + loginUser}}
	s.process.Stderr = s.log
	if err := s.launch(p); err != nil {
		return nil, errors.Join(program.Error(ctx, "mariadbd", err, ""), s.directory.Close())
	}
	if err = s.waitForLogin(ctx); err == nil {
		err = s.rebuildMovedTables(ctx)
	}
	if err != nil {
		return nil, cmp.Or(fmt.Errorf("start a server with the restored data: %w", err), s.Stop())
	}
	return s, nil
}

// socket returns a path of the socket that is short enough, however long that of datadir is.
func (s *Server) socket() string {
	return fmt.Sprintf("/proc/%d/fd/%d/%ssocket", os.Getpid(), s.directory.Fd(), ownPrefix)
}

// launch starts the process.
func (s *Server) launch(p program.Program) error {
	ended, err := program.Start(s.process, p)
	if err != nil {
		return err
	}
	s.gone = make(chan struct{})
	go func() {
		s.result = <-ended
		close(s.gone)
	}()
	return nil
}

// waitForLogin waits until the server answers.
func (s *Server) waitForLogin(ctx context.Context) error {
	for begin := time.Now(); ; {
		select {
		case <-s.gone:
			return s.endError(ctx)
		case <-time.After(100 * time.Millisecond):
		}
		_, err := s.Query(ctx, "SELECT 1;")
		if err == nil || time.Since(begin) > startLimit || mariadb.IsDenied(err) {
			return err
		}
	}
}

// endError returns why the process has ended.
func (s *Server) endError(ctx context.Context) error {
	return program.Error(ctx, "mariadbd", cmp.Or(s.result, errors.New("ended")), errorLines(s.log.Tail.String()))
}

// errorLines returns the lines that the server marks as errors, except those that quote a statement of the replay.
func errorLines(log string) string {
	var found strings.Builder
	for line := range strings.Lines(log) {
		if strings.Contains(line, "[ERROR]") && !strings.Contains(line, "Slave SQL") {
			found.WriteString(line)
		}
	}
	return found.String()
}

// Stop ends the server in order, waits for it, and removes its own files. After shutdownLimit, it kills the
// server. A second call does nothing.
func (s *Server) Stop() error {
	if s.isStopped {
		return nil
	}
	s.isStopped = true
	limit := time.AfterFunc(shutdownLimit, func() { _ = s.process.Process.Kill() })
	defer limit.Stop()
	_ = s.process.Process.Signal(syscall.SIGTERM) // it may have ended
	<-s.gone
	_ = s.directory.Close() // only read
	// With the files of the replay's connection, a server would start as a replica.
	err := removeFiles(s.datadir, func(name string) bool {
		return strings.HasPrefix(name, ownPrefix) || strings.HasSuffix(name, "-holdfast.info") || name == "multi-master.info"
	})
	if err := cmp.Or(s.result, err); err != nil {
		return fmt.Errorf("stop the server with the restored data: %w", err)
	}
	return nil
}
