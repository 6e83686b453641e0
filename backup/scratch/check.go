package scratch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
)

// hasLocalRows is false for the tables whose rows are in another server or in other files, which the
// scratch server cannot reach. A table that cannot be opened has no engine, and is checked.
const hasLocalRows = "IFNULL(ENGINE, '') NOT IN ('FEDERATED', 'CONNECT', 'SPIDER', 'SPHINX', 'S3')"

// Check compares the data of the server with the manifest of the backup. The marker, a row in the
// data, must have the id of the backup. If the data are not right, the proof has the problem. err
// is for everything else, such as a full disk.
func (s *Server) Check(ctx context.Context, m server.Manifest, id string) (proof catalog.Proof, err error) {
	all, err := s.ListNames(ctx, "TRUE")
	if err != nil {
		return proof, err
	}
	slices.Sort(all)
	for _, table := range m.Tables {
		if _, ok := slices.BinarySearch(all, table); !ok {
			return catalog.Proof{Problem: "the table " + table + " is missing"}, nil
		}
	}
	if got, err := s.ReadMarker(ctx); err != nil || got != id {
		return catalog.Proof{Problem: fmt.Sprintf("the last write before the backup is missing in the restored data: the table holdfast.backup contains the backup ID %s, not %s", got, id)}, err
	}
	found, err := s.ListNames(ctx, server.AllTables+" AND "+hasLocalRows)
	if err != nil {
		return proof, err
	}
	var statements strings.Builder
	for _, table := range found {
		fmt.Fprintf(&statements, "CHECK TABLE %s;\n", table)
	}
	rows, err := s.QueryLong(ctx, statements.String())
	if err != nil {
		return proof, fmt.Errorf("check the restored tables: %w", err)
	}
	if problem := checkProblem(rows); problem != "" {
		return catalog.Proof{Problem: problem}, nil
	}
	tables, err := s.ListNames(ctx, server.UserTables)
	if err != nil {
		return proof, err
	}
	got, err := s.countRows(ctx, m.Rows)
	if err != nil {
		return proof, err
	}
	for table, want := range m.Rows {
		if got[table] != want {
			return catalog.Proof{Problem: fmt.Sprintf("the table %s has %d rows, but the cluster had %d", table, got[table], want)}, nil
		}
	}
	return catalog.Proof{Counted: int64(len(m.Rows)), Tables: int64(len(tables))}, nil
}

// countRows returns the number of rows by table, for the tables that are the keys of expected. It
// does not use the values of expected.
func (s *Server) countRows(ctx context.Context, expected map[string]int64) (map[string]int64, error) {
	var statements strings.Builder
	for table := range expected {
		statements.WriteString(server.CountStatement(table))
	}
	rows, err := s.QueryLong(ctx, statements.String())
	if err != nil {
		return nil, fmt.Errorf("count the restored rows: %w", err)
	}
	return server.ParseRowCounts(rows), nil
}

// checkProblem returns what CHECK TABLE found wrong; "" if all tables are sound. Some engines do
// not support the check, and answer with a note only.
func checkProblem(rows [][]string) string {
	warnings := map[string]string{} // by table
	for _, row := range rows {
		if len(row) != 4 {
			continue
		}
		switch table, kind, text := row[0], strings.ToLower(row[2]), row[3]; {
		case kind == "warning":
			warnings[table] = cmp.Or(warnings[table], text)
		case kind == "error", kind == "status" && text != "OK" && text != "Table is already up to date":
			return "the table " + table + " is damaged: " + cmp.Or(warnings[table], text)
		}
	}
	return ""
}
