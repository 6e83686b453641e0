package cluster

import (
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

// A spare is a connection that a client has just left. A new client gets it with a change of user, which saves the
// handshake of TLS. Many proxies share max_connections, so there are few spares, and they last only for a moment.
const (
	maxSpares = 16
	spareTime = 2 * time.Second
	// spareCommands is the number of answers that a spare has not read.
	spareCommands = 2
)

// handshake is what a change of user cannot change.
type handshake struct{ capabilities, extended uint32 }

func handshakeOf(login wire.Login) handshake {
	return handshake{login.Capabilities & clientCapabilities, login.Extended & ExtendedCapabilities}
}

// Spare ends the session of a connection that is between two commands, and keeps the connection for the next client.
// login has its present capabilities.
func (s *Server) Spare(login wire.Login) {
	c := s.cluster
	s.onFate.Store(nil)
	// The locks of the session must end now. The next user reads the answers.
	_ = s.SetDeadline(time.Now().Add(time.Second))
	s.AddCommand([]byte{mysql.COM_RESET_CONNECTION})
	s.AddCommand(wire.Query("SET ROLE NONE")) // a role outlasts both the reset and a change of user
	err := s.Flush()
	s.Release()
	c.mu.Lock()
	hasRoom := err == nil && len(c.spares) < maxSpares && !c.isClosed
	if hasRoom {
		s.handshake, s.sparedAt = handshakeOf(login), time.Now()
		c.spares = append(c.spares, s)
	}
	c.mu.Unlock()
	if !hasRoom {
		s.quitSpare()
	}
}

// quitSpare reads the answers first, since the server would log the reset of the connection.
func (s *Server) quitSpare() {
	_ = s.SetDeadline(time.Now().Add(time.Second))
	_, _ = s.read(spareCommands) // the connection ends either way
	s.Quit()
}

// takeSpare returns the newest spare that fits a login, or nil.
func (c *Cluster) takeSpare(login wire.Login) *Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, s := range slices.Backward(c.spares) {
		if s.handshake == handshakeOf(login) && !s.IsLost() {
			c.spares = slices.Delete(c.spares, i, i+1)
			return s
		}
	}
	return nil
}

// dropSpares closes the spares that are older than age, and reports whether there were any.
func (c *Cluster) dropSpares(age time.Duration) bool {
	c.mu.Lock()
	count := 0
	for count < len(c.spares) && time.Since(c.spares[count].sparedAt) >= age {
		count++
	}
	old := slices.Clone(c.spares[:count])
	c.spares = slices.Delete(c.spares, 0, count)
	c.mu.Unlock()
	for _, s := range old {
		s.quitSpare()
	}
	return count > 0
}

// reuse logs a new client in on a spare.
func (s *Server) reuse(login wire.Login, password string) error {
	if _, err := s.read(spareCommands); err != nil {
		return wire.ErrMalformed // not an answer to the login
	}
	if err := s.ChangeUser(login, password); err != nil {
		return err
	}
	// The server applies these flags only in a handshake.
	var commands [][]byte
	if login.Capabilities&mysql.CLIENT_IGNORE_SPACE != 0 {
		commands = append(commands, wire.Query("SET sql_mode=CONCAT(@@sql_mode,',IGNORE_SPACE')"))
	}
	if login.Capabilities&mysql.CLIENT_INTERACTIVE != 0 {
		commands = append(commands, wire.Query("SET wait_timeout=@@interactive_timeout"))
	}
	_, err := s.Run(commands...)
	return err
}
