package mariadb

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/fitness"
)

// Work is what the server is doing while it commits nothing.
type Work struct {
	Kind      fitness.Work
	Age       time.Duration // of the oldest client that commits or waits
	IsApplier bool
}

// session is a row of the server's process list.
type session struct {
	isApplier bool
	age       time.Duration
	state     string
	statement string // its beginning
	rows      int64  // that its transaction has changed
}

// sessionQuery lists the sessions that run a statement, and the appliers, whose command is always Sleep.
// Each row is an ID and the values of a session.
const sessionQuery = immediately + `SELECT CAST(p.id AS CHAR), CONCAT_WS('|', p.user = 'system user' AND p.command = 'Sleep', FLOOR(p.time_ms),
 IFNULL(t.trx_rows_modified, 0), IFNULL(p.state, ''), IFNULL(LEFT(p.info, 200), ''))
 FROM information_schema.processlist p LEFT JOIN information_schema.innodb_trx t ON t.trx_mysql_thread_id = p.id
 WHERE p.id <> CONNECTION_ID() AND (p.command <> 'Sleep' OR p.user = 'system user')`

// largeTransaction is the number of changed rows from which a commit can take seconds.
const largeTransaction = 10_000

// Work reads the process list before the deadline of ctx.
func (c *Local) Work(ctx context.Context) (Work, error) {
	rows, err := c.readValues(ctx, sessionQuery)
	if err != nil {
		return Work{}, fmt.Errorf("list the sessions: %w", err)
	}
	var sessions []session
	for _, row := range rows {
		sessions = append(sessions, parseSession(row))
	}
	return summarizeWork(sessions), nil
}

func parseSession(row string) session {
	values := append(strings.SplitN(row, "|", 5), "", "", "", "")
	milliseconds, _ := strconv.ParseInt(values[1], 10, 64)
	rows, _ := strconv.ParseInt(values[2], 10, 64)
	return session{isApplier: values[0] == "1", age: time.Duration(milliseconds) * time.Millisecond, rows: rows, state: values[3], statement: values[4]}
}

// summarizeWork returns the work that best explains why the server commits nothing.
func summarizeWork(sessions []session) Work {
	var w Work
	hasDDL, isTableLocked := false, false
	for _, s := range sessions {
		switch kind := s.work(); {
		case kind == fitness.NoWork:
			isTableLocked = isTableLocked || strings.Contains(s.state, "metadata lock")
		case s.isApplier: // its age can be that of an earlier write-set
			w.Kind, w.IsApplier = max(w.Kind, kind), true
		case kind == fitness.DDL: // it counts only if others wait, because it can be local to this node
			hasDDL = true
		default:
			w.Kind, w.Age = max(w.Kind, kind), max(w.Age, s.age)
		}
	}
	if hasDDL && (w.Kind != fitness.NoWork || isTableLocked) {
		w.Kind = max(w.Kind, fitness.DDL)
	}
	return w
}

// shortStatement is the age below which a client counts as working. Reads also pass the states of a commit.
const shortStatement = 200 * time.Millisecond

// work returns what a session does. The states are those of sql/mysqld.cc and sql/wsrep_high_priority_service.cc. An
// unknown state counts as no work: the queue also shows an applier that hangs.
func (s session) work() fitness.Work {
	state := strings.ToLower(s.state)
	isCommitting := strings.Contains(state, "commit") || strings.Contains(state, "certification") || strings.Contains(state, "semi-sync") ||
		state == "query end" || strings.EqualFold(strings.TrimSpace(s.statement), "COMMIT")
	switch {
	case strings.HasSuffix(state, "committed") || !s.isApplier && s.age < shortStatement:
		return fitness.NoWork
	case strings.Contains(state, "backup lock"):
		return fitness.WaitingForLock
	case isDDL(s.statement) && !strings.Contains(state, "metadata lock"):
		return fitness.DDL
	case s.rows >= largeTransaction && (s.isApplier || isCommitting):
		return fitness.LargeTransaction
	case s.isApplier && strings.Contains(state, "rows_log_event"):
		return fitness.Applying
	case s.isApplier && (isCommitting || s.statement != ""):
		return fitness.Finishing
	case isCommitting:
		return fitness.Committing
	}
	return fitness.NoWork
}

// isDDL reports whether Galera runs a statement on all nodes at once.
func isDDL(statement string) bool {
	return slices.Contains([]string{"ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE", "OPTIMIZE", "REPAIR", "ANALYZE"}, verbOf(statement))
}

// verbOf returns the first word of a statement in capitals.
func verbOf(statement string) string {
	for strings.HasPrefix(statement, "/*") { // tools such as gh-ost and Rails mark their statements
		_, statement, _ = strings.Cut(statement, "*/")
		statement = strings.TrimSpace(statement)
	}
	return strings.ToUpper(append(strings.Fields(statement), "")[0])
}

// releasedLimit is added to gcs.fc_limit of a server that takes no part in flow control. So the server itself keeps the
// operator's value, and no queue reaches the sum.
const releasedLimit = 1_000_000_000

// optionTimeout limits a change of the provider options.
const optionTimeout = 2 * time.Second

// SetFlowControl sets whether the server pauses the cluster when its queue is full. It does not use wsrep_desync,
// which belongs to operators and backups, and whose change waits for the whole queue.
func (c *Local) SetFlowControl(ctx context.Context, isOn bool) error {
	ctx, cancel := context.WithTimeout(ctx, optionTimeout)
	defer cancel()
	err := c.administer(ctx, func(s Session) error {
		values, err := s.Values(immediately + `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_provider_options', 'wsrep_slave_threads')`)
		if err != nil {
			return err
		}
		statements, err := flowControlStatements(values["wsrep_provider_options"], values["wsrep_slave_threads"], isOn)
		for _, statement := range statements {
			if err == nil {
				err = s.Exec(statement)
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("change gcs.fc_limit: %w", err)
	}
	return nil
}

// flowControlStatements returns the statements for SetFlowControl. options and appliers are the present values of
// wsrep_provider_options and wsrep_slave_threads.
//
// Galera ends a pause only when an applier takes a write-set from the queue (gcs_recv in gcs/src/gcs.cpp), and all
// appliers may be blocked. So the release starts one more, which ends after its write-set.
func flowControlStatements(options, appliers string, isOn bool) ([]string, error) {
	match := regexp.MustCompile(`gcs\.fc_limit = (\d+)`).FindStringSubmatch(options)
	threads, err := strconv.Atoi(appliers)
	if match == nil || err != nil {
		return nil, fmt.Errorf("the server reports no gcs.fc_limit or wsrep_slave_threads=%q", appliers)
	}
	present, err := strconv.ParseInt(match[1], 10, 64)
	const setLimit, setThreads = "SET GLOBAL wsrep_provider_options = 'gcs.fc_limit=%d'", "SET GLOBAL wsrep_slave_threads = %d"
	if isOn {
		return []string{fmt.Sprintf(setLimit, present%releasedLimit)}, err
	}
	return []string{fmt.Sprintf(setLimit, present%releasedLimit+releasedLimit), fmt.Sprintf(setThreads, threads+1), fmt.Sprintf(setThreads, threads)}, err
}
