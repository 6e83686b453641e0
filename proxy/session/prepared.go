package session

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// afterID is where a command for a prepared statement goes on after the statement's ID.
const afterID = 5

// prepared is a statement that the client has prepared. Its ID for the client stays, and that on the server changes.
type prepared struct {
	statement.Statement
	packet      []byte // COM_STMT_PREPARE
	settings    *settings
	id          uint32
	parameters  int
	types       []byte   // of the last execution; a client sends them only when they change
	longData    [][]byte // COM_STMT_SEND_LONG_DATA for the next execution
	lacksData   bool     // some of it had no room
	lacksTypes  bool     // the execution that may have changed them had no room
	mayHaveData bool     // on the server
	isClosed    bool

	server   *cluster.Server // that has the statement
	serverID uint32
	typedOn  *cluster.Server // that has got the last types
	cursor   *cluster.Server // that has run the last execution for the client
}

// statements are the prepared statements of a session.
type statements struct {
	byID     map[uint32]*prepared
	last     *prepared // nil if its preparation failed
	lastID   uint32
	longData int          // bytes in all statements
	budget   *wire.Budget // has their texts and their long data
}

// find returns the statement that a command names, or nil.
func (all *statements) find(packet []byte) *prepared {
	if len(packet) < afterID {
		return nil
	}
	id := binary.LittleEndian.Uint32(packet[1:])
	if id == math.MaxUint32 && all.last != nil {
		id = all.last.id
	}
	return all.byID[id]
}

func (p *prepared) size() int { return len(p.packet) + itemOverhead }

// clear forgets all statements.
func (all *statements) clear() {
	for _, p := range all.byID {
		all.remove(p)
	}
	all.last = nil
}

func (all *statements) remove(p *prepared) {
	all.budget.Release(sizeOf(all.removeLongData(p)) + p.size())
	delete(all.byID, p.id)
}

func sizeOf(packets [][]byte) (size int) {
	for _, packet := range packets {
		size += len(packet) + itemOverhead
	}
	return size
}

func (all *statements) add(p *prepared) {
	if all.byID == nil {
		all.byID = map[uint32]*prepared{}
	}
	all.byID[p.id], all.last, all.lastID = p, p, p.id
}

// nextID returns an ID that is not in use.
func (all *statements) nextID() uint32 {
	id := all.lastID + 1
	for id == 0 || id == math.MaxUint32 || all.byID[id] != nil {
		id++
	}
	return id
}

// removeLongData returns the long data of a statement, which then has none. It stays in the budget.
func (all *statements) removeLongData(p *prepared) [][]byte {
	data := p.longData
	all.longData -= sizeOf(data)
	p.longData, p.lacksData = nil, false
	return data
}

func unknownStatementError(packet []byte) *mysql.MyError {
	var id uint32
	if len(packet) >= afterID {
		id = binary.LittleEndian.Uint32(packet[1:])
	}
	function := map[byte]string{mysql.COM_STMT_FETCH: "fetch", mysql.COM_STMT_RESET: "reset"}[packet[0]]
	if function == "" {
		function = "execute"
	}
	return mysql.NewError(mysql.ER_UNKNOWN_STMT_HANDLER, fmt.Sprintf("Unknown prepared statement handler (%d) given to mysqld_stmt_%s", id, function))
}

// withTypes returns an execution that has the types of its parameters, so that it also runs on a new connection.
func (p *prepared) withTypes(packet []byte) []byte {
	const flagsAndCount = 5
	flag := afterID + flagsAndCount + (p.parameters+7)/8
	switch size := 2 * p.parameters; {
	case size == 0 || len(packet) <= flag:
	case packet[flag] != 0 && len(packet) > flag+size:
		p.types = append(p.types[:0], packet[flag+1:flag+1+size]...)
	case packet[flag] == 0 && len(p.types) > 0:
		return slices.Concat(packet[:flag], []byte{1}, p.types, packet[flag+1:])
	}
	return packet
}

// withBulkTypes is like withTypes for a bulk execution.
func (p *prepared) withBulkTypes(packet []byte) []byte {
	const hasTypes, start = 128, afterID + 2
	switch size := 2 * p.parameters; {
	case len(packet) < start:
	case packet[afterID]&hasTypes != 0 && len(packet) >= start+size:
		p.types = append(p.types[:0], packet[start:start+size]...)
	case packet[afterID]&hasTypes == 0 && len(p.types) > 0:
		packet = slices.Concat(packet[:start], p.types, packet[start:])
		packet[afterID] |= hasTypes
	}
	return packet
}

// holdLongData keeps a part of a parameter until its execution.
func (s *Session) holdLongData(packet []byte) error {
	const largeParameters = 4
	p := s.statements.find(packet)
	if p == nil {
		return nil
	}
	size := len(packet) + itemOverhead
	if s.statements.longData+size > largeParameters*s.facts.maxPacket {
		return &endError{reason: tooLarge}
	}
	if hasRoom := s.statements.budget.Reserve(size); !hasRoom { // the command has no answer, so the execution fails
		p.lacksData = true
		return nil
	}
	s.statements.longData += size
	p.longData = append(p.longData, bytes.Clone(packet))
	return nil
}

// closeStatement ends a statement. The open transaction may still need it for a replay.
func (s *Session) closeStatement(p *prepared) {
	if p == nil {
		return
	}
	s.statements.remove(p)
	p.isClosed = true
	s.closeOnServer(p)
}

func (s *Session) closeOnServer(p *prepared) {
	if p.server == s.server {
		s.server.AddCommand(binary.LittleEndian.AppendUint32([]byte{mysql.COM_STMT_CLOSE}, p.serverID))
		if s.server.Flush() != nil {
			s.server.Cut()
		}
	}
	p.server = nil
}

