package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/movesignal"
	"holdfast/proxy/wire"
)

// ErrUntrusted is in each error for a server that cannot get the password. Waiting does not help until a file changes.
var ErrUntrusted = errors.New("no login is possible")

const (
	// ownCapabilities are those of each connection to a server.
	ownCapabilities = mysql.CLIENT_PROTOCOL_41 | mysql.CLIENT_SECURE_CONNECTION | mysql.CLIENT_PLUGIN_AUTH | mysql.CLIENT_SSL |
		mysql.CLIENT_TRANSACTIONS | mysql.CLIENT_MULTI_RESULTS | mysql.CLIENT_SESSION_TRACK | mysql.CLIENT_DEPRECATE_EOF
	// clientCapabilities change what the server does, so they follow the client.
	clientCapabilities = mysql.CLIENT_LONG_PASSWORD | mysql.CLIENT_FOUND_ROWS | mysql.CLIENT_LONG_FLAG | mysql.CLIENT_NO_SCHEMA |
		mysql.CLIENT_ODBC | mysql.CLIENT_LOCAL_FILES | mysql.CLIENT_IGNORE_SPACE | mysql.CLIENT_INTERACTIVE |
		mysql.CLIENT_MULTI_STATEMENTS | mysql.CLIENT_PS_MULTI_RESULTS | mysql.CLIENT_CONNECT_ATTRS

	// Capabilities can be offered to a client.
	Capabilities = ownCapabilities | clientCapabilities | mysql.CLIENT_CONNECT_WITH_DB | mysql.CLIENT_PLUGIN_AUTH_LENENC_CLIENT_DATA |
		mysql.CLIENT_COMPRESS
	// ExtendedCapabilities are MariaDB's own capabilities that can be offered to a client.
	ExtendedCapabilities = wire.BulkOperations | wire.ExtendedMetadata

	utf8mb4 = 45

	// ownAuthority is the name of the authority that Holdfast creates. It signs nothing but the nodes of one cluster.
	ownAuthority = "Galera cluster"
)

// A new holder gets a new attempt at once. The probes of TCP find a node that has booted again at the same address.
func dialer() *net.Dialer {
	return &net.Dialer{
		Timeout:         2 * time.Second,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 12},
	}
}

// originQuery reads the name of the node and its signal. A new holder can make its sessions wait until it has caught up.
const originQuery = "SET STATEMENT wsrep_sync_wait=0 FOR SELECT " +
	"CAST(CONCAT(@@wsrep_node_name, ' (', @@hostname, ':', @@port, ')') AS BINARY)," +
	"CAST(@@" + movesignal.Variable + " AS BINARY) LIMIT 1"

// logIn logs in on an open socket, and reads its origin. The connection keeps the deadline. After an error, it is closed.
func (c *Cluster) logIn(t *target, socket net.Conn, login wire.Login, password string, deadline time.Time) (*Server, error) {
	s := &Server{cluster: c, target: t, key: c.lastKey.Add(1), socket: wire.Fast(socket), isDecided: make(chan struct{})}
	s.Conn = wire.NewConn(s.socket)
	_ = socket.SetDeadline(deadline) // an error also fails the read
	err := s.shakeHands(login, password)
	if err == nil {
		s.origin, err = s.readOrigin()
	}
	if err == nil {
		err = c.hangups.add(socket, s.key)
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	return s, nil
}

func (s *Server) readOrigin() (origin, error) {
	result, err := s.Exec(originQuery)
	if row := result.Row(); err == nil && len(row) == 2 {
		return origin{Node: row[0], signal: movesignal.Signal(row[1])}, nil
	}
	return origin{}, firstOf(err, wire.ErrMalformed)
}

func (s *Server) shakeHands(login wire.Login, password string) error {
	packet, err := s.readLoginPacket()
	if err != nil {
		return err
	}
	if s.Greeting, err = wire.ParseGreeting(packet); err != nil {
		return fmt.Errorf("%w: %s is no MariaDB server; check --cluster", ErrUntrusted, s.target.address)
	}
	if s.Greeting.Capabilities&ownCapabilities != ownCapabilities {
		return fmt.Errorf("%w: the server at %s offers no TLS; run holdfast-cluster migrate on a node", ErrUntrusted, s.target.address)
	}
	login.Capabilities = login.Capabilities&clientCapabilities | ownCapabilities
	if login.Database != "" {
		login.Capabilities |= mysql.CLIENT_CONNECT_WITH_DB
	}
	login.Extended &= ExtendedCapabilities
	s.salt = s.Greeting.Salt
	login.Plugin, login.Proof = mysql.AUTH_NATIVE_PASSWORD, mysql.CalcNativePassword(s.salt, []byte(password))
	packet = login.Packet()
	if err := s.Send(packet[:wire.TLSRequestSize]); err != nil {
		return err
	}
	// VerifyConnection replaces the usual check.
	s.Conn.Conn = tls.Client(s.socket, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // see above
		VerifyConnection:   s.verify, DynamicRecordSizingDisabled: true,
	})
	return s.authenticate(packet, password)
}

// ChangeUser gives the connection a new session. After an error of the server, it has a new session of the old user.
func (s *Server) ChangeUser(login wire.Login, password string) error {
	login.Capabilities = login.Capabilities&clientCapabilities | ownCapabilities
	login.Plugin, login.Proof = mysql.AUTH_NATIVE_PASSWORD, mysql.CalcNativePassword(s.salt, []byte(password))
	s.Sequence, s.TransactionState, s.Characteristics = 0, "", ""
	return s.authenticate(login.ChangeUserPacket(), password)
}

