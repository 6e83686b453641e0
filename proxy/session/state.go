package session

import (
	"maps"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

const (
	transactionFlags = mysql.SERVER_STATUS_IN_TRANS | mysql.SERVER_STATUS_IN_TRANS_READONLY
	// sessionFlags are the flags of the status that outlast a statement.
	sessionFlags = transactionFlags | mysql.SERVER_STATUS_AUTOCOMMIT | mysql.SERVER_STATUS_NO_BACKSLASH_ESCAPED | ansiQuotesFlag
	// ansiQuotesFlag is MariaDB's own.
	ansiQuotesFlag = 1 << 15
)

// state is a session between two commands, as its client sees it. It is a value: a command that loses its connection
// leaves it as it was.
type state struct {
	*settings
	tracking        tracking
	status          uint16
	nextTransaction string // the statements that set its characteristics
	lastInsertID    uint64
	rowCount        int64
	hasWarnings     bool
	lost            statement.Trait // what the client must not read, because only an earlier connection had it

	hasWritten, hasUnsafeWrite bool // in the open transaction; unsafe is a table without transactions
	hasOnlySavepoints          bool // with autocommit=0, they begin a transaction that the status does not show
	holdings
}

func (st *state) inTransaction() bool {
	return st.status&mysql.SERVER_STATUS_IN_TRANS != 0 || st.hasOnlySavepoints
}

func (st *state) isAutocommit() bool { return st.status&mysql.SERVER_STATUS_AUTOCOMMIT != 0 }

// isAlone reports whether the next statement is a transaction of its own.
func (st *state) isAlone() bool { return st.isAutocommit() && !st.inTransaction() }

func (st *state) mode() statement.Mode {
	return statement.Mode{
		NoBackslashEscapes: st.status&mysql.SERVER_STATUS_NO_BACKSLASH_ESCAPED != 0,
		ANSIQuotes:         st.status&ansiQuotesFlag != 0,
		Oracle:             strings.Contains(st.variables["sql_mode"], "ORACLE"),
		Constants:          st.constants,
	}
}

func (st *state) noteStatus(status uint16) {
	if (status^st.status)&mysql.SERVER_STATUS_AUTOCOMMIT != 0 {
		st.setVariable("autocommit", map[bool]string{false: "0", true: "1"}[status&mysql.SERVER_STATUS_AUTOCOMMIT != 0])
	}
	st.status = status & sessionFlags
}

// noteSavepoints needs the status after the statement.
func (st *state) noteSavepoints(r *request, a *answer) {
	switch {
	case st.isAutocommit(), st.status&mysql.SERVER_STATUS_IN_TRANS != 0:
		st.hasOnlySavepoints = false
	case a.err != nil:
		st.hasOnlySavepoints = st.hasOnlySavepoints && !cluster.IsConflict(a.err.Code)
	case r.Kind == statement.Savepoint, r.Kind == statement.Commit, r.Kind == statement.Rollback:
		st.hasOnlySavepoints = r.Kind == statement.Savepoint
	}
}

// noteTransaction records the server's last reports on the transaction. It needs the present status.
func (st *state) noteTransaction(flags, characteristics string) {
	st.hasUnsafeWrite = st.inTransaction() && strings.Contains(flags, "w")
	st.hasWritten = st.hasUnsafeWrite || st.inTransaction() && strings.Contains(flags, "W")
	st.hasLockedTables = strings.Contains(flags, "L")
	if st.nextTransaction = characteristics; st.inTransaction() || strings.Contains(characteristics, "START") {
		st.nextTransaction = ""
	}
	if !st.inTransaction() {
		st.release(statement.Holding{Class: statement.Snapshot})
	}
}

// endTransaction records an end that no statement of the client has reported.
func (st *state) endTransaction() {
	st.status &^= transactionFlags
	st.nextTransaction, st.hasWritten, st.hasUnsafeWrite, st.hasOnlySavepoints = "", false, false, false
	st.release(statement.Holding{Class: statement.Snapshot})
}

// noteChanges records what the server reports. isExplained is whether the statement is known to change the state.
func (st *state) noteChanges(changes []wire.Change, isExplained bool) {
	for _, change := range changes {
		switch change.Type {
		case mysql.SESSION_TRACK_SYSTEM_VARIABLES:
			st.noteVariable(change.Name, change.Value)
		case mysql.SESSION_TRACK_SCHEMA:
			if change.Value != st.database {
				st.settings = st.clone()
				st.database = change.Value
			}
		case mysql.SESSION_TRACK_TRANSACTION_STATE, mysql.SESSION_TRACK_TRANSACTION_CHARACTERISTICS: // see noteTransaction
		default:
			if !isExplained {
				st.pinFor(changedState)
			}
		}
	}
}

func (st *state) noteVariable(name, value string) {
	switch {
	case name == "autocommit", isImplied(name): // the status has the first, and a collation the others
	case (name == "sql_log_bin" || name == "wsrep_on") && value == "ON":
		st.release(statement.Holding{Class: statement.SystemVariable, Name: name})
	case !isRestorable(canonicalName(name)): // a SET of it shows in the text, or as a change of state
	case name == "character_set_client" && !isLexable(value):
		st.pinFor(unknownVariable)
	default:
		st.setVariable(canonicalName(name), value)
	}
}

func (st *state) setVariable(name, value string) {
	if old, isKnown := st.variables[name]; isKnown && old == value {
		return
	}
	for variable, text := range st.constants {
		if strings.ContainsAny(text, `'"`) && slices.Contains(parsing(), name) { // the text would now be another value
			st.hold(statement.Holding{Class: statement.UserVariable, Name: variable})
		}
	}
	st.settings = st.clone()
	st.variables[name] = value
}

func (st *state) noteConstants(constants map[string]string) {
	if len(constants) == 0 || st.pin != "" {
		return
	}
	all := map[string]string{}
	maps.Copy(all, st.constants)
	maps.Copy(all, constants)
	if (&settings{constants: all}).size() > statement.MaxConstants {
		for name := range constants {
			st.hold(statement.Holding{Class: statement.UserVariable, Name: name})
		}
		return
	}
	st.settings = st.clone()
	st.constants = all
}

// noteDiagnostics records what the next statement can read about this one.
func (st *state) noteDiagnostics(r *request, a *answer) {
	if r.command == mysql.COM_STMT_PREPARE && a.err == nil {
		return
	}
	if st.rowCount = int64(a.Affected); a.err != nil || a.Header == mysql.EOF_HEADER {
		st.rowCount = -1
	}
	if a.tail != nil && a.err == nil {
		st.rowCount = 0
	}
	hasNew := a.err != nil || a.Warnings > 0
	if !r.Has(statement.ReadsWarnings) && (hasNew || r.Kind == statement.Write || r.Has(statement.Selects)) {
		st.hasWarnings = hasNew
		st.lost &^= statement.ReadsWarnings
	}
	if r.Has(statement.Selects) && a.err == nil {
		st.lost &^= statement.ReadsFoundRows
	}
}
