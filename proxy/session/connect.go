package session

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/wire"
)

// facts are what a new connection reads about itself.
type facts struct {
	identity             string // the account and its role
	maxPacket            int
	replicatesOnlyInnoDB bool
	hasInitConnect       bool // a change of user does not run it
	isReusable           bool // another client can get the connection, and meanwhile it takes no place of its account
}

// defaults are restored even if the client has not set them, since another node can have other values.
func defaults() []string {
	return []string{
		"sql_mode", "time_zone", "character_set_client", "character_set_results", "collation_connection", "wsrep_retry_autocommit",
		"wait_timeout", "idle_transaction_timeout", "idle_readonly_transaction_timeout", "idle_write_transaction_timeout",
	}
}

// setUpCommands read the facts, and start the tracking. DO fails on a node that is not primary.
//
//nolint:gochecknoglobals // constant, and each login sends them
var setUpCommands = [][]byte{
	wire.Query("SET STATEMENT wsrep_sync_wait=0 FOR SELECT " + trackingQuery + ",CAST(DATABASE() AS BINARY)," +
		"CAST(CONCAT_WS(' ',CURRENT_USER(),CURRENT_ROLE()) AS BINARY),@@max_allowed_packet," +
		"LENGTH(@@init_connect)>0,@@max_user_connections=0," +
		"@@wsrep_on AND @@wsrep_mode NOT REGEXP 'REPLICATE_(MYISAM|ARIA)'," +
		"@@completion_type='NO_CHAIN',CAST(@@" + strings.Join(defaults(), " AS BINARY),CAST(@@") + " AS BINARY) LIMIT 1"),
	wire.Query("SET " + trackAll),
	wire.Query("DO 0"),
}

// setUp prepares a connection that is new or reset, and returns its state.
func (s *Session) setUp() (state, facts, error) {
	const columns = trackingColumns + 7
	result, err := s.server.Run(setUpCommands...)
	if err != nil {
		return state{}, facts{}, err
	}
	all := result.Row()
	if len(all) != columns+len(defaults()) {
		return state{}, facts{}, wire.ErrMalformed
	}
	row := all[trackingColumns:]
	f := facts{identity: row[1], hasInitConnect: row[3] == "1", replicatesOnlyInnoDB: row[5] == "1"}
	f.isReusable = !f.hasInitConnect && row[4] == "1"
	f.maxPacket, _ = strconv.Atoi(row[2])
	st := state{settings: &settings{database: row[0], variables: map[string]string{"autocommit": "0"}}}
	st.tracking = tracking{}.with(nil, all)
	for i, name := range defaults() {
		st.variables[name] = all[columns+i]
	}
	st.noteStatus(result.Status)
	if row[6] != "1" || st.inTransaction() || !isLexable(st.variables["character_set_client"]) {
		st.pinFor(unknownVariable)
	}
	return st, f, nil
}

// restart follows a connection that has forgotten its session.
func (s *Session) restart() error {
	st, f, err := s.setUp()
	if err == nil {
		s.begin(st, f)
	}
	return err
}

// begin forgets all of the session but its mark.
func (s *Session) begin(st state, f facts) {
	s.transaction.isAborted = false
	s.forgetTransaction()
	s.statements.clear()
	s.state, s.facts, s.changedRows = st, f, 0
	s.isRestored, s.isRowCountStale = true, false
}

// provenPassword is the only one for a new client, so that the server can refuse it.
func (s *Session) provenPassword() []string { return []string{s.password} }

// passwords are those with which a session can log in again. Its own may have been replaced since its login.
func (s *Session) passwords() []string {
	all := s.proxy.Credentials.Passwords(s.login.User)
	if len(all) == 0 || slices.Contains(all, s.password) {
		return append([]string{s.password}, slices.DeleteFunc(all, func(other string) bool { return other == s.password })...)
	}
	return all
}

// logIn makes one attempt with each password.
func (s *Session) logIn(ctx context.Context, login wire.Login, passwords []string) (server *cluster.Server, err error) {
	for _, password := range passwords {
		if server, err = s.proxy.Connect(ctx, login, password); cluster.Code(err) != mysql.ER_ACCESS_DENIED_ERROR {
			break
		}
	}
	return server, err
}

// connect logs in and calls then, until both succeed or the deadline has passed.
func (s *Session) connect(
	login wire.Login, passwords func() []string, deadline time.Time, then func(state, facts) error, isFinal func(error) bool,
) error {
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	err := s.proxy.Retry(ctx, func() error {
		server, err := s.logIn(ctx, login, passwords())
		if err != nil {
			return err
		}
		s.server = server
		s.shared.Store(&peer{user: login.User, server: server})
		if err := s.prepareConnection(then); err != nil {
			server.Quit()
			return err
		}
		server.OnFate(s.wake)
		return server.SetDeadline(time.Time{})
	}, isFinal)
	switch {
	case err == nil || isFinal(err):
		return err
	case s.ctx.Err() != nil:
		return errClientGone
	}
	return &endError{reason: clusterAway, cause: err}
}

func (s *Session) prepareConnection(then func(state, facts) error) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	st, f, err := s.setUp()
	if err != nil {
		return err
	}
	if s.server.IsReused {
		if f.hasInitConnect {
			return errors.New("init_connect has been set since the connection was made")
		}
		s.proxy.Metrics.Reused.Add(1)
	}
	return then(st, f)
}

func isFinalForLogin(err error) bool {
	return cluster.Code(err) != 0 && !cluster.IsTransient(err) || errors.Is(err, cluster.ErrUntrusted)
}

// open begins a session on the cluster.
func (s *Session) open(login wire.Login) error {
	s.login, s.openedAt = login, time.Now()
	err := s.connect(login, s.provenPassword, time.Now().Add(s.proxy.GiveUpAfter), func(st state, f facts) error {
		s.begin(st, f)
		return nil
	}, isFinalForLogin)
	if e, isServers := err.(*mysql.MyError); isServers { //nolint:errorlint // an endError can have one as its cause
		return &answerError{e}
	}
	if errors.Is(err, cluster.ErrUntrusted) {
		return &answerError{mysql.NewError(mysql.ER_HANDSHAKE_ERROR, "holdfast-proxy: "+err.Error())}
	}
	return err
}

// A connection keeps its ID for the next client. A late KILL is meant for a session that has lasted, or for a slow statement.
const (
	shortSession = 10 * time.Second
	shortCommand = time.Second
)

// spoils reports whether the next client of a connection could suffer from a request. What the proxy does not know may outlast a
// change of user, as the profiles of statements do.
func spoils(st *state, r *request, now time.Time) bool {
	return st.pin != "" || slices.ContainsFunc(r.Variables, isUnknownVariable) || now.Sub(r.began) > shortCommand
}

// release gives up the connection to the server between two commands.
func (s *Session) release() {
	isFree := s.proxy.detach(s)
	isClean := !s.isSpoiled && s.state.pin == "" && time.Since(s.openedAt) < shortSession
	if isFree && isClean && s.facts.isReusable && !s.server.IsLost() {
		s.server.Spare(s.login)
	} else {
		s.server.Quit()
	}
	s.returnMark()
}

// returnMark lets another session use the mark, unless a transaction can still write it.
func (s *Session) returnMark() {
	if s.state.pin == "" && (!s.state.inTransaction() || !s.state.hasWritten) {
		s.proxy.marks.put(s.login.User, s.mark)
	}
	s.mark = mark{}
}
