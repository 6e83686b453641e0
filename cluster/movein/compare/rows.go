package compare

import (
	"context"
	"fmt"

	"holdfast/cluster/movein/dump"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/rowsum"
)

// Table is a table with rows, or a sequence.
type Table struct {
	Name        sqltext.TableName
	HasSnapshot bool // of InnoDB
	IsSequence  bool
	hasHistory  bool
	columns     []rowsum.Column
}

// ReadTables lists the tables and sequences outside of the system databases.
func ReadTables(ctx context.Context, conn *mariadb.Conn) ([]*Table, error) {
	const condition = " WHERE table_schema NOT IN ('information_schema', 'performance_schema')"
	rows, err := conn.Query(ctx, "SELECT table_schema, table_name, table_type, engine FROM information_schema.tables"+condition+
		" AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE') ORDER BY 1, 2",
		"SELECT table_schema, table_name, column_name, data_type, extra FROM information_schema.columns"+condition+
			" AND "+rowsum.IsStored+" ORDER BY ordinal_position")
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	var tables []*Table
	byName := map[sqltext.TableName]*Table{}
	for _, row := range rows {
		switch name := (sqltext.TableName{Database: row[0], Table: row[1]}); {
		case dump.IsSystemDatabase(name.Database):
		case len(row) == 4:
			byName[name] = &Table{Name: name, HasSnapshot: row[3] == "InnoDB", IsSequence: row[2] == "SEQUENCE", hasHistory: row[2] == "SYSTEM VERSIONED"}
			tables = append(tables, byName[name])
		case byName[name] != nil:
			byName[name].columns = append(byName[name].columns, rowsum.Column{Name: row[2], Type: row[3]})
		}
	}
	return tables, nil
}

// Sum reads the rows of a table. The hashes include its history.
func (t *Table) Sum(ctx context.Context, conn *mariadb.Conn) (rowsum.Sum, error) {
	sum, err := rowsum.Read(ctx, conn, t.Name.Quoted(), t.columns)
	if err == nil && t.hasHistory {
		var all rowsum.Sum
		all, err = rowsum.Read(ctx, conn, t.Name.Quoted()+" FOR SYSTEM_TIME ALL", t.columns)
		sum.Hashes += fmt.Sprint(all)
	}
	if err != nil {
		return rowsum.Sum{}, fmt.Errorf("read the rows of %s: %w", t.Name, err)
	}
	return sum, nil
}
