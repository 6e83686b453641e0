package session

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
)

// reason is why the proxy ends a session. It is the label of a metric.
type reason string

const (
	unknownStatement reason = "unknown_statement"
	unknownVariable  reason = "system_variable"
	userVariable     reason = "user_variable"
	changedState     reason = "changed_state"
	namedLock        reason = "named_lock"
	lockedTables     reason = "locked_tables"
	temporaryTable   reason = "temporary_table"
	sqlPrepare       reason = "sql_prepare"
	snapshot         reason = "snapshot"
	endedByServer    reason = "ended_by_server"
	notRepeatable    reason = "not_repeatable"
	unmarkedCommit   reason = "unmarked_commit"
	hiddenWrite      reason = "hidden_write"
	notTransactional reason = "not_transactional"
	resultDiffers    reason = "result_differs"
	lostState        reason = "lost_state"
	turnedBack       reason = "turned_back"
	tooManyLosses    reason = "too_many_losses"
	refusedByServer  reason = "refused"
	clusterAway      reason = "cluster_away"
	tooLarge         reason = "too_large"
)

func explanations() map[reason]string {
	return map[reason]string{
		unknownStatement: "it ran a statement whose effect on the session is not known, such as HANDLER, SET ROLE or BEGIN NOT ATOMIC",
		unknownVariable:  "it set a system variable or a character set that cannot be restored",
		userVariable:     "it has a user variable that was not set to a constant",
		changedState:     "the server reported a change of state without its value, for example from a trigger",
		namedLock:        "it held a lock of GET_LOCK, or ran a routine or a trigger that takes one",
		temporaryTable:   "it had a temporary table",
		sqlPrepare:       "it had a statement of SQL's PREPARE",
		snapshot:         "its transaction began WITH CONSISTENT SNAPSHOT, and no other connection can read that snapshot",
		endedByServer:    "the server or an administrator ended it, with a timeout or KILL",
		lockedTables:     "it held LOCK TABLES",
		notRepeatable:    "a statement was running that can commit by itself, such as DDL, CALL or several statements in one query",
		unmarkedCommit:   "a commit without a mark was running",
		hiddenWrite:      "a read was running that writes through a function or a view",
		notTransactional: "its statements may have written a table that is not InnoDB; run holdfast-cluster convert, and give the account no privilege on the databases mysql and sys",
		resultDiffers:    "the repeated query did not begin with the rows that the client has received",
		lostState:        "the client read warnings, FOUND_ROWS(), a sequence's last value or a cursor of the old connection",
		turnedBack:       "the cluster lacks a commit of the session, as after a restore or a forced bootstrap",
		tooManyLosses:    "one command lost its connection too often; it may be what crashes the servers",
		refusedByServer:  "the server refused to restore it",
		clusterAway:      "no node accepted it in the time of --give-up-after",
		tooLarge:         "the client sent more than max_allowed_packet allows",
	}
}

// endError ends a session.
type endError struct {
	reason reason
	cause  error // may be nil
}

func (e *endError) Error() string {
	if e.cause == nil {
		return explanations()[e.reason]
	}
	if code := cluster.Code(e.cause); code != 0 && e.reason != refusedByServer && e.reason != clusterAway {
		return fmt.Sprintf("%s: error %d", explanations()[e.reason], code) // its text can quote the statement
	}
	return fmt.Sprintf("%s: %v", explanations()[e.reason], e.cause)
}

const (
	// maxCrashes limits how often a command can be running when its server fails, since it may be what crashes the servers.
	maxCrashes = 2
	// maxLosses limits all new connections of a command.
	maxLosses = 4
)

// obstacle returns why a session cannot go on after its connection was lost during a request, or "".
func obstacle(st *state, r *request) reason {
	acquires := slices.IndexFunc(r.Effects, isAcquisition)
	switch {
	case st.obstacle() != "":
		return st.obstacle()
	case !r.wasSent:
		return ""
	case r.Kind == statement.Once:
		return notRepeatable
	case r.isUnmarked:
		return unmarkedCommit
	case acquires >= 0:
		return reasonFor(r.Effects[acquires].Class)
	}
	return ""
}

func isAcquisition(e statement.Effect) bool { return !e.Releases }

// idleLimit returns how long the server would wait for the next command.
func idleLimit(st *state) time.Duration {
	names := []string{"wait_timeout"}
	switch {
	case st.hasWritten:
		names = []string{"idle_write_transaction_timeout", "idle_transaction_timeout", "wait_timeout"}
	case st.inTransaction():
		names = []string{"idle_readonly_transaction_timeout", "idle_transaction_timeout", "wait_timeout"}
	}
	for _, name := range names {
		if seconds := st.number(name); seconds > 0 {
			return time.Duration(seconds) * time.Second
		}
	}
	return math.MaxInt64
}

