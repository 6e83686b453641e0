package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"holdfast/backup/catalog"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
)

// ReadCluster returns the UUID of the Galera cluster to which the data of this node belong.
func (c Client) ReadCluster(ctx context.Context, datadir string) (string, error) {
	if state, err := c.ReadState(ctx); err == nil {
		return state.Cluster(), nil
	}
	text, err := os.ReadFile(filepath.Join(datadir, "grastate.dat"))
	if err != nil {
		return "", fmt.Errorf("read the cluster UUID of the data on this node: %w", err)
	}
	grastate, err := wsrep.ParseGrastate(text)
	return grastate.Position.UUID, err
}

// Client reads a server for a backup.
type Client struct {
	mariadb.Client
	// ReadArguments returns the arguments with which the server is started; nil: it has none.
	ReadArguments func(context.Context, program.Runner) ([]string, error)
}

// State has the values of the running server that a backup needs.
type State struct {
	Values map[string]string // status and system variables
}

// serverStateQuery reads status and system variables. The start of the server is computed in one
// statement, so that it is the same each time.
const serverStateQuery = `SHOW GLOBAL VARIABLES; SHOW GLOBAL STATUS LIKE 'wsrep%';
	SELECT 'started', UNIX_TIMESTAMP() - VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'UPTIME';`

// ReadState reads the system variables of the server, its Galera status, and the time of its
// start.
func (c Client) ReadState(ctx context.Context) (State, error) {
	rows, err := c.Query(ctx, serverStateQuery)
	if mariadb.IsDenied(err) {
		return State{}, fmt.Errorf("log in to the server: %w; write the password of root into /root/.my.cnf", err)
	}
	if err != nil {
		return State{}, fmt.Errorf("read the state of the server: %w", err)
	}
	s := State{Values: map[string]string{}}
	for _, row := range rows {
		if len(row) == 2 {
			s.Values[row[0]] = row[1]
		}
	}
	return s, nil
}

// ReadApplied returns the seqno of the last transaction of the cluster, after it has waited until the server has applied it.
func (c Client) ReadApplied(ctx context.Context) (int64, error) {
	rows, err := c.Query(ctx, "SET SESSION wsrep_sync_wait = 1; SELECT 1; SHOW GLOBAL STATUS LIKE 'wsrep_last_committed';")
	if err != nil || len(rows) != 2 {
		return 0, err
	}
	return strconv.ParseInt(rows[1][len(rows[1])-1], 10, 64)
}

// IsSynced reports whether the server is a member of the cluster and has applied all transactions.
func (s State) IsSynced() bool {
	return s.Values["wsrep_cluster_status"] == "Primary" && s.Values["wsrep_local_state_comment"] == "Synced"
}

// Source returns the server as the source of a backup. node is the name of this node.
func (s State) Source(node string) catalog.Source {
	started, _ := strconv.ParseInt(s.Values["started"], 10, 64) // 0 is no other server's start
	return catalog.Source{
		Node: node, Started: started, Version: versionNumber(s.Values["version"]),
	}
}

// Cluster returns the UUID of the Galera cluster of the server; "" for the zero value.
func (s State) Cluster() string { return s.Values["wsrep_cluster_state_uuid"] }

// versionNumber returns 10.11.19 for 10.11.19-MariaDB-0+deb12u1-log.
func versionNumber(version string) string {
	number, _, _ := strings.Cut(version, "-")
	return number
}
