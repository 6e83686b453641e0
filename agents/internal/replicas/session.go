// Package replicas keeps the binary logs of this node's server safe for a replica that follows the floating IP. It writes
// nothing in a cluster without replicas. internal/rules/gtid/DESIGN.md has the argument.
package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"holdfast/internal/rules/gtid"
	"holdfast/internal/system/mariadb"
)

// session is a connection to a server in the primary component, with what it has read of that server.
type session struct {
	*mariadb.Conn
	login               mariadb.Login
	values              map[string]string
	domain, localDomain uint32
}

// errUnsuitable means that the server cannot write, or does not log with the GTIDs of the cluster.
var errUnsuitable = errors.New("the server has no binary logs of the cluster")

const (
	variablesQuery = "SHOW GLOBAL VARIABLES WHERE Variable_name IN " +
		"('log_bin', 'log_bin_index', 'datadir', 'wsrep_on', 'wsrep_gtid_mode', 'wsrep_gtid_domain_id', 'gtid_domain_id', " +
		"'file_key_management_filename', 'file_key_management_filekey')"
	statusQuery = "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_cluster_state_uuid', 'wsrep_last_committed', 'Binlog_commits', 'Slaves_connected')"
)

// open logs in as the OS user that runs the server.
func open(ctx context.Context, socket string) (*session, error) {
	login, err := mariadb.OwnerLogin(socket)
	if err != nil {
		return nil, err
	}
	conn, err := login.Connect(ctx)
	if err != nil {
		return nil, fmt.Errorf("log in as %s on %s: %w", login.User, login.Socket, err)
	}
	s := &session{Conn: conn, login: login}
	if err := s.observe(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return s, nil
}

func (s *session) observe(ctx context.Context) (err error) {
	const setup = "SET SESSION wsrep_sync_wait=0, wsrep_osu_method=TOI, autocommit=1, max_statement_time=0, sql_select_limit=1000"
	if s.values, err = s.Values(ctx, setup, variablesQuery, statusQuery); err != nil {
		return err
	}
	for _, name := range []string{"log_bin", "wsrep_on", "wsrep_gtid_mode", "wsrep_ready"} {
		if s.values[name] != "ON" {
			return errUnsuitable
		}
	}
	domain, err := strconv.ParseUint(s.values["wsrep_gtid_domain_id"], 10, 32)
	local, localErr := strconv.ParseUint(s.values["gtid_domain_id"], 10, 32)
	s.domain, s.localDomain = uint32(domain), uint32(local)
	return cmp.Or(err, localErr)
}

func (s *session) cluster() string { return s.values["wsrep_cluster_state_uuid"] }

// references returns the newest references first; none in a cluster without replicas.
func (s *session) references(ctx context.Context) ([]gtid.Reference, error) {
	rows, err := s.Query(ctx, "SELECT CONCAT_WS(' ', epoch, since, seqno, number, cluster) FROM "+gtid.Table+" ORDER BY epoch DESC")
	if mariadb.Number(err) == mariadb.NoSuchTable {
		return nil, nil
	}
	references := make([]gtid.Reference, len(rows))
	for i, row := range rows {
		r := &references[i]
		_, scanErr := fmt.Sscan(row[0], &r.Epoch, &r.Since, &r.Seqno, &r.Number, &r.Cluster)
		err = cmp.Or(err, scanErr)
	}
	return references, err
}

// hasReplicas reports whether a replica reads the logs, or has an account. The account normally exists before its data
// are copied. An administrator has the privilege too, so only its session shows a replica with such an account.
func (s *session) hasReplicas(ctx context.Context) (bool, error) {
	if s.values["Slaves_connected"] != "0" {
		return true, nil
	}
	// That counts only readers that register, and Debezium does not. Unlike a single run of mariadb-binlog, it waits for more.
	rows, err := s.Query(ctx, `SELECT 1 FROM information_schema.processlist WHERE command = 'Binlog Dump' AND state LIKE '%has sent all%'
		UNION ALL SELECT 1 FROM mysql.user WHERE Repl_slave_priv = 'Y' AND Super_priv = 'N' LIMIT 1`)
	return len(rows) > 0, err
}

// createTable begins the first epoch.
func (s *session) createTable(ctx context.Context) error {
	return s.Exec(ctx, "CREATE TABLE IF NOT EXISTS "+gtid.Table+` (epoch BIGINT UNSIGNED PRIMARY KEY, cluster CHAR(36) CHARACTER SET ascii NOT NULL,
		since BIGINT NOT NULL, seqno BIGINT NOT NULL DEFAULT 0, number BIGINT UNSIGNED NOT NULL DEFAULT 0, local_mark BIGINT UNSIGNED NOT NULL DEFAULT 0)
		ENGINE=InnoDB COMMENT='Holdfast: see replicas.md'`, s.insertEpoch(0))
}

func (s *session) insertEpoch(epoch uint64) string {
	return fmt.Sprintf("INSERT IGNORE INTO %s (epoch, cluster, since) VALUES (%d, '%s', %s)", gtid.Table, epoch, s.cluster(), s.values["wsrep_last_committed"])
}

// lastNumber returns the number of the last transaction of a domain in the binary logs.
func (s *session) lastNumber(ctx context.Context, domain uint32) (uint64, error) {
	return s.readNumber(ctx, "gtid_binlog_pos", domain)
}

func (s *session) readNumber(ctx context.Context, variable string, domain uint32) (uint64, error) {
	values, err := s.Values(ctx, "SELECT 'list', @@"+variable)
	last, parseErr := gtid.Find(values["list"], domain)
	return last.Seqno, cmp.Or(err, parseErr)
}

// ignoreHarmless returns nil if the server has nothing to do, or if another node has done the same at the same time.
func ignoreHarmless(err error) error {
	if errors.Is(err, errUnsuitable) || mariadb.Number(err) == mariadb.Deadlock {
		return nil
	}
	return err
}
