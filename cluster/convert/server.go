package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Server runs the jobs of one node.
type Server struct {
	Client mariadb.Client
}

const (
	// session lets each stored value pass unchanged; the checksums prove that. A statement that waits for a lock makes all
	// later clients of its table wait, so it gives up soon.
	session = "SET sql_mode = 'NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', check_constraint_checks = 0, lock_wait_timeout = 30"
	// locally keeps the next statements on this node, and out of its binary log.
	locally = "SET wsrep_on = OFF, sql_log_bin = 0;\n"
)

// stopTime is how long a job that is stopped waits for the end of its statement.
const stopTime = 20 * time.Second

// send returns the rows of statements, which it sends as they are. The end of ctx also ends the running statement, which
// would otherwise keep its locks, and change tables during the next job.
func (s Server) send(ctx context.Context, statements ...string) (rows [][]string, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	err = s.Client.WithSession(ctx, func(conn *mariadb.Conn) error {
		id, err := conn.Query(ctx, session, "SELECT CONNECTION_ID()")
		if err != nil {
			return err
		}
		running, disconnect := context.WithCancel(context.WithoutCancel(ctx))
		defer disconnect()
		defer context.AfterFunc(ctx, func() {
			time.AfterFunc(stopTime, disconnect)
			_, _ = s.Client.Query(running, "KILL QUERY "+id[0][0]) // the statement may have ended
		})()
		for i := 0; i < len(statements) && err == nil; i++ {
			var result [][]string
			result, err = conn.Query(running, statements[i])
			rows, err = append(rows, result...), cmp.Or(err, ctx.Err())
		}
		return err
	})
	return rows, err
}

// query returns the rows of a script.
func (s Server) query(ctx context.Context, script string) ([][]string, error) {
	return s.send(ctx, sqltext.Statements(script)...)
}

func (s Server) execute(ctx context.Context, script string) error {
	_, err := s.query(ctx, script)
	return err
}

// catchUp waits until the server has applied what the other nodes have written.
func (s Server) catchUp(ctx context.Context) error {
	const timeout, attempts = 1205, 10 // each takes 30 s
	for attempt := 1; ; attempt++ {
		rows, err := s.query(ctx, "SET wsrep_sync_wait = 1; SELECT @@wsrep_on AND VARIABLE_VALUE = 'Primary' FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'wsrep_cluster_status';")
		switch {
		case mariadb.Number(err) == timeout && attempt < attempts:
		case mariadb.IsDenied(err):
			return fmt.Errorf("%w; write the password of root into /root/.my.cnf there", err)
		case err != nil:
			return fmt.Errorf("%w; convert needs the servers of all nodes, see holdfast-cluster status", err)
		case len(rows) != 1 || rows[0][0] != "1":
			return errors.New("the server does not replicate; convert needs the servers of all nodes, see holdfast-cluster status")
		default:
			return nil
		}
	}
}

// run runs a job, after the effects of all earlier ones.
func (s Server) run(ctx context.Context, j job) (o outcome, err error) {
	if j.Operation == end {
		return o, nil
	}
	if err := s.catchUp(ctx); err != nil {
		return o, err
	}
	switch t := j.Table; j.Operation {
	case begin, catchUp:
	case list:
		o.Listing, err = s.list(ctx, j.Only)
	case inspect:
		o.Copy, err = s.inspect(ctx, t)
	case define:
		_, err = s.define(ctx, t)
	case freeze:
		err = s.freeze(ctx, t)
	case thaw:
		err = s.dropTriggers(ctx, t, locally)
	case number:
		o.Size, err = s.number(ctx, t)
	case alter:
		err = s.alter(ctx, t)
	case tidy:
		err = s.execute(ctx, locally+"DROP TABLE IF EXISTS "+beside(t, rowsTable).Quoted()+";")
	case create:
		err = s.create(ctx, t)
	case fill:
		err = s.fill(ctx, t, j.Offset)
	case save:
		err = s.execute(ctx, "RENAME TABLE "+beside(t, newTable).Quoted()+" TO "+beside(t, j.Name).Quoted()+";")
	case replace:
		err = s.replace(ctx, t, j.Counter)
	case discard:
		err = s.execute(ctx, "DROP TABLE IF EXISTS "+beside(t, noteTable).Quoted()+", "+beside(t, newTable).Quoted()+";")
	default:
		err = fmt.Errorf("holdfast-cluster has no job %q there; install the same version on all nodes", j.Operation)
	}
	return o, err
}

// is returns the condition for the rows of a table in a view of information_schema.
func is(t Table, databaseColumn, tableColumn string) string {
	return databaseColumn + " = " + sqltext.QuoteText(t.Database) + " AND " + tableColumn + " = " + sqltext.QuoteText(t.Table)
}

// engine returns the engine of a table, or "" if this server lacks the table.
func (s Server) engine(ctx context.Context, t Table) (string, error) {
	rows, err := s.query(ctx, "SELECT IFNULL(ENGINE, 'unknown') FROM information_schema.TABLES WHERE "+is(t, "TABLE_SCHEMA", "TABLE_NAME")+";")
	if len(rows) == 0 {
		return "", err
	}
	return rows[0][0], err
}
