package mariadb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/rules/fitness"
)

// Workers are the threads that may work on the write-set at which a server stands; see [fitness.Effort].
type Workers struct {
	LastQuery      int64
	Threads        []int  // their IDs in the kernel
	Others         []int  // the threads of all other clients
	PageWrites     uint64 // of InnoDB, whose background threads write for the workers
	AwaitsDisk     bool   // InnoDB has pending requests, for which no thread need be in the state D
	WaitsForClient bool
	WaitsForWorker bool // a write-set waits for the lock of another one

	readers int // among Others; each of them explains one pending read
}

// thread is a row of the process list with its IDs.
type thread struct {
	session
	tid      int
	query    int64
	isSystem bool
	isActive bool // it runs a statement
	isOwn    bool // the session of the agent
}

const (
	// threadQuery lists all sessions. Each row is an ID, and the values of a thread, which end with those of a session.
	threadQuery = `SELECT CAST(id AS CHAR), CONCAT_WS('|', tid, query_id, user = 'system user', command <> 'Sleep', id = CONNECTION_ID(),
 user = 'system user' AND command = 'Sleep', FLOOR(time_ms), 0, IFNULL(state, ''), IFNULL(LEFT(info, 200), '')) FROM information_schema.processlist`
	// lockQuery lists the waits for locks of InnoDB as "WAITER HOLDER".
	lockQuery = `SELECT CONCAT(r.trx_mysql_thread_id, ' ', IFNULL(b.trx_mysql_thread_id, 0)), '' FROM information_schema.innodb_lock_waits w
 JOIN information_schema.innodb_trx r ON r.trx_id = w.requesting_trx_id LEFT JOIN information_schema.innodb_trx b ON b.trx_id = w.blocking_trx_id`
	// pageQuery reads the writes of InnoDB, and its asynchronous requests that are pending.
	pageQuery = `SELECT 'written', variable_value FROM information_schema.global_status WHERE variable_name = 'Innodb_data_writes'
 UNION ALL SELECT 'reads', CAST(SUM(pending_reads) AS CHAR) FROM information_schema.innodb_buffer_pool_stats
 UNION ALL SELECT 'writes', CAST(SUM(pending_flush_lru + pending_flush_list) AS CHAR) FROM information_schema.innodb_buffer_pool_stats`
)

// Workers reads the workers before the deadline of ctx. committed is the position of the server. lastQuery is that of
// the first call at this position, or 0 in that call.
func (c *Local) Workers(ctx context.Context, committed, lastQuery int64) (Workers, error) {
	var rows, locks, status map[string]string
	err := c.Administer(ctx, func(s Session) (err error) {
		if rows, err = s.Values(threadQuery); err != nil {
			return err
		}
		if locks, err = s.Values(lockQuery); err != nil {
			return err
		}
		status, err = s.Values(pageQuery)
		return err
	})
	if err != nil {
		return Workers{}, fmt.Errorf("list the threads and their locks: %w", err)
	}
	messages, _ := os.ReadFile(c.StatusFile) // without it, each metadata lock counts as that of a client
	w := findWorkers(rows, locks, lastQuery, hasLoggedDeadlock(messages, committed))
	w.PageWrites, _ = strconv.ParseUint(status["written"], 10, 64)
	reads, _ := strconv.Atoi(status["reads"])
	w.AwaitsDisk = status["writes"] != "0" || reads > w.readers
	return w, nil
}

func parseThread(row string) thread {
	values := append(strings.SplitN(row, "|", 6), "", "", "", "", "")
	tid, _ := strconv.Atoi(values[0])
	query, _ := strconv.ParseInt(values[1], 10, 64)
	return thread{parseSession(values[5]), tid, query, values[2] == "1", values[3] == "1", values[4] == "1"}
}

