package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"holdfast/agents/backup/catalog"
)

// queryTime limits a short statement.
const queryTime = time.Minute

// client runs statements with the command mariadb, which logs in as it does for root in a shell:
// through the socket, or with the options in /root/.my.cnf.
type client struct {
	runner
	options []string // before all other options: --defaults-file and the like
}

// query returns the rows of the statements, with their fields.
func (c client) query(ctx context.Context, statements string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	return c.queryLong(ctx, statements)
}

// queryLong is query for statements that may take hours.
func (c client) queryLong(ctx context.Context, statements string) ([][]string, error) {
	out, err := c.run(ctx, program{command: c.command("--batch", "--skip-column-names"), stdin: strings.NewReader(statements)})
	if err != nil {
		return nil, err
	}
	return splitRows(out), nil
}

// command returns the command line of the client. Without --binary-mode, the client would execute
// commands in its input, and \! runs a program as root.
func (c client) command(args ...string) []string {
	return append(append(append([]string{"mariadb"}, c.options...), "--binary-mode"), args...)
}

// splitRows splits the output of mariadb --batch into fields. Any user who may create a table can
// choose a name with a tab or a newline. The client escapes these characters, unless it runs with
// --raw.
func splitRows(text string) [][]string {
	unescape := strings.NewReplacer(`\0`, "\x00", `\t`, "\t", `\n`, "\n", `\\`, `\`)
	var rows [][]string
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		for i, field := range fields {
			fields[i] = unescape.Replace(field)
		}
		rows = append(rows, fields)
	}
	return rows
}

// firstColumn returns the first field of each row.
func firstColumn(rows [][]string) []string {
	column := make([]string, len(rows))
	for i, row := range rows {
		column[i] = row[0]
	}
	return column
}

// serverState has the values of the running server that a backup needs.
type serverState struct {
	values map[string]string // status and system variables
}

// serverStateQuery reads status and system variables. The start of the server is computed in one
// statement, so that it is the same each time.
const serverStateQuery = `SHOW GLOBAL VARIABLES; SHOW GLOBAL STATUS LIKE 'wsrep%';
	SELECT 'started', UNIX_TIMESTAMP() - VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'UPTIME';`

// readState reads the system variables of the server, its Galera status, and the time of its
// start.
func (c client) readState(ctx context.Context) (serverState, error) {
	rows, err := c.query(ctx, serverStateQuery)
	if err != nil && strings.Contains(err.Error(), "Access denied") {
		return serverState{}, fmt.Errorf("log in to the server: %w; write the password of root into /root/.my.cnf", err)
	}
	if err != nil {
		return serverState{}, fmt.Errorf("read the state of the server: %w", err)
	}
	s := serverState{values: map[string]string{}}
	for _, row := range rows {
		if len(row) == 2 {
			s.values[row[0]] = row[1]
		}
	}
	return s, nil
}

// isSynced reports whether the server is a member of the cluster and has applied all transactions.
func (s serverState) isSynced() bool {
	return s.values["wsrep_cluster_status"] == "Primary" && s.values["wsrep_local_state_comment"] == "Synced"
}

// source returns the server as the source of a backup. node is the name of this node.
func (s serverState) source(node string) catalog.Source {
	started, _ := strconv.ParseInt(s.values["started"], 10, 64) // 0 is no other server's start
	return catalog.Source{
		Node: node, Started: started, Version: versionNumber(s.values["version"]),
	}
}

// cluster returns the UUID of the Galera cluster of the server; "" for the zero value.
func (s serverState) cluster() string { return s.values["wsrep_cluster_state_uuid"] }

// versionNumber returns 10.11.19 for 10.11.19-MariaDB-0+deb12u1-log.
func versionNumber(version string) string {
	number, _, _ := strings.Cut(version, "-")
	return number
}

// directorySize returns the size of the files in a directory in bytes. Files that vanish meanwhile
// do not count, nor do galera.cache and old data from a restore.
func directorySize(directory string) int64 {
	var sum int64
	_ = filepath.WalkDir(directory, func(_ string, entry os.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the server deletes files at any time
		}
		if entry.IsDir() && entry.Name() == restoreDirectory {
			return fs.SkipDir
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && !strings.HasPrefix(entry.Name(), "galera.cache") {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
