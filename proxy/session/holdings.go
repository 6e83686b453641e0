package session

import (
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/statement"
)

// maxHoldings limits the holdings and the calls of a session. With more, the proxy stops to follow them by name.
const maxHoldings = 256

// holdings is the part of a session's state that no other connection can have. Its slices never change.
type holdings struct {
	held            []statement.Holding
	calls           []call
	hasLockedTables bool
	pin             reason // for a state that the proxy cannot follow. It lasts until the session is reset.
}

// call is a name that the session has used as that of a routine, or of a table that it changes. An empty one stands for any.
type call struct {
	name        string
	hidesReport bool // in a statement that is itself a change of state, so the server's report does not show the routine's
	isUnlocked  bool // all named locks were released after it
}

func reasonFor(class statement.Class) reason {
	return [...]reason{
		statement.UserVariable: userVariable, statement.SystemVariable: unknownVariable, statement.NamedLock: namedLock,
		statement.TemporaryTable: temporaryTable, statement.Prepared: sqlPrepare, statement.ReadLock: lockedTables,
		statement.Snapshot: snapshot,
	}[class]
}

// obstacle returns why the state cannot be restored, or "". The calls are judged by pinOfCalls.
func (h *holdings) obstacle() reason {
	switch {
	case h.pin != "":
		return h.pin
	case h.hasLockedTables:
		return lockedTables
	case len(h.held) > 0:
		return reasonFor(h.held[0].Class)
	}
	return ""
}

// pinOfCalls returns why the routines that a session has called keep it from being restored, and the name of one; or "".
func pinOfCalls(calls []call, routines *commitmark.Routines) (why reason, name string) {
	for _, c := range calls {
		switch effects := routines.Find(c.name); {
		case effects&commitmark.TakesLock != 0 && !c.isUnlocked:
			return namedLock, c.name
		case effects&commitmark.SetsVariable != 0:
			return userVariable, c.name
		case effects&commitmark.ChangesState != 0 && c.hidesReport:
			return changedState, c.name
		}
	}
	return "", ""
}

func (h *holdings) pinFor(why reason) {
	if h.pin == "" {
		h.pin = why
	}
}

func (h *holdings) hold(holding statement.Holding) {
	switch {
	case slices.Contains(h.held, holding):
	case len(h.held) < maxHoldings:
		h.held = append(slices.Clip(h.held), holding)
	default:
		h.pinFor(reasonFor(holding.Class))
	}
}

// release ends a holding. Without a name, it ends all named locks, but of other classes only the one without a name.
func (h *holdings) release(holding statement.Holding) {
	matches := func(other statement.Holding) bool {
		return other == holding || holding == statement.Holding{Class: statement.NamedLock} && other.Class == statement.NamedLock
	}
	if slices.ContainsFunc(h.held, matches) {
		h.held = slices.DeleteFunc(slices.Clone(h.held), matches)
	}
}

func (h *holdings) holds(class statement.Class) bool {
	return slices.ContainsFunc(h.held, func(other statement.Holding) bool { return other.Class == class })
}

func (h *holdings) noteCalls(names []string, hidesReport bool) {
	for _, name := range names {
		c := call{name: name, hidesReport: hidesReport}
		if len(h.calls) >= maxHoldings && !slices.Contains(h.calls, c) {
			c.name = ""
		}
		if !slices.Contains(h.calls, c) {
			h.calls = append(slices.Clip(h.calls), c)
		}
	}
}

func (h *holdings) unlockCalls() {
	var calls []call
	for _, c := range h.calls {
		if c.isUnlocked = true; !slices.Contains(calls, c) {
			calls = append(calls, c)
		}
	}
	h.calls = calls
}

// hasNotRun reports whether the server has refused a statement before it began.
func hasNotRun(r *request, a *answer) bool {
	refusals := []uint16{
		mysql.ER_PARSE_ERROR, mysql.ER_SYNTAX_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR, mysql.ER_NOT_SUPPORTED_YET,
		mysql.ER_UNKNOWN_SYSTEM_VARIABLE,
	}
	// A routine can give such an error too.
	return a.err != nil && a.results == 0 && !r.Has(statement.Nests) && slices.Contains(refusals, a.err.Code) &&
		(len(r.Calls) == 0 || a.err.Code == mysql.ER_PARSE_ERROR)
}

// noteEffects records what the text of a statement announces, as far as its answer shows that it has run.
func (st *state) noteEffects(r *request, a *answer) {
	if hasNotRun(r, a) {
		return
	}
	if r.Has(statement.Unknown) {
		st.pinFor(unknownStatement)
	}
	if r.Has(statement.Renames) && st.holds(statement.TemporaryTable) {
		st.pinFor(temporaryTable)
	}
	if r.Kind == statement.Begin && a.err == nil {
		st.release(statement.Holding{Class: statement.Snapshot})
	}
	for _, e := range r.Effects {
		h := st.resolve(e.Holding, r)
		switch mayBePartial := a.results > 0 || h.Class == statement.UserVariable || h.Class == statement.NamedLock; {
		case e.Releases && a.err == nil:
			if st.release(h); h.Class == statement.NamedLock { // also those of routines
				st.unlockCalls()
			}
		case !e.Releases && (a.err == nil || mayBePartial):
			st.hold(h)
		}
	}
	st.noteCalls(r.Calls, explainsChange(r, st.database) || a.err != nil) // an error has no report
}

// resolve completes the name of a holding.
func (st *state) resolve(h statement.Holding, r *request) statement.Holding {
	switch {
	case h.Class == statement.NamedLock && h.Name == statement.Parameter:
		h.Name = r.firstParameter()
	case h.Class != statement.TemporaryTable || h.Database != "":
	case r.prepared != nil:
		h.Database = r.prepared.settings.database
	default:
		h.Database = st.database
	}
	return h
}
