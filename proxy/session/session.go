package session

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// Session serves one client with one goroutine. Other goroutines only use id, socket, cancel, idle and the atomic fields.
type Session struct {
	proxy  *Proxy
	id     uint32 // for the client
	socket net.Conn
	ctx    context.Context //nolint:containedctx // the life of the session
	cancel context.CancelFunc

	client        *wire.Conn
	out           output
	salt          []byte
	login         wire.Login
	password      string
	hasLargeLogin bool

	server          *cluster.Server
	facts           facts
	isRestored      bool              // the server has the state and the transaction
	serverSettings  *settings         // those of the connection while it is not restored
	conflicts       cluster.Conflicts // some time before the transaction began, or was last rolled back
	isRowCountStale bool              // the last statement on the server was not the client's
	changedRows     uint64            // by the server's counters, when the proxy last read them
	isSpoiled       bool              // its connection must not pass to another client
	openedAt        time.Time
	isWriter        bool      // it has needed a mark
	idleSince       time.Time // the end of the last command

	state       state
	transaction transaction
	statements  statements
	mark        mark
	lastPrepare *jobWait // the last job of that kind, which may have expired

	idle        idleWait
	pins        atomic.Pointer[pins]
	shared      atomic.Pointer[peer]
	busySince   atomic.Int64 // Unix nanoseconds; 0 between commands
	isCancelled atomic.Bool  // by KILL QUERY, during this command
	isKilled    atomic.Bool
	isTargeted  bool // by a KILL, with the lock of the proxy
}

// request is a command of the client, with what has happened to it so far.
type request struct {
	statement.Statement
	command     byte
	packet      []byte
	asSent      []byte         // an execution before the types were added
	mode        statement.Mode // before it
	instead     []byte         // the query that is sent instead of DDL, on this connection
	change      *schemaChange  // for DDL on tables
	isStatement bool
	isAlone     bool      // for the client, it is a transaction of its own
	prepared    *prepared // that it uses
	preparing   *prepared // that it creates
	longData    [][]byte
	reserved    int // bytes of the budget that end with the request
	newUser     *newUser
	victim      *Session // which ends if this KILL succeeds

	began                            time.Time
	membership                       string // of the cluster, some time before it was sent
	losses, crashes, retries, aborts int
	isRunning                        bool           // on this connection
	refusal                          *mysql.MyError // its answer on this connection
	wasSent                          bool           // on any connection
	isUnmarked                       bool           // it can commit, and has no mark
	wrapping                         wrapping       // on this connection
	isCommitting                     bool           // a statement was sent that commits the mark of the transaction
	isCommitted                      bool           // the fence has found its wrapping committed
	mustSucceed                      bool           // the fence has found that it committed, so an error would deny that

	answer answer // of a wrapped statement, while it commits
	next   state  // likewise
}

// serve returns why the session has ended.
func (s *Session) serve() error {
	var r request
	for {
		s.client.Release()
		s.server.Release()
		r = request{}
		s.busySince.Store(0)
		err := s.awaitCommand()
		if _, ok := errors.AsType[*endError](err); ok {
			return err
		}
		if err == nil {
			r.packet, err = s.client.ReadPacket(s.facts.maxPacket)
		}
		if errors.Is(err, wire.ErrTooLarge) {
			_ = s.client.Send(wire.ErrorPacket(mysql.NewError(mysql.ER_NET_PACKET_TOO_LARGE, "Got a packet bigger than 'max_allowed_packet' bytes")))
			return &endError{reason: tooLarge}
		}
		hasNoRoom := errors.Is(err, wire.ErrNoMemory)
		if err != nil && !hasNoRoom || len(r.packet) > 0 && r.packet[0] == mysql.COM_QUIT {
			return nil //nolint:nilerr // a client may leave without a word
		}
		r.began = time.Now()
		s.busySince.Store(r.began.UnixNano())
		s.isCancelled.Store(false)
		s.out.begin()
		if hasNoRoom {
			err = s.refuse(r.packet)
		} else {
			err = s.dispatch(&r)
		}
		s.endChange(&r)
		s.statements.budget.Release(r.reserved)
		s.publishPins(&r)
		s.isSpoiled = s.isSpoiled || spoils(&s.state, &r, time.Now())
		if e, ok := errors.AsType[*answerError](err); ok {
			err = s.sendError(e.MyError)
		}
		if err != nil {
			return err
		}
	}
}

// refuse answers a command for which the proxy has no memory. head is its beginning.
func (s *Session) refuse(head []byte) error {
	switch p := s.statements.find(head); head[0] {
	case mysql.COM_STMT_SEND_LONG_DATA: // it has no answer, so the execution fails
		if p != nil {
			p.lacksData = true
		}
		return nil
	case mysql.COM_STMT_PREPARE:
		s.statements.last = nil
	case mysql.COM_STMT_EXECUTE, wire.ComBulkExecute:
		if p != nil { // the client takes its types and its long data for sent
			s.statements.budget.Release(sizeOf(s.statements.removeLongData(p)))
			p.types, p.lacksTypes = nil, true
		}
	}
	return s.proxy.refuseForMemory()
}