// mayRetry reports whether a write with autocommit runs again after an error, as Galera would do without the wrapping.
func mayRetry(st *state, r *request, code uint16) bool {
	return code == mysql.ER_LOCK_DEADLOCK && r.Kind == statement.Write && r.isAlone && st.obstacle() == "" &&
		len(r.Effects) == 0 && r.retries < st.number("wsrep_retry_autocommit")
}

// fenced is what a fence has read, beside what the session expects.
type fenced struct {
	hasRow       bool
	done         uint64 // the number in the row
	acknowledged uint64 // of the session's last commit; 0 if there is none, or if its row may have expired
	pending      uint64 // of the open transaction; 0 without a mark
	isCommitting bool   // a statement was sent that commits the open transaction
}

// resolve reports whether the open transaction has committed. Otherwise it never will.
func (f fenced) resolve() (isCommitted bool, obstacle reason) {
	switch {
	case !f.hasRow && (f.acknowledged > 0 || f.isCommitting), f.done < f.acknowledged:
		return false, turnedBack
	case f.pending == 0 || f.done < f.pending:
		return false, ""
	case f.isCommitting && f.done == f.pending:
		return true, ""
	}
	return false, notRepeatable
}

// classify also knows the variables. One that is not listed may change how statements commit.
func classify(sql []byte, mode statement.Mode) statement.Statement {
	s := statement.Classify(sql, mode)
	addVariables(&s)
	if s.First != nil {
		addVariables(s.First)
	}
	return s
}

func addVariables(s *statement.Statement) {
	for _, name := range s.Variables {
		if isUnknownVariable(name) {
			isDefault := slices.Contains(s.Defaults, name) && len(s.Variables) == len(s.Defaults)
			variable := statement.Holding{Class: statement.SystemVariable, Name: name}
			s.Effects = append(s.Effects, statement.Effect{Holding: variable, Releases: isDefault})
		}
	}
	if slices.ContainsFunc(s.Overrides, isTracking) {
		s.Traits |= statement.Unknown
	}
	if s.Variables = append(s.Variables, s.Overrides...); s.Has(statement.Unknown) || slices.ContainsFunc(s.Variables, isUnknownVariable) {
		s.Kind = statement.Once
	}
}

func isUnknownVariable(name string) bool {
	return !isTracking(name) && !isRestorable(canonicalName(name))
}

// explainsChange reports whether the text of a request accounts for a change of state that the server reports.
func explainsChange(r *request, database string) bool {
	// The server goes to the database of a prepared statement and back, and reports that as a change.
	isElsewhere := r.prepared != nil && r.prepared.settings.database != database && r.Kind != statement.Once
	return isElsewhere || r.Has(statement.SetsVariables) && !r.Has(statement.Mixes|statement.Nests)
}

// mayCommit reports whether a statement can commit an open transaction, and can run again afterwards.
func mayCommit(s *statement.Statement) bool {
	return s.Kind == statement.Commit || s.Kind == statement.Begin || s.Kind == statement.Setting && s.Has(statement.SetsAutocommit)
}

// commitsWithoutMark reports whether a request may have tried a commit that no fence can resolve. st is the state before it.
func commitsWithoutMark(st *state, r *request) bool {
	mayHideWrite := r.Kind == statement.Read && st.isAlone() && r.wrapping == unwrapped
	return st.obstacle() != "" || r.Kind == statement.Once || r.isUnmarked || mayHideWrite
}

// wrapping is a transaction of the proxy around a statement with autocommit.
type wrapping byte

const (
	unwrapped wrapping = iota
	withMark           // around each write
	readOnly           // around a read that runs again: its first run may have committed a hidden write
)

// protection returns what must precede a request: a transaction, a mark, or both.
func protection(st *state, isMarked bool, r *request) (w wrapping, needsMark bool) {
	switch isAlone := st.isAlone(); {
	case isAlone && r.Kind == statement.Write:
		return withMark, true
	case isAlone && r.Kind == statement.Read && r.wasSent:
		return readOnly, false
	case isAlone || isMarked:
		return unwrapped, false
	}
	// A write clears the warnings, as the mark does. So a mark before it, unlike one before the commit, is invisible.
	return unwrapped, r.Kind == statement.Write || mayCommit(&r.Statement) && st.hasWritten
}