// authenticate sends the packet of a login, and answers each challenge.
func (s *Server) authenticate(packet []byte, password string) error {
	for {
		err := s.Send(packet)
		if err != nil {
			return err
		}
		if packet, err = s.readLoginPacket(); err != nil || packet[0] == mysql.OK_HEADER {
			return err
		}
		if packet, err = s.provePassword(packet, password); err != nil {
			return err
		}
	}
}

func (s *Server) readLoginPacket() ([]byte, error) {
	packet, err := s.ReadChunk(wire.MaxLogin)
	switch {
	case errors.Is(err, wire.ErrTooLarge), err == nil && len(packet) == 0:
		return nil, fmt.Errorf("%w: %s is no MariaDB server; check --cluster", ErrUntrusted, s.target.address)
	case wire.IsError(packet):
		return nil, wire.ParseError(packet)
	}
	return packet, err
}

// provePassword answers the request for another plugin.
func (s *Server) provePassword(request []byte, password string) ([]byte, error) {
	const ed25519SaltSize = 32
	plugin, salt := wire.ParseSwitch(request)
	switch {
	case plugin == mysql.AUTH_NATIVE_PASSWORD && len(salt) >= wire.SaltSize:
		s.salt = bytes.Clone(salt[:wire.SaltSize])
		return mysql.CalcNativePassword(s.salt, []byte(password)), nil
	case plugin == mysql.AUTH_MARIADB_ED25519 && len(salt) >= ed25519SaltSize:
		return mysql.CalcEd25519Password(salt[:ed25519SaltSize], password)
	}
	return nil, fmt.Errorf("%w: the account uses the plugin %q; give it mysql_native_password or ed25519", ErrUntrusted, plugin)
}

// verify checks the certificate of a server. If another authority than the cluster's own has signed it, it must also
// have the host of the address: that authority signs the certificates of other machines too.
func (s *Server) verify(state tls.ConnectionState) error {
	c, host := s.cluster, s.target.host
	leaf, intermediates := state.PeerCertificates[0], x509.NewCertPool()
	for _, certificate := range state.PeerCertificates[1:] {
		intermediates.AddCert(certificate)
	}
	chains, err := leaf.Verify(x509.VerifyOptions{Roots: c.Credentials.Authorities(), Intermediates: intermediates})
	if err != nil {
		return fmt.Errorf("%w: verify the certificate of %s: %w; give --ca the output of holdfast-cluster authority", ErrUntrusted,
			s.target.address, err)
	}
	if chain := chains[0]; chain[len(chain)-1].Subject.CommonName == ownAuthority {
		return nil
	}
	if err := leaf.VerifyHostname(host); err != nil {
		return fmt.Errorf("%w: verify the certificate of %s: %w; give --cluster a name of the certificate", ErrUntrusted,
			s.target.address, err)
	}
	return nil
}

// Connect is like Dial, but prefers a spare.
func (c *Cluster) Connect(ctx context.Context, login wire.Login, password string) (*Server, error) {
	s := c.takeSpare(login)
	if s == nil {
		return c.Dial(ctx, login, password)
	}
	deadline, _ := ctx.Deadline()
	_ = s.SetDeadline(deadline) // an error also fails the read
	err := s.reuse(login, password)
	if err == nil {
		s.IsReused = true
		return s, nil
	}
	s.Quit()
	if Code(err) == 0 || IsCrowded(err) {
		return c.Dial(ctx, login, password)
	}
	return nil, err
}

// Dial makes a new connection. At a limit of connections, the spares make room.
func (c *Cluster) Dial(ctx context.Context, login wire.Login, password string) (*Server, error) {
	s, err := c.dial(ctx, login, password)
	if !IsCrowded(err) {
		return s, err
	}
	if hadSpares := c.dropSpares(0); !hadSpares {
		return nil, err
	}
	time.Sleep(pauseAfter(0)) // the server counts a connection for a moment after its end
	return c.dial(ctx, login, password)
}

// dial makes one attempt to log in. It ends when ctx ends, or when the watcher finds another writer.
// The connection keeps the deadline of ctx.
func (c *Cluster) dial(ctx context.Context, login wire.Login, password string) (*Server, error) {
	tenure, logins := c.currentTenure()
	return c.dialInTurn(ctx, tenure, logins, login, password)
}

func (c *Cluster) dialInTurn(ctx, tenure context.Context, logins turns, login wire.Login, password string) (*Server, error) {
	writer := c.currentWriter()
	if writer == nil {
		return nil, errNoWriter
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(tenure, cancel)()
	endTurn, err := logins.await(ctx)
	if err != nil {
		return nil, fmt.Errorf("wait for other logins: %w", err)
	}
	began := time.Now()
	socket, err := dialer().DialContext(ctx, "tcp", writer.address)
	if err != nil {
		return nil, err
	}
	defer endTurn()
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	deadline, _ := ctx.Deadline()
	var s *Server
	var handshake sync.WaitGroup // TLS needs a large stack, which the goroutine of an idle session would keep
	handshake.Go(func() { s, err = c.logIn(writer, socket, login, password, deadline) })
	handshake.Wait()
	if isOpen := stop(); !isOpen {
		return nil, fmt.Errorf("log in: %w", os.ErrDeadlineExceeded)
	}
	if err != nil {
		return nil, err
	}
	c.admit(s, began)
	return s, nil
}
