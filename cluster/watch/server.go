package watch

import (
	"context"
	"errors"
	"strconv"
	"time"

	"holdfast/cluster/equal"
	"holdfast/cluster/state"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

const (
	// serverPatience is the time after which a slow server counts as silent.
	serverPatience = 2 * time.Second
	// refusalPause keeps a refused login from filling the log of the server.
	refusalPause = 10 * time.Second

	statusQuery = `SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_last_committed', 'wsrep_local_recv_queue',
 'Threads_connected') OR ` + equal.PulseStatus
	// SHOW VARIABLES would format all of them. In newer servers, read_only is no number.
	variableQuery = `SELECT 'port', @@GLOBAL.port UNION ALL SELECT 'max_connections', @@GLOBAL.max_connections
 UNION ALL SELECT 'read_only', IF(CONCAT(@@GLOBAL.read_only) IN ('0', 'OFF'), 'OFF', 'ON')`
	// Without autocommit, the session would keep its first snapshot, and so stop InnoDB's purge.
	sessionSettings = `SET SESSION wsrep_sync_wait=0, autocommit=1`
)

type serverAnswer struct {
	server state.Server
	err    error
}

// serverSource reads the server of this node. It keeps its session, so that the server has no login to check and to log
// each second.
type serverSource struct {
	last    serverAnswer
	pending chan serverAnswer // nil unless a query runs; only that query may use conn, seqno and hasJobs
	asked   time.Time
	conn    *mariadb.Conn
	seqno   string // at which hasJobs was read
	hasJobs bool
}

// read returns the state of the server. If that takes longer than wait, it returns the state before.
func (s *serverSource) read(ctx context.Context, socket string, wait time.Duration) (state.Server, error) {
	select {
	case s.last = <-s.pending: // of an earlier round
		s.pending = nil
	default:
	}
	if s.asked.IsZero() {
		s.last.err = errors.New("the server has not answered yet")
	}
	if s.pending == nil && (mariadb.Number(s.last.err) == 0 || time.Since(s.asked) > refusalPause) {
		s.pending, s.asked = make(chan serverAnswer, 1), time.Now()
		go func(answer chan<- serverAnswer) { answer <- s.connectAndQuery(ctx, socket) }(s.pending)
	}
	select {
	case s.last = <-s.pending:
		s.pending = nil
	case <-time.After(wait):
		if s.pending != nil && time.Since(s.asked) > serverPatience {
			s.last = serverAnswer{err: state.ErrSilent}
		}
	}
	return s.last.server, s.last.err
}

// connectAndQuery has no timeout: a new session for each attempt would pile up in a server that hangs.
func (s *serverSource) connectAndQuery(ctx context.Context, socket string) (a serverAnswer) {
	if s.conn != nil {
		if a.server, a.err = s.query(ctx); a.err == nil {
			return a
		}
	}
	login, err := mariadb.OwnerLogin(socket)
	if err == nil {
		s.conn, err = login.Connect(ctx)
	}
	if err == nil {
		a.server, err = s.query(ctx)
	}
	if a.err = err; errors.Is(err, mariadb.ErrNoServer) || errors.Is(err, mariadb.ErrLost) {
		a.err = state.ErrServerDown
	}
	return a
}

// query ends the session after an error, or if it would take the last connection from a client or an administrator.
func (s *serverSource) query(ctx context.Context) (state.Server, error) {
	hadMark := mariadb.HasReadOnlyMark()
	values, err := s.conn.Values(ctx, sessionSettings, statusQuery, variableQuery, equal.PulseVariables)
	if err == nil && (hadMark || mariadb.HasReadOnlyMark()) {
		values["read_only"] = "OFF"
	}
	var members [][]string
	if err == nil && values["wsrep_ready"] == "ON" {
		if members, err = s.conn.Query(ctx, state.MembersQuery); mariadb.Number(err) != 0 { // it is not ready any more
			err = nil
		}
	}
	if err == nil && values["wsrep_ready"] == "ON" {
		err = s.readJobs(ctx, values["wsrep_last_committed"])
	}
	used, _ := strconv.Atoi(values["Threads_connected"]) // it is missing only after an error
	limit, _ := strconv.Atoi(values["max_connections"])
	if err != nil || used >= limit {
		s.conn.Close()
		s.conn = nil
	}
	server := state.NewServer(values, members)
	server.Pulse, server.HasJobs = equal.NewPulse(values), s.hasJobs
	return server, err
}

// readJobs sets hasJobs. An idle cluster needs no query.
func (s *serverSource) readJobs(ctx context.Context, seqno string) error {
	if seqno == s.seqno && !s.hasJobs {
		return nil
	}
	rows, err := s.conn.Query(ctx, "SELECT 1 FROM "+schemachange.JobsTable+" LIMIT 1")
	if s.hasJobs = len(rows) > 0; err == nil || mariadb.Number(err) == mariadb.NoSuchTable { // migrate creates it
		s.seqno = seqno
	}
	if mariadb.Number(err) != 0 {
		return nil
	}
	return err
}
