package events

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/eventstate"
	"holdfast/internal/system/mariadb"
)

// session is a session whose writes are replicated.
type session struct {
	*mariadb.Conn
	socket string
}

// open logs in as the OS user that runs the server. With isCausal, each read sees all that the cluster has committed.
func open(ctx context.Context, socket string, isCausal bool) (session, error) {
	login, err := mariadb.OwnerLogin(socket)
	if err != nil {
		return session{}, err
	}
	conn, err := login.Connect(ctx)
	if err != nil {
		return session{}, fmt.Errorf("log in as %s on %s: %w", login.User, login.Socket, err)
	}
	wait := map[bool]string{false: "0", true: "3"}[isCausal]
	if err := conn.Exec(ctx, "SET wsrep_sync_wait = "+wait, mariadb.SessionSetup, "SET wsrep_osu_method = TOI"); err != nil {
		conn.Close()
		return session{}, err
	}
	return session{conn, socket}, nil
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // NULL is 0
	return n
}

// observation is what the server has about the events.
type observation struct {
	node        string
	isFollowing bool
	scheduler   scheduler
	records     map[eventName]record
	events      []event
}

// readScheduler returns false if the cluster has no tables yet.
func (s session) readScheduler(ctx context.Context, o *observation) (exists bool, err error) {
	rows, err := s.Query(ctx, "SELECT is_wanted, node, ran_until, @@wsrep_node_name, (SELECT COUNT(*) FROM information_schema.SCHEMATA"+
		" WHERE SCHEMA_NAME = '"+eventstate.FollowDatabase+"') FROM "+eventstate.SchedulerTable)
	if len(rows) == 0 {
		if mariadb.Number(err) == mariadb.NoSuchTable {
			err = nil
		}
		return false, err
	}
	row := rows[0]
	o.scheduler, o.node, o.isFollowing = scheduler{row[0] == "1", row[1], number(row[2])}, row[3], row[4] != "0"
	return true, nil
}

// readEvents reads the records first: a record follows its change in Galera's order, so none is newer than its event.
func (s session) readEvents(ctx context.Context, o *observation) error {
	rows, err := s.Query(ctx, "SELECT db, name, modified, written, is_enabled FROM "+eventstate.EventsTable)
	if err != nil {
		return err
	}
	o.records = map[eventName]record{}
	for _, row := range rows {
		o.records[eventName{row[0], row[1]}] = record{number(row[2]), number(row[3]), row[4] == "1"}
	}
	rows, err = s.Query(ctx, "SELECT db, name, status, UNIX_TIMESTAMP(modified), "+
		"TIMESTAMPDIFF(SECOND, '1970-01-01', execute_at) FROM mysql.event")
	for _, row := range rows {
		o.events = append(o.events, event{eventName{row[0], row[1]}, row[2], number(row[3]), number(row[4])})
	}
	return err
}

func (n eventName) String() string {
	return sqltext.TableName{Database: n.database, Table: n.name}.String()
}

func (n eventName) condition() string {
	return " WHERE db = " + sqltext.QuoteText(n.database) + " AND name = " + sqltext.QuoteText(n.name)
}

func (s session) publish(ctx context.Context, n eventName, r record) error {
	return s.Exec(ctx, fmt.Sprintf("REPLACE INTO %s VALUES (%s, %s, %d, %t, %d)",
		eventstate.EventsTable, sqltext.QuoteText(n.database), sqltext.QuoteText(n.name), r.modified, r.isEnabled, r.written))
}

// locally runs statements that neither the other nodes nor a replica get. They need a session of their own: after a write
// with wsrep_on=OFF, MariaDB 11.8 can replicate rows of the same session that the other nodes cannot read, and are outvoted for.
func (s session) locally(ctx context.Context, statements ...string) error {
	local, err := open(ctx, s.socket, false)
	if err != nil {
		return err
	}
	defer local.Close()
	return local.Exec(ctx, append([]string{"SET wsrep_on = OFF, sql_log_bin = 0"}, statements...)...)
}

// setStatus changes the row of an event, unless a statement has changed it meanwhile. The scheduler does not notice that.
func (s session) setStatus(ctx context.Context, e event, status string) error {
	return s.locally(ctx, fmt.Sprintf("UPDATE mysql.event SET status = '%s', modified = modified%s "+
		"AND status = '%s' AND UNIX_TIMESTAMP(modified) = %d",
		status, e.condition(), e.status, e.modified))
}

// reload lets the scheduler read an event again. Only ALTER EVENT does that, and the columns that it overwrites are restored.
func (s session) reload(ctx context.Context, n eventName) error {
	kept := []string{
		"definer", "modified", "originator", "sql_mode", "time_zone", "character_set_client", "collation_connection", "db_collation",
	}
	rows, err := s.Query(ctx, "SELECT "+strings.Join(kept, ", ")+", on_completion, UNIX_TIMESTAMP() FROM mysql.event"+n.condition())
	if len(rows) == 0 {
		return err
	}
	row, completion, now := rows[0], "NOT PRESERVE", rows[0][len(kept)+1]
	if row[len(kept)] == "PRESERVE" {
		completion = "PRESERVE"
	}
	user, host, _ := strings.CutLast(row[0], "@")
	definer := sqltext.QuoteText(user)
	if host != "" { // otherwise it is a role
		definer += "@" + sqltext.QuoteText(host)
	}
	for i, column := range kept {
		kept[i] = column + " = " + sqltext.QuoteText(row[i])
	}
	quoted := sqltext.TableName{Database: n.database, Table: n.name}.Quoted()
	return s.locally(ctx, "SET timestamp = "+now, "ALTER DEFINER = "+definer+" EVENT "+quoted+" ON COMPLETION "+completion,
		"UPDATE mysql.event SET "+strings.Join(kept, ", ")+n.condition()+" AND UNIX_TIMESTAMP(modified) = "+now)
}
