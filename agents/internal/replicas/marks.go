package replicas

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"holdfast/internal/rules/gtid"
)

// Admit prepares the logs for the replicas of the last holder. Call it before the node gets the floating IP. For a server that
// lags it omits the replicated mark, which would wait; the [Keeper] writes that one later.
func Admit(ctx context.Context, socket string, isLagging bool) error {
	s, err := open(ctx, socket)
	if err != nil {
		return ignoreHarmless(err)
	}
	defer s.Close()
	if references, err := s.references(ctx); len(references) == 0 {
		return err
	}
	if err = s.beginEpochAfterStart(ctx); err == nil {
		err = s.logTakeoverMark(ctx)
	}
	if err == nil && !isLagging {
		err = s.shareLocalMark(ctx, false)
	}
	return ignoreHarmless(err)
}

// beginEpochAfterStart begins an epoch if the server has logged nothing yet. A server that bootstraps forgets the numbers of
// failed statements, and the others do not.
func (s *session) beginEpochAfterStart(ctx context.Context) (err error) {
	if s.values["Binlog_commits"] == "0" {
		_, err = s.beginEpoch(ctx)
	}
	return err
}

// logTakeoverMark logs a mark above all that the previous holder has logged only for itself. It needs no other node.
func (s *session) logTakeoverMark(ctx context.Context) error {
	if s.localDomain == s.domain { // holdfast-cluster check reports it
		return nil
	}
	last, err := s.lastNumber(ctx, s.localDomain)
	mark, markErr := s.localMark(ctx)
	if err = cmp.Or(err, markErr); err != nil {
		return err
	}
	return s.logLocally(ctx, gtid.TakeoverMark(max(last, mark), time.Now()))
}

// shareLocalMark raises the mark in the table if the logs have passed it, or with mustRaise, and logs the mark of the table.
func (s *session) shareLocalMark(ctx context.Context, mustRaise bool) error {
	if s.localDomain == s.domain {
		return nil
	}
	last, err := s.lastNumber(ctx, s.localDomain)
	if err != nil {
		return err
	}
	mark, err := s.localMark(ctx)
	if err == nil && (mustRaise || last > mark) {
		err = s.Exec(ctx, fmt.Sprintf("UPDATE %s SET local_mark = GREATEST(local_mark + %d, %d) WHERE epoch = 0", gtid.Table, gtid.MarkStep, gtid.NextMark(last, time.Now())))
		if err == nil {
			mark, err = s.localMark(ctx)
		}
	}
	if err != nil || last >= mark {
		return err
	}
	return s.logLocally(ctx, mark)
}

// logLocally logs a statement without an effect, unless the logs have passed its number. The server ignores gtid_seq_no in a
// replicated write, and wsrep_mode refuses most other ones.
//
// It needs a session of its own. If a session of MariaDB 11.8 first logs with wsrep_on=OFF, its later write-sets have checksums
// (binlog_setup_cache_mngr in log.cc). The other nodes cannot apply these, and leave the cluster.
func (s *session) logLocally(ctx context.Context, number uint64) error {
	conn, err := s.login.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	// The agent and the service can be here at the same time, and the server judges a replica by the mark that it has logged last.
	if err := conn.Exec(ctx, "SET SESSION wsrep_on=OFF", "DO GET_LOCK('holdfast_mark', 60)"); err != nil {
		return err
	}
	if last, err := s.lastNumber(ctx, s.localDomain); err != nil || last >= number {
		return err
	}
	return conn.Exec(ctx, fmt.Sprint("SET SESSION gtid_seq_no=", number), "DROP TRIGGER IF EXISTS mysql.holdfast_mark")
}

// localMark returns the number that all nodes are to log in their local domain.
func (s *session) localMark(ctx context.Context) (uint64, error) {
	values, err := s.Values(ctx, "SELECT 'mark', MAX(local_mark) FROM "+gtid.Table)
	mark, parseErr := strconv.ParseUint(values["mark"], 10, 64)
	return mark, cmp.Or(err, parseErr)
}

// beginEpoch makes all nodes go on with the same number in the domain of the cluster, and returns it.
func (s *session) beginEpoch(ctx context.Context) (uint64, error) {
	last, err := s.lastNumber(ctx, s.domain)
	if err != nil {
		return 0, err
	}
	mark := gtid.NextMark(last, time.Now())
	return mark, s.Exec(ctx, fmt.Sprint("SET SESSION wsrep_gtid_seq_no=", mark), s.insertEpoch(mark))
}
