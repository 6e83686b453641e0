package host

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/state"
	"holdfast/internal/mariadb"
	"holdfast/internal/rowsum"
	"holdfast/internal/sqltext"
)

// SampleTables implements [state.Source].
func (Machine) SampleTables(skip, count int) (sums map[string]string, hasMore bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), state.ListTime)
	defer cancel()
	conn, err := logIn(ctx, "")
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	// The causal read keeps a node that lags from showing old rows twice. The list has only names, so it opens no table.
	names, err := conn.Query(ctx, mariadb.SessionSetup, "SET STATEMENT wsrep_sync_wait=1 FOR SELECT 1 FROM mysql.db LIMIT 0", "SET SESSION lock_wait_timeout=0",
		fmt.Sprintf("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE %s ORDER BY BINARY TABLE_SCHEMA, BINARY TABLE_NAME LIMIT %d, %d",
			state.IsUserDatabase, skip, count))
	if err != nil {
		return nil, false, err
	}
	sums = map[string]string{}
	for _, row := range names {
		table := sqltext.TableName{Database: row[0], Table: row[1]}
		switch sum, err := sample(ctx, conn, table); {
		case conn.IsRefusal(ctx, err): // it has no primary key, or is locked or gone
		case err != nil:
			return nil, false, err
		case sum.Rows != "":
			sums[table.String()] = sum.Hashes
		}
	}
	return sums, len(names) == count, nil
}

// sample returns the zero value for a table that Galera does not replicate.
func sample(ctx context.Context, conn *mariadb.Conn, table sqltext.TableName) (rowsum.Sum, error) {
	rows, err := conn.Query(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND ENGINE = 'InnoDB'",
		sqltext.QuoteText(table.Database), sqltext.QuoteText(table.Table)))
	if len(rows) == 0 {
		return rowsum.Sum{}, err
	}
	return rowsum.ReadFirst(ctx, conn, table, state.SampledRows)
}
