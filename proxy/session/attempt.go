package session

import (
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// staleAfter is the idle time after which a connection is tested before a statement that cannot run again.
const staleAfter = 10 * time.Millisecond

// attempt runs a request on the present connection.
func (s *Session) attempt(r *request) error {
	r.wrapping, r.isRunning, r.refusal = unwrapped, false, nil
	if err := s.getReady(r); err != nil {
		return err
	}
	if r.command == mysql.COM_CHANGE_USER {
		return s.changeUser(r)
	}
	if r.Has(statement.Kills) {
		if err := s.translateKill(r); err != nil {
			return err
		}
	}
	if r.Has(statement.ReadsConnectionID) {
		s.proxy.noteConnectionID(s)
	}
	r.wasSent, r.isRunning, r.membership = true, true, s.proxy.Membership()
	r.isCommitting = s.transaction.mark != 0 && mayCommit(&r.Statement)
	var sentAt time.Time
	if r.change != nil {
		sentAt = time.Now()
	}
	if err := s.send(r); err != nil {
		return err
	}
	a, err := s.readAnswer(r, &s.out)
	if errors.Is(err, errDiffers) {
		return s.abandon(r)
	}
	if err != nil {
		return err
	}
	r.isRunning, r.refusal = r.wrapping != unwrapped && a.err == nil, a.err // its commit can crash a server too
	s.isRowCountStale = s.isRowCountStale && a.isEnded
	if r.prepared != nil && a.err == nil {
		r.prepared.mayHaveData = false
	}
	if a.results == 0 && r.First != nil { // no other statement has run, or the semicolons were in the body of this one
		first := *r.First
		first.Kind = r.Kind
		r.Statement = first
	}
	if err := s.conclude(r, &a); err != nil {
		return err
	}
	if r.change != nil {
		s.noteChange(r.change, &a, time.Since(sentAt))
	}
	return s.sendAnswer(&a)
}

// awaitLease lets a transaction that has written end without a lease. A node that is cut off cannot commit it, so its client learns
// nothing old. A planned move waits for such transactions, and has already ended the connection that renews the lease.
func (s *Session) awaitLease(r *request) error {
	if s.isRestored && s.transaction.mark != 0 && (r.Kind == statement.Commit || r.Kind == statement.Rollback) {
		return nil
	}
	err := s.server.AwaitLease(s.ctx, r.began)
	if errors.Is(err, cluster.ErrUnproven) {
		return &endError{reason: clusterAway, cause: err}
	}
	return err
}

// getReady does all that must precede a request on this connection.
func (s *Session) getReady(r *request) error {
	if s.server.IsLost() {
		return net.ErrClosed
	}
	if err := s.awaitLease(r); err != nil {
		return err
	}
	if !s.isRestored {
		if err := s.restore(r); err != nil {
			return err
		}
	}
	switch {
	case s.transaction.isAborted && r.Kind == statement.Rollback:
		s.transaction.isAborted = false
	case s.transaction.isAborted && r.isStatement: // until noteRefusal has succeeded, since a loss makes the request run again
		return &answerError{abortError()}
	case r.losses > 0 && s.isCancelled.Load() && (r.Kind == statement.Read || r.Kind == statement.Write) && r.wasSafeToDrop(&s.state):
		return &answerError{mysql.NewError(mysql.ER_QUERY_INTERRUPTED, "Query execution was interrupted")}
	case r.Has(s.state.lost), r.command == mysql.COM_STMT_FETCH && r.prepared.cursor != nil && r.prepared.cursor != s.server:
		return &endError{reason: lostState}
	}
	if err := s.prepareAgain(r.prepared, s.state.settings); err != nil {
		return err
	}
	if r.Kind == statement.Once && s.state.obstacle() == "" && r.began.Sub(s.idleSince) > staleAfter {
		if _, err := s.execOwn("DO 0"); err != nil {
			return err
		}
	}
	if err := s.prepareDDL(r); err != nil {
		return err
	}
	if err := s.protect(r); err != nil {
		return err
	}
	if r.Has(statement.ReadsTracking) {
		if err := s.showTracking(); err != nil {
			return err
		}
	}
	if r.Has(statement.ReadsRowCount) && s.isRowCountStale {
		return s.restoreRowCount(s.state.rowCount)
	}
	return nil
}

// wasSafeToDrop reports whether earlier runs of the request have certainly left nothing.
func (r *request) wasSafeToDrop(st *state) bool {
	return r.Kind == statement.Write || !r.wasSent || !st.isAlone()
}

func (s *Session) restoreRowCount(n int64) error {
	sql := "SHOW WARNINGS LIMIT 0" // each result set gives -1
	if n >= 0 {
		sql = commitmark.SetRowCount(uint64(n))
	}
	_, err := s.execOwn(sql)
	return err
}

// abandon ends a request whose result began differently the first time.
func (s *Session) abandon(r *request) error {
	if r.wrapping != unwrapped || s.state.isAlone() || s.out.isSentInRow {
		return &endError{reason: resultDiffers}
	}
	s.abortTransaction(differs)
	return errDiffers // the rest of the result is not read, so the session needs a new connection
}

// conclude finds the state after a request, and commits its wrapping. It changes the session only if all has succeeded.
func (s *Session) conclude(r *request, a *answer) error {
	next := s.state
	next.noteDiagnostics(r, a)
	next.noteEffects(r, a)
	isExplained := explainsChange(r, next.database)
	next.noteChanges(a.earlier, isExplained)
	next.noteChanges(a.Changes, isExplained)
	var ids insertIDs
	var err error
	switch {
	case a.err != nil:
		err = s.examineError(r, a, &next)
	case r.command == mysql.COM_RESET_CONNECTION:
		return s.restart()
	case !a.isEnded:
		next.noteStatus(a.Status)
		next.noteConstants(r.Constants)
		err = s.readVariables(r, a, &next)
	}
	if err == nil && next.pin == "" && mayChangeInsertID(r, a) {
		ids, err = s.readInsertIDs(r, a)
		next.lastInsertID = ids.last
	}
	if err == nil && next.pin == "" && r.Has(statement.UsesNamedLocks) && a.err == nil {
		err = s.readNamedLocks(&next)
	}
	next.noteSavepoints(r, a)
	next.noteTransaction(s.server.TransactionState, s.server.Characteristics)
	if err == nil && r.wrapping != unwrapped {
		err = s.unwrap(r, a, &next)
	}
	if err != nil {
		if next.obstacle() != "" {
			s.state.pinFor(next.obstacle())
		}
		return err
	}
	if r.Kind == statement.Once { // FLUSH STATUS sets the counters back
		s.changedRows = 0
	}
	s.record(r, a, ids, &next)
	s.state = next
	if a.err == nil {
		s.noteSuccess(r)
	}
	return nil
}

// noteSuccess records the effects that only the command itself shows.
func (s *Session) noteSuccess(r *request) {
	switch {
	case r.victim != nil:
		r.victim.abort()
	case r.preparing != nil:
		s.statements.add(r.preparing)
		r.reserved = 0
	case r.prepared != nil && r.isStatement:
		r.prepared.cursor = s.server
	case r.command == mysql.COM_SET_OPTION && len(r.packet) > 1 && r.packet[1] == 0:
		s.login.Capabilities |= mysql.CLIENT_MULTI_STATEMENTS
	case r.command == mysql.COM_SET_OPTION:
		s.login.Capabilities &^= mysql.CLIENT_MULTI_STATEMENTS
	}
}

// examineError returns an error if the client must not get the error of the server, because a failover has caused it. The
// number of an error proves little: a routine can signal any, and a node that leaves gives many. So it tests the session.
func (s *Session) examineError(r *request, a *answer, next *state) error {
	code := a.err.Code
	if code == mysql.ER_LOCK_DEADLOCK && commitsWithoutMark(&s.state, r) || cluster.IsLeaving(code) && next.pin == "" {
		if err := s.confirmMembership(r); err != nil {
			return err
		}
	}
	switch {
	case next.pin != "":
		return nil
	case r.mustSucceed:
		return &endError{reason: refusedByServer, cause: a.err}
	case r.wrapping == readOnly && code == mysql.ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION:
		return &endError{reason: hiddenWrite}
	case a.results > 0 && r.Has(statement.SetsVariables):
		next.pinFor(unknownStatement)
	}
	status, err := s.readStatus(code)
	if err == nil && (explainsChange(r, next.database) && r.Has(statement.SetsVariables) || r.Has(statement.ReadsTracking)) {
		_, err = s.execOwn(collectReports)
	}
	if err != nil {
		return err
	}
	isOpen := status&mysql.SERVER_STATUS_IN_TRANS != 0
	switch {
	case r.isCommitting && !isOpen && (r.Kind != statement.Commit || code != mysql.ER_OPTION_PREVENTS_STATEMENT):
		err = s.confirmRollback()
	case isOpen && r.Kind == statement.Write && r.wrapping == unwrapped && !s.state.inTransaction() && s.state.nextTransaction == "" && strings.HasPrefix(a.err.State, "42"):
		// The statement has failed before it used a table, so only the mark has begun the transaction.
		status &^= transactionFlags
		_, err = s.execOwn(rollback)
	}
	if next.noteStatus(status); err != nil {
		return err
	}
	return s.runAgainAfterDDL(r, code, status)
}

// readStatus returns the status of the session after an error, which has none. It fails if the session is killed, or if
// its node is not primary. A node can abort transactions before it knows that, so a conflict needs a causal read.
func (s *Session) readStatus(code uint16) (uint16, error) {
	commands := [][]byte{wire.Query("DO 0")}
	if cluster.IsConflict(code) || code == mysql.ER_LOCK_WAIT_TIMEOUT {
		commands = slices.Insert(commands, 0, wire.Query("SET STATEMENT wsrep_sync_wait=1 FOR SELECT 1 LIMIT 0"))
		commands = append(commands, wire.Query(collectReports))
	}
	for {
		began := time.Now()
		result, err := s.runOwn(commands...)
		// The causal read waits for the DDL that has caused the conflict, and the server limits that wait.
		if cluster.Code(err) != mysql.ER_LOCK_WAIT_TIMEOUT || !cluster.IsConflict(code) || time.Since(began) < time.Second {
			return result.Status, err
		}
	}
}

// noteRefusal prepares the session for an error that a statement of the proxy has received in the client's place.
func (s *Session) noteRefusal(r *request, e *mysql.MyError) error {
	isOwnCommit := r.isCommitting && r.wrapping == withMark
	if !cluster.IsConflict(e.Code) && !isOwnCommit {
		return nil
	}
	if r.isCommitting && r.wrapping == unwrapped || r.wasSent && r.Kind == statement.Once {
		return e // it has come after the client's statement, which may have committed
	}
	if cluster.IsLeaving(e.Code) {
		if err := s.confirmMembership(r); err != nil {
			return err
		}
	}
	status, err := s.readStatus(e.Code)
	if err != nil {
		return errors.New(err.Error()) // a loss, whatever its type
	}
	if err := s.rollBack(); err != nil {
		return err
	}
	if r.isCommitting {
		if err := s.confirmRollback(); err != nil {
			return err
		}
	}
	if err := s.runAgainAfterDDL(r, e.Code, status); err != nil {
		return err
	}
	wasOpen := s.state.inTransaction()
	r.isCommitting = false
	s.endTransaction()
	s.transaction.isAborted = wasOpen && !r.isStatement
	return nil
}
