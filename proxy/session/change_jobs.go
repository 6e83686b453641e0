package session

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/schemachange"
	"holdfast/proxy/cluster"
	"holdfast/proxy/wire"
)

const (
	// The time between two readings of a job grows from the first of these to the second.
	shortestPause, longestPause = 10 * time.Millisecond, 200 * time.Millisecond
	// releaseTime limits the attempts to release a job. After that, its lease ends it.
	releaseTime = 3 * time.Second
)

// jobWait is a job of a session.
type jobWait struct {
	job         schemachange.Job
	isRequested bool
	loggedAt    time.Time // its progress
}

// awaitJob requests a job unless r.change has one, and reports whether it has become ready. Otherwise the statement runs without it.
func (s *Session) awaitJob(r *request, change schemachange.Change, method schemachange.Method) (bool, error) {
	c := r.change
	if err := s.commitBeforeJob(r); err != nil {
		return false, err
	}
	if c.wait == nil && method == schemachange.AsItIs && c.mayReuse {
		c.wait, s.lastPrepare = s.lastPrepare, nil
	}
	for began, pause := time.Now(), time.Duration(0); ; pause = min(pause+shortestPause, longestPause) {
		switch {
		case s.isKilled.Load(), s.isClientGone():
			return false, errClientGone
		case s.isCancelled.Load():
			return false, s.endWait(mysql.NewDefaultError(mysql.ER_QUERY_INTERRUPTED))
		case c.wait == nil:
			c.wait, began = &jobWait{job: schemachange.NewJob(change, method)}, time.Now()
		}
		w := c.wait
		err := s.readJob(w, pause)
		switch code := cluster.Code(err); {
		case err == nil:
			r.losses = 0 // a job can outlast any number of failovers
		case code == 0, cluster.IsLeaving(code):
			return false, err
		case code == mysql.ER_QUERY_INTERRUPTED:
			if err := s.hideQueries(); err != nil { // the end of a connection can begin with this error
				return false, err
			}
			s.isCancelled.Store(true)
			continue
		case cluster.IsTransient(err): // the service writes the same row
			time.Sleep(pause)
			continue
		default:
			s.proxy.noteNoService("the server has refused the job; unless it is read-only, run holdfast-cluster migrate", "error", code)
			return false, s.hideQueries()
		}
		switch result := judgeJob(w.job, time.Since(began) > s.proxy.AdmissionTime); result {
		case jobRuns:
			s.logProgress(w)
		case jobVanished:
			c.wait = nil
		case jobFailed:
			return false, s.endWait(mysql.NewError(uint16(w.job.Failure.Number), w.job.Failure.Text)) //nolint:gosec // of MariaDB
		case jobUnserved:
			s.proxy.noteNoService("no node has begun the job; check holdfast-cluster.service on the nodes", "waited", s.proxy.AdmissionTime)
			return false, s.hideQueries()
		case jobReady, jobDeclined:
			return result == jobReady, s.hideQueries()
		}
	}
}

// endWait returns the error for the client, unless the connection is lost.
func (s *Session) endWait(e *mysql.MyError) error {
	if err := s.hideQueries(); err != nil {
		return err
	}
	return &answerError{e}
}

// commitBeforeJob commits as DDL does. The locks of the transaction would block the job.
func (s *Session) commitBeforeJob(r *request) error {
	s.state.hasWarnings = false // the procedures clear them, as DDL does
	if !s.state.inTransaction() && s.state.nextTransaction == "" {
		return nil
	}
	r.wasSent, r.membership = s.state.inTransaction(), s.proxy.Membership() // no fence resolves this commit
	_, err := s.server.Exec(commit)
	e, isAnswer := errors.AsType[*mysql.MyError](err)
	switch {
	case err == nil:
		r.wasSent = false
		s.endTransaction()
		return nil
	case !isAnswer, cluster.IsTransient(err) && !cluster.IsConflict(e.Code):
		return err
	}
	if err := s.confirmMembership(r); err != nil {
		return err
	}
	result, err := s.server.Run(wire.Query(collectReports), wire.Query("DO 0"))
	if err != nil {
		return err
	}
	if r.wasSent = false; result.Status&mysql.SERVER_STATUS_IN_TRANS == 0 {
		s.endTransaction()
	}
	return &answerError{e}
}

// readJob submits a job if it is new, and renews its lease.
func (s *Session) readJob(w *jobWait, pause time.Duration) error {
	s.isRowCountStale = true
	if !w.isRequested {
		if _, err := s.server.Exec(unlimited + w.job.RequestCall()); err != nil {
			return err
		}
		if w.isRequested = true; w.job.IsLocal() {
			s.proxy.Log.Info("a schema change runs as a job, on one node after another",
				"session", s.id, "user", s.login.User, "job", w.job.ID, "kind", w.job.Kind, "table", w.job.Table.String())
		}
	}
	// The server waits, so that a KILL finds a statement. Within a procedure, the session would belong to its definer, and the
	// client's account could neither see nor kill it.
	result, err := s.server.Run(wire.Query(fmt.Sprintf("%sSELECT SLEEP(%.3f) LIMIT 1", unlimited, pause.Seconds())),
		wire.Query(unlimited+w.job.ReadCall()))
	switch {
	case err != nil:
		return err
	case len(result.Rows) == 0 || result.Rows[0][0] != "0":
		return mysql.NewDefaultError(mysql.ER_QUERY_INTERRUPTED)
	}
	w.job.Update(result.Rows[1:])
	return nil
}

func (s *Session) logProgress(w *jobWait) {
	if strings.HasPrefix(w.job.Progress, "waiting") && time.Since(w.loggedAt) >= time.Minute {
		w.loggedAt = time.Now()
		s.proxy.Log.Info("a schema change waits",
			"session", s.id, "job", w.job.ID, "table", w.job.Table.String(), "progress", w.job.Progress)
	}
}

// releaseJob ends the job of a change. It uses a second connection, because the first has the client's warnings, or is lost.
func (s *Session) releaseJob(c *schemaChange) {
	w := c.wait
	if c.wait = nil; w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), releaseTime)
	defer cancel()
	login := s.login
	login.Database = ""
	err := s.proxy.Retry(ctx, func() error {
		server, err := s.logIn(ctx, login, s.passwords())
		if err != nil {
			return err
		}
		defer server.Quit()
		_, err = server.Exec(unlimited + w.job.ReleaseCall())
		return err
	}, isFinalForLogin)
	if err != nil && w.isRequested {
		s.proxy.Log.Warn("cannot release the job of a schema change; it ends by itself within a minute", "job", w.job.ID, "error", err)
	}
}

// noteNoService logs, once a minute, why statements run without their jobs.
func (p *Proxy) noteNoService(cause, key string, value any) {
	if !p.lacksService() {
		p.noServiceAt.Store(new(time.Now()))
		p.Log.Warn("a schema change runs without a job, so it can stop the writes: "+cause, key, value)
	}
}

// lacksService keeps each statement of a migration from waiting for a service that has just been missing.
func (p *Proxy) lacksService() bool {
	at := p.noServiceAt.Load()
	return at != nil && time.Since(*at) < time.Minute
}