// findWorkers returns the workers in the results of threadQuery and lockQuery. isDeadlock is true if the holder of the
// awaited metadata lock is known to be a later write-set.
func findWorkers(rows, locks map[string]string, lastQuery int64, isDeadlock bool) Workers {
	threads := map[string]thread{}
	for id, row := range rows {
		t := parseThread(row)
		if threads[id] = t; t.isOwn && lastQuery == 0 {
			lastQuery = t.query
		}
	}
	w := Workers{LastQuery: lastQuery, WaitsForWorker: isDeadlock}
	for _, t := range threads {
		if !t.isSystem && (!t.isActive || t.isOwn || t.query > lastQuery || t.isRead()) {
			if w.Others = append(w.Others, t.tid); t.isActive && t.isRead() && !t.isOwn {
				w.readers++
			}
			continue
		}
		w.Threads = append(w.Threads, t.tid)
		w.WaitsForClient = w.WaitsForClient || t.isOrdered() && t.waitsOutsideInnoDB() && !isDeadlock
	}
	for pair := range locks {
		waiter, holder, _ := strings.Cut(pair, " ")
		w.WaitsForClient = w.WaitsForClient || threads[waiter].isOrdered() && !threads[holder].isOrdered()
		w.WaitsForWorker = w.WaitsForWorker || threads[waiter].isOrdered() && threads[holder].isOrdered()
	}
	return w
}

// isOrdered reports whether Galera's order decides when a thread goes on, and no client.
func (t thread) isOrdered() bool {
	return t.isApplier || isDDL(t.statement) || t.work() != fitness.NoWork
}

// isRead reports whether a thread runs a query, and commits nothing. If it holds up an applier, it does so with a lock.
func (t thread) isRead() bool {
	return !t.isOrdered() && slices.Contains([]string{"SELECT", "WITH", "SHOW"}, verbOf(t.statement))
}

// waitsOutsideInnoDB reports whether a thread waits for a lock whose holder the server does not show, or for a replica.
func (t thread) waitsOutsideInnoDB() bool {
	state := strings.ToLower(t.state)
	return strings.Contains(state, "lock") || strings.Contains(state, "table flush") || strings.Contains(state, "semi-sync")
}

// hasLoggedDeadlock reports whether the server has logged that a write-set after committed waits for the metadata lock
// of a later one (wsrep_handle_granted_bf in sql/wsrep_mysqld.cc). messages is its status file, which has the last errors.
func hasLoggedDeadlock(messages []byte, committed int64) bool {
	conflict := regexp.MustCompile(`(?s)MDL BF-BF conflict.*?request: \(\d+ \S*\s*seqno (-?\d+).*?granted: \(\d+ \S*\s*seqno (-?\d+)`)
	for _, match := range conflict.FindAllSubmatch(messages, -1) {
		waiter, _ := strconv.ParseInt(string(match[1]), 10, 64)
		holder, _ := strconv.ParseInt(string(match[2]), 10, 64)
		if waiter > committed && holder > waiter {
			return true
		}
	}
	return false
}

// Appliers returns wsrep_slave_threads.
func (c *Local) Appliers(ctx context.Context) (int, error) {
	values, err := c.readValues(ctx, immediately+`SHOW GLOBAL VARIABLES LIKE 'wsrep_slave_threads'`)
	if err != nil {
		return 0, fmt.Errorf("read wsrep_slave_threads: %w", err)
	}
	return strconv.Atoi(values["wsrep_slave_threads"])
}

// SetAppliers sets wsrep_slave_threads. Each applier that is too many ends after its next write-set.
func (c *Local) SetAppliers(ctx context.Context, count int) error {
	return c.Administer(ctx, func(s Session) error { return s.Exec(fmt.Sprint("SET GLOBAL wsrep_slave_threads = ", count)) })
}

// Leave tells the server to leave the cluster in order, which needs no applier. The statement then waits for the
// appliers, so it is no error if the deadline of ctx ends the wait.
func (c *Local) Leave(ctx context.Context) error {
	err := c.Administer(ctx, func(s Session) error { return s.Exec("SET GLOBAL wsrep_cluster_address = ''") })
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("leave the cluster: %w", err)
	}
	return nil
}
