// Package follow applies the binary log of an old server to the cluster, as an ordinary client. So the cluster numbers
// the transactions itself, and each node can go on where another one has stopped. ../DESIGN.md has the argument.
package follow

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
)

const (
	stateTable = dump.FollowDatabase + ".state"
	nodesTable = dump.FollowDatabase + ".nodes"
)

// State is the one row in which the cluster keeps how far it has followed.
type State struct {
	Position oldserver.Position `json:"position"` // the cluster has the log before it, and nothing after it
	Time     time.Time          `json:"time"`     // at which the old server was there; zero before the first event
	Node     string             `json:"node"`     // that follows; "" if each one may
	Error    string             `json:"error"`    // the last one, until the following goes on
	// IsStopped means that the error needs the operator.
	IsStopped bool `json:"stopped"`
	// IsAtStatement means that the next event is a statement that the cluster cannot run, and Skips that it need not.
	IsAtStatement bool `json:"at_statement"`
	Skips         bool `json:"skips"`
	// Before is the fingerprint of the definitions before the next event, if that statement may have run.
	Before string `json:"before"`
	// Statements counts those that have run or were skipped.
	Statements int `json:"statements"`
	// Reopen undoes what a switch has begun to do to the old server, after its first comparison.
	Reopen string `json:"reopen"`
}

// ErrNotFollowing is the error if the cluster has no position.
var ErrNotFollowing = errors.New("the cluster follows no server; unless the switch is done, first import a dump of holdfast-cluster dump --follow")

// errOvertaken is the error if another follower, or a command, has changed the state.
var errOvertaken = errors.New("another node or command has taken over the following; repeat the command")

// Error numbers of the server.
const syntaxError, noSuchTable, deadlock = 1064, 1146, 1213

// row is a state as it was read or written last.
type row struct {
	State
	version string // new with each write
}

// Prepare stores the position of a dump that the cluster has imported.
func Prepare(ctx context.Context, cluster mariadb.Client, p oldserver.Position) error {
	err := cluster.WithSession(ctx, func(conn *mariadb.Conn) error {
		return conn.Exec(ctx, "CREATE DATABASE "+dump.FollowDatabase,
			"CREATE TABLE "+nodesTable+" (name VARBINARY(255) PRIMARY KEY, seen DOUBLE NOT NULL) ENGINE=InnoDB",
			"CREATE TABLE "+stateTable+" (id INT PRIMARY KEY, version VARBINARY(64) NOT NULL, state BLOB NOT NULL) ENGINE=InnoDB",
			"INSERT INTO "+stateTable+" VALUES (1, '', "+literal(State{Position: p})+")")
	})
	if err != nil {
		return fmt.Errorf("store the position of the dump: %w; repeat the import with --replace", err)
	}
	return nil
}

// End removes the position, if there is one. No follower can commit afterwards, and the services end.
func End(ctx context.Context, cluster mariadb.Client) error {
	err := withSession(ctx, cluster, func(conn *mariadb.Conn) error {
		rows, err := conn.Query(ctx, "SHOW DATABASES LIKE '"+dump.FollowDatabase+"'")
		if len(rows) == 0 {
			return err
		}
		return conn.Exec(ctx, "DROP DATABASE IF EXISTS "+dump.FollowDatabase)
	})
	if err != nil {
		return fmt.Errorf("end the following: %w", err)
	}
	return nil
}

// withSession calls use with a session of [Connect].
func withSession(ctx context.Context, cluster mariadb.Client, use func(*mariadb.Conn) error) error {
	conn, err := Connect(ctx, cluster)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}

