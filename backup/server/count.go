package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// rowCounts are the numbers of rows of the source at one position.
type rowCounts struct {
	seqno  int64    // the last transaction of Galera
	gtids  string   // the last transactions in the binary log
	tables []string // all tables and views
	rows   map[string]int64
}

// rowCounter counts the rows of the source while it is copied. It opens a snapshot of the data at
// the moment at which the copy ends: while commits are blocked. So the counts of the restored copy
// must be the same, however busy the cluster is.
//
// A snapshot does not protect against DDL, which goes on when the copy has ended: after RENAME TABLE or
// EXCHANGE PARTITION a name has other rows, and Galera aborts a transaction that is in the way of DDL. So
// a count is used only if the transaction is still open afterwards, and if InnoDB then has the same IDs
// for the table as at the end of the copy. From its count on, the transaction has a lock on the table.
type rowCounter struct {
	ctx      context.Context
	close    context.CancelFunc // ends the session, also while rows are counted
	counting []string           // is prepared, because commits are blocked only for a moment
	batches  chan []string      // statements for the session
	ended    chan [][]string

	hasReadSchema, hasStarted bool
}

// countTime limits the counting, because the snapshot makes the server keep old rows. The smallest
// tables come first.
const countTime = 30 * time.Second

// counterOptions end a statement after countTime, because the server does not notice that its client has
// gone.
const counterOptions = "SET SESSION max_statement_time = 30"

// newRowCounter connects to the server. The caller must close the rowCounter.
func (c Client) newRowCounter(ctx context.Context, tables []string) *rowCounter {
	ctx, cancel := context.WithCancel(ctx)
	r := &rowCounter{ctx: ctx, close: cancel, counting: countStatements(tables), batches: make(chan []string, 2), ended: make(chan [][]string, 1)}
	go func() {
		var rows [][]string
		// After an error, fewer tables are compared. Without a position, CopyData fails.
		_ = c.WithSession(ctx, func(conn *mariadb.Conn) error {
			rows = r.run(conn)
			return nil
		})
		r.ended <- rows
	}()
	return r
}

// run runs the batches of readSchema and begin, and returns their rows. It goes on after an error, because a table may
// have been dropped.
func (r *rowCounter) run(conn *mariadb.Conn) (rows [][]string) {
	_ = conn.Exec(r.ctx, counterOptions) // then the others fail, too
	for range cap(r.batches) {
		select {
		case <-r.ctx.Done():
		case batch := <-r.batches:
			for _, statement := range batch {
				result, _ := conn.Query(r.ctx, statement)
				rows = append(rows, result...)
			}
		}
	}
	return rows
}

// positionQuery returns the position of the server.
const positionQuery = "SELECT 'position', VARIABLE_VALUE, @@gtid_binlog_pos FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'WSREP_LAST_COMMITTED'"

// InnoDBTables returns a derived table with the ID and FLAG of each table, partition and full-text index of
// InnoDB. NAME is InnoDB's name for it, and QUOTED_NAME is `database`.`table`.
func InnoDBTables() string {
	return "(SELECT " + NameOfFile("NAME") + " AS QUOTED_NAME, NAME, TABLE_ID, FLAG FROM information_schema.INNODB_SYS_TABLES) AS innodb_tables"
}

// NameOfFile returns an expression for `database`.`table`. path is an expression for the path of a file of
// the table or of one of its partitions, in datadir and without an extension.
func NameOfFile(path string) string {
	decode := func(name string) string {
		return "CONVERT(CONVERT(CAST(" + name + " AS BINARY) USING filename) USING utf8mb4) COLLATE utf8mb4_bin"
	}
	return strings.NewReplacer("TABLE_SCHEMA", decode("SUBSTRING_INDEX("+path+", '/', 1)"),
		"TABLE_NAME", decode("SUBSTRING_INDEX(SUBSTRING_INDEX("+path+", '/', -1), '#', 1)")).Replace(fullName)
}

// identityQuery returns a query for a checksum of the IDs of each table. kind is the first field of its rows.
func identityQuery(kind, condition string) string {
	return "SELECT '" + kind + "', QUOTED_NAME, SUM(CRC32(CONCAT(NAME, ' ', TABLE_ID))) FROM " + InnoDBTables() + " WHERE " + condition + " GROUP BY QUOTED_NAME"
}

// readSchema reads the tables, which must be done while DDL is blocked. It does not wait. The queries
// open no table, so they wait for no lock.
func (r *rowCounter) readSchema() {
	if !r.hasReadSchema {
		r.hasReadSchema = true
		r.batches <- []string{"SELECT 'table', " + fullName + " FROM information_schema.TABLES", identityQuery("copied", "TRUE")}
	}
}

// begin opens the snapshot and starts to count. It does not wait.
func (r *rowCounter) begin() {
	if r.hasStarted {
		return
	}
	r.readSchema()
	r.hasStarted = true
	time.AfterFunc(countTime, r.close)
	r.batches <- r.counting
}

// countStatements returns the statements that open the snapshot, and count the rows of tables.
func countStatements(tables []string) []string {
	statements := []string{positionQuery, "START TRANSACTION WITH CONSISTENT SNAPSHOT", positionQuery}
	// To read IDs, the server reads those of all tables, so it does this for several tables at once.
	// The groups get smaller as the tables get larger, because an unfinished group is lost.
	for len(tables) > 0 {
		group := tables[:min(max(1, len(tables)/4), 500)]
		tables = tables[len(group):]
		names := make([]string, len(group))
		for i, table := range group {
			names[i] = sqltext.QuoteText(table)
			statements = append(statements, "SELECT 'count', "+names[i]+", COUNT(*) FROM "+table)
		}
		statements = append(statements, identityQuery("counted", "QUOTED_NAME IN ("+strings.Join(names, ", ")+")"), "SELECT 'open', @@in_transaction")
	}
	return statements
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
	return fmt.Sprintf("SELECT %s, COUNT(*) FROM %s;\n", sqltext.QuoteText(table), table)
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

// parseCounts reads the rows of a rowCounter. It returns the zero value if there was a write
// while the snapshot was opened.
func parseCounts(rows [][]string) rowCounts {
	counts := rowCounts{rows: map[string]int64{}}
	var positions [][]string
	copied, group, isSame := map[string]string{}, map[string]int64{}, map[string]bool{}
	for _, row := range rows {
		switch kind := row[0]; {
		case kind == "table" && len(row) == 2:
			counts.tables = append(counts.tables, row[1])
		case kind == "open" && len(row) == 2:
			for table, n := range group {
				if row[1] == "1" && isSame[table] {
					counts.rows[table] = n
				}
			}
			clear(group)
		case len(row) != 3:
		case kind == "position":
			positions = append(positions, row)
		case kind == "copied":
			copied[row[1]] = row[2]
		case kind == "counted":
			isSame[row[1]] = copied[row[1]] == row[2]
		case kind == "count":
			maps.Copy(group, ParseRowCounts([][]string{row[1:]}))
		}
	}
	if len(positions) != 2 || !slices.Equal(positions[0], positions[1]) {
		return rowCounts{}
	}
	counts.seqno, _ = strconv.ParseInt(positions[0][1], 10, 64) // 0 is the position of no copy
	counts.gtids = positions[0][2]
	return counts
}
