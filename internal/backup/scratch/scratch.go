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

	"holdfast/internal/backup/server"
	"holdfast/internal/program"
)

// Server is a server of its own for restored data. It has no network, writes no binary log,
// and is not a member of the cluster.
type Server struct {
	server.Client
	datadir string
	process *exec.Cmd
	log     *program.LineWriter
	ended   <-chan error // the result of the process, then closed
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
	const login = `INSERT INTO mysql.global_priv VALUES ('localhost', 'holdfast-scratch', '{"access":18446744073709551615}');
FLUSH PRIVILEGES;
DELETE FROM mysql.global_priv WHERE User = 'holdfast-scratch';
`
	if err := os.WriteFile(filepath.Join(datadir, "xtrabackup_init"), []byte(login), 0o600); err != nil {
		return nil, err
	}
	// The server accepts every client, so only root and its own user may reach the socket.
	if err := errors.Join(os.Chmod(datadir, 0o700), server.ChownToServer(datadir)); err != nil {
		return nil, err
	}
	socket := filepath.Join(datadir, "socket")
	// After an interruption, these data are not used. MariaDB 11.8 can hang if it gets SIGTERM while it
	// starts, and would then keep the lock of this node.
	cmd := r.Prepare(ctx, program.Program{Account: account, Dir: datadir, Stop: syscall.SIGKILL, Command: []string{
		"mariadbd", "--defaults-file=" + filepath.Join(datadir, optionFile), "--datadir=" + datadir,
		// A relative path, because the kernel limits the length of the path of a socket.
		"--socket=socket", "--pid-file=" + filepath.Join(datadir, "pid"), "--skip-networking", "--skip-log-bin", "--skip-slave-start",
		"--wsrep-on=OFF", "--init-file=" + filepath.Join(datadir, "xtrabackup_init"), "--event-scheduler=OFF", "--performance-schema=OFF",
		"--tmpdir=" + datadir, "--innodb-buffer-pool-size=256M", "--innodb-buffer-pool-dump-at-shutdown=OFF",
		"--max-allowed-packet=1G", "--plugin-maturity=unknown",
		// Otherwise a replay stops at a change of a table with system versioning.
		"--system-versioning-alter-history=KEEP",
	}})
	s := &Server{datadir: datadir, process: cmd, log: &program.LineWriter{}}
	s.Client = server.Client{Runner: r, Options: []string{"--no-defaults", "--socket=" + socket, "--user=holdfast-scratch"}}
	cmd.Stderr = s.log
	if err := cmd.Start(); err != nil {
		return nil, program.Error(ctx, "mariadbd", err, "")
	}
	s.ended = waitFor(cmd)
	for begin := time.Now(); ; {
		select {
		case err := <-s.ended:
			return nil, fmt.Errorf("start a server with the restored data: %w", program.Error(ctx, "mariadbd", errors.Join(err, errors.New("ended")), errorLines(s.log.Tail.String())))
		case <-time.After(200 * time.Millisecond):
		}
		_, err := s.Query(ctx, "SELECT 1;")
		if err == nil {
			return s, nil
		}
		if time.Since(begin) > startLimit {
			return nil, cmp.Or(fmt.Errorf("the server with the restored data does not answer: %w", err), s.Stop())
		}
	}
}

// waitFor returns a channel that gets the result of a process when it ends, and is then closed.
func waitFor(process *exec.Cmd) <-chan error {
	ended := make(chan error, 1)
	go func() {
		ended <- process.Wait()
		close(ended)
	}()
	return ended
}

// errorLines returns the lines that the server marks as errors.
func errorLines(log string) string {
	var found strings.Builder
	for line := range strings.Lines(log) {
		if strings.Contains(line, "[ERROR]") {
			found.WriteString(line)
		}
	}
	return found.String()
}

// Stop ends the server in order and waits for it. After shutdownLimit, it kills the server. It returns nil
// for a server whose end an earlier call has reported.
func (s *Server) Stop() error {
	limit := time.AfterFunc(shutdownLimit, func() { _ = s.process.Process.Kill() })
	defer limit.Stop()
	if err := s.process.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop the server with the restored data: %w", err)
	}
	if err := <-s.ended; err != nil {
		return fmt.Errorf("stop the server with the restored data: %w", err)
	}
	return nil
}

// Restart stops the server and starts it again.
func (s *Server) Restart(ctx context.Context) error {
	if err := s.Stop(); err != nil {
		return err
	}
	next, err := Start(ctx, s.Runner, s.datadir)
	if err == nil {
		*s = *next
	}
	return err
}
