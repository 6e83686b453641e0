package session

import (
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// tracking is what the client has asked the server to report. The server reports all to the proxy.
type tracking struct {
	variables                        string
	schema, stateChange, transaction bool
	characteristics                  bool
}

const (
	// freshTracking makes the server report the next variable by its own name. MariaDB 11.8 reports variables that share
	// a place in memory as the first of them that has changed since this assignment: last_insert_id as last_gtid.
	freshTracking = "session_track_system_variables='*'"
	trackAll      = freshTracking + ",session_track_schema=1,session_track_state_change=1,session_track_transaction_info=2"
	trackingQuery = "CAST(@@session_track_system_variables AS BINARY),@@session_track_schema,@@session_track_state_change," +
		"CAST(@@session_track_transaction_info AS BINARY)"
	trackingColumns = 4

	// collectReports follows a known change of state that no packet has reported: that of a failed CALL, or the end of
	// SET STATEMENT. The server would report it with a later statement of the client, which would pin the session.
	collectReports = "SET " + freshTracking
)

func isTracking(name string) bool { return strings.HasPrefix(name, "session_track_") }

// with returns the tracking after a statement that has set these variables, or all for nil. row is from trackingQuery.
func (t tracking) with(names, row []string) tracking {
	isSet := func(name string) bool { return names == nil || slices.Contains(names, "session_track_"+name) }
	if isSet("system_variables") {
		t.variables = row[0]
	}
	if isSet("schema") {
		t.schema = row[1] == "1"
	}
	if isSet("state_change") {
		t.stateChange = row[2] == "1"
	}
	if isSet("transaction_info") {
		t.transaction, t.characteristics = row[3] != "OFF", row[3] == "CHARACTERISTICS"
	}
	return t
}

// filter returns the changes that the client has asked for.
func (t tracking) filter(changes []wire.Change) []wire.Change {
	var kept []wire.Change
	for _, change := range changes {
		var isAsked bool
		switch change.Type {
		case mysql.SESSION_TRACK_SYSTEM_VARIABLES:
			for name := range strings.SplitSeq(t.variables, ",") {
				isAsked = isAsked || name == "*" || name == change.Name ||
					strings.HasPrefix(name, "t") && canonicalName(name) == canonicalName(change.Name)
			}
		case mysql.SESSION_TRACK_SCHEMA:
			isAsked = t.schema
		case mysql.SESSION_TRACK_STATE_CHANGE:
			isAsked = t.stateChange
		case mysql.SESSION_TRACK_TRANSACTION_STATE:
			isAsked = t.transaction
		case mysql.SESSION_TRACK_TRANSACTION_CHARACTERISTICS:
			isAsked = t.characteristics
		}
		if isAsked {
			kept = append(kept, change)
		}
	}
	return kept
}

// showTracking gives the server the client's list of tracked variables for a statement that names it.
func (s *Session) showTracking() error {
	_, err := s.execOwn("SET session_track_system_variables=" + literal("", s.state.tracking.variables))
	return err
}

// readVariables reads what a statement has set without a report: a collation, a variable that shares its place with
// another (see freshTracking), or any variable while tracking is off. Then the server reports all again.
func (s *Session) readVariables(r *request, a *answer, next *state) error {
	if len(r.Variables) == 0 && !r.Has(statement.ReadsTracking) {
		return nil
	}
	setsTracking := slices.ContainsFunc(r.Variables, isTracking)
	wasUntracked := setsTracking || r.Has(statement.ReadsTracking)
	var commands [][]byte
	if setsTracking {
		commands = append(commands, wire.Query("SET STATEMENT wsrep_sync_wait=0 FOR SELECT "+trackingQuery+" LIMIT 1"))
	}
	if slices.ContainsFunc(r.Variables, func(name string) bool { return isTracking(name) && name != "session_track_system_variables" }) {
		commands = append(commands, wire.Query("SET "+trackAll))
		// The server may have stopped to track writes, or other statements may have run without any tracking.
		if next.inTransaction() && slices.Contains(r.Variables, "session_track_transaction_info") || a.results > 0 {
			next.pinFor(unknownVariable)
		}
	}
	var missing []string
	for _, name := range r.Variables {
		name := canonicalName(name)
		isOneShot := strings.HasPrefix(name, "tx_") && !wasUntracked // if it is not reported
		switch {
		case !isRestorable(name) || name == "autocommit" || next.pin != "":
		case r.Kind != statement.Setting || !isReported(a.Changes, name) && !isOneShot:
			missing = append(missing, name)
			commands = append(commands, wire.Query("SET "+freshTracking+","+name+"=@@session."+name))
		}
	}
	if len(commands) == 0 && !wasUntracked {
		return nil
	}
	result, err := s.runOwn(append(commands, wire.Query("SET "+freshTracking))...)
	if err != nil {
		return err
	}
	if setsTracking {
		if len(result.Row()) != trackingColumns {
			return wire.ErrMalformed
		}
		next.tracking = next.tracking.with(r.Variables, result.Row())
	}
	if slices.ContainsFunc(missing, func(name string) bool { return !isReported(result.Changes, name) }) {
		next.pinFor(unknownVariable)
	}
	next.noteChanges(result.Changes, true)
	next.noteStatus(result.Status)
	return nil
}

func isReported(changes []wire.Change, name string) bool {
	return slices.ContainsFunc(changes, func(c wire.Change) bool { return !isImplied(c.Name) && canonicalName(c.Name) == name })
}
