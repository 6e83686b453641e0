package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holdfast/internal/cluster/movein/compare"
	"holdfast/internal/cluster/movein/dump"
	"holdfast/internal/cluster/movein/follow"
	"holdfast/internal/cluster/movein/oldserver"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
)

// lock stops each commit of the old server, whatever the privileges of its account. It ends with the session.
const lock = "FLUSH TABLES WITH READ LOCK"

// pause moves the writes to the cluster. It returns the tables that it has had no time to compare again, and leaves the
// sessions with snapshots of the last position for them.
func (c *cutover) pause(ctx context.Context, t *follow.Turn) ([]*compare.Table, error) {
	if err := oldserver.Check(ctx, c.control); err != nil { // the first comparison can take hours
		return nil, err
	}
	begin, err := c.lock(ctx, t)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeoutCause(ctx, pauseLimit, errors.New("the pause has become too long"))
	defer cancel()
	last, rest, err := c.compareLocked(limited, t)
	if err == nil { // an event that the cluster refuses must show while the way back is open
		err = cmp.Or(c.copyEvents(limited, false), c.judge())
	}
	if err != nil {
		return nil, cmp.Or(context.Cause(limited), err)
	}
	// Once the old server is closed, the way on is shorter than the way back.
	ctx = context.WithoutCancel(ctx)
	if err := c.closeOldServer(ctx, t); err != nil {
		return nil, fmt.Errorf("end the writes of the old server: %w", err)
	}
	now, err := oldserver.ReadPosition(ctx, c.control)
	if err == nil && now != last { // a client was faster than its end
		_, rest, err = c.compareLocked(ctx, t)
	}
	if err != nil {
		return nil, err
	}
	if err := c.copySequences(ctx); err != nil {
		return nil, err
	}
	if err := follow.End(ctx, c.Cluster); err != nil {
		return nil, err
	}
	c.Pause, c.Tables = time.Since(begin).Round(time.Millisecond).Seconds(), len(c.tables)
	return rest, nil
}

// lock locks the old server, and returns since when its writes wait. A long statement holds the lock up, and all other
// writes wait behind that, so it tries several times for a short time.
func (c *cutover) lock(ctx context.Context, t *follow.Turn) (time.Time, error) {
	const attempts, lockTimeout = 5, 1205
	for attempt := 1; ; attempt++ {
		begin := time.Now()
		err := c.control.Exec(ctx, fmt.Sprintf("SET lock_wait_timeout = 2, wait_timeout = %.0f", pauseLimit.Seconds()), lock)
		if err == nil {
			return begin, nil
		}
		if mariadb.Number(err) != lockTimeout || attempt == attempts {
			return begin, fmt.Errorf("lock the old server: %w; end its long statements (SHOW PROCESSLIST)", err)
		}
		fmt.Fprintln(c.Progress, "a long statement of the old server holds up the switch; trying again")
		time.Sleep(3 * time.Second)
		if err := c.catchUp(ctx, t); err != nil {
			return begin, err
		}
	}
}

// compareLocked waits for the last write, and compares what fits into the pause.
func (c *cutover) compareLocked(ctx context.Context, t *follow.Turn) (last oldserver.Position, rest []*compare.Table, err error) {
	if last, err = applyTo(ctx, t, c.control); err != nil {
		return last, nil, err
	}
	c.Position = last.String()
	begin := time.Now()
	if t.Statements != c.statements || c.listingCost <= c.PauseBudget/2 {
		if err := cmp.Or(c.readTables(ctx, t), c.compareDefinitions(ctx)); err != nil {
			return last, nil, err
		}
	}
	if err := cmp.Or(c.old.Exec(ctx, beginSnapshot...), c.cluster.Exec(ctx, beginSnapshot...)); err != nil {
		return last, nil, err
	}
	within, rest := divide(c.tables, c.costs, c.PauseBudget-time.Since(begin))
	return last, rest, cmp.Or(c.compareRows(ctx, within), c.judge())
}

