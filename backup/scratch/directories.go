package scratch

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
)

// rebuildMovedTables rebuilds the tables that had a DATA DIRECTORY or INDEX DIRECTORY. Their files are in
// datadir, but InnoDB still has a flag for them, with which a server crashes at ALTER TABLE ... FORCE. And
// the definition of a partition keeps the path, to which MariaDB 11.8 moves it at the next copy of the
// table. A damaged table stays as it is: Check reports it, and the other tables can be restored.
func (s *Server) rebuildMovedTables(ctx context.Context) error {
	partitioned, err := findPartitionPaths(s.datadir)
	if err != nil {
		return err
	}
	const hasDataDirectory = "FLAG & 64"
	var query strings.Builder
	query.WriteString("SELECT DISTINCT QUOTED_NAME FROM " + server.InnoDBTables() + " WHERE " + hasDataDirectory + " AND NAME NOT REGEXP BINARY '/(#sql|FTS_[0-9a-f]{16}_)';")
	for _, path := range partitioned {
		query.WriteString("SELECT " + server.NameOfFile(sqltext.QuoteText(path)) + ";")
	}
	rows, err := s.QueryLong(ctx, query.String())
	if err != nil {
		return err
	}
	for _, table := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(rows...)))) {
		_, err := s.QueryLong(ctx, "SET SESSION foreign_key_checks = 0, check_constraint_checks = 0, sql_mode = 'ALLOW_INVALID_DATES,NO_DIR_IN_CREATE';"+
			" ALTER TABLE "+table+" FORCE, ALGORITHM = COPY;")
		if err == nil {
			continue
		}
		if checked, _ := s.QueryLong(ctx, "CHECK TABLE "+table+";"); checkProblem(checked) == "" {
			return fmt.Errorf("rebuild the table %s without its DATA DIRECTORY: %w", table, err)
		}
	}
	return nil
}

// findPartitionPaths returns the tables in whose definition a partition has a directory, as paths in
// datadir without an extension. No statement shows this once the files are elsewhere.
func findPartitionPaths(datadir string) ([]string, error) {
	files := os.DirFS(datadir)
	partitioned, err := fs.Glob(files, "*/[^#]*.par") // #sql is a temporary table
	var tables []string
	for _, path := range partitioned {
		table := strings.TrimSuffix(path, ".par")
		if definition, _ := fs.ReadFile(files, table+".frm"); bytes.Contains(definition, []byte(" DIRECTORY = '")) { // Check reports a missing file
			tables = append(tables, table)
		}
	}
	return tables, err
}
