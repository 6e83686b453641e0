package mariadb

import (
	"context"
	"errors"
	"os"
	"time"
)

// Session is a connection to the server with all privileges.
type Session interface {
	// Values returns the rows of a query, which have a name and a value each.
	Values(query string) (map[string]string, error)
	Exec(statement string) error
}

// Administer calls use with a session that neither waits for the cluster nor has a max_statement_time. The
// deadline of ctx limits all of its statements.
func (c *Local) Administer(ctx context.Context, use func(Session) error) error {
	return c.administer(ctx, func(s Session) error {
		if err := s.Exec("SET SESSION wsrep_sync_wait=0, max_statement_time=0, sql_mode=''"); err != nil {
			return err
		}
		return use(s)
	})
}

// readValues runs one query with all privileges.
func (c *Local) readValues(ctx context.Context, query string) (values map[string]string, err error) {
	err = c.administer(ctx, func(s Session) error {
		values, err = s.Values(query)
		return err
	})
	return values, err
}

// administer runs queries with the account of the OS user that runs the server, which has all privileges. If the server
// refuses it, the account of the monitor may have them. The deadline of ctx limits the queries.
func (c *Local) administer(ctx context.Context, queries func(Session) error) error {
	ctx, cancel := onlyDeadline(ctx)
	defer cancel()
	first := serverUserLogin(c)
	conn, err := c.connect(ctx, first)
	// The connection for the status may still have the place that is reserved for administrators.
	for attempt := 0; errors.Is(err, ErrBusy) && attempt < 10; attempt++ {
		time.Sleep(backlogPause)
		conn, err = c.connect(ctx, first)
	}
	if first.needsOtherLogin(err) {
		l, _ := findLogin(c, os.ReadFile) // the monitor reports an invalid file
		conn, err = c.connect(ctx, l)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	return queries(adminSession{ctx, conn})
}

// adminSession implements Session.
type adminSession struct {
	ctx  context.Context // the session ends with the call of administer
	conn *Conn
}

func (s adminSession) Values(query string) (map[string]string, error) {
	return s.conn.Values(s.ctx, query)
}

func (s adminSession) Exec(statement string) error { return s.conn.Exec(s.ctx, statement) }