// closeOldServer makes each later write of the locked server fail. read_only alone stops no account with all privileges,
// and only a locked account outlasts a restart. The server is locked again at the end.
func (c *cutover) closeOldServer(ctx context.Context, t *follow.Turn) error {
	rows, err := c.control.Query(ctx, "SELECT @@event_scheduler", "SELECT user, host FROM mysql.global_priv WHERE CONCAT(user, '@', host) <> CURRENT_USER()"+
		" AND JSON_EXTRACT(priv, '$.is_role') IS NULL AND IFNULL(JSON_EXTRACT(priv, '$.account_locked'), '') <> 'true' ORDER BY 1, 2")
	if err != nil {
		return err
	}
	closing, reopen := "SET GLOBAL read_only = ON, GLOBAL tx_read_only = ON", "SET GLOBAL read_only = OFF, GLOBAL tx_read_only = OFF"
	if rows[0][0] == "ON" {
		closing, reopen = closing+", GLOBAL event_scheduler = OFF", reopen+reopenScheduler
	}
	var accounts []string
	for _, row := range rows[1:] {
		if !dump.IsOwnAccount(row[0] + "@" + row[1]) {
			accounts = append(accounts, sqltext.QuoteText(row[0])+"@"+sqltext.QuoteText(row[1]))
		}
	}
	statements := []string{"UNLOCK TABLES", fmt.Sprintf("SET sql_log_bin = 0, lock_wait_timeout = %.0f", pauseLimit.Seconds())}
	if reopen += ";"; len(accounts) > 0 {
		alter := "ALTER USER " + strings.Join(accounts, ", ") + " ACCOUNT "
		statements = append(statements, alter+"LOCK")
		reopen += " SET tx_read_only = OFF, sql_log_bin = 0; " + alter + "UNLOCK;"
	}
	if !strings.Contains(c.Reopen, reopen) { // what an earlier switch has closed no longer shows here
		c.Reopen = strings.TrimSpace(c.Reopen + " " + reopen)
	}
	if err := t.SetReopen(ctx, c.Reopen); err != nil {
		return err
	}
	c.isClosed = true
	fmt.Fprintln(c.Progress, "closing the old server; these statements would open it again:", c.Reopen)
	// The writes that wait must end before the lock does, and a client may connect again before its account is locked.
	for _, step := range [][]string{{closing}, statements} {
		if err := c.control.Exec(ctx, step...); err != nil {
			return err
		}
		if err := c.endSessions(ctx); err != nil {
			return err
		}
	}
	return c.control.Exec(ctx, lock)
}

// endSessions ends the sessions of the old server's clients.
func (c *cutover) endSessions(ctx context.Context) error {
	own, err := c.old.Query(ctx, "SELECT CONNECTION_ID()")
	if err != nil {
		return err
	}
	rows, err := c.control.Query(ctx, "SELECT id FROM information_schema.processlist WHERE id NOT IN (CONNECTION_ID(), "+own[0][0]+")"+
		" AND user <> 'system user' AND command NOT IN ('Daemon', 'Binlog Dump')")
	const isGone = 1094
	for _, row := range rows {
		if err := c.control.Exec(ctx, "KILL "+row[0]); err != nil && mariadb.Number(err) != isGone {
			return err
		}
	}
	return err
}

// copySequences lets each sequence go on after the values that the old server has given out or cached.
func (c *cutover) copySequences(ctx context.Context) error {
	for _, t := range c.tables {
		if !t.IsSequence {
			continue
		}
		rows, err := c.control.Query(ctx, "SELECT next_not_cached_value, cycle_count FROM "+t.Name.Quoted())
		if err == nil {
			_, err = c.Cluster.Query(ctx, fmt.Sprintf("DO SETVAL(%s, %s, 0, %s)", t.Name.Quoted(), rows[0][0], rows[0][1]))
		}
		if err != nil {
			return fmt.Errorf("set the sequence %s: %w", t.Name, err)
		}
	}
	return nil
}
