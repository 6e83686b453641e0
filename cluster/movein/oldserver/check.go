package oldserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/system/mariadb"
)

// RowFormatRemedy is the remedy for writes that the binary log has as statements.
const RowFormatRemedy = "set binlog_format=ROW in the option file of the old server and with SET GLOBAL, " +
	"let all clients connect again, because a session keeps its format, and dump again"

// checkVersion returns an error for a server that cannot be followed. Before 10.4, the switch could not lock accounts.
func checkVersion(version string) error {
	var major, minor int
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor) // zero is too old
	if !strings.Contains(version, "MariaDB") || major*100+minor < 1004 {
		return fmt.Errorf("the old server has the version %s, and only MariaDB 10.4 or later can be followed; "+
			"upgrade it, or stop its writes and import a dump of its own dump program", version)
	}
	return nil
}

// facts are what decides whether the binary log of a server has all of its writes.
type facts struct {
	variables   map[string]string
	isFiltered  bool
	isReplica   bool
	isPeer      bool     // its log is not read
	privileges  []string // the global ones of the login
	localTables []string // of a Galera node, with rows that its peers do not have
}

// Check returns an error if a server could have writes that the cluster would not get, or that the switch could not end.
func Check(ctx context.Context, conn *mariadb.Conn) error {
	f, err := readFacts(ctx, conn)
	if err != nil {
		return err
	}
	return f.check()
}

// CheckPeer is Check for a Galera node whose log is not read.
func CheckPeer(ctx context.Context, conn *mariadb.Conn) error {
	f, err := readFacts(ctx, conn)
	if err != nil {
		return err
	}
	f.isPeer = true
	return f.check()
}

const localTablesQuery = "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE " + isGalera +
	" AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND engine <> 'InnoDB' ORDER BY 1 LIMIT 10"

func readFacts(ctx context.Context, conn *mariadb.Conn) (facts, error) {
	variables, err := conn.Values(ctx,
		"SHOW GLOBAL VARIABLES WHERE variable_name IN ('log_bin', 'binlog_format', 'binlog_row_image', 'log_bin_compress')")
	tables, tablesError := conn.Query(ctx, localTablesQuery)
	status, statusError := conn.Query(ctx, "SHOW MASTER STATUS")
	sources, sourcesError := conn.Query(ctx, "SHOW ALL SLAVES STATUS")
	grants, grantsError := conn.Query(ctx, "SHOW GRANTS")
	for _, err := range []error{err, tablesError, statusError, sourcesError, grantsError} {
		if err != nil {
			return facts{}, fmt.Errorf("read the settings of the old server: %w; use an account with all privileges", err)
		}
	}
	f := facts{variables: variables, isFiltered: len(status) > 0 && status[0][2]+status[0][3] != "", isReplica: len(sources) > 0}
	for _, row := range grants {
		if list, _, isGlobal := strings.Cut(strings.TrimPrefix(row[0], "GRANT "), " ON *.* TO "); isGlobal {
			f.privileges = append(f.privileges, strings.Split(list, ", ")...)
		}
	}
	f.localTables = slices.Concat(tables...)
	return f, nil
}

// check returns all obstacles at once, because most remedies need a restart.
func (f facts) check() error {
	var found []error
	refuseIf := func(isWrong bool, text string) {
		if isWrong {
			found = append(found, errors.New("the old server "+text))
		}
	}
	v := f.variables
	refuseIf(len(f.localTables) > 0, "is a Galera node, and its peers can have other rows in tables that are not InnoDB, such as "+
		strings.Join(f.localTables, ", ")+"; convert them to InnoDB, or drop them")
	refuseIf(f.isReplica, "is a replica, whose writes the switch cannot end; follow its primary, or run RESET SLAVE ALL if it no longer has one")
	refuseIf(!f.isPeer && v["log_bin"] != "ON", "has no binary log; add log_bin to its option file, and restart it")
	refuseIf(v["binlog_format"] != "ROW", "has binlog_format="+v["binlog_format"]+"; "+RowFormatRemedy)
	refuseIf(v["binlog_row_image"] != "FULL", "logs only parts of its rows; set binlog_row_image=FULL, and let all clients connect again")
	refuseIf(!f.isPeer && v["log_bin_compress"] == "ON", "compresses its binary log; set log_bin_compress=OFF")
	refuseIf(f.isFiltered, "does not log all databases; remove binlog_do_db and binlog_ignore_db from its option file, and restart it")
	// With fewer, the dump and the comparison would not even see some tables.
	refuseIf(!slices.Contains(f.privileges, "ALL PRIVILEGES"), "does not give all privileges to the account of the login; run GRANT ALL ON *.* for it")
	return errors.Join(found...)
}
