package session

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// characteristics returns the commands that prepare the next transaction.
func (st *state) characteristics() [][]byte {
	var commands [][]byte
	for sql := range strings.SplitSeq(st.nextTransaction, ";") {
		if strings.TrimSpace(sql) != "" {
			commands = append(commands, wire.Query(sql))
		}
	}
	return commands
}

// restore gives the connection the open transaction and the state of the session. It returns errRunAgain if DDL has aborted that.
func (s *Session) restore(r *request) error {
	err := s.tryRestore(r)
	if cluster.Code(err) == mysql.ER_LOCK_DEADLOCK && r.aborts < maxAborts {
		if verdict := s.examineReplayError(mysql.ER_LOCK_DEADLOCK); !errors.Is(verdict, errDiffers) { // otherwise it is a loss
			err = verdict
		}
	}
	if errors.Is(err, errRunAgain) {
		r.aborts++
		s.serverSettings = &settings{} // the error may have come in place of any of the commands
	}
	return err
}

func (s *Session) tryRestore(r *request) error {
	present := s.serverSettings
	var commands [][]byte
	switch endsReads := (r.Kind == statement.Commit || r.Kind == statement.Begin) && !s.state.hasWritten; {
	case !s.state.inTransaction():
	case r.Kind == statement.Rollback || endsReads:
		s.endTransaction()
	case s.transaction.obstacle != "":
		s.abortTransaction(s.transaction.obstacle)
	default:
		var err error
		present, err = s.replay(present)
		if errors.Is(err, errDiffers) || errors.Is(err, errRunAgain) && r.aborts >= maxAborts {
			s.abortTransaction(differs)
			err = s.rollBack() // alone, because SET autocommit would commit if it fails
		}
		if err != nil {
			return err
		}
		commands = append(commands, wire.Query("SET insert_id=0"))
	}
	commands = slices.Concat(commands, s.state.commandsFrom(present), s.state.characteristics())
	s.isRowCountStale = true
	_, err := s.server.Run(append(commands, wire.Query(fmt.Sprint("SET last_insert_id=", s.state.lastInsertID)))...)
	if cluster.Code(err) != 0 && !cluster.IsTransient(err) {
		return &endError{reason: refusedByServer, cause: err}
	}
	if s.isRestored = err == nil; s.isRestored && r.losses > 0 && s.isClientGone() {
		return errClientGone
	}
	return err
}

// replay runs the entries again, at the present time and without a mark. It returns the settings that the connection then has,
// errDiffers if the transaction must be rolled back, and errRunAgain if DDL has done that.
func (s *Session) replay(present *settings) (*settings, error) {
	entries := s.transaction.entries
	if len(entries) == 0 && s.state.isAutocommit() {
		return present, errDiffers
	}
	if err := s.repeatAfterAborts(func() error { return s.confirmKeys(entries) }); err != nil {
		return present, err
	}
	for i := range entries {
		err := s.replayEntry(&entries[i], present)
		present = entries[i].before.settings
		if e, ok := errors.AsType[*answerError](err); ok {
			return &settings{}, s.examineReplayError(e.Code)
		}
		if err != nil {
			return present, err
		}
	}
	for i, e := range entries {
		if e.Has(statement.Selects) && !e.hasWarnings {
			s.state.lost &^= statement.ReadsFoundRows
		}
		if e.hasWarnings && i == len(entries)-1 {
			s.state.lost &^= statement.ReadsWarnings
		}
	}
	s.transaction.wasReplayed = true
	s.proxy.Metrics.Replays.Add(string(same), 1)
	return present, nil
}

// examineReplayError returns the result of a replay in which a statement has got an error that it did not have before.
func (s *Session) examineReplayError(code uint16) error {
	status, err := s.readStatus(code)
	if e, isConflict := errors.AsType[*answerError](err); isConflict { // the abort has come after the error
		code = e.Code
		status, err = s.readStatus(code)
	}
	if err != nil {
		return errors.New(err.Error()) // a loss, whatever its type
	}
	isByDDL, err := s.wasAbortedByDDL(code, status)
	if err != nil {
		return err
	}
	if !isByDDL || !canRunAgain(&s.state, &s.transaction, &request{Kind: statement.Read}) {
		return errDiffers
	}
	err = s.repeatAfterAborts(s.checkEngines)
	if _, isObstacle := errors.AsType[*endError](err); isObstacle {
		return errDiffers
	}
	return cmp.Or(err, errRunAgain)
}

func (s *Session) replayEntry(e *entry, present *settings) error {
	if err := s.setUpEntry(e, present); err != nil {
		return err
	}
	r := &request{Statement: e.Statement, command: e.packet[0], packet: e.packet, prepared: e.prepared, longData: e.longData}
	if e.forcesID && e.ids.increment != 0 {
		// Galera resets these variables at the beginning of each statement.
		prefix := fmt.Appendf(nil, "SET STATEMENT auto_increment_increment=%d,auto_increment_offset=%d FOR ",
			e.ids.increment, e.ids.offset)
		if p := e.prepared; p == nil {
			r.packet = slices.Concat(e.packet[:1], prefix, e.packet[1:])
		} else {
			r.prepared = &prepared{packet: slices.Concat(p.packet[:1], prefix, p.packet[1:]), settings: p.settings, isClosed: true}
		}
	}
	if err := s.prepareAgain(r.prepared, e.before.settings); err != nil {
		return err
	}
	if e.Has(statement.ReadsRowCount) {
		if err := s.restoreRowCount(e.before.rowCount); err != nil {
			return err
		}
	}
	if err := s.send(r); err != nil {
		return err
	}
	a, err := s.readAnswer(r, &output{})
	if err != nil {
		return err
	}
	if r.prepared != nil && r.prepared.isClosed {
		s.closeOnServer(r.prepared)
	}
	switch {
	case a.err != nil && cluster.IsLeaving(a.err.Code):
		return a.err
	case a.digest != e.digest && a.err != nil:
		return &answerError{a.err}
	case a.digest != e.digest:
		return errDiffers
	case e.ids.isRead && a.err == nil:
		ids, err := s.readInsertIDs(r, &a)
		if err == nil && ids.last != e.ids.last {
			return errDiffers
		}
		return err
	}
	return nil
}

// setUpEntry gives the connection the state that an entry had, and makes sure that the entry cannot commit.
func (s *Session) setUpEntry(e *entry, present *settings) error {
	var forced uint64
	if e.forcesID {
		forced = e.ids.last
	}
	sql := fmt.Sprintf("SET last_insert_id=%d,insert_id=%d", e.before.lastInsertID, forced)
	result, err := s.runOwn(slices.Concat(e.before.commandsFrom(present), e.before.characteristics(), [][]byte{wire.Query(sql)})...)
	if _, ok := err.(*mysql.MyError); ok && !cluster.IsTransient(err) { //nolint:errorlint // a conflict is wrapped
		return &endError{reason: refusedByServer, cause: err}
	}
	isOpen := result.Status&mysql.SERVER_STATUS_IN_TRANS != 0
	isAlone := !isOpen && result.Status&mysql.SERVER_STATUS_AUTOCOMMIT != 0
	if err == nil && (e.Kind == statement.Begin && isOpen || e.Kind != statement.Begin && isAlone) {
		return errDiffers
	}
	return err
}
