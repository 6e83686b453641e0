package session

import (
	"errors"
	"strconv"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

const (
	commit   = "COMMIT AND NO CHAIN NO RELEASE"
	rollback = "ROLLBACK AND NO CHAIN NO RELEASE"
)

// protect begins the wrapping of a request, and sets the mark. Neither is sent together with the client's statement,
// which would then commit by itself if they fail.
func (s *Session) protect(r *request) error {
	const diagnostics = statement.ReadsRowCount | statement.ReadsFoundRows | statement.ReadsWarnings
	st := &s.state
	if st.obstacle() != "" {
		return nil
	}
	w, needsMark := protection(st, s.transaction.mark != 0, r)
	if w == readOnly {
		return s.beginReadOnly(r)
	}
	// The server reports locked rows as written. Only its counters show whether a transaction has anything to commit.
	mayOnlyLock := needsMark && r.Kind != statement.Write && !s.transaction.hasChanges
	if mayOnlyLock {
		hasChanged, err := s.countChanges()
		if err != nil || !hasChanged {
			return err
		}
	}
	s.isWriter = s.isWriter || needsMark
	isBusy := st.inTransaction() || st.nextTransaction != "" || r.Has(diagnostics)
	if needsMark || s.isWriter && r.isStatement && !isBusy {
		if err := s.renewMark(r.began, isBusy); err != nil {
			return err
		}
	}
	if !needsMark {
		return nil
	}
	isSet, err := s.setMark(w == withMark)
	switch {
	case isSet && mayOnlyLock:
		_, err = s.countChanges()
	case isSet:
		r.wrapping = w
	case err == nil && (w == withMark || r.Kind != statement.Write):
		r.isUnmarked = true
	}
	return err
}

// countChanges reports whether the session may have changed a row since the last call.
func (s *Session) countChanges() (bool, error) {
	result, err := s.execOwn("SHOW SESSION STATUS WHERE variable_name IN ('Handler_write','Handler_update','Handler_delete')")
	if err != nil {
		return false, err
	}
	before := s.changedRows
	s.changedRows = 0
	for _, row := range result.Rows {
		n, _ := strconv.ParseUint(row[len(row)-1], 10, 64)
		s.changedRows += n
	}
	hasChanged := s.changedRows != before || len(result.Rows) != 3
	s.transaction.hasChanges = s.transaction.hasChanges || hasChanged
	return hasChanged, nil
}

// beginReadOnly keeps a read that runs again from writing. A read-only transaction would also refuse to lock rows.
func (s *Session) beginReadOnly(r *request) error {
	sql := "START TRANSACTION READ ONLY"
	if r.Has(statement.LocksRows) {
		if _, err := s.countChanges(); err != nil {
			return err
		}
		sql = "START TRANSACTION"
	}
	r.wrapping = readOnly
	_, err := s.execOwn(sql)
	return err
}

// setMark writes the next number in the transaction. It reports false if the server does not let the session write it.
func (s *Session) setMark(begins bool) (bool, error) {
	if s.state.status&mysql.SERVER_STATUS_IN_TRANS_READONLY != 0 {
		return false, nil
	}
	if !s.mark.isOpen {
		s.proxy.noteUnmarked(errors.New("the session has no mark"))
		return false, nil
	}
	s.mark.isUsed = true
	set := s.mark.Set(begins)
	commands := [][]byte{wire.Query(set)}
	if s.mark.isNewer { // with snapshot isolation, writing such a row would abort the transaction
		const prefix = "/*M!101108 SET STATEMENT innodb_snapshot_isolation=OFF FOR */ "
		commands = [][]byte{wire.Query(prefix + set), wire.Query(collectReports)}
	}
	result, err := s.runOwn(commands...)
	switch {
	case err == nil && result.Status&mysql.SERVER_STATUS_IN_TRANS == 0:
		return false, &endError{reason: unmarkedCommit, cause: errors.New("the server has no open transaction")}
	case err == nil:
		s.transaction.mark, s.mark.isNewer = s.mark.Number, s.mark.isNewer && !begins && s.mark.acknowledged == 0
		return true, nil
	case !isRefusal(err):
		return false, err
	case cluster.Code(err) != mysql.ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION:
		s.proxy.noteUnmarked(err)
	}
	if _, err := s.execOwn(collectReports); err != nil || s.state.inTransaction() {
		return false, err
	}
	_, err = s.runOwn(append([][]byte{wire.Query(rollback)}, s.state.characteristics()...)...)
	return false, err
}

// confirmRollback fences after the error of a commit: the node may have left the cluster and come back, while the
// others have committed. Its error is a loss, after which the transaction is resolved as any other.
func (s *Session) confirmRollback() error {
	s.isRowCountStale = true
	done, hasRow, err := s.raiseTurn()
	if err == nil && (!hasRow || done >= s.transaction.mark) {
		return errors.New("the mark does not show that the transaction was rolled back")
	}
	return err
}

// confirmMembership replaces confirmRollback for a commit without a mark. If the members of the cluster are the same as
// before the request, the node has not left, and its error is real. Its error is a loss.
func (s *Session) confirmMembership(r *request) error {
	s.isRowCountStale = true
	membership, err := s.server.ReadMembership()
	if err != nil {
		return errors.New(err.Error()) // a loss, whatever its type
	}
	if membership != r.membership {
		return errors.New("the members of the cluster have changed, so the error may come from a node that has left it")
	}
	return nil
}

// raiseTurn runs a fence, and returns the number that it has read.
func (s *Session) raiseTurn() (done uint64, hasRow bool, err error) {
	result, err := s.server.Exec(s.mark.Fence())
	if err != nil {
		return 0, false, err
	}
	if len(result.Row()) != 1 {
		return 0, false, wire.ErrMalformed
	}
	if result.Row()[0] == "" {
		return 0, false, nil
	}
	done, err = strconv.ParseUint(result.Row()[0], 10, 64)
	return done, true, err
}

// unwrap ends the proxy's transaction around a statement, and makes the answer look as with autocommit.
func (s *Session) unwrap(r *request, a *answer, next *state) error {
	s.transaction.hasUnsafeWrite = next.hasUnsafeWrite
	next.endTransaction()
	if a.err != nil && s.mayRetry(r, a.err.Code) {
		return &answerError{a.err}
	}
	if a.err != nil {
		_, err := s.execOwn(rollback)
		return err
	}
	if r.wrapping == readOnly && r.Has(statement.LocksRows) {
		if hasChanged, err := s.countChanges(); err != nil {
			return err
		} else if hasChanged {
			return &endError{reason: hiddenWrite}
		}
	}
	if a.Status&mysql.SERVER_STATUS_IN_TRANS == 0 {
		return &endError{reason: notRepeatable, cause: errors.New("the statement has ended its transaction")}
	}
	a.Status &^= transactionFlags
	a.Changes = tracking{variables: "*", schema: true, stateChange: true}.filter(a.Changes)
	r.answer, r.next, r.isCommitting = *a, *next, r.wrapping == withMark
	result, err := s.execOwn(commit)
	if e, ok := errors.AsType[*mysql.MyError](err); ok && e.Code == mysql.ER_OPTION_PREVENTS_STATEMENT {
		a.err = e // read_only is checked before the commit begins
		next.noteDiagnostics(r, a)
		return nil
	} else if ok && r.isCommitting {
		return &answerError{e} // the client's, if a fence confirms it
	}
	a.Changes = append(a.Changes, tracking{variables: "last_gtid"}.filter(result.Changes)...)
	return err
}
