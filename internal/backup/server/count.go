package server

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/program"
)

// rowCounts are the numbers of rows of the source at one position.
type rowCounts struct {
	seqno int64  // the last transaction of Galera
	gtids string // the last transactions in the binary log
	rows  map[string]int64
}

// rowCounter counts the rows of the source while it is copied. It opens a snapshot of the data at
// the moment at which the copy ends: while commits are blocked. So the counts of the restored copy
// must be the same, however busy the cluster is.
type rowCounter struct {
	cancel     context.CancelFunc
	statements *io.PipeWriter
	tables     []string
	ended      chan string
	hasStarted bool
}

// countTime limits the counting, because the snapshot makes the server keep old rows. The smallest
// tables come first.
const countTime = 30 * time.Second

// counterOptions keep the connection open during a long copy, and read at once although the server
// does not commit. They end a statement after countTime, because the server does not notice that
// its client has gone.
const counterOptions = "SET SESSION wait_timeout = 604800, wsrep_sync_wait = 0, max_statement_time = 30;\n"

// newRowCounter connects to the server. The caller must close the rowCounter.
func (c Client) newRowCounter(ctx context.Context, tables []string) *rowCounter {
	ctx, cancel := context.WithCancel(ctx)
	input, statements := io.Pipe()
	r := &rowCounter{cancel: cancel, statements: statements, tables: tables, ended: make(chan string, 1)}
	go func() {
		// --force: a table may have been dropped. An error only means that fewer tables are
		// compared.
		out, _ := c.Run(ctx, program.Program{
			Command: c.Command("--batch", "--skip-column-names", "--unbuffered", "--force"),
			Stdin:   io.MultiReader(strings.NewReader(counterOptions), input),
		})
		input.Close()
		r.ended <- out
	}()
	return r
}

// close ends the connection, also while rows are counted.
func (r *rowCounter) close() {
	r.statements.Close()
	r.cancel()
}

// positionQuery returns the position of the server.
const positionQuery = "SELECT 'position', VARIABLE_VALUE, @@gtid_binlog_pos FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'WSREP_LAST_COMMITTED';\n"

// begin opens the snapshot and starts to count. It does not wait.
func (r *rowCounter) begin() {
	r.hasStarted = true
	go func() {
		time.AfterFunc(countTime, r.cancel)
		fmt.Fprint(r.statements, positionQuery+"START TRANSACTION WITH CONSISTENT SNAPSHOT;\n"+positionQuery)
		for _, table := range r.tables {
			fmt.Fprint(r.statements, CountStatement(table))
		}
		r.statements.Close()
	}()
}

// result waits until the rows are counted. After countTime, it returns those counted so far. If
// begin was not called, it returns the zero value at once.
func (r *rowCounter) result() rowCounts {
	if !r.hasStarted {
		return rowCounts{}
	}
	return parseCounts(<-r.ended)
}

// CountStatement returns the statement that counts the rows of a table.
func CountStatement(table string) string {
	return fmt.Sprintf("SELECT %s, COUNT(*) FROM %s;\n", QuoteText(table), table)
}

// ParseRowCounts returns the number of rows by table. Each element of rows is the result of one
// countStatement: the name of the table and its number of rows. Invalid elements are skipped.
func ParseRowCounts(rows [][]string) map[string]int64 {
	counts := map[string]int64{}
	for _, row := range rows {
		if len(row) != 2 {
			continue
		}
		if n, err := strconv.ParseInt(row[1], 10, 64); err == nil {
			counts[row[0]] = n
		}
	}
	return counts
}

// parseCounts reads the output of a rowCounter. It returns the zero value if there was a write
// while the snapshot was opened.
func parseCounts(out string) rowCounts {
	rows := splitRows(out[:strings.LastIndex(out, "\n")+1]) // the client may have been stopped in the middle of a line
	if len(rows) < 2 || len(rows[0]) != 3 || !slices.Equal(rows[0], rows[1]) {
		return rowCounts{}
	}
	seqno, _ := strconv.ParseInt(rows[0][1], 10, 64) // 0 is the position of no copy
	return rowCounts{seqno: seqno, gtids: rows[0][2], rows: ParseRowCounts(rows[2:])}
}
