package session

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// recover gets a new connection after the loss of the old one, and finds out whether the transaction has committed.
// If it returns nil, the request either is committed, or can run again.
func (s *Session) recover(r *request, cause error) error {
	began, old, deadline := time.Now(), s.server, s.proxy.Deadline(r.began)
	why := obstacle(&s.state, r)
	if why != "" { // the fate only names the reason
		deadline = began.Add(time.Second)
	}
	fate := s.closeLost(cause, deadline)
	switch {
	case s.isKilled.Load() || s.ctx.Err() != nil || s.isClientGone(): // a client that has left may be repeating the request itself
		return errClientGone
	case fate == cluster.Ended || !r.wasSent && r.began.Sub(s.idleSince) > idleLimit(&s.state):
		if r.refusal != nil && !cluster.IsConflict(r.refusal.Code) { // a conflict would claim a rollback
			_ = s.sendError(r.refusal) // the connection ends either way
		}
		return &endError{reason: endedByServer}
	case why != "":
		return &endError{reason: why, cause: cause}
	case fate == cluster.Undecided:
		return &endError{reason: clusterAway, cause: cause}
	case fate == cluster.Failed && r.isRunning:
		r.crashes++
	}
	login := s.login
	login.Database = "" // the session may have left it, and it may be gone
	takeOver := func(_ state, f facts) error { return s.takeOver(r, old, f) }
	err := s.connect(login, s.passwords, s.proxy.Deadline(r.began), takeOver, isFinalForRecovery)
	if _, isServers := err.(*mysql.MyError); isServers { //nolint:errorlint // an endError can have one as its cause
		return &endError{reason: refusedByServer, cause: err}
	}
	if err != nil {
		return err
	}
	s.isRestored, s.serverSettings, s.changedRows = false, &settings{}, 0
	for _, st := range []*state{&s.state, &r.next} {
		if st.lost |= statement.ReadsFoundRows | statement.ReadsSequence; st.hasWarnings {
			st.lost |= statement.ReadsWarnings
		}
	}
	if r.losses++; (r.losses > maxLosses || r.crashes >= maxCrashes && !r.mustSucceed) && !r.isCommitted {
		return &endError{reason: tooManyLosses, cause: cause}
	}
	s.proxy.Metrics.Reconnects.Add(1)
	s.proxy.Metrics.ReconnectTime.Add(int64(time.Since(began)))
	return nil
}

// closeLost closes the connection of a session that cannot go on with it, and returns its fate. Nothing has ended a session
// whose connection still answers, so that counts as a move.
func (s *Session) closeLost(cause error, deadline time.Time) cluster.Fate {
	old := s.server
	defer old.Cut()
	if errors.Is(cause, errDiffers) {
		return cluster.Moved
	}
	if !old.IsLost() && !errors.Is(cause, wire.ErrMalformed) {
		_, err := old.Run([]byte{mysql.COM_PING})
		if code := cluster.Code(err); err == nil || code == mysql.ER_UNKNOWN_COM_ERROR || cluster.IsConflict(code) {
			if old.Quit(); cluster.Code(cause) == mysql.ER_QUERY_INTERRUPTED { // KILL QUERY has hit a statement of the proxy
				s.isCancelled.Store(true)
			}
			return cluster.Moved
		}
	}
	old.Cut()
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	return old.AwaitFate(ctx)
}

func isFinalForRecovery(err error) bool {
	if _, ok := errors.AsType[*endError](err); ok {
		return true
	}
	return cluster.Code(err) != 0 && !cluster.IsTransient(err) && !cluster.IsCrowded(err)
}

// takeOver makes a new connection the only one that can commit for the session.
func (s *Session) takeOver(r *request, old *cluster.Server, f facts) error {
	if f.identity != s.facts.identity {
		return &endError{reason: refusedByServer, cause: fmt.Errorf("the account and role are now %s", f.identity)}
	}
	calls, calledBy := s.state.calls, s.idleSince
	if r.isCommitting && r.wrapping == withMark { // it may not run again
		calls, calledBy = r.next.calls, r.began
	}
	if err := s.checkCalls(calls, calledBy); err != nil {
		return err
	}
	if old.Node == s.server.Node && (r.wasSent || s.state.inTransaction() || s.mark.isUsed) {
		if err := s.killOld(old); err != nil {
			return err
		}
	}
	if err := s.fence(r); err != nil {
		return err
	}
	if err := s.checkTables(r, old); err != nil {
		return err
	}
	if s.isWriter && !s.mark.isOpen { // restore may begin a transaction, in which this connection can open no mark
		if err := s.renewMark(time.Now(), false); err != nil {
			return err
		}
	}
	s.facts = f
	return nil
}

