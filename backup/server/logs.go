package server

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"holdfast/backup/catalog"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/gtid"
)

// LogState is what an archive of the binary logs needs from the server. The server need not run.
type LogState struct {
	Layout
	Cluster string // uuid
	// Obstacle is the option with which the running server writes logs that cannot be replayed; "" if there is none.
	Obstacle string
	Started  time.Time
	// Logged is the last transaction in the logs of the running server.
	Logged catalog.GTID
	// Time and Applied are zero unless the server is a member of the cluster. It has applied all transactions that
	// the cluster had at this time.
	Time    time.Time
	Applied catalog.Position
}

// errOutvoted means that the logs may end with transactions that the cluster does not have.
var errOutvoted = errors.New("the data of this node do not belong to the cluster any more, as after it was outvoted, so its binary logs can have rejected transactions; run the command again when the server is synced")

// logQuery reads the seqno before the GTIDs, so that each transaction with a higher number has a higher seqno.
// @@gtid_binlog_pos lags behind Galera's counter after a transaction that the server has not logged.
const logQuery = `SET SESSION wsrep_sync_wait = 0;
	SELECT 'seqno', VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'WSREP_LAST_COMMITTED';
	SELECT 'counted', WSREP_LAST_SEEN_GTID(); SELECT 'logged', @@gtid_binlog_pos; SHOW MASTER STATUS;`

// ReadLogState reads the state of the binary logs from the server or, if it does not run, from its files.
func (c Client) ReadLogState(ctx context.Context) (s LogState, err error) {
	state, stateError := c.ReadState(ctx)
	if stateError != nil {
		if s.Layout, err = c.ReadLayout(ctx); err == nil {
			s.Cluster, err = c.ReadCluster(ctx, s.Datadir)
		}
		if err == nil && (bootstrap.Position{UUID: s.Cluster}).IsNone() {
			err = errOutvoted
		}
		return s, err
	}
	if state.Values["wsrep_local_state_comment"] == "Inconsistent" {
		return s, errOutvoted
	}
	if s.Layout, err = NewLayout(state.Values); err != nil {
		return s, err
	}
	s.Cluster, s.Started = state.Cluster(), time.Unix(state.Source("").Started, 0)
	if state.Values["encrypt_binlog"] == "ON" && s.Keys().LogKey() == nil {
		s.Obstacle = "it runs with encrypt_binlog, and has no readable key file of the plugin file_key_management"
	}
	// This waits until the server has applied all transactions that were committed on other nodes.
	// A node that has lost the others refuses, and may have the only copy of its last transactions.
	now := time.Now()
	if _, err := c.Query(ctx, "SET SESSION wsrep_sync_wait = 1; SELECT 1;"); err == nil {
		s.Time = now
	}
	if s.Logs == "" {
		return s, nil
	}
	rows, err := c.Query(ctx, logQuery)
	if err != nil {
		return s, fmt.Errorf("read the last GTID of the binary logs: %w", err)
	}
	return s, s.parse(rows)
}

// parse reads the result of logQuery.
func (s *LogState) parse(rows [][]string) (err error) {
	if len(rows) != 4 || len(rows[3]) < 4 {
		return fmt.Errorf("read the last GTID of the binary logs: the server returned %q", rows)
	}
	if only, ignored := rows[3][2], rows[3][3]; only != "" || ignored != "" {
		s.Obstacle = "it filters them with binlog_do_db or binlog_ignore_db (" + only + ignored + ")"
	}
	seqno, _ := strconv.ParseInt(rows[0][1], 10, 64) // without it, the archive only has less evidence
	if counted, err := gtid.Parse(rows[1][1]); err == nil && seqno > 0 && !s.Time.IsZero() {
		s.Applied = catalog.Position{Number: counted.Seqno, Seqno: seqno}
	}
	s.Logged, err = gtid.Find(rows[2][1], s.Domain)
	return err
}
