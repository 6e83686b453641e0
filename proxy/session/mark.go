package session

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/cluster"
)

const (
	// renewAfter is the age at which a mark is replaced, long before its row expires.
	renewAfter = commitmark.Lifetime / 7
	// retryOpenAfter is the pause after the server has refused a new mark.
	retryOpenAfter = 10 * time.Second
)

// mark is the row of a session in the cluster.
type mark struct {
	commitmark.Mark
	isOpen       bool
	renewAt      time.Time // without a monotonic reading: the time also passes while the machine sleeps
	isCrowded    bool      // no second connection could open it
	isNewer      bool      // its row may have changed after the snapshot of the transaction
	isUsed       bool      // by this session
	acknowledged uint64    // the number of this session's last commit
}

// markPool has the marks of ended sessions, so that a new session needs no write.
type markPool struct {
	mu     sync.Mutex
	byUser map[string][]mark
}

func (p *markPool) get(user string) mark {
	p.mu.Lock()
	defer p.mu.Unlock()
	marks := p.byUser[user]
	if len(marks) == 0 {
		return mark{}
	}
	p.byUser[user] = marks[:len(marks)-1]
	return marks[len(marks)-1]
}

// drop forgets the marks of a user, after one has lost its row.
func (p *markPool) drop(user string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byUser, user)
}

// put needs a mark that no transaction can still write.
func (p *markPool) put(user string, m mark) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.isOpen {
		p.byUser[user] = append(p.byUser[user], mark{Mark: m.Mark, isOpen: true, renewAt: m.renewAt})
	}
}

// isRefusal reports whether the server refuses the procedures for good: they are missing, or it is read-only.
func isRefusal(err error) bool {
	switch cluster.Code(err) {
	case mysql.ER_SP_DOES_NOT_EXIST, mysql.ER_PROCACCESS_DENIED_ERROR, mysql.ER_NO_SUCH_TABLE, mysql.ER_NO_SUCH_USER, mysql.ER_BAD_DB_ERROR,
		mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_OPTION_PREVENTS_STATEMENT, mysql.ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION:
		return true
	}
	return false
}

// openMark gives the session a new mark. The connection must have no transaction, and no characteristics for the next one.
func (s *Session) openMark(server *cluster.Server) error {
	m, open := commitmark.New()
	s.isRowCountStale = true
	_, err := server.Exec(open)
	if now := time.Now().Round(0); err == nil {
		s.mark = mark{Mark: m, isOpen: true, renewAt: now.Add(renewAfter)}
	} else if isRefusal(err) {
		s.mark = mark{renewAt: now.Add(retryOpenAfter)}
		if _, err := server.Exec(collectReports); err != nil {
			return err
		}
	}
	return err
}

// renewMark gets a mark if the session has none, or an old one. A mark is a write, so a session that only reads has none.
// isBusy is whether the session's own connection cannot open one now.
func (s *Session) renewMark(now time.Time, isBusy bool) error {
	if now.Before(s.mark.renewAt) || isBusy && (s.mark.isOpen || s.mark.isCrowded) {
		return nil
	}
	var err error
	if m := s.proxy.marks.get(s.login.User); now.Before(m.renewAt) {
		s.mark = m
	} else if isBusy {
		err = s.openMarkAside()
	} else {
		err = s.openMark(s.server)
	}
	if s.mark.isNewer = isBusy; isRefusal(err) {
		return nil
	}
	return err
}

// openMarkAside opens a mark on a second connection.
func (s *Session) openMarkAside() error {
	ctx, cancel := context.WithTimeout(s.ctx, s.proxy.GiveUpAfter)
	defer cancel()
	login := s.login
	login.Database = ""
	server, err := s.logIn(ctx, login, s.passwords())
	if err == nil {
		stop := context.AfterFunc(s.ctx, server.Cut)
		_ = server.SetDeadline(time.Time{}) // an error also fails the statement
		err = s.openMark(server)
		if isOpen := stop(); isOpen && err == nil && s.facts.isReusable {
			server.Spare(login)
		} else {
			server.Quit()
		}
	}
	switch {
	case err == nil || isRefusal(err):
		return err
	case cluster.Code(err) != 0 && !cluster.IsTransient(err), errors.Is(err, cluster.ErrUntrusted):
		s.mark.isCrowded = true
		return nil
	}
	return errors.New(err.Error()) // a loss, whatever its type
}
