package cutover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/eventstate"
	"holdfast/internal/system/mariadb"
)

var errSeasons = errors.New("it has the time zone of the old server's system, which has summer time and is not that of this node; " +
	"give the nodes that zone, or create the event again after SET time_zone")

// copyEvents creates the events of the old server. Until the following has ended they must be disabled, or they could run
// on both servers.
func (c *cutover) copyEvents(ctx context.Context, mayRun bool) error {
	events, err := c.control.Query(ctx, "SELECT db, name FROM mysql.event ORDER BY 1, 2")
	if err != nil {
		return fmt.Errorf("list the events of the old server: %w", err)
	}
	for _, event := range events {
		name := sqltext.TableName{Database: event[0], Table: event[1]}
		if dump.IsSystemDatabase(name.Database) {
			continue
		}
		switch err := c.Cluster.WithSession(ctx, func(conn *mariadb.Conn) error { return c.copyEvent(ctx, conn, name, mayRun) }); {
		case mariadb.Number(err) != 0, errors.Is(err, errSeasons):
			c.addDifferences(fmt.Sprintf("the cluster cannot have the event %s: %v", name, err))
		case err != nil:
			return fmt.Errorf("create the event %s: %w", name, err)
		case mayRun:
			c.Events = append(c.Events, name.String())
		}
	}
	return nil
}

// findOrphanedEvents adds a difference for each event that no old server has enabled or disabled. Only the node that has
// created an event knows whether it should run, so it would arrive disabled.
func (c *cutover) findOrphanedEvents(ctx context.Context) error {
	isOwned := map[sqltext.TableName]bool{}
	for _, conn := range c.nodes() {
		rows, err := conn.Query(ctx, "SELECT db, name, status FROM mysql.event")
		if err != nil {
			return fmt.Errorf("list the events of the old server: %w", err)
		}
		for _, row := range rows {
			name := sqltext.TableName{Database: row[0], Table: row[1]}
			isOwned[name] = isOwned[name] || row[2] != "SLAVESIDE_DISABLED"
		}
	}
	for name, hasOwner := range isOwned {
		if !hasOwner && !dump.IsSystemDatabase(name.Database) {
			c.addDifferences(fmt.Sprintf("the event %s is SLAVESIDE_DISABLED on each old server, so it would not run in the cluster; "+
				"on the old server, run ALTER EVENT %s ENABLE, or DISABLE if it must not run", name, name.Quoted()))
		}
	}
	return nil
}

// findEventNode returns the old server that has the status of an event. Galera enables it only on the node that has created it.
func (c *cutover) findEventNode(ctx context.Context, name sqltext.TableName) (*mariadb.Conn, error) {
	for _, conn := range c.peers {
		rows, err := conn.Query(ctx, fmt.Sprintf("SELECT 1 FROM mysql.event WHERE db = %s AND name = %s AND status = 'ENABLED'",
			sqltext.QuoteText(name.Database), sqltext.QuoteText(name.Table)))
		if err != nil || len(rows) > 0 {
			return conn, err
		}
	}
	return c.control, nil
}

// copyEvent creates one event through a session of the cluster.
func (c *cutover) copyEvent(ctx context.Context, conn *mariadb.Conn, name sqltext.TableName, mayRun bool) error {
	source, err := c.findEventNode(ctx, name)
	if err != nil {
		return err
	}
	rows, err := source.Query(ctx, "SET character_set_results = binary", "SHOW CREATE EVENT "+name.Quoted(), "SET NAMES utf8mb4")
	if err != nil {
		return err
	}
	mode, text, charset, collation := rows[0][1], rows[0][3], rows[0][4], rows[0][5]
	zone, isExact, err := oldserver.TranslateZone(ctx, source, conn, rows[0][2], time.Now())
	if err != nil {
		return err
	} else if !isExact {
		return errSeasons
	}
	s := sqltext.Split(text, mode)
	if at := s.Index("PRESERVE ENABLE"); !mayRun && at >= 0 && at < s.Index("DO") {
		s[at+1].Text = "DISABLE"
	}
	return conn.Exec(ctx, "USE "+sqltext.QuoteName(name.Database),
		fmt.Sprintf("SET sql_mode = '%s', time_zone = %s, character_set_client = %s, collation_connection = %s", mode, sqltext.QuoteText(zone), charset, collation),
		strings.Replace(s.String(), "CREATE", "CREATE OR REPLACE", 1))
}

// reopenScheduler is a part of [Result.Reopen] if a switch has stopped the scheduler of the old server.
const reopenScheduler = ", GLOBAL event_scheduler = ON"

// hadScheduler also knows what an earlier, interrupted switch has found.
func (r Result) hadScheduler() bool { return strings.Contains(r.Reopen, reopenScheduler) }

// moveScheduler turns the scheduler of the cluster on, if the old server had one. The node with the floating IP then starts it.
func (c *cutover) moveScheduler(ctx context.Context) error {
	if !c.hadScheduler() {
		return nil
	}
	err := c.Cluster.WithSession(ctx, func(conn *mariadb.Conn) error {
		return conn.Exec(ctx, append(eventstate.Create(), eventstate.TurnOn)...)
	})
	if err != nil {
		return fmt.Errorf("the switch is done, but no event runs: %w; run SET GLOBAL event_scheduler=ON through the floating IP", err)
	}
	return nil
}
