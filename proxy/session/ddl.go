package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/ddl"
	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// prepareDDL waits for the jobs of a statement, and guards what is then sent. It sets r.instead, or refuses the statement.
func (s *Session) prepareDDL(r *request) error {
	packet := r.packet
	switch r.instead = nil; {
	case !r.isStatement || r.Kind != statement.Once:
		return nil
	case r.prepared != nil:
		packet = r.prepared.packet
	}
	text := string(packet[1:])
	if r.change == nil {
		if err := s.planChange(r, text); err != nil {
			return err
		}
	}
	if r.change == nil {
		return s.guardDDL(r, text, false)
	}
	replacement, err := s.awaitChange(r)
	switch {
	case err != nil || r.instead != nil:
		return err
	case replacement == "":
		return s.guardDDL(r, text, false)
	}
	r.instead = wire.Query(replacement)
	return s.guardDDL(r, replacement, true)
}

// queryForDDL is a [ddl.Session].
func (s *Session) queryForDDL(query string) ([][]string, error) {
	result, err := s.execOwn(query)
	_, isConflict := errors.AsType[*answerError](err)
	switch e, isAnswer := errors.AsType[*mysql.MyError](err); {
	case isConflict, !isAnswer, cluster.IsLeaving(e.Code):
		return result.Rows, err
	case e.Code == mysql.ER_QUERY_INTERRUPTED:
		if err := s.hideQueries(); err != nil {
			return nil, err
		}
		return nil, &answerError{e}
	}
	return nil, nil // the statement gets such an error by itself
}

// guardDDL keeps DDL from having other results on the other nodes. isOwn is whether the proxy has written the text.
func (s *Session) guardDDL(r *request, text string, isOwn bool) error {
	if !ddl.NeedsGuard(text, s.state.hasLockedTables, func(variable string) bool { return s.state.variables[variable] != "" }) {
		return nil
	}
	guarded, err := ddl.Guard(text, s.state.hasLockedTables, s.queryForDDL)
	refusal, isRefused := errors.AsType[*ddl.Refusal](err)
	if err == nil || isRefused { // the queries of the guard use SET STATEMENT
		if _, err := s.execOwn(collectReports); err != nil {
			return err
		}
	}
	if isRefused {
		if !s.state.inTransaction() && !s.state.isAutocommit() { // a query of the guard may have begun a transaction
			if _, err := s.execOwn(rollback); err != nil {
				return err
			}
		}
		code := uint16(refusal.Number) //nolint:gosec // a constant
		return &answerError{&mysql.MyError{Code: code, State: refusal.State, Message: fmt.Sprint("holdfast-proxy: ", refusal)}}
	}
	// An execution has the same answer as a query unless it has rows, as that of OPTIMIZE has.
	p := r.prepared
	isLikeQuery := isOwn || p == nil || p.parameters == 0 && p.settings.database == s.state.database &&
		!strings.Contains(strings.ToUpper(text), "OPTIMIZE")
	if err == nil && guarded != text && isLikeQuery {
		r.sendInstead(guarded)
	}
	return err
}

// sendInstead replaces the statement of a request by a query that begins with SET STATEMENT.
func (r *request) sendInstead(query string) {
	r.instead = wire.Query(query)
	// The server reports the prefix as a change of state. Only this variable gets another value than the session's.
	r.Traits |= statement.SetsVariables
	r.Variables = append(slices.Clip(r.Variables), "max_statement_time")
}
