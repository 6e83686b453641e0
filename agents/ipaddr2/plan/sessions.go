package plan

import "net/netip"

// Session is a session of a TCP client on the server of this node.
type Session struct {
	ID uint64
	// Client is the other end of the connection. It has only the port if the server shows a host name.
	Client        netip.AddrPort
	Running       bool   // the server runs a statement
	IsUnused      bool   // the client has sent nothing for a second or longer
	Killed        bool   // the session can only roll back
	InTransaction bool   // also while a statement runs with autocommit
	Transaction   uint64 // InnoDB's ID; 0 until the transaction writes or locks a row for writing
}

// Clients are the other ends of TCP connections, by their port.
type Clients map[uint16][]netip.AddrPort

// Add adds a client.
func (c Clients) Add(client netip.AddrPort) { c[client.Port()] = append(c[client.Port()], client) }

// Of returns the clients to which a session may belong. The server does not show its own end of the connection.
// So a session also fits a client that uses the same port for another address of the node.
func (c Clients) Of(s Session) []netip.AddrPort {
	var found []netip.AddrPort
	for _, client := range c[s.Client.Port()] {
		if !s.Client.Addr().IsValid() || s.Client == client {
			found = append(found, client)
		}
	}
	return found
}

// Has reports whether the client of a session may be one of these.
func (c Clients) Has(client netip.AddrPort) bool { return len(c.Of(Session{Client: client})) > 0 }

// Drain has the first transaction ID of each session during a drain, by the ID of the session.
type Drain map[uint64]uint64

// Next reports for each of the clients with a session whether the drain has to wait for it (true), or can end its
// connection (false).
//
// The drain waits for one transaction of each session. A busy client begins the next one at once, and would
// otherwise delay each move until the timeout. The drain always waits for a running statement, which may be a COMMIT.
func (d Drain) Next(sessions []Session, clients Clients) (mustWait map[netip.AddrPort]bool) {
	mustWait = map[netip.AddrPort]bool{}
	for _, s := range sessions {
		if d[s.ID] == 0 {
			d[s.ID] = s.Transaction
		}
		isOpen := !s.Killed && (s.Running || s.InTransaction && s.Transaction == d[s.ID])
		for _, client := range clients.Of(s) {
			mustWait[client] = mustWait[client] || isOpen
		}
	}
	return mustWait
}

const (
	// FewSessions can end in some milliseconds.
	FewSessions = 100
	// unusedBatch is the number of sessions that end before the list is read again. A client can use its session meanwhile.
	unusedBatch = 200
)

// NextUnused returns the clients of some sessions that can end before a drain; none if only few are left.
func NextUnused(sessions []Session, clients Clients) Clients {
	unused, count := Clients{}, 0
	for _, s := range sessions {
		if s.IsUnused && !s.InTransaction && count < unusedBatch && clients.Has(s.Client) {
			unused.Add(s.Client)
			count++
		}
	}
	if count < FewSessions {
		return nil
	}
	return unused
}
