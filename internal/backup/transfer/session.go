package transfer

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/backup/server"
	"holdfast/internal/program"
)

// session begins each connection, after server.SessionSetup. It accepts each value that a table can
// have. Results are not converted, because a conversion can lose bytes. A setting that Galera does
// not send with DDL, such as innodb_strict_mode, must keep its default: otherwise a statement could
// succeed on this node only.
const session = `SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', character_set_results = binary,
	explicit_defaults_for_timestamp = 1, foreign_key_checks = 0, check_constraint_checks = 0, sql_notes = 1, max_error_count = 64;
`

// stallLimit is how long a server may take for one step, such as DDL or one transaction. Both wait
// for the slowest node of the cluster.
const stallLimit = 30 * time.Minute

// command returns the command line of a client. A new connection would lack the session.
func command(c server.Client, args ...string) []string {
	return c.Command(append([]string{
		"--batch", "--skip-column-names", "--quick", "--comments", "--skip-reconnect", "--max-allowed-packet=1G",
	}, args...)...)
}

// query returns the rows of statements. args are more options of the client.
func query(ctx context.Context, c server.Client, statements string, args ...string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	var rows [][]string
	err := stream(ctx, c, statements, func(fields [][]byte) error {
		row := make([]string, len(fields))
		for i, field := range fields {
			row[i] = string(field)
		}
		rows = append(rows, row)
		return nil
	}, args...)
	return rows, err
}

// execute runs statements whose result is not needed.
func execute(ctx context.Context, c server.Client, statements string) error {
	_, err := query(ctx, c, statements)
	return err
}

// stream calls onRow with each row of the statements. The fields are valid during the call.
func stream(ctx context.Context, c server.Client, statements string, onRow func([][]byte) error, args ...string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	output := &rowSplitter{onRow: func(fields [][]byte) error {
		err := onRow(fields)
		if err != nil {
			cancel(err)
		}
		return err
	}}
	input := io.MultiReader(strings.NewReader(session), strings.NewReader(statements))
	_, err := c.Run(ctx, program.Program{Command: command(c, args...), Stdin: input, Stdout: output})
	return err
}

// rowSplitter splits the output of mariadb --batch into rows and fields, and removes its escapes.
type rowSplitter struct {
	onRow     func([][]byte) error
	row       []byte
	ends      []int // of the complete fields in row
	isEscaped bool
}

// Write calls onRow with each row that is complete.
func (s *rowSplitter) Write(data []byte) (int, error) {
	for i, b := range data {
		switch {
		case s.isEscaped:
			if n := strings.IndexByte("0tn", b); n >= 0 {
				b = "\x00\t\n"[n]
			}
			s.row, s.isEscaped = append(s.row, b), false
		case b == '\\':
			s.isEscaped = true
		case b == '\t':
			s.ends = append(s.ends, len(s.row))
		case b == '\n':
			fields, start := make([][]byte, 0, len(s.ends)+1), 0
			for _, end := range append(s.ends, len(s.row)) {
				fields, start = append(fields, s.row[start:end]), end
			}
			s.row, s.ends = s.row[:0], s.ends[:0]
			if err := s.onRow(fields); err != nil {
				return i, err
			}
		default:
			s.row = append(s.row, b)
		}
	}
	return len(data), nil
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
