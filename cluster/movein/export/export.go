// Package export makes a dump of an old MariaDB server that has what mariadb-dump alone loses: all digits of
// FLOAT values, the history of system-versioned tables, characters of four bytes in labels and defaults,
// roles without an administrator, and the grants to PUBLIC. mariadb-dump writes everything else.
package export

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/program"
	"holdfast/internal/base/sqltext"
)

// Server is the old server.
type Server struct {
	program.Runner
	Login string // an option file with the section [client]
	// IsFollowed lets the server write on, and adds the position from which a cluster can follow it. The dump then has
	// all databases, and no events.
	IsFollowed bool
}

// setup makes a session independent of the global variables of the server.
const setup = "SET NAMES utf8mb4, sql_mode = '', time_zone = '+00:00', sql_select_limit = 18446744073709551615, sql_big_selects = 1," +
	" sql_quote_show_create = 1, max_statement_time = 0, wait_timeout = 2147483, net_write_timeout = 86400;\n"

// queryTime limits a statement that reads no rows of a table. Listing the columns opens each table.
const queryTime = 30 * time.Minute

// client returns the command line of the client. The driver could not log in as mariadb-dump does with the same file: it
// lacks several plugins, and cannot verify the certificate that MariaDB 11.4 generates.
func (s Server) client() []string {
	return []string{
		"mariadb", "--defaults-file=" + s.Login, "--connect-timeout=30", "--binary-mode", "--batch", "--quick", "--unbuffered", "--skip-column-names",
		"--skip-reconnect", "--default-character-set=utf8mb4", "--max-allowed-packet=1G",
	}
}

