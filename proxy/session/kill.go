package session

import (
	"fmt"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// The ID of a connection names another session on another node. So the greeting has an ID of the proxy, from a range
// that servers do not reach, and a KILL is translated. So is an ID that a session has read with CONNECTION_ID().

const (
	firstID = 1 << 30 // clients keep the ID in 31 bits
	lastID  = 1<<31 - 1
)

// peer is what other sessions may know of a session.
type peer struct {
	user   string
	server *cluster.Server
}

// noteConnectionID records that a client learns the ID of its present connection.
func (p *Proxy) noteConnectionID(s *Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.readIDs[s] == nil {
		p.readIDs[s] = map[uint32]bool{}
	}
	p.readIDs[s][s.server.Greeting.ID] = true
}

// findTarget returns the session that an ID means, or nil if it is none of this proxy.
func (p *Proxy) findTarget(kill *statement.Kill) (target *Session, isAmbiguous bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if kill == nil { // the ID is a parameter or an expression
		for s, ids := range p.readIDs {
			if other := s.shared.Load(); other != nil {
				isAmbiguous = isAmbiguous || len(ids) > 1 || !ids[other.server.Greeting.ID] || other.server.IsLost()
			}
		}
		return nil, isAmbiguous
	}
	if kill.ID > lastID {
		return nil, false
	}
	id := uint32(kill.ID)
	if target = p.sessions[id]; target != nil {
		target.isTargeted = true
		return target, false
	}
	for s, ids := range p.readIDs {
		if ids[id] {
			isAmbiguous = target != nil
			target = s
		}
	}
	for _, s := range p.sessions {
		if other := s.shared.Load(); other != nil && other.server.Greeting.ID == id && !other.server.IsLost() {
			isAmbiguous = isAmbiguous || target != nil && target != s
			target = s
		}
	}
	if target != nil {
		target.isTargeted = true
	}
	return target, isAmbiguous
}

// detach takes its connection from an ending session, and reports whether no KILL is on its way to that connection.
func (p *Proxy) detach(s *Session) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return s.shared.Swap(nil) != nil && !s.isTargeted
}

// translateKill gives a KILL the ID that its target has now, and keeps the target from running its query again. The
// server checks the privilege for the session of another account.
func (s *Session) translateKill(r *request) error {
	target, isAmbiguous := s.proxy.findTarget(r.Kill)
	if isAmbiguous {
		return &answerError{mysql.NewError(mysql.ER_NO_SUCH_THREAD, "After a failover, this ID may name another session; give KILL the ID of the greeting as a number")}
	}
	if target == nil {
		return nil
	}
	unknown := &answerError{mysql.NewError(mysql.ER_NO_SUCH_THREAD, fmt.Sprint("Unknown thread id: ", r.Kill.ID))}
	other := target.shared.Load()
	if other == nil {
		return unknown
	}
	sql := fmt.Sprint(r.Kill.Verb, other.server.Greeting.ID)
	if other.server.IsLost() || other.server.Node != s.server.Node {
		if other.user != s.login.User {
			return unknown
		}
		sql = "DO 0"
	}
	r.command, r.packet, r.prepared = mysql.COM_QUERY, wire.Query(sql), nil
	if !r.Kill.IsQuery {
		r.victim = target
	}
	if other.user == s.login.User { // before the target notices the effect
		target.isCancelled.Store(true)
		target.isKilled.CompareAndSwap(false, !r.Kill.IsQuery)
	}
	return nil
}
