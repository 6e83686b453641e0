package mariadb

import (
	"bufio"
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"strconv"
	"time"
)

// Conn is one session, for one goroutine. If a context ends during a call, the connection ends, but the server may
// finish the statement. After an error that is no [*Error], the session can only be closed.
type Conn struct {
	session driverConn
	socket  *socket
}

// driverConn is a connection of the driver. The pool of database/sql would replace a lost session, and repeat statements.
type driverConn interface {
	driver.Conn
	driver.QueryerContext
	driver.Pinger
}

// Close ends the session.
func (c *Conn) Close() {
	_ = c.session.Close() // it fails only if the server has ended the session
}

// Ping checks that the session is open.
func (c *Conn) Ping(ctx context.Context) error { return translate(c.session.Ping(ctx)) }

// Exec runs statements until one fails.
func (c *Conn) Exec(ctx context.Context, statements ...string) error {
	_, err := c.Query(ctx, statements...)
	return err
}

// CatchUp waits until the server has applied all that the cluster has ordered so far.
func (c *Conn) CatchUp(ctx context.Context) error {
	return c.Exec(ctx, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1 FROM mysql.db LIMIT 0")
}

// Query runs statements until one fails, and returns the rows of all. NULL becomes "".
func (c *Conn) Query(ctx context.Context, statements ...string) ([][]string, error) {
	var rows [][]string
	for _, statement := range statements {
		err := c.Each(ctx, statement, func(_ []string, values [][]byte) error {
			row := make([]string, len(values))
			for i, value := range values {
				row[i] = string(value)
			}
			rows = append(rows, row)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// Values runs queries whose rows have a name and a value each, such as SHOW STATUS.
func (c *Conn) Values(ctx context.Context, queries ...string) (map[string]string, error) {
	rows, err := c.Query(ctx, queries...)
	values := make(map[string]string, len(rows))
	for _, row := range rows {
		values[row[0]] = row[len(row)-1]
	}
	return values, err
}

// Each runs a statement, and calls use with each row as it arrives. NULL is nil. The values are valid only during the call.
//
// They are the bytes that the server has sent, except that the driver parses integers, YEAR, FLOAT and DOUBLE: these keep
// their value, but not ZEROFILL or their notation. CONCAT(column) keeps both.
func (c *Conn) Each(ctx context.Context, statement string, use func(columns []string, values [][]byte) error) error {
	rows, err := c.session.QueryContext(ctx, statement, nil)
	if err != nil {
		return translate(err)
	}
	for results := rows.(driver.RowsNextResultSet); err == nil; {
		if err = c.readRows(rows, use); err == nil {
			err = results.NextResultSet()
		}
	}
	_ = rows.Close()   // nothing is left to read
	if err == io.EOF { //nolint:errorlint // an error of use is wrapped
		return nil
	}
	return translate(err)
}

// readRows calls use with each row of one result.
func (c *Conn) readRows(rows driver.Rows, use func(columns []string, values [][]byte) error) error {
	columns := rows.Columns()
	row, values := make([]driver.Value, len(columns)), make([][]byte, len(columns))
	for {
		if err := rows.Next(row); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		for i, value := range row {
			values[i] = formatValue(value)
		}
		if err := use(columns, values); err != nil {
			c.socket.Close() // the driver would read all other rows
			return fmt.Errorf("%w", err)
		}
	}
}

// formatValue returns the text of a value. Arithmetic with a text gives a DOUBLE, which callers read as an integer. So a whole
// number has no exponent, up to the size at which the server prints one.
func formatValue(value driver.Value) []byte {
	switch v := value.(type) {
	case nil:
		return nil
	case []byte:
		return v
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < 1e15 {
			return strconv.AppendFloat(nil, v, 'f', -1, 64)
		}
	}
	return fmt.Append(nil, value)
}

// QueryWatched is [Conn.Query] for a statement that can block. It sends the statement and calls watch, whose hasResult
// reports whether the server begins to answer within a time. If watch returns an error, the session ends with it, and the
// server still runs the statement.
func (c *Conn) QueryWatched(ctx context.Context, statement string, watch func(hasResult func(time.Duration) bool) error) ([][]string, error) {
	var watchErr error
	c.socket.beforeRead = func() error {
		watchErr = watch(c.socket.isReadable)
		return watchErr
	}
	rows, err := c.Query(ctx, statement)
	c.socket.beforeRead = nil // if nothing was sent
	return rows, cmp.Or(watchErr, err)
}

// socket is the connection below the driver.
type socket struct {
	net.Conn
	reader     *bufio.Reader
	beforeRead func() error // is called once; the driver reads only after it has sent the whole statement
}

func (s *socket) Read(p []byte) (int, error) {
	if before := s.beforeRead; before != nil {
		s.beforeRead = nil
		if err := before(); err != nil {
			return 0, err
		}
	}
	return s.reader.Read(p)
}

// isReadable reports whether the server sends something, or ends the connection, within wait.
func (s *socket) isReadable(wait time.Duration) bool {
	_ = s.SetReadDeadline(time.Now().Add(wait)) // it fails only for a closed connection, like Peek
	_, err := s.reader.Peek(1)
	_ = s.SetReadDeadline(time.Time{})
	return !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, net.ErrClosed) // closed at the end of the context
}
