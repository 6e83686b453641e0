package transfer

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// session begins each connection, after mariadb.SessionSetup. It accepts each value that a table can
// have. Results are not converted, because a conversion can lose bytes. A setting that Galera does
// not send with DDL, such as innodb_strict_mode, must keep its default: otherwise a statement could
// succeed on this node only.
const session = `SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', character_set_results = binary,
	explicit_defaults_for_timestamp = 1, foreign_key_checks = 0, check_constraint_checks = 0, sql_notes = 1, max_error_count = 64`

// stallLimit is how long a server may take for one step, such as DDL or one transaction. Both wait
// for the slowest node of the cluster.
const stallLimit = 30 * time.Minute

// withSession calls use with a new session.
func withSession(ctx context.Context, c server.Client, use func(*mariadb.Conn) error) error {
	return c.WithSession(ctx, func(conn *mariadb.Conn) error {
		if err := conn.Exec(ctx, session); err != nil {
			return err
		}
		return use(conn)
	})
}

// run returns the rows of statements, which it sends as they are.
func run(ctx context.Context, c server.Client, statements ...string) (rows [][]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	err = withSession(ctx, c, func(conn *mariadb.Conn) error {
		rows, err = conn.Query(ctx, statements...)
		return err
	})
	return rows, err
}

// query returns the rows of a script.
func query(ctx context.Context, c server.Client, script string) ([][]string, error) {
	return run(ctx, c, sqltext.Statements(script)...)
}

// execute runs a script whose result is not needed.
func execute(ctx context.Context, c server.Client, script string) error {
	_, err := query(ctx, c, script)
	return err
}

// rules are the settings of the cluster that decide what a transfer may write.
type rules struct {
	packet, writeSetBytes, writeSetRows int // writeSetRows is 0 without a limit
	wsrepMode                           string
	needsInnoDB                         bool
	trustsFunctions                     bool // it accepts a function that does not declare what it does
	ignoresCase                         bool // in the names of databases and tables
}

// readRules reads the rules from the server of this node.
func readRules(ctx context.Context, c server.Client) (rules, error) {
	// wsrep_sync_wait: the checks that follow see what was dropped or created on another node.
	rows, err := query(ctx, c, `SET wsrep_sync_wait = 1; SELECT @@max_allowed_packet, @@wsrep_max_ws_size, @@wsrep_max_ws_rows, @@wsrep_mode,
		@@enforce_storage_engine <=> 'InnoDB', @@log_bin_trust_function_creators OR NOT @@log_bin, @@lower_case_table_names;`)
	if err != nil {
		return rules{}, fmt.Errorf("read the settings of the server: %w", err)
	}
	row := rows[0]
	number := func(i int) int {
		n, _ := strconv.Atoi(row[i]) // these variables are numbers
		return n
	}
	return rules{
		packet: number(0), writeSetBytes: number(1), writeSetRows: number(2), wsrepMode: row[3],
		needsInnoDB: number(4) == 1 || strings.Contains(row[3], "STRICT_REPLICATION"), trustsFunctions: number(5) == 1, ignoresCase: number(6) == 1,
	}, nil
}

// replicates reports whether Galera replicates the rows of an engine.
func (r rules) replicates(engine string) bool {
	return engine == "InnoDB" || strings.Contains(r.wsrepMode, "REPLICATE_"+strings.ToUpper(engine))
}
