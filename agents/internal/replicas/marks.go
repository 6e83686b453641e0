package replicas

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"holdfast/internal/gtid"
)

// Admit prepares the logs for the replicas of the last holder. Call it before the node gets the floating IP. The server need
// not have caught up.
func Admit(ctx context.Context, socket string) error {
	s, err := open(ctx, socket)
	if err != nil {
		return ignoreHarmless(err)
	}
	defer s.Close()
	if references, err := s.references(ctx); len(references) == 0 {
		return err
	}
	return ignoreHarmless(s.writeMarks(ctx, true))
}

// writeMarks writes the marks that the logs lack. A new holder passes what the last one has logged only for itself. It tells
// the other nodes at the next call, because a replicated write would wait for a server that lags.
func (s *session) writeMarks(ctx context.Context, isNewHolder bool) error {
	// A server that bootstraps forgets the numbers of failed statements, and the others do not.
	if s.values["Binlog_commits"] == "0" {
		if _, err := s.beginEpoch(ctx); err != nil {
			return err
		}
	}
	if s.localDomain == s.domain { // holdfast-cluster check reports it
		return nil
	}
	last, err := s.lastNumber(ctx, s.localDomain)
	mark, markErr := s.localMark(ctx)
	switch err = cmp.Or(err, markErr); {
	case err != nil:
	case isNewHolder:
		mark = gtid.TakeoverMark(max(last, mark), time.Now())
	case last > mark:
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