// Connect opens a session on this node that reads all that the cluster has committed, and whose writes reach the other nodes.
func Connect(ctx context.Context, cluster mariadb.Client) (*mariadb.Conn, error) {
	const failure = "connect to the server of this node: %w; use a node that holdfast-cluster status shows as healthy"
	ctx, cancel := context.WithTimeout(ctx, mariadb.QueryTime)
	defer cancel()
	conn, err := cluster.LogIn(ctx)
	if err != nil {
		return nil, fmt.Errorf(failure, err)
	}
	// An annotation would have all rows a second time.
	rows, err := conn.Query(ctx, mariadb.SessionSetup, "SET wsrep_sync_wait = 9, binlog_annotate_row_events = OFF",
		"SELECT @@wsrep_on AND @@wsrep_provider <> 'none'")
	if err == nil && (len(rows) == 0 || rows[0][0] != "1") {
		err = errors.New("it does not replicate")
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf(failure, err)
	}
	return conn, nil
}

// literal returns a state for a statement.
func literal(s State) string {
	text, _ := json.Marshal(s) //nolint:errchkjson // its times are from clocks
	return fmt.Sprintf("x'%x'", text)
}

// readRow reads the state. option ends the query.
func readRow(ctx context.Context, conn *mariadb.Conn, option string) (r row, err error) {
	rows, err := conn.Query(ctx, "SELECT version, state FROM "+stateTable+" WHERE id = 1 "+option)
	if mariadb.Number(err) == noSuchTable || err == nil && len(rows) == 0 {
		return r, ErrNotFollowing
	} else if err != nil {
		return r, fmt.Errorf("read the position of the cluster: %w", err)
	}
	r.version = rows[0][0]
	return r, json.Unmarshal([]byte(rows[0][1]), &r.State)
}

// commit commits the open transaction with a new state, unless the row has changed since it was read. Each such transaction
// writes the row, so Galera lets only one of two commit.
func (r *row) commit(ctx context.Context, conn *mariadb.Conn, next State) error {
	version := rand.Text()
	rows, err := conn.Query(ctx, "SET timestamp = DEFAULT", // applied rows have set that of the old server
		fmt.Sprintf("UPDATE %s SET version = '%s', state = %s WHERE id = 1 AND version = x'%x'", stateTable, version, literal(next), r.version),
		"SELECT ROW_COUNT()")
	if err == nil && rows[0][0] != "1" {
		err = errOvertaken
	}
	if err == nil {
		err = conn.Exec(ctx, "COMMIT")
	}
	if err == nil {
		*r = row{next, version}
	}
	return err
}

// change changes the current state. A follower that has read it before can no longer commit.
func change(ctx context.Context, conn *mariadb.Conn, edit func(*State) error) (r row, err error) {
	for {
		if err = conn.Exec(ctx, "BEGIN"); err == nil {
			r, err = readRow(ctx, conn, "FOR UPDATE")
		}
		next := r.State
		if err == nil {
			err = edit(&next)
		}
		if err == nil {
			err = r.commit(ctx, conn, next)
		}
		if err != nil {
			_ = conn.Exec(ctx, "ROLLBACK") // a lost session has no transaction
		}
		if mariadb.Number(err) != deadlock {
			return r, err
		}
	}
}

// Resume lets the nodes try again after an error.
func Resume(ctx context.Context, cluster mariadb.Client) error {
	return changeStopped(ctx, cluster, func(*State) error { return nil })
}

// Skip lets the nodes go on after the statement at which they have stopped.
func Skip(ctx context.Context, cluster mariadb.Client) error {
	return changeStopped(ctx, cluster, func(s *State) error {
		if s.Skips = true; !s.IsAtStatement {
			return errors.New("the following has not stopped at a statement, and rows cannot be skipped; see holdfast-cluster follow status")
		}
		return nil
	})
}

func changeStopped(ctx context.Context, cluster mariadb.Client, edit func(*State) error) error {
	return withSession(ctx, cluster, func(conn *mariadb.Conn) error {
		_, err := change(ctx, conn, func(s *State) error {
			err := edit(s)
			if s.IsStopped {
				s.IsStopped, s.IsAtStatement, s.Error = false, false, ""
			}
			return err
		})
		return err
	})
}
