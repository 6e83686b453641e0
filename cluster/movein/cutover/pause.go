package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/movein/compare"
	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// lock stops each commit of the old server, whatever the privileges of its account. It ends with the session.
const lock = "FLUSH TABLES WITH READ LOCK"

// pause moves the writes to the cluster. It returns the tables that it has had no time to compare again, and leaves the
// sessions with snapshots of the last position for them.
func (c *cutover) pause(ctx context.Context, t *follow.Turn) ([]*compare.Table, error) {
	if err := oldserver.Check(ctx, c.control); err != nil { // the first comparison can take hours
		return nil, err
	}
	for _, conn := range c.peers {
		if err := oldserver.CheckPeer(ctx, conn); err != nil {
			return nil, fmt.Errorf("check a peer of the old server: %w", err)
		}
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
		err := c.execOnNodes(ctx, fmt.Sprintf("SET lock_wait_timeout = 2, wait_timeout = %.0f", pauseLimit.Seconds()))
		if err == nil {
			err = c.lockNodes(ctx)
		}
		if err == nil {
			return begin, nil
		}
		if mariadb.Number(err) != lockTimeout {
			return begin, fmt.Errorf("lock the old server: %w", err)
		}
		unlockError := c.execOnNodes(ctx, "UNLOCK TABLES", "SET wait_timeout = 604800, wsrep_sync_wait = 0")
		if unlockError != nil || attempt == attempts {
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

// closeOldServer makes each later write of the locked servers fail. read_only alone stops no account with all privileges,
// and only a locked account outlasts a restart. The servers are locked again at the end.
func (c *cutover) closeOldServer(ctx context.Context, t *follow.Turn) error {
	closing, reopen := "SET GLOBAL read_only = ON, GLOBAL tx_read_only = ON", "SET GLOBAL read_only = OFF, GLOBAL tx_read_only = OFF"
	logins, err := c.readOnNodes(ctx, "CURRENT_USER()")
	if err != nil {
		return err
	}
	schedulers, err := c.readOnNodes(ctx, "@@event_scheduler")
	if err != nil {
		return err
	}
	if slices.Contains(schedulers, "ON") {
		reopen += reopenScheduler
	}
	accounts, err := readOpenAccounts(ctx, c.control, logins)
	if err != nil {
		return err
	}
	var statements []string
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
	for i, conn := range c.nodes() {
		statement := closing
		if schedulers[i] == "ON" {
			statement += ", GLOBAL event_scheduler = OFF"
		}
		if err := conn.Exec(ctx, statement); err != nil {
			return err
		}
		if err := c.endSessions(ctx, conn); err != nil {
			return err
		}
	}
	if err := c.execOnNodes(ctx, "UNLOCK TABLES", fmt.Sprintf("SET lock_wait_timeout = %.0f", pauseLimit.Seconds())); err != nil {
		return err
	}
	// Galera replicates the statement, so a node that is down gets it when it joins.
	if err := c.control.Exec(ctx, append([]string{"SET sql_log_bin = 0"}, statements...)...); err != nil {
		return err
	}
	if c.members != nil { // this also waits until each peer has applied the lock
		if err := c.checkPeerAccounts(ctx, logins); err != nil {
			return err
		}
	}
	for _, conn := range c.nodes() {
		if err := c.endSessions(ctx, conn); err != nil {
			return err
		}
	}
	return c.lockNodes(ctx)
}

// readOpenAccounts returns the quoted accounts that a switch must still lock. Those of its logins stay open.
func readOpenAccounts(ctx context.Context, conn *mariadb.Conn, logins []string) (accounts []string, err error) {
	rows, err := conn.Query(ctx, "SELECT user, host FROM mysql.global_priv WHERE JSON_EXTRACT(priv, '$.is_role') IS NULL"+
		" AND IFNULL(JSON_EXTRACT(priv, '$.account_locked'), '') <> 'true' ORDER BY 1, 2")
	for _, row := range rows {
		if name := row[0] + "@" + row[1]; !dump.IsOwnAccount(name) && !slices.Contains(logins, name) {
			accounts = append(accounts, sqltext.QuoteText(row[0])+"@"+sqltext.QuoteText(row[1]))
		}
	}
	return accounts, err
}

// endSessions ends the sessions of the clients of one old server.
func (c *cutover) endSessions(ctx context.Context, conn *mariadb.Conn) error {
	spared := "CONNECTION_ID()"
	if conn == c.control {
		own, err := c.old.Query(ctx, "SELECT CONNECTION_ID()")
		if err != nil {
			return err
		}
		spared += ", " + own[0][0]
	}
	rows, err := conn.Query(ctx, "SELECT id FROM information_schema.processlist WHERE id NOT IN ("+spared+")"+
		" AND user <> 'system user' AND command NOT IN ('Daemon', 'Binlog Dump')")
	const isGone = 1094
	for _, row := range rows {
		if err := conn.Exec(ctx, "KILL "+row[0]); err != nil && mariadb.Number(err) != isGone {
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
		for _, conn := range c.nodes() { // SETVAL ignores a value that the sequence has passed
			rows, err := conn.Query(ctx, "SELECT next_not_cached_value, cycle_count FROM "+t.Name.Quoted())
			if err == nil {
				_, err = c.Cluster.Query(ctx, fmt.Sprintf("DO SETVAL(%s, %s, 0, %s)", t.Name.Quoted(), rows[0][0], rows[0][1]))
			}
			if err != nil {
				return fmt.Errorf("set the sequence %s: %w", t.Name, err)
			}
		}
	}
	return nil
}
