package compare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
)

// chooseTables returns the smallest tables with replicated rows, up to limitBytes in total.
func chooseTables(tables []table, limitBytes int64) []object {
	var chosen []object
	for _, t := range slices.SortedStableFunc(slices.Values(tables), func(a, b table) int { return cmp.Compare(a.bytes, b.bytes) }) {
		if t.isSequence || t.engine != "InnoDB" {
			continue
		}
		if limitBytes -= max(t.bytes, 1); limitBytes < 0 {
			break
		}
		chosen = append(chosen, t.object)
	}
	return chosen
}

// readRows returns the number and the digest of the rows of each table.
func readRows(ctx context.Context, c server.Client, tables []object) (map[object]reading, error) {
	rows, err := readAll(ctx, c, tables, func(conn *mariadb.Conn, o object) (reading, error) {
		columns, err := rowsum.Columns(ctx, conn, sqltext.TableName{Database: o.database, Table: o.name})
		if err != nil {
			return reading{}, err
		}
		sum, err := rowsum.Read(ctx, conn, o.quoted(), columns)
		n, _ := strconv.ParseInt(sum.Rows, 10, 64) // COUNT(*) is a number
		return reading{rows: n, digest: sum.Hashes}, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the rows of the tables: %w", err)
	}
	return rows, nil
}
