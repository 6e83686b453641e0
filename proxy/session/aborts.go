package session

import (
	"encoding/binary"
	"errors"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// A single server lets DDL wait for the transactions that use its table. Galera aborts them, so the proxy replays them. The
// session keeps its connection, and wherever a failover would end it, the client just gets the error.

// maxAborts limits the replays of one command. A migration has many statements, and each can abort the transaction again.
const maxAborts = 100

// errRunAgain means that the request has left nothing, and that the connection is ready for the next attempt.
var errRunAgain = errors.New("DDL has aborted the transaction")

// isAbortByDDL reports whether DDL may have caused the error 1213 between two readings of the server's counters. The error does
// not say so. A statement that builds an index on one node takes locks in the ordinary way, and no counter has its deadlocks.
func isAbortByDDL(before, after cluster.Conflicts, wasInTransaction bool) bool {
	if after.Aborts != before.Aborts {
		return after.Definitions != before.EndedDefinitions
	}
	return wasInTransaction && after.RowDeadlocks == before.RowDeadlocks
}

// canRunAgain reports whether the same connection can repeat the transaction of a request that was rolled back.
func canRunAgain(st *state, t *transaction, r *request) bool {
	if len(t.entries) > 0 { // the connection must not have a setting that the first statement lacked
		first := t.entries[0].before.settings
		if len(first.variables) != len(st.variables) || len(first.constants) != len(st.constants) ||
			first.database == "" && st.database != "" {
			return false
		}
	}
	return r.aborts < maxAborts && r.Kind != statement.Once && len(r.Effects) == 0 && !r.mustSucceed &&
		st.obstacle() == "" && !st.hasUnsafeWrite && t.obstacle == "" && !t.isAborted
}

// repeatAfterAborts runs statements of the proxy until no DDL aborts them. A query of information_schema locks the tables that it
// lists, so it is aborted like a transaction. The connection must have no transaction that the client still needs.
func (s *Session) repeatAfterAborts(run func() error) error {
	err := run()
	for aborts := 0; cluster.Code(err) == mysql.ER_LOCK_DEADLOCK && aborts < maxAborts; aborts++ {
		if _, err := s.readStatus(mysql.ER_LOCK_DEADLOCK); err != nil { // it waits for the end of the DDL
			return errors.New(err.Error()) // a loss, whatever its type
		}
		err = run()
	}
	return err
}

// rollBack ends the transaction on the server. The server reports an abort to ROLLBACK too, and then does not run it.
func (s *Session) rollBack(then ...[]byte) error {
	return s.repeatAfterAborts(func() error {
		_, err := s.server.Run(append([][]byte{wire.Query(rollback)}, then...)...)
		return err
	})
}

// wasAbortedByDDL follows an error, and status is the one after it.
func (s *Session) wasAbortedByDDL(code, status uint16) (bool, error) {
	if code != mysql.ER_LOCK_DEADLOCK || status&mysql.SERVER_STATUS_IN_TRANS != 0 { // a routine can signal the error
		return false, nil
	}
	before := s.conflicts
	after, err := s.server.ReadConflicts()
	if err == nil {
		_, err = s.server.Exec(collectReports)
	}
	if err != nil {
		return false, errors.New(err.Error()) // a loss, whatever its type
	}
	after.EndedDefinitions = before.EndedDefinitions // the next DDL of a migration may have begun, and not yet have aborted anything
	s.conflicts = after
	return isAbortByDDL(before, after, s.state.inTransaction()), nil
}

// runAgainAfterDDL returns errRunAgain if DDL has rolled the transaction of a request back, and the proxy can hide that.
func (s *Session) runAgainAfterDDL(r *request, code, status uint16) error {
	if !canRunAgain(&s.state, &s.transaction, r) || s.out.isSentInRow {
		return nil
	}
	if isByDDL, err := s.wasAbortedByDDL(code, status); !isByDDL {
		return err
	}
	err := s.repeatAfterAborts(func() error { return s.checkRollback(r) })
	if _, isObstacle := errors.AsType[*endError](err); isObstacle {
		_, err = s.server.Exec(collectReports)
		return err
	}
	if err == nil {
		err = s.rollBack(wire.Query(collectReports))
	}
	if err != nil {
		return errors.New(err.Error()) // a loss, whatever its type
	}
	if s.transaction.mark = 0; !s.state.inTransaction() {
		s.forgetTransaction()
	}
	r.aborts++
	r.isCommitting, r.isUnmarked = false, false
	r.wasSent = r.wasSent && r.losses > 0 // only a run that was lost may have committed
	s.isRestored, s.serverSettings = false, s.state.settings
	return errRunAgain
}

// checkRollback returns an endError if the transaction may have left something that no rollback undoes.
func (s *Session) checkRollback(r *request) error {
	all := s.state.holdings
	all.noteCalls(r.Calls, true)
	if err := s.checkCalls(all.calls, r.began); err != nil {
		return err
	}
	if r.isAlone { // Galera repeats such a statement too
		return nil
	}
	return s.checkEngines()
}

// dropLongData makes the server forget the long data of an execution that it has refused before it began.
func (s *Session) dropLongData(p *prepared) error {
	if !p.mayHaveData {
		return nil
	}
	_, err := s.runOwn(binary.LittleEndian.AppendUint32([]byte{mysql.COM_STMT_RESET}, p.serverID))
	p.mayHaveData = err != nil
	return err
}