// query returns the rows of statements, with their fields.
func (s Server) query(ctx context.Context, statements string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	out, err := s.Run(ctx, program.Program{Command: s.client(), Stdin: strings.NewReader(setup + statements)})
	unescape := strings.NewReplacer(`\0`, "\x00", `\t`, "\t", `\n`, "\n", `\\`, `\`)
	var rows [][]string
	for line := range strings.Lines(out) {
		rows = append(rows, nil)
		for field := range strings.SplitSeq(strings.TrimSuffix(line, "\n"), "\t") {
			rows[len(rows)-1] = append(rows[len(rows)-1], unescape.Replace(field))
		}
	}
	return rows, err
}

// Dump writes the accounts and some databases, or all if none is named. Unless it is followed, the server accepts no
// writes meanwhile.
func (s Server) Dump(ctx context.Context, databases []string, out io.Writer) error {
	if err := oldserver.CheckLogin(ctx, s.Login); err != nil {
		return err
	}
	if _, err := s.query(ctx, ""); err != nil {
		remedy := "correct " + s.Login
		if strings.Contains(err.Error(), "2026") {
			remedy = "name the certificate of its authority with ssl-ca in " + s.Login + "; if it has no TLS and you trust the network, add the line skip-ssl"
		}
		return fmt.Errorf("log in to the old server: %w; %s", err, remedy)
	}
	w := bufio.NewWriterSize(out, 1<<16) // returns its first error again with Flush
	fmt.Fprintln(w, dump.FirstLine)
	var err error
	if s.IsFollowed {
		err = s.writeSnapshot(ctx, w)
	} else {
		err = s.writeLocked(ctx, databases, w)
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(w, dump.LastLine)
	return w.Flush()
}

// writeLocked writes the statements while a session stops all writes. It fails if that session has ended before.
func (s Server) writeLocked(ctx context.Context, databases []string, w *bufio.Writer) error {
	const lockFailure = "lock the tables of the old server: %w; use an account with all privileges, and end long statements"
	locker := s.open(ctx)
	defer locker.close()
	if _, err := locker.query("SET lock_wait_timeout = 600; FLUSH TABLES WITH READ LOCK;"); err != nil {
		return fmt.Errorf(lockFailure, err)
	}
	tables, err := s.readTables(ctx, databases)
	if err != nil {
		return fmt.Errorf("list the columns of the old server: %w", err)
	}
	tables = slices.DeleteFunc(tables, (*table).isDumpedExactly)
	options := []string{"--events"}
	for _, t := range tables {
		options = append(options, "--ignore-table-data="+t.name.Database+"."+t.name.Table)
	}
	if err := s.writeDefinitions(ctx, databases, tables, options, w); err != nil {
		return err
	}
	for _, t := range tables {
		if err := t.writeRows(locker, "", w); err != nil {
			return err
		}
	}
	if err := s.writeTriggers(ctx, databases, w); err != nil {
		return err
	}
	if _, err := locker.query("UNLOCK TABLES;"); err != nil {
		return fmt.Errorf(lockFailure, err)
	}
	return nil
}

// writeDefinitions writes the accounts and what mariadb-dump writes with some options, and corrects the columns of some tables.
func (s Server) writeDefinitions(ctx context.Context, databases []string, tables []*table, options []string, w *bufio.Writer) error {
	roles, grants, err := s.readRoles(ctx)
	if err != nil {
		return fmt.Errorf("list the roles of the old server: %w", err)
	}
	fmt.Fprint(w, "SET NAMES utf8mb4;\n"+roles)
	if err := s.runDump(ctx, databases, append(options, "--system=users", "--routines", "--skip-triggers"), w); err != nil {
		return err
	}
	fmt.Fprint(w, "SET NAMES utf8mb4, sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', foreign_key_checks = 0;\n"+grants)
	for _, t := range tables {
		if err := s.writeColumns(ctx, t, w); err != nil {
			return fmt.Errorf("dump the table %s: %w", t.name, err)
		}
	}
	return nil
}

// writeTriggers writes the triggers. They belong after all rows, because the rows must not fire them.
func (s Server) writeTriggers(ctx context.Context, databases []string, w io.Writer) error {
	return s.runDump(ctx, databases, []string{"--no-data", "--no-create-info", "--no-create-db", "--triggers"}, w)
}

// runDump runs mariadb-dump.
func (s Server) runDump(ctx context.Context, databases, options []string, w io.Writer) error {
	selection := []string{"--all-databases"}
	if len(databases) > 0 {
		selection = slices.Concat([]string{"--databases", "--"}, databases)
	}
	command := []string{"mariadb-dump", "--defaults-file=" + s.Login, "--skip-lock-tables", "--default-character-set=utf8mb4", "--max-allowed-packet=1G"}
	_, err := s.Run(ctx, program.Program{Command: slices.Concat(command, options, selection), Stdout: w})
	return err
}

// omittedRolesQuery lists the roles that mariadb-dump leaves out: PUBLIC, and those that no user administers,
// not even through other roles.
const omittedRolesQuery = `WITH RECURSIVE administered AS (
  SELECT role FROM mysql.roles_mapping WHERE admin_option = 'Y' AND host <> ''
  UNION SELECT m.role FROM administered a JOIN mysql.roles_mapping m ON m.user = a.role AND m.host = '' AND m.admin_option = 'Y')
SELECT user FROM mysql.user WHERE is_role = 'Y' AND user NOT IN (SELECT role FROM administered);`

// readRoles returns the statements that create the roles that mariadb-dump leaves out, and their grants.
func (s Server) readRoles(ctx context.Context) (roles, grants string, err error) {
	rows, err := s.query(ctx, omittedRolesQuery)
	if err != nil {
		return "", "", err
	}
	var created, queries, granted strings.Builder
	for _, row := range rows {
		name := row[0]
		if name != "PUBLIC" {
			name = sqltext.QuoteName(name)
			created.WriteString("CREATE ROLE " + name + ";\n")
		}
		queries.WriteString("SHOW GRANTS FOR " + name + ";\n")
	}
	rows, err = s.query(ctx, queries.String())
	for _, row := range rows {
		granted.WriteString(row[0] + ";\n")
	}
	return created.String(), granted.String(), err
}
