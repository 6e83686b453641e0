package qb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	// defaultMessage is the message size of Pacemaker's clients; a server can raise it.
	defaultMessage = 128 << 10
	// defaultCeiling limits the message size that a server can request.
	defaultCeiling = 64 << 20
	// defaultQueue limits the unread events.
	defaultQueue = 64 << 20
)

// Peer is the server process of a connection, as the kernel reports it.
type Peer struct {
	PID      int32
	UID, GID uint32 // effective IDs when the server began to listen
}

// Dialer connects to libqb services. The zero value accepts servers that run as root or as the
// current user.
type Dialer struct {
	// Trust returns an error if the server is not trusted. It is called before anything is sent,
	// because any process can listen on an abstract name. nil is TrustUIDs(0, the current user).
	Trust func(Peer) error
	// MaxMessage is the largest message that the caller sends or expects, in bytes;
	// 0 is 128 KiB. The server may raise it, up to MaxCeiling.
	MaxMessage int
	// MaxCeiling is the largest message size that a server may request, in bytes; 0 is 64 MiB.
	MaxCeiling int
	// QueueBytes is the maximum size of the unread events, in bytes. When it is reached, the server
	// must wait. 0 is 64 MiB.
	QueueBytes int
	// SocketDir is the directory with the services' sockets, on machines with
	// /etc/libqb/force-filesystem-sockets; "" is the abstract namespace.
	SocketDir string
}

// TrustUIDs returns a function for Dialer.Trust that accepts servers with one of these user IDs.
func TrustUIDs(uids ...uint32) func(Peer) error {
	return func(p Peer) error {
		if slices.Contains(uids, p.UID) {
			return nil
		}
		return fmt.Errorf("the IPC server runs with the user ID %d; accepted are %v", p.UID, uids)
	}
}

// Dial connects to a service, for example "cib_ro" or "quorum".
//
// Errors: ECONNREFUSED or ENOENT if the service does not run; ErrUntrusted; ErrMalformed; or the
// error of the server as a syscall.Errno: EACCES if the client has no permission, EAGAIN if the
// server is not ready yet.
func (d *Dialer) Dial(ctx context.Context, service string) (*Conn, error) {
	c, err := d.dial(ctx, service)
	if err != nil {
		return nil, fmt.Errorf("connect to the service %s: %w", service, err)
	}
	return c, nil
}

// dial connects, checks the server, and does the handshake.
func (d *Dialer) dial(ctx context.Context, service string) (_ *Conn, err error) {
	address, err := abstractAddress(service)
	if err != nil {
		return nil, err
	}
	if d.SocketDir != "" {
		address.Name = filepath.Join(d.SocketDir, service)
	}
	stream, err := new(net.Dialer).DialContext(ctx, "unix", address.Name)
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		return nil, op.Err // net.OpError contains the name with its padding
	}
	if err != nil {
		return nil, err
	}
	setup := stream.(*net.UnixConn) // the network is "unix"
	defer func() {
		if err != nil {
			setup.Close()
		}
	}()
	peer, err := peerOf(setup)
	if err != nil {
		return nil, err
	}
	if err := d.trust()(peer); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	g, err := d.handshake(ctx, setup)
	if err != nil {
		return nil, err
	}
	l, err := newLink(setup, g)
	if err != nil {
		return nil, fmt.Errorf("open the IPC transport (%v): %w", g.mode, err)
	}
	return newConn(setup, l, g, peer, orDefault(d.QueueBytes, defaultQueue)), nil
}

// newLink opens the transport that the server chose in the handshake.
func newLink(setup *net.UnixConn, g handshakeResponse) (link, error) {
	if g.mode == Socket {
		return newSockets(setup, g)
	}
	return newShm(setup, g)
}

// trust returns the function that checks a server: Dialer.Trust, or if that is nil, one that
// accepts root and the current user.
func (d *Dialer) trust() func(Peer) error {
	if d.Trust != nil {
		return d.Trust
	}
	return TrustUIDs(0, uint32(os.Geteuid()))
}

// peerOf reads the process ID and the effective user of the server from the kernel (SO_PEERCRED in
// unix(7)). It also sets SO_PASSCRED, with which the server identifies this client.
func peerOf(c *net.UnixConn) (Peer, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return Peer{}, err
	}
	var cred *unix.Ucred
	if e := raw.Control(func(fd uintptr) {
		if cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PASSCRED, 1)
		}
	}); e != nil || err != nil {
		return Peer{}, fmt.Errorf("read the process ID and the user ID of the IPC server: %w", errors.Join(e, err))
	}
	return Peer{PID: cred.Pid, UID: cred.Uid, GID: cred.Gid}, nil
}

// handshake sends the handshake, and returns the server's answer.
func (d *Dialer) handshake(ctx context.Context, setup *net.UnixConn) (handshakeResponse, error) {
	answer := make([]byte, responseSize)
	// libqb's own clients never request less than the size of the answer.
	limit := max(orDefault(d.MaxMessage, defaultMessage), responseSize)
	err := withDeadline(ctx, setup.SetDeadline, func() error {
		if _, err := setup.Write(handshakeRequest(limit)); err != nil {
			return err
		}
		_, err := io.ReadFull(setup, answer)
		return err
	})
	if err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.EOF
		}
		return handshakeResponse{}, fmt.Errorf("handshake: %w", socketError(err))
	}
	return parseHandshake(answer, orDefault(d.MaxCeiling, defaultCeiling))
}

// orDefault returns n, or otherwise if n is not positive.
func orDefault(n, otherwise int) int {
	if n > 0 {
		return n
	}
	return otherwise
}
