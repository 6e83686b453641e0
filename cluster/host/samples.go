package host

import (
	"context"
	"fmt"
	"slices"

	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
)

// sampleLimits let the server give up a table that is locked, or that begins with a long history or with huge values.
const sampleLimits = "SET SESSION lock_wait_timeout=0, max_statement_time=2"

// SampleTables implements [state.Source].
func (Machine) SampleTables(skip, count int) (sums map[string]string, hasMore bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), state.ListTime)
	defer cancel()
	conn, err := logInForSamples(ctx)
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	// The list has only names, so it opens no table.
	names, err := conn.Query(ctx, fmt.Sprintf("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE %s ORDER BY BINARY TABLE_SCHEMA, BINARY TABLE_NAME LIMIT %d, %d",
		state.IsUserDatabase, skip, count), sampleLimits)
	if err != nil {
		return nil, false, err
	}
	sums = map[string]string{}
	for _, row := range names {
		table := sqltext.TableName{Database: row[0], Table: row[1]}
		columns, err := comparableColumns(ctx, conn, table)
		if len(columns) > 0 {
			var sum rowsum.Sum
			if sum, err = rowsum.ReadFirst(ctx, conn, table, columns, state.SampledRows); err == nil {
				sums[table.Quoted()] = sum.Hashes
			} else if isDamage(err) {
				sums[table.Quoted()] = state.Damaged
			}
		}
		if err != nil && !conn.IsRefusal(ctx, err) {
			return nil, false, err
		}
	}
	return sums, len(names) == count, nil
}

// isDamage reports whether an error means that the files of a table are missing or corrupt.
func isDamage(err error) bool {
	const engineFailed, tablespaceMissing, tablespaceDiscarded, tableCorrupt, notInEngine = 1030, 1812, 1814, 1877, 1932
	return slices.Contains([]int{engineFailed, tablespaceMissing, tablespaceDiscarded, tableCorrupt, notInEngine}, mariadb.Number(err))
}

// SampleColumns implements [state.Source]. Each checksum includes the key, so that it matters which row has a value.
func (Machine) SampleColumns(name string) (map[string]string, error) {
	table, err := sqltext.ParseTableName(name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), state.ListTime)
	defer cancel()
	conn, err := logInForSamples(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.Exec(ctx, sampleLimits); err != nil {
		return nil, err
	}
	columns, err := comparableColumns(ctx, conn, table)
	key := slices.DeleteFunc(slices.Clone(columns), func(c rowsum.Column) bool { return !c.IsKey })
	sums := map[string]string{}
	for _, column := range columns {
		var sum rowsum.Sum
		if sum, err = rowsum.ReadFirst(ctx, conn, table, append(slices.Clip(key), column), state.SampledRows); err != nil {
			break
		}
		sums[column.Name] = sum.Hashes
	}
	if err != nil && !conn.IsRefusal(ctx, err) {
		return nil, err
	}
	return sums, nil
}

// logInForSamples also waits until the server has caught up. Otherwise a node that lags would show the same old rows each time.
func logInForSamples(ctx context.Context) (*mariadb.Conn, error) {
	conn, err := logIn(ctx, "")
	if err != nil {
		return nil, err
	}
	if err := conn.Exec(ctx, mariadb.SessionSetup, "SET STATEMENT wsrep_sync_wait=1 FOR SELECT 1 FROM mysql.db LIMIT 0"); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// comparableColumns returns no columns unless the table is one of InnoDB with a key, whose first rows are the same on each node.
func comparableColumns(ctx context.Context, conn *mariadb.Conn, table sqltext.TableName) ([]rowsum.Column, error) {
	rows, err := conn.Query(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND ENGINE = 'InnoDB'",
		sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table)))
	if len(rows) == 0 {
		return nil, err
	}
	columns, err := rowsum.Columns(ctx, conn, table)
	if !slices.ContainsFunc(columns, func(c rowsum.Column) bool { return c.IsKey }) {
		return nil, err
	}
	return columns, err
}