// dispatch answers a command. One that is not listed here has no answer that the proxy could follow.
func (s *Session) dispatch(r *request) error {
	if len(r.packet) > 0 {
		r.command = r.packet[0]
	}
	r.Kind, r.mode = statement.Setting, s.state.mode()
	switch r.command {
	case mysql.COM_QUERY:
		r.Statement, r.isStatement = classify(r.packet[1:], r.mode), true
	case mysql.COM_STMT_EXECUTE, wire.ComBulkExecute, mysql.COM_STMT_FETCH, mysql.COM_STMT_RESET:
		if err := s.parsePreparedCommand(r); err != nil {
			return err
		}
	case mysql.COM_STMT_PREPARE:
		if err := s.parsePrepare(r); err != nil {
			return err
		}
	case mysql.COM_STMT_SEND_LONG_DATA:
		return s.holdLongData(r.packet)
	case mysql.COM_STMT_CLOSE:
		s.closeStatement(s.statements.find(r.packet))
		return nil
	case mysql.COM_PING, mysql.COM_STATISTICS, mysql.COM_FIELD_LIST, mysql.COM_SET_OPTION:
	case mysql.COM_INIT_DB:
		r.Traits = statement.SetsVariables
	case mysql.COM_RESET_CONNECTION:
		r.Kind = statement.Rollback
	case mysql.COM_CHANGE_USER:
		if err := s.parseChangeUser(r); err != nil {
			return err
		}
	case mysql.COM_PROCESS_KILL:
		if len(r.packet) < afterID {
			return &answerError{mysql.NewError(mysql.ER_MALFORMED_PACKET, "Malformed communication packet")}
		}
		r.Statement = statement.Statement{Traits: statement.Kills, Kill: &statement.Kill{Verb: "KILL ", ID: uint64(binary.LittleEndian.Uint32(r.packet[1:]))}}
	case mysql.COM_REFRESH, mysql.COM_DEBUG, mysql.COM_SHUTDOWN, mysql.COM_PROCESS_INFO:
		r.Kind = statement.Once
	default:
		return &answerError{mysql.NewError(mysql.ER_UNKNOWN_COM_ERROR, "Unknown command")}
	}
	return s.execute(r)
}

// execute runs a request until it has an answer. Any error that it does not know means that the connection is lost.
func (s *Session) execute(r *request) error {
	r.isAlone = s.state.isAlone() && !s.transaction.isAborted
	if !s.state.inTransaction() {
		s.conflicts = s.proxy.Conflicts()
	}
	for {
		err := s.attempt(r)
		if err == nil {
			return nil
		}
		if e, ok := errors.AsType[*answerError](err); ok {
			if r.mustSucceed {
				return &endError{reason: refusedByServer, cause: e.MyError}
			}
			if err = s.noteRefusal(r, e.MyError); err == nil && !s.mayRetry(r, e.Code) {
				return e
			}
			if err == nil {
				if err = s.prepareRetry(r); err == nil {
					continue
				}
			}
		}
		if errors.Is(err, errRunAgain) {
			continue
		}
		if _, ok := errors.AsType[*endError](err); ok || errors.Is(err, errClientGone) {
			return err
		}
		if err := s.recover(r, err); err != nil {
			return err
		}
		if r.isCommitted {
			s.state = r.next
			return s.sendAnswer(&r.answer)
		}
	}
}

func (s *Session) mayRetry(r *request, code uint16) bool {
	return s.out.sentChunks == 0 && mayRetry(&s.state, r, code)
}

// prepareRetry undoes what a write that was rolled back has left in the session.
func (s *Session) prepareRetry(r *request) error {
	r.retries++
	_, err := s.server.Exec(fmt.Sprint("SET last_insert_id=", s.state.lastInsertID))
	return err
}

// sendAnswer ends the answer.
func (s *Session) sendAnswer(a *answer) error {
	switch {
	case a.err != nil:
		s.client.AddChunk(wire.ErrorPacket(a.err))
	case !a.isEnded:
		s.out.addOK(a.OK, s.state.tracking)
		if tail := a.tail; tail != nil {
			tail.Status = tail.Status&^transactionFlags | a.Status&transactionFlags
			s.out.addOK(*tail, s.state.tracking)
		}
	}
	if s.client.Flush() != nil {
		return errClientGone
	}
	return nil
}

// sendError ends the answer with an error of the proxy.
func (s *Session) sendError(e *mysql.MyError) error {
	if s.out.isSentInRow {
		return &endError{reason: resultDiffers, cause: e}
	}
	s.out.rewind()
	s.state.rowCount, s.isRowCountStale = -1, true
	return s.sendAnswer(&answer{err: e})
}

// runOwn sends statements of the proxy; see cluster.Server.Run. The server reports an aborted transaction to whichever
// statement comes next, and that error belongs to the client.
func (s *Session) runOwn(commands ...[]byte) (cluster.Result, error) {
	if len(commands) == 0 {
		return cluster.Result{}, nil
	}
	s.isRowCountStale = true
	result, err := s.server.Run(commands...)
	if e, ok := errors.AsType[*mysql.MyError](err); ok && cluster.IsConflict(e.Code) {
		return result, &answerError{e}
	}
	return result, err
}

func (s *Session) execOwn(sql string) (cluster.Result, error) { return s.runOwn(wire.Query(sql)) }
