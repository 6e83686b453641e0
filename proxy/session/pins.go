package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// pins is what the metrics may know of a session's holdings.
type pins struct {
	user   string
	reason reason
	calls  []call
}

// pinReasons are the reasons that a state can have.
func pinReasons() []reason {
	return []reason{
		unknownStatement, unknownVariable, userVariable, changedState, namedLock, lockedTables, temporaryTable, sqlPrepare, snapshot,
	}
}

// publishPins shows what a request has changed, so that an operator sees a pin before a failover does.
func (s *Session) publishPins(r *request) {
	var last pins
	if p := s.pins.Load(); p != nil {
		last = *p
	}
	why := s.state.obstacle()
	if why == last.reason && slices.Equal(s.state.calls, last.calls) {
		return
	}
	present := &pins{user: s.login.User, reason: why, calls: s.state.calls}
	s.pins.Store(present)
	if len(present.calls) > len(last.calls) {
		s.proxy.WantRoutines()
	}
	if why == "" || why == last.reason {
		return
	}
	outline := "(the login)"
	if r.prepared != nil {
		outline = statement.Outline(r.prepared.packet[1:], r.mode)
	} else if r.isStatement {
		outline = statement.Outline(r.packet[1:], r.mode)
	}
	if !isLexable(s.state.variables["character_set_client"]) { // the outline could have a part of a value
		outline = "(in a character set that the proxy cannot read)"
	}
	verb, _, _ := strings.Cut(outline, " ")
	s.proxy.logPin(s.id, present.user, why, strings.ToUpper(verb), outline)
}

// logPin logs the first pin of each reason and kind. The kinds are limited, since clients choose them.
func (p *Proxy) logPin(session uint32, user string, why reason, kind, outline string) {
	const maxKinds = 200
	if p.pinKinds.Load() >= maxKinds {
		kind = ""
	}
	if _, isLogged := p.loggedPins.LoadOrStore(fmt.Sprint(why, " ", kind), true); !isLogged {
		p.pinKinds.Add(1)
		p.Log.Warn("a session is pinned, so a failover would end it; only the first statement of a kind is logged",
			"session", session, "user", user, "reason", why, "statement", outline)
	}
}

func (p *Proxy) logPinOfCalls(session uint32, pins *pins) {
	if why, name := pinOfCalls(pins.calls, p.Routines()); why != "" {
		p.logPin(session, pins.user, why, name, "a statement with the routine or table "+name)
	}
}

// pinOf returns why a failover would end a session, or "".
func (p *Proxy) pinOf(pins *pins) reason {
	if pins == nil {
		return ""
	}
	why, _ := pinOfCalls(pins.calls, p.Routines())
	return cmp.Or(pins.reason, why)
}

func (p *Proxy) countPins() map[string]int64 {
	counts := map[string]int64{}
	for _, why := range pinReasons() {
		counts[string(why)] = 0
	}
	for _, s := range p.list() {
		if why := p.pinOf(s.pins.Load()); why != "" {
			counts[string(why)]++
		}
	}
	return counts
}

// readNamedLocks asks the server which locks the session still has. Unlike a SELECT, the assignments leave FOUND_ROWS() as it is.
func (s *Session) readNamedLocks(next *state) error {
	var locks []statement.Holding
	var commands [][]byte
	for _, h := range next.held {
		if h.Class == statement.NamedLock && h.Name != "" {
			locks = append(locks, h)
			commands = append(commands, wire.Query("SET "+freshTracking+",last_insert_id=IS_USED_LOCK("+h.Name+")<=>CONNECTION_ID()"))
		}
	}
	if len(locks) == 0 {
		return nil
	}
	result, err := s.runOwn(append(commands, wire.Query(fmt.Sprint("SET last_insert_id=", next.lastInsertID)))...)
	if _, isServers := err.(*mysql.MyError); isServers && !cluster.IsTransient(err) { //nolint:errorlint // a conflict is wrapped
		return nil // a name is not valid, so the locks stay
	}
	answers := slices.DeleteFunc(result.Changes, func(c wire.Change) bool { return c.Name != "last_insert_id" })
	for i, h := range locks {
		if err == nil && len(answers) == len(locks)+1 && answers[i].Value == "0" {
			next.release(h)
		}
	}
	return err
}
