package mariadb

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/base/sqltext"
)

// Client logs in as the command mariadb does for root in a shell: through the socket, with the user and the password
// in /root/.my.cnf, if there are any. Each call has a session of its own, and reads the option files again.
type Client struct {
	program.Runner
	// Options say where the login is, as for that command: --defaults-file or --no-defaults, then --socket and --user.
	Options []string
}

// QueryTime limits a login, and a short statement.
const QueryTime = time.Minute

// SessionSetup is the statement after which a session does not depend on the global variables of the
// server. It must mean the same in every sql_mode.
const SessionSetup = "SET NAMES utf8mb4, SESSION sql_mode = 'NO_ENGINE_SUBSTITUTION', time_zone = '+00:00', lc_messages = 'en_US'," +
	" autocommit = 1, completion_type = 'NO_CHAIN', tx_isolation = 'REPEATABLE-READ', tx_read_only = 0, system_versioning_asof = DEFAULT," +
	" sql_select_limit = 18446744073709551615, max_join_size = 18446744073709551615, sql_big_selects = 1, sql_safe_updates = 0," +
	" sql_auto_is_null = 0, sql_quote_show_create = 1, sql_if_exists = 0, foreign_key_checks = 1, unique_checks = 1," +
	" max_statement_time = 0, max_session_mem_used = 9223372036854775807, group_concat_max_len = 1048576, lock_wait_timeout = 86400," +
	" wait_timeout = 604800, net_read_timeout = 86400, net_write_timeout = 86400," +
	" idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0," +
	" wsrep_sync_wait = 0, wsrep_OSU_method = 'TOI'"

// Query runs the statements of a script until one fails, and returns the rows of all. NULL becomes "".
func (c Client) Query(ctx context.Context, script string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTime)
	defer cancel()
	return c.QueryLong(ctx, script)
}

// QueryLong is Query for statements that may take hours.
func (c Client) QueryLong(ctx context.Context, script string) (rows [][]string, err error) {
	err = c.WithSession(ctx, func(conn *Conn) error {
		rows, err = conn.Query(ctx, sqltext.Statements(script)...)
		return err
	})
	return rows, err
}

// WithSession calls use with a new session that has [SessionSetup]. If ctx ends meanwhile, the error is its cause.
func (c Client) WithSession(ctx context.Context, use func(*Conn) error) error {
	limited, cancel := context.WithTimeout(ctx, QueryTime)
	defer cancel()
	conn, err := c.LogIn(limited)
	if err == nil {
		defer conn.Close()
		err = conn.Exec(limited, SessionSetup)
	}
	if err == nil {
		err = use(conn)
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("the server did not answer in time")
	}
	return err
}

// LogIn opens a session with the defaults of the server.
func (c Client) LogIn(ctx context.Context) (*Conn, error) {
	l, err := c.readLogin(ctx)
	if err != nil {
		return nil, err
	}
	if l.Socket = cmp.Or(l.Socket, DefaultSocket); l.User == "" {
		self, err := user.LookupId(strconv.Itoa(os.Geteuid()))
		if err != nil {
			return nil, fmt.Errorf("find the name for the login: %w", err)
		}
		l.User = self.Username
	}
	conn, refusal := l.Connect(ctx)
	// The command mariadb logs in with two kinds of accounts more than the driver does.
	switch Number(refusal) {
	case AccessDenied, AccessDeniedNoPassword: // an account with REQUIRE SSL
		l.TLS = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the permissions of the socket prove the server
	case PluginNotSupported: // such as pam or gssapi
		l, err = OwnerLogin(l.Socket)
	default:
		return conn, refusal
	}
	if err == nil {
		conn, err = l.Connect(ctx)
	}
	if err != nil {
		return nil, refusal
	}
	return conn, nil
}

// IsRefusal reports whether err is the failure of one statement, after which the session goes on.
func (c *Conn) IsRefusal(ctx context.Context, err error) bool {
	return Number(err) != 0 && c.Ping(ctx) == nil
}

// IsDenied reports whether the server has refused the user or the password of a login.
func IsDenied(err error) bool {
	return Number(err) == AccessDenied || Number(err) == AccessDeniedNoPassword
}
