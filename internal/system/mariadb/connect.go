package mariadb

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"
)

// DefaultSocket is the socket of Debian's server.
const DefaultSocket = "/run/mysqld/mysqld.sock"

// Login is a server, and an account on it.
type Login struct {
	Socket  string
	Address string      // host:port; if it is set, Socket is not used
	TLS     *tls.Config // nil: no encryption

	User, Password string
	// UID is the OS user that opens the socket, which the plugin unix_socket compares with User; 0: that of this process.
	UID int
	// MultiStatements allows several statements in one text, separated by semicolons.
	MultiStatements bool
}

// OwnerLogin returns the login of the OS user that owns a socket, and so runs the server. MariaDB's installation gives this
// user all privileges without a password.
func OwnerLogin(socket string) (Login, error) {
	var file syscall.Stat_t
	if err := syscall.Stat(socket, &file); err != nil {
		return Login{}, translateLogin(fmt.Errorf("find the socket %s: %w", socket, err))
	}
	owner, err := user.LookupId(strconv.Itoa(int(file.Uid)))
	if err != nil {
		return Login{}, fmt.Errorf("%w of %s: %w", ErrOSUser, socket, err)
	}
	return Login{Socket: socket, User: owner.Username, UID: int(file.Uid)}, nil
}

// ConnectAsOwner opens a session with [OwnerLogin], and runs statements that set it up. ctx limits only these steps.
func ConnectAsOwner(ctx context.Context, socket string, setup ...string) (*Conn, error) {
	login, err := OwnerLogin(socket)
	if err != nil {
		return nil, err
	}
	conn, err := login.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if err := conn.Exec(ctx, setup...); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// largestPacket is the highest max_allowed_packet, so that only the server limits a statement.
const largestPacket = 1 << 30

// Connect opens a session with the character set utf8mb4. ctx limits only the login.
func (l Login) Connect(ctx context.Context) (*Conn, error) {
	c := &Conn{}
	config := mysql.NewConfig()
	config.Net, config.Addr = "unix", l.Socket
	if l.Address != "" {
		config.Net, config.Addr = "tcp", l.Address
	}
	config.User, config.Passwd, config.TLS = l.User, l.Password, l.TLS
	config.MultiStatements, config.MaxAllowedPacket = l.MultiStatements, largestPacket
	config.Logger = &mysql.NopLogger{} // the driver also returns the errors
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialAs(ctx, network, address, l.UID)
		if err != nil {
			return nil, err
		}
		c.socket = &socket{Conn: conn, reader: bufio.NewReader(conn)}
		return c.socket, nil
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, fmt.Errorf("prepare the connection to the server: %w", err)
	}
	conn, err := connector.Connect(ctx)
	// The driver rejects each challenge of ed25519 that happens to end with a zero.
	for attempt := 0; errors.Is(err, mysql.ErrMalformPkt) && attempt < 3; attempt++ {
		conn, err = connector.Connect(ctx)
	}
	if err != nil {
		return nil, translateLogin(err)
	}
	c.session = conn.(driverConn)
	return c, nil
}

// dialAs connects as the OS user uid, which the server reads from the connection (SO_PEERCRED in unix(7)).
func dialAs(ctx context.Context, network, address string, uid int) (net.Conn, error) {
	if uid == 0 || uid == os.Geteuid() {
		return dial(ctx, network, address)
	}
	var conn net.Conn
	done := make(chan error)
	go func() {
		// The thread stays locked, so it ends with this goroutine, and no other code runs as that user.
		runtime.LockOSThread()
		// syscall.Setresuid would change the user of all threads.
		const unchanged = ^uintptr(0)
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETRESUID, unchanged, uintptr(uid), unchanged); errno != 0 {
			done <- fmt.Errorf("%w %d: %w", ErrOSUser, uid, errno)
			return
		}
		var err error
		conn, err = dial(ctx, network, address)
		// The runtime cannot end the main thread. With another user, it would stay in the way of signals.
		_, _, _ = syscall.RawSyscall(syscall.SYS_SETRESUID, unchanged, uintptr(os.Getuid()), unchanged)
		// The change of the user has reset this flag. A program without CAP_SYS_PTRACE needs it to read a memoryFile.
		_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 1, 0)
		done <- err
	}()
	err := <-done
	return conn, err
}

// backlogPause is the time between two attempts to connect to a socket whose queue is full.
const backlogPause = 10 * time.Millisecond

// dial connects as the user of the calling thread.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, network, address)
	for errors.Is(err, syscall.EAGAIN) { // the server runs, but its queue is full
		time.Sleep(backlogPause)
		conn, err = dialer.DialContext(ctx, network, address)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // the socket can notice the deadline before ctx does
		return nil, fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
	}
	return conn, err
}