// readPrepared reads the answer to COM_STMT_PREPARE, and gives the client the proxy's ID.
func (rd *reader) readPrepared(packet []byte) error {
	head, err := wire.ParsePrepared(packet)
	if err != nil {
		return err
	}
	p := rd.request.preparing
	binary.LittleEndian.PutUint32(packet[1:], p.id)
	err = rd.out.add(packet)
	for _, count := range []int{head.Parameters, head.Columns} {
		if err == nil && count > 0 {
			err = rd.readDefinitions(count)
			rd.out.addSeparator(rd.state.status, head.Warnings)
		}
	}
	p.server, p.serverID, p.parameters, rd.isEnded = rd.server, head.ID, head.Parameters, true
	return err
}

// prepareAgain gives the server a statement that an earlier connection had. present are the settings of the connection.
func (s *Session) prepareAgain(p *prepared, present *settings) error {
	if p == nil || p.server == s.server {
		return nil
	}
	then := present.forParsing(p.settings)
	if _, err := s.runOwn(then.commandsFrom(present)...); err != nil {
		return err
	}
	s.server.AddCommand(p.packet)
	if err := s.server.Flush(); err != nil {
		return err
	}
	a, err := s.readAnswer(&request{command: mysql.COM_STMT_PREPARE, preparing: p}, &output{})
	if err == nil {
		_, err = s.runOwn(present.commandsFrom(then)...)
	}
	if err != nil || a.err == nil {
		return err
	}
	if cluster.IsLeaving(a.err.Code) {
		return a.err
	}
	return &answerError{a.err}
}

// send writes a request to the server.
func (s *Session) send(r *request) error {
	packet := r.packet
	if r.instead != nil {
		packet = r.instead
	} else if p := r.prepared; p != nil {
		if err := s.dropLongData(p); err != nil {
			return err
		}
		p.mayHaveData = len(r.longData) > 0
		for _, data := range r.longData {
			binary.LittleEndian.PutUint32(data[1:], p.serverID)
			s.server.AddCommand(data)
		}
		if r.asSent != nil && p.typedOn == s.server { // new types would make the server choose the character sets again
			packet = r.asSent
		} else if r.asSent != nil {
			p.typedOn = s.server
		} else if r.command != mysql.COM_STMT_FETCH && r.command != mysql.COM_STMT_RESET { // a replay has its own types
			p.typedOn = nil
		}
		binary.LittleEndian.PutUint32(packet[1:], p.serverID)
	}
	s.server.AddCommand(packet)
	return s.server.Flush()
}

// parsePreparedCommand completes a request that names a prepared statement.
func (s *Session) parsePreparedCommand(r *request) error {
	p := s.statements.find(r.packet)
	if p == nil {
		return &answerError{unknownStatementError(r.packet)}
	}
	switch r.prepared = p; r.command {
	case mysql.COM_STMT_FETCH:
		return nil
	case mysql.COM_STMT_RESET:
		r.reserved = sizeOf(s.statements.removeLongData(p))
		return nil
	case mysql.COM_STMT_EXECUTE:
		r.asSent, r.packet = r.packet, p.withTypes(r.packet)
	default:
		r.asSent, r.packet = r.packet, p.withBulkTypes(r.packet)
	}
	if len(r.packet) == len(r.asSent) {
		p.typedOn = nil
	}
	p.lacksTypes = p.lacksTypes && p.parameters > 0 && len(p.types) == 0
	lacksData := p.lacksData
	r.Statement, r.isStatement, r.longData = p.Statement, true, s.statements.removeLongData(p)
	if r.reserved = sizeOf(r.longData); lacksData {
		return s.proxy.refuseForMemory()
	}
	if p.lacksTypes { // the server would read the values by older types
		return &answerError{mysql.NewError(mysql.ER_NEED_REPREPARE,
			"holdfast-proxy has refused the last execution; prepare the statement again")}
	}
	return nil
}

// parsePrepare completes a request that creates a prepared statement.
func (s *Session) parsePrepare(r *request) error {
	s.statements.last = nil
	p := &prepared{packet: r.packet, settings: &settings{database: s.state.database, variables: s.state.variables}}
	if hasRoom := s.statements.budget.Reserve(p.size()); !hasRoom {
		return s.proxy.refuseForMemory()
	}
	mode := r.mode
	mode.Constants = nil // they can change before the execution
	p.Statement, p.packet, p.id = classify(r.packet[1:], mode), bytes.Clone(r.packet), s.statements.nextID()
	r.preparing, r.reserved = p, p.size()
	return nil
}

// firstParameter returns the first parameter of an execution as SQL if it is a short and plain string, and otherwise "".
func (r *request) firstParameter() string {
	const nullsAt, longest = afterID + 5, 250
	if r.command != mysql.COM_STMT_EXECUTE || len(r.longData) > 0 {
		return ""
	}
	typesAt := nullsAt + (r.prepared.parameters+7)/8 + 1
	at := typesAt + 2*r.prepared.parameters
	if len(r.packet) <= at || r.packet[nullsAt]&1 != 0 || r.packet[typesAt-1] == 0 || r.packet[at] > longest {
		return ""
	}
	value := r.packet[at+1 : min(len(r.packet), at+1+int(r.packet[at]))]
	isString := slices.Contains([]byte{mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING, mysql.MYSQL_TYPE_STRING}, r.packet[typesAt])
	if !isString || slices.ContainsFunc(value, func(c byte) bool { return c < ' ' || c > '~' || c == '\\' || c == '\'' }) {
		return ""
	}
	return "'" + string(value) + "'"
}

// answerError is an error that the client gets as the answer to its command. The session goes on.
type answerError struct{ *mysql.MyError }
