package alter

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// Server returns the socket of the server of this node.
type Server func() (socket string)

// withSession calls use with a session that has all privileges.
func (s Server) withSession(ctx context.Context, use func(*mariadb.Conn) error) error {
	limited, cancel := context.WithTimeout(ctx, mariadb.QueryTime)
	defer cancel()
	conn, err := mariadb.ConnectAsOwner(limited, s(), mariadb.SessionSetup)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}

// withTrial calls use with a function that runs a statement on this node only. The session cannot replicate afterwards.
func withTrial(ctx context.Context, conn *mariadb.Conn, use func(exec func(statement string) error) error) error {
	const local, lock = "SET wsrep_on = OFF, sql_log_bin = 0", "DO GET_LOCK('holdfast trial', 600)"
	if err := conn.Exec(ctx, local, lock); err != nil {
		return err
	}
	// A trial takes moments. If it ended with ctx, its table would stay.
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), mariadb.QueryTime)
	defer cancel()
	err := use(func(statement string) error { return conn.Exec(limited, statement) })
	return cmp.Or(err, conn.Exec(limited, "DROP TABLE IF EXISTS "+schemachange.TrialTable.Quoted()))
}

// Numbers of MariaDB's errors.
const (
	notReady       = 1047
	noSuchDatabase = 1049
	shuttingDown   = 1053
	noSuchColumn   = 1054
	duplicateRow   = 1062
	noSuchThread   = 1094
	unknownError   = 1105
	diskFull       = 1114
	noSuchGrant    = 1141
	lockTimeout    = 1205
	notSupported   = 1846
	killed         = 1927
)

// queryWith returns a session for which only a missing object has no rows. Any other refusal proves nothing about a table.
func queryWith(ctx context.Context, conn *mariadb.Conn) ddl.Session {
	return func(query string) ([][]string, error) {
		rows, err := conn.Query(ctx, query)
		if slices.Contains([]int{noSuchDatabase, noSuchColumn, noSuchGrant, mariadb.NoSuchTable}, mariadb.Number(err)) {
			return nil, nil
		}
		return rows, err
	}
}

// isPassing reports whether an error is nil, or comes from the state of the cluster, so that another attempt can succeed.
func isPassing(err error) bool {
	return slices.Contains([]int{0, notReady, shuttingDown, lockTimeout, mariadb.Deadlock, interrupted, killed}, mariadb.Number(err))
}

func readStatus(ctx context.Context, conn *mariadb.Conn, name string) (string, error) {
	values, err := conn.Values(ctx, "SHOW GLOBAL STATUS LIKE '"+name+"'")
	return values[name], err
}

func readCluster(ctx context.Context, conn *mariadb.Conn) (string, error) {
	return readStatus(ctx, conn, "wsrep_cluster_state_uuid")
}

func readJobs(ctx context.Context, conn *mariadb.Conn) ([]schemachange.Job, error) {
	rows, err := conn.Query(ctx, schemachange.JobsQuery)
	return schemachange.ParseJobs(rows), err
}
