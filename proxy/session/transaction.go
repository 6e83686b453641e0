package session

import (
	"bytes"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
)

const (
	// maxTransaction limits the bytes that a session keeps for a replay.
	maxTransaction = 16 << 20
	// itemOverhead is what a kept packet costs beside its bytes.
	itemOverhead = 512
)

// outcome is the end of a replay. It is the label of a metric.
type outcome string

const (
	same          outcome = "same"
	differs       outcome = "differs"
	oversized     outcome = "too_large"
	notReplayable outcome = "not_replayable"
)

// transaction is the open transaction of a session.
type transaction struct {
	entries  []entry
	size     int
	obstacle outcome // why it has no entries

	mark           uint64 // the number that it would commit; 0 if that is not certain
	hasChanges     bool   // a statement has run whose text can change rows
	hasUnsafeWrite bool   // only for a wrapping; see state
	wasReplayed    bool
	isAborted      bool // it is rolled back, and the client's next statement must fail
}

// entry is a statement of a transaction.
type entry struct {
	statement.Statement
	packet   []byte
	prepared *prepared
	longData [][]byte
	before   state

	digest      uint64
	hasWarnings bool
	ids         insertIDs
	forcesID    bool
}

func abortError() *mysql.MyError {
	return mysql.NewError(mysql.ER_LOCK_DEADLOCK,
		"The transaction was rolled back by a failover or by DDL, and holdfast-proxy could not replay it; try restarting transaction")
}

func (s *Session) dropEntries(why outcome) {
	t := &s.transaction
	if t.size > 0 {
		s.proxy.kept.Release(t.size)
	}
	t.entries, t.size, t.obstacle = nil, 0, why
}

func (s *Session) forgetTransaction() {
	s.dropEntries("")
	s.transaction = transaction{isAborted: s.transaction.isAborted}
}

func (s *Session) endTransaction() {
	s.forgetTransaction()
	s.state.endTransaction()
}

func (s *Session) abortTransaction(why outcome) {
	s.proxy.Metrics.Replays.Add(string(why), 1)
	s.proxy.Log.Warn("a transaction cannot be replayed; its client gets error 1213", "session", s.id, "user", s.login.User, "reason", why)
	s.endTransaction()
	s.transaction.isAborted = true
}

// record follows the transaction through a concluded request. s.state is still the state before it.
func (s *Session) record(r *request, a *answer, ids insertIDs, next *state) {
	t := &s.transaction
	if !next.inTransaction() || r.Kind == statement.Begin && a.err == nil {
		if r.isCommitting && a.err == nil {
			s.mark.acknowledged = t.mark
		}
		if s.forgetTransaction(); !next.inTransaction() {
			return
		}
	}
	next.hasWritten = next.hasWritten || t.mark != 0 || r.Kind == statement.Write || r.Has(statement.LocksRows)
	t.hasChanges = t.hasChanges || r.Kind == statement.Write || r.Kind == statement.Once
	code := uint16(0)
	if a.err != nil {
		code = a.err.Code
	}
	switch {
	case r.Kind == statement.Once, s.state.obstacle() != "", next.obstacle() != "", cluster.IsConflict(code):
		// The server may be in another transaction now.
		t.mark = 0
		s.dropEntries(notReplayable)
	case r.command == mysql.COM_STMT_FETCH, r.Kind == statement.Write && r.Has(statement.ReadsFoundRows|statement.ReadsSequence|statement.ReadsWarnings):
		s.dropEntries(notReplayable)
	case slices.ContainsFunc(r.Effects, isAcquisition): // a replay could get a lock that was refused, and no rollback frees it
		s.dropEntries(notReplayable)
	case r.Kind == statement.RollbackTo: // the savepoint may be older than the mark
		t.mark = 0
	}
	switch {
	case t.obstacle != "", r.Kind == statement.Setting: // each entry has its settings
	case r.Kind == statement.Commit, r.Kind == statement.Rollback, r.Kind == statement.Begin && a.err != nil: // it has failed
	case code == mysql.ER_LOCK_WAIT_TIMEOUT, code == mysql.ER_QUERY_INTERRUPTED, code == statementTimeout: // it has no effect and no result
	default:
		s.addEntry(r, a, ids)
	}
}

const statementTimeout = 1969

func (s *Session) addEntry(r *request, a *answer, ids insertIDs) {
	t := &s.transaction
	size := itemOverhead + len(r.packet) + sizeOf(r.longData)
	if r.prepared != nil { // it stays in memory if the client closes it
		size += len(r.prepared.packet)
	}
	if n := len(t.entries); n > 0 && t.entries[n-1].before.settings != s.state.settings {
		size += s.state.size()
	}
	if t.size+size > maxTransaction {
		s.dropEntries(oversized)
		return
	}
	if hasRoom := s.proxy.kept.Reserve(size); !hasRoom {
		s.dropEntries(oversized)
		return
	}
	t.size += size
	t.entries = append(t.entries, entry{
		Statement: r.Statement, packet: bytes.Clone(r.packet), prepared: r.prepared, longData: r.longData, before: s.state,
		digest: a.digest, hasWarnings: a.err != nil || a.Warnings > 0, ids: ids,
		forcesID: forcesID(r, a, ids, s.state.lastInsertID, s.login.Capabilities&mysql.CLIENT_FOUND_ROWS != 0),
	})
}
