package concurrent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
)

type outcome string

const (
	running    outcome = "running"
	committed  outcome = "committed"
	rolledBack outcome = "rolled back"
	unknown    outcome = "unknown" // the connection has ended during the commit
)

// transaction is what a client knows of one.
type transaction struct {
	outcome       outcome
	hasFoundRows  bool
	writes        []*write
	began, ended  time.Time
	conversation  []string
	unexpectedErr error
}

// group is the sessions with one address.
type group struct {
	answers, losses atomic.Int64
	// While holds is set, the sessions wait before a commit. So they have the highest IDs, which the next node has not seen.
	holds atomic.Bool
	held  atomic.Int64
}

// session is a client that never repeats anything. Once its transaction has ended, it sends none of the remaining statements.
type session struct {
	name, address, database string
	random                  *rand.Rand
	group                   *group
	namesUsed               *atomic.Int64 // by all sessions
	maxPause                time.Duration // before a statement

	conn                                 *client.Conn
	isAutocommit, hasFoundRows, prepares bool
	open                                 *transaction
	history                              []*transaction
	tags                                 int
}

func (s *session) work(ctx context.Context) {
	for ctx.Err() == nil {
		if s.conn == nil && !s.connect() {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if s.transact(); s.oneIn(40) {
			s.quit()
		}
	}
	s.quit()
}

func (s *session) quit() {
	if s.conn != nil {
		_ = s.conn.Quit() // it may be cut
		s.conn.Close()
		s.conn = nil
	}
}

func (s *session) connect() bool {
	s.isAutocommit, s.hasFoundRows, s.prepares = !s.oneIn(4), s.oneIn(2), s.oneIn(4)
	dialer := &net.Dialer{}
	conn, err := client.ConnectWithDialer(context.Background(), "tcp", s.address, user, password, s.database, dialer.DialContext,
		func(c *client.Conn) error {
			c.ReadTimeout = patience
			err := errors.Join(c.SetCollation("utf8mb4_general_ci"),
				c.SetCapability(mysql.CLIENT_MULTI_STATEMENTS), c.SetCapability(mysql.CLIENT_MULTI_RESULTS))
			if s.hasFoundRows {
				return errors.Join(err, c.SetCapability(mysql.CLIENT_FOUND_ROWS))
			}
			return err
		})
	if err != nil {
		return false
	}
	s.conn = conn
	isolation := pick(s, "READ COMMITTED", "REPEATABLE READ")
	for _, setting := range []string{fmt.Sprint("autocommit = ", s.isAutocommit), "SESSION TRANSACTION ISOLATION LEVEL " + isolation} {
		if _, err := conn.Execute("SET " + setting); err != nil {
			s.quit()
			return false
		}
	}
	return true
}

// send returns the first result. Like PHP's PDO, the client acts on that one, whatever follows.
func (s *session) send(query string, values []any) (result *mysql.Result, err error) {
	if s.prepares && len(values) > 0 {
		s.note("prepared: %s %q", query, values)
		return s.conn.Execute(query, values...)
	}
	for _, value := range values {
		query = strings.Replace(query, "?", fmt.Sprintf("'%s'", value), 1)
	}
	query += pick(s, "", "", "", "", "", "", ";", "; -- note")
	s.note("%s", query)
	var refusal error
	_, err = s.conn.ExecuteMultiple(query, func(r *mysql.Result, err error) {
		if result == nil {
			result = r
		}
		refusal = err
	})
	return result, errors.Join(refusal, err)
}

func (s *session) note(format string, values ...any) {
	s.open.conversation = append(s.open.conversation, time.Now().Format("05.000 ")+fmt.Sprintf(format, values...))
}

// exchange runs a statement of the open transaction, which has the outcome ifLost if no answer comes.
func (s *session) exchange(ifLost outcome, query string, values ...any) *mysql.Result {
	tx := s.open
	if tx.outcome != running {
		return nil
	}
	time.Sleep(time.Duration(s.random.Int64N(int64(s.maxPause))))
	result, err := s.send(query, values)
	if result != nil {
		s.group.answers.Add(1)
		s.note("  OK: affected %d, ID %d", result.AffectedRows, result.InsertId)
	}
	if err == nil {
		return result
	}
	s.note("  %v", err)
	refusal, isRefused := errors.AsType[*mysql.MyError](err)
	switch {
	case isRefused && refusal.Code == mysql.ER_DUP_ENTRY: // only the statement is undone
	case isRefused && (refusal.Code == mysql.ER_LOCK_DEADLOCK || refusal.Code == mysql.ER_CHECKREAD): // MariaDB 11.8 also has the second
		tx.outcome = rolledBack
	default:
		if isRefused || strings.Contains(err.Error(), "timeout") { // the library keeps only the text
			tx.unexpectedErr = err
		}
		tx.outcome = ifLost
		s.group.losses.Add(1)
		s.conn.Close()
		s.conn = nil
	}
	return result
}

func (s *session) run(query string, values ...any) *mysql.Result {
	return s.exchange(rolledBack, query, values...)
}

// read returns the first value of a query, if it has one.
func (s *session) read(query string, values ...any) (string, bool) {
	result := s.run(query, values...)
	if result == nil || result.RowNumber() == 0 {
		return "", false
	}
	value := strings.Clone(must(result.GetString(0, 0)))
	s.note("  %q", value)
	return value, true
}

func (s *session) write(w *write, query string, values ...any) {
	ifLost := rolledBack
	if s.open == nil {
		if s.conn == nil {
			return
		}
		ifLost = unknown
		s.newTransaction()
		defer func() { s.finish(w.isAnswered) }()
	}
	s.open.writes = append(s.open.writes, w)
	if result := s.exchange(ifLost, query, values...); result != nil {
		w.isAnswered, w.affected, w.insertID = true, result.AffectedRows, result.InsertId
	} else {
		w.isUndone = s.open.outcome != unknown
	}
}

func (s *session) newTransaction() {
	s.open = &transaction{outcome: running, hasFoundRows: s.hasFoundRows, began: time.Now()}
	s.note("session %s, autocommit %t, CLIENT_FOUND_ROWS %t", s.name, s.isAutocommit, s.hasFoundRows)
}

func (s *session) begin() {
	if s.newTransaction(); s.isAutocommit {
		s.run("BEGIN")
	}
}

func (s *session) end(commits bool) {
	if !commits {
		s.run("ROLLBACK")
	}
	s.finish(commits && s.exchange(unknown, "COMMIT") != nil)
}

func (s *session) finish(isAcknowledged bool) {
	switch {
	case isAcknowledged:
		s.open.outcome = committed
	case s.open.outcome == running:
		s.open.outcome = rolledBack
	}
	s.open.ended = time.Now()
	s.history, s.open = append(s.history, s.open), nil
}
