package session

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

const (
	// loginTimeout is the server's default for connect_timeout.
	loginTimeout = 10 * time.Second
	// maxLargeLogins limits the unfinished logins that need buffers: for TLS, or for a large packet.
	maxLargeLogins = 256
	// largeLoginPatience is how long a further one waits until it is refused.
	largeLoginPatience = 2 * time.Second
)

// newCertificate returns a certificate that nobody has signed. MariaDB's clients from 11.4 on refuse a server without
// TLS, and accept this one if the server proves that it knows the password.
func newCertificate() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "holdfast-proxy"}, NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(100, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// certificateProof returns that proof.
func (s *Session) certificateProof() []byte {
	if s.login.Capabilities&mysql.CLIENT_SSL == 0 || s.password == "" {
		return nil
	}
	fingerprint := sha256.Sum256(s.proxy.tls.Certificates[0].Certificate[0])
	return fmt.Appendf(nil, "\x01%X", sha256.Sum256(slices.Concat(mysql.NativePasswordHash([]byte(s.password)), s.salt, fingerprint[:])))
}

// admit greets a client, checks its password, and gives it a connection to the cluster.
func (s *Session) admit() error {
	_ = s.socket.SetDeadline(time.Now().Add(loginTimeout)) // an error also fails the read
	login, err := s.readLogin()
	if err == nil {
		s.out = output{client: s.client, capabilities: login.Capabilities}
		s.password, err = s.checkPassword(login)
	}
	s.endLargeLogin()
	if err == nil {
		_ = s.socket.SetDeadline(time.Time{})
		s.busySince.Store(time.Now().UnixNano())
		err = s.open(login)
	}
	if e, ok := errors.AsType[*answerError](err); ok {
		_ = s.client.Send(wire.ErrorPacket(e.MyError))
		return errClientGone
	}
	if err == nil {
		err = s.sendAnswer(&answer{Status: s.state.status, Info: s.certificateProof()})
	}
	if err == nil && login.Capabilities&mysql.CLIENT_COMPRESS != 0 {
		s.client.Release()
		s.client = wire.NewConn(wire.Compressed(s.client))
		s.out.client = s.client
	}
	s.client.Budget = s.proxy.packets
	return err
}

// beginLargeLogin waits for the right to use buffers before the password is checked.
func (s *Session) beginLargeLogin() error {
	if s.hasLargeLogin {
		return nil
	}
	select {
	case s.proxy.largeLogins <- struct{}{}:
		s.hasLargeLogin = true
		return nil
	case <-time.After(largeLoginPatience):
		s.proxy.Metrics.RefusedForMemory.Add(1)
		return &answerError{mysql.NewError(mysql.ER_CON_COUNT_ERROR, "Too many unfinished logins at holdfast-proxy; try again")}
	}
}

func (s *Session) endLargeLogin() {
	if s.hasLargeLogin {
		s.hasLargeLogin = false
		<-s.proxy.largeLogins
	}
}

// readLoginPacket returns an answerError, or else errClientGone.
func (s *Session) readLoginPacket() ([]byte, error) {
	isSmall, err := s.client.IsNextSmall()
	if err == nil && !isSmall {
		if err := s.beginLargeLogin(); err != nil {
			s.client.Sequence++ // as after the packet
			return nil, err
		}
	}
	var packet []byte
	if err == nil {
		packet, err = s.client.ReadChunk(wire.MaxLogin)
	}
	if errors.Is(err, wire.ErrTooLarge) {
		return nil, badHandshake()
	} else if err != nil {
		return nil, errClientGone
	}
	return packet, nil
}

func badHandshake() error {
	return &answerError{mysql.NewError(mysql.ER_HANDSHAKE_ERROR, "Bad handshake")}
}

func (s *Session) readLogin() (wire.Login, error) {
	greeting := s.proxy.Greeting()
	s.salt = []byte(rand.Text()[:wire.SaltSize])
	greeting.ID, greeting.Salt = s.id, s.salt
	greeting.Capabilities &= cluster.Capabilities
	greeting.Extended &= cluster.ExtendedCapabilities
	if s.client.Send(greeting.Packet()) != nil {
		return wire.Login{}, errClientGone
	}
	packet, err := s.readLoginPacket()
	if err != nil {
		return wire.Login{}, err
	}
	login, err := wire.ParseLogin(packet)
	if err == nil && len(packet) == wire.TLSRequestSize && login.Capabilities&mysql.CLIENT_SSL != 0 {
		if err := s.beginLargeLogin(); err != nil {
			return login, err
		}
		s.client.Release()
		s.client = wire.NewConn(tls.Server(s.client, s.proxy.tls))
		if packet, err = s.readLoginPacket(); err != nil {
			return login, err
		}
		login, err = wire.ParseLogin(packet)
	}
	if err != nil {
		return login, badHandshake()
	}
	login.Capabilities &= cluster.Capabilities
	return login, nil
}

// checkPassword compares the proof of a client with the files of its account, and returns the password that it proves.
func (s *Session) checkPassword(login wire.Login) (string, error) {
	proof := login.Proof
	if login.Plugin != mysql.AUTH_NATIVE_PASSWORD && login.Capabilities&mysql.CLIENT_PLUGIN_AUTH != 0 {
		if s.client.Send(wire.SwitchPacket(s.salt)) != nil {
			return "", errClientGone
		}
		var err error
		if proof, err = s.readLoginPacket(); err != nil {
			return "", err
		}
	}
	s.out.begin()
	passwords := s.proxy.Credentials.Passwords(login.User)
	for _, password := range passwords {
		if subtle.ConstantTimeCompare(proof, mysql.CalcNativePassword(s.salt, []byte(password))) == 1 {
			return password, nil
		}
	}
	s.proxy.Metrics.RefusedLogins.Add(1)
	s.proxy.Log.Warn("refused a login", "user", login.User, "client", s.socket.RemoteAddr(), "has_account_file", len(passwords) > 0)
	used := map[bool]string{true: "YES", false: "NO"}[len(proof) > 0]
	return "", &answerError{mysql.NewError(mysql.ER_ACCESS_DENIED_ERROR,
		fmt.Sprintf("Access denied for user '%s' by holdfast-proxy (using password: %s)", login.User, used))}
}

// newUser is the login of COM_CHANGE_USER.
type newUser struct {
	login    wire.Login
	password string
	refusal  error // of the proxy
}

func (s *Session) parseChangeUser(r *request) error {
	login, err := s.login.ChangeUser(r.packet)
	if err != nil {
		return &answerError{mysql.NewError(mysql.ER_UNKNOWN_COM_ERROR, "Unknown command")}
	}
	r.Kind, r.newUser, r.packet = statement.Rollback, &newUser{login: login}, nil
	r.newUser.password, r.newUser.refusal = s.checkPassword(login)
	if s.endLargeLogin(); errors.Is(r.newUser.refusal, errClientGone) {
		return errClientGone
	}
	return nil
}

// changeUser gives the client a new session on its connection. As on a server, a failure leaves a reset session of the old user.
func (s *Session) changeUser(r *request) error {
	var err error
	refusal := r.newUser.refusal
	if refusal != nil {
		_, err = s.server.Run([]byte{mysql.COM_RESET_CONNECTION})
	} else {
		err = s.server.ChangeUser(r.newUser.login, r.newUser.password)
		if e, ok := errors.AsType[*mysql.MyError](err); ok && !cluster.IsLeaving(e.Code) {
			refusal, err = &answerError{e}, nil
		}
	}
	if err == nil {
		err = s.restart()
	}
	if err != nil {
		return err
	}
	if refusal != nil {
		return refusal
	}
	s.returnMark()
	s.login, s.password, s.isWriter = r.newUser.login, r.newUser.password, false
	s.shared.Store(&peer{user: s.login.User, server: s.server})
	return s.sendAnswer(&answer{Status: s.state.status})
}
