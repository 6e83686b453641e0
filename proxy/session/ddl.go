package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/ddl"
	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// guardDDL keeps DDL from having other results on the other nodes: it sets r.instead, or refuses the statement.
func (s *Session) guardDDL(r *request) error {
	packet, p := r.packet, r.prepared
	switch r.instead = nil; {
	case !r.isStatement || r.Kind != statement.Once:
		return nil
	case p != nil:
		packet = p.packet
	}
	text := string(packet[1:])
	if !ddl.NeedsGuard(text, s.state.hasLockedTables, func(variable string) bool { return s.state.variables[variable] != "" }) {
		return nil
	}
	guarded, err := ddl.Guard(text, s.state.hasLockedTables, func(query string) ([][]string, error) {
		result, err := s.execOwn(query)
		_, isConflict := errors.AsType[*answerError](err)
		switch e, isAnswer := errors.AsType[*mysql.MyError](err); {
		case isConflict, !isAnswer, cluster.IsLeaving(e.Code):
			return result.Rows, err
		case e.Code == mysql.ER_QUERY_INTERRUPTED:
			return nil, &answerError{e}
		}
		return nil, nil // the statement gets such an error by itself
	})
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
	isLikeQuery := p == nil || p.parameters == 0 && p.settings.database == s.state.database &&
		!strings.Contains(strings.ToUpper(text), "OPTIMIZE")
	if err == nil && guarded != text && isLikeQuery {
		r.instead = wire.Query(guarded)
		// The server reports the prefix as a change of state. Only this variable gets another value than the session's.
		r.Traits |= statement.SetsVariables
		r.Variables = append(slices.Clip(r.Variables), "max_statement_time")
	}
	return err
}
