// Package admission decides what the sessions of this node's server may do, as the node gets and loses a floating IP.
// New sessions wait for the writes of other nodes unless the node is the only writer (waits.go). The sessions of a node
// that was the writer end (sessions.go), and holdfast-proxy can read why (signal.go). Only the holder runs events (scheduler.go)
// and, if wanted, accepts writes (read_only.go). A server starts as one of another node (start.go). ocf:holdfast:IPaddr2 does
// this when it changes an address, and holdfast-takeover.service at all other times. agents/ipaddr2/DESIGN.md has the argument.
package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/internal/system/mariadb"
)

// Server is the server of this node.
type Server struct {
	Directory string // for the files that the programs share
}

func (s Server) path(name string) string { return filepath.Join(s.Directory, "server."+name) }

// Socket returns the path of the server's socket.
func (s Server) Socket() string {
	if socket, err := os.Readlink(s.path("socket")); err == nil {
		return socket
	}
	return mariadb.DefaultSocket
}

// SetSocket stores the path of the server's socket, which only ocf:holdfast:galera reads from the configuration.
func (s Server) SetSocket(socket string) error {
	if s.Socket() == socket {
		return nil
	}
	_ = os.Remove(s.path("socket")) // Symlink fails if it stays
	return errors.Join(os.MkdirAll(s.Directory, 0o755), os.Symlink(socket, s.path("socket")))
}

// HasFreshReads returns what [Server.SetFreshReads] has stored; true by default.
func (s Server) HasFreshReads() bool {
	_, err := os.Stat(s.path("old-reads"))
	return err != nil
}

// SetFreshReads stores the parameter fresh_reads for the actions that must work without the CIB.
func (s Server) SetFreshReads(isOn bool) error {
	if isOn {
		return s.removeFile("old-reads")
	}
	return s.writeFile("old-reads", 0)
}

// Lock makes a change of an address and the change of the sessions one step, for all processes of this node.
func (s Server) Lock(ctx context.Context) (unlock func()) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	return lease.Lock(ctx, s.path("lock"))
}

// lockTimeout limits Lock. The owner of the lock waits for at most [Timeout].
const lockTimeout = 2 * Timeout

// Timeout is the time for the statements of one change, which normally take some milliseconds.
const Timeout = time.Second

// readFile returns the content of a file that was written for the running server. A server creates its socket at each start.
func (s Server) readFile(name string) (content int, exists bool) {
	var started int64
	text, _ := os.ReadFile(s.path(name)) // an empty text has no number
	_, err := fmt.Sscan(string(text), &started, &content)
	return content, err == nil && (started == nextServer || started == s.startTime())
}

func (s Server) writeFile(name string, content int) error {
	return errors.Join(os.MkdirAll(s.Directory, 0o755), os.WriteFile(s.path(name), fmt.Appendln(nil, s.startTime(), content), 0o644))
}

func (s Server) removeFile(name string) error {
	if err := os.Remove(s.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (s Server) startTime() int64 {
	info, err := os.Stat(s.Socket())
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// Conn is a session of Holdfast on the server. It waits for no other node, and also works outside of the primary component.
type Conn struct {
	session  *mariadb.Conn
	server   Server
	deadline time.Time // zero: none
}

// Open opens a session. The deadline of ctx limits all its statements, but no cancellation interrupts a change.
func (s Server) Open(ctx context.Context) (*Conn, error) {
	conn, err := s.logIn(ctx)
	if err != nil {
		return nil, err
	}
	// With wsrep_on, a non-primary server refuses KILL.
	if _, err := conn.Query("SET SESSION wsrep_sync_wait=0, wsrep_on=OFF, max_statement_time=0, autocommit=1"); err != nil {
		conn.Close()
		return nil, fmt.Errorf("prepare the session: %w", err)
	}
	return conn, nil
}

// logIn opens a session as the OS user that runs the server.
func (s Server) logIn(ctx context.Context) (*Conn, error) {
	login, err := mariadb.OwnerLogin(s.Socket())
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	c := &Conn{server: s}
	c.deadline, _ = ctx.Deadline()
	limited, cancel := c.limit()
	defer cancel()
	if c.session, err = login.Connect(limited); err != nil {
		return nil, fmt.Errorf("log in as %s on %s: %w", login.User, login.Socket, err)
	}
	return c, nil
}

// limit returns the context for a statement.
func (c *Conn) limit() (context.Context, context.CancelFunc) {
	if c.deadline.IsZero() {
		return context.Background(), func() {}
	}
	return context.WithDeadline(context.Background(), c.deadline)
}

// Renew gives the session the deadline of ctx, and checks that it is still open.
func (c *Conn) Renew(ctx context.Context) error {
	c.deadline, _ = ctx.Deadline()
	limited, cancel := c.limit()
	defer cancel()
	return c.session.Ping(limited)
}

// Close ends the session.
func (c *Conn) Close() { c.session.Close() }

// Query runs statements until one fails, and returns their rows. NULL becomes "".
func (c *Conn) Query(statements ...string) ([][]string, error) {
	ctx, cancel := c.limit()
	defer cancel()
	return c.session.Query(ctx, statements...)
}

// queryWatched runs a statement with [mariadb.Conn.QueryWatched].
func (c *Conn) queryWatched(statement string, watch func(hasResult func(time.Duration) bool) error) ([][]string, error) {
	ctx, cancel := c.limit()
	defer cancel()
	return c.session.QueryWatched(ctx, statement, watch)
}

// runWithin runs a statement that a stalled disk can block. After the limit, the session is closed.
func (c *Conn) runWithin(limit time.Duration, statement string) error {
	_, err := c.queryWatched(statement, func(hasResult func(time.Duration) bool) error {
		if !hasResult(limit) {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	return err
}

// IsDenied reports whether an error means that the account is missing, has a password, or lacks privileges. Then no later
// attempt succeeds either.
func IsDenied(err error) bool {
	denials := []int{
		mariadb.AccessDenied, mariadb.HostDenied, mariadb.TableDenied, mariadb.PrivilegeMissing, mariadb.PluginNotSupported, mariadb.PluginNotLoaded,
		mariadb.AccessDeniedNoPassword, mariadb.PasswordExpired, mariadb.PasswordExpiredAtLogin, mariadb.AccountLocked,
	}
	return slices.Contains(denials, mariadb.Number(err)) || errors.Is(err, mariadb.ErrOSUser)
}

// DeniedPause is the time between two logins that the server denies, because it logs each of them.
const DeniedPause = time.Minute

// IsAbsent reports whether an error means that no server listens.
func IsAbsent(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
}

// IsRefusal reports whether the server has answered a login or a statement with an error.
func IsRefusal(err error) bool { return mariadb.Number(err) != 0 }

// Value returns the last column of the only row of a query.
func (c *Conn) Value(query string) (string, error) {
	rows, err := c.Query(query)
	if err != nil {
		return "", err
	}
	if len(rows) != 1 {
		return "", fmt.Errorf("%s returns %d rows, not one", query, len(rows))
	}
	return rows[0][len(rows[0])-1], nil
}