// checkCalls ends the session if the routines that it has called before a time may have left something in it.
func (s *Session) checkCalls(calls []call, calledBy time.Time) error {
	if len(calls) == 0 {
		return nil
	}
	if err := s.server.ReadRoutines(calledBy); err != nil {
		return err
	}
	if why, name := pinOfCalls(calls, s.proxy.Routines()); why != "" {
		return &endError{reason: why, cause: fmt.Errorf("it has used %s", name)}
	}
	return nil
}

// killOld ends the old session if the server has not noticed its end, because it would keep its locks. The port of the
// client shows that the ID does not name a stranger after a restart.
func (s *Session) killOld(old *cluster.Server) error {
	_, port, _ := net.SplitHostPort(old.LocalAddr().String())
	result, err := s.server.Exec(fmt.Sprintf("SELECT id FROM information_schema.processlist WHERE id=%d AND id<>CONNECTION_ID() AND host LIKE '%%:%s' LIMIT 1", old.Greeting.ID, port))
	if err != nil || len(result.Row()) == 0 {
		return err
	}
	if _, err = s.server.Exec(fmt.Sprint("KILL ", old.Greeting.ID)); cluster.Code(err) != 0 {
		return nil // it has ended, or it commits: the fence waits for that
	}
	return err
}

// fence begins a new turn, and records what has become of the transaction. It can run again after any error.
func (s *Session) fence(r *request) error {
	if !s.mark.isUsed {
		return nil
	}
	done, hasRow, err := s.raiseTurn()
	if err != nil {
		return err
	}
	f := fenced{hasRow: hasRow, done: done, acknowledged: s.mark.acknowledged, pending: s.transaction.mark, isCommitting: r.isCommitting}
	if !hasRow && time.Now().After(s.mark.renewAt) {
		f.acknowledged = 0
	}
	isCommitted, why := f.resolve()
	if why != "" {
		return &endError{reason: why}
	}
	if r.isCommitting {
		s.proxy.Metrics.Commits.Add(map[bool]string{true: "committed", false: "repeated"}[isCommitted], 1)
	}
	if !f.hasRow {
		s.mark = mark{}
		s.proxy.marks.drop(s.login.User)
	}
	if s.transaction.mark, r.isCommitting = 0, false; isCommitted {
		// The client's own COMMIT runs again, and finds no transaction.
		s.mark.acknowledged, r.isCommitted, r.mustSucceed = f.done, r.wrapping == withMark, true
		s.endTransaction()
	}
	return nil
}

// checkTables ends the session if a statement that runs again may have written a table without transactions.
// wsrep_mode does not prevent that in a trigger or a function. But such a write stays on its node.
func (s *Session) checkTables(r *request, old *cluster.Server) error {
	isFirstRunHere := old.Node != s.server.Node && r.losses == 0 && !s.transaction.wasReplayed
	wasRunning := r.wasSent && (r.Kind == statement.Write || r.Kind == statement.Read && !s.state.isAutocommit())
	switch {
	case isFirstRunHere && s.facts.replicatesOnlyInnoDB, r.isCommitted, r.Kind == statement.Rollback:
		return nil
	case s.state.hasUnsafeWrite || s.transaction.hasUnsafeWrite:
		return &endError{reason: notTransactional}
	case !wasRunning && !s.state.inTransaction():
		return nil
	}
	return s.checkEngines()
}

// checkEngines ends the session if its account sees a table without transactions.
func (s *Session) checkEngines() error {
	result, err := s.server.Exec("SELECT CONCAT(table_schema,'.',table_name) FROM information_schema.tables WHERE engine<>'InnoDB' AND " +
		"table_schema NOT IN ('information_schema','performance_schema') LIMIT 1")
	if err == nil && len(result.Row()) > 0 {
		return &endError{reason: notTransactional, cause: fmt.Errorf("found %s", strings.Join(result.Row(), ""))}
	}
	return err
}
