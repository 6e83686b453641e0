package alter

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// build is the long part of a job on this node.
type build struct {
	job         schemachange.Job
	isOnHolder  bool
	isSuccessor func() bool

	cancel  context.CancelFunc
	percent atomic.Int64 // -1 until the first report
	ended   chan struct{}
	err     error // is set when ended is closed
}

func (b *build) start(ctx context.Context, server Server) {
	ctx, b.cancel = context.WithCancel(ctx)
	b.ended = make(chan struct{})
	b.percent.Store(-1)
	run := b.alterTable
	if !b.job.IsLocal() {
		run = b.copyTable
	}
	go func() {
		defer close(b.ended)
		defer b.cancel()
		if b.err = run(ctx, server); b.err != nil {
			b.err = cmp.Or(ctx.Err(), b.err)
		}
	}()
}

func (b *build) hasEnded() bool {
	select {
	case <-b.ended:
		return true
	default:
		return false
	}
}

// activity completes a sentence about this node.
func (b *build) activity() (text string, isCopying bool) {
	const coarse = 5 // each new text is a write
	percent := b.percent.Load()
	text = map[schemachange.Kind]string{
		schemachange.AddIndexes: "builds the index", schemachange.Rebuild: "rebuilds the table", schemachange.CopyTable: "copies the table",
	}[b.job.Kind]
	if percent >= coarse {
		text += fmt.Sprintf(", %d%%", percent/coarse*coarse)
	}
	return text, !b.job.IsLocal() && percent >= 0
}

// buildMark finds a build in the process list.
const buildMark = "/* a job of Holdfast */"

// alterTable runs the statement of the job on this node only. Appliers would kill a statement outside of Galera, so a node without
// the floating IP stops applying meanwhile. On the holder, that would stop the clients.
func (b *build) alterTable(ctx context.Context, server Server) error {
	if err := b.awaitOtherSuccessor(ctx); err != nil {
		return err
	}
	// The statement ends by KILL, and not with its connection, so that the server is known to be idle afterwards.
	lasting := context.WithoutCancel(ctx)
	return server.withSession(lasting, func(conn *mariadb.Conn) error {
		d, err := readDisks(ctx, conn)
		if err != nil {
			return err
		}
		setup := "SET sql_log_bin = 0, wsrep_OSU_method = RSU"
		if b.isOnHolder {
			setup = "SET sql_log_bin = 0, wsrep_on = OFF"
		}
		if d.temporary.size > 0 {
			_ = conn.Exec(ctx, "SET innodb_tmpdir = "+sqltext.QuoteText(d.temporary.directory)) // then the server uses its own
		}
		rows, err := conn.Query(ctx, setup, "SELECT CONNECTION_ID()")
		if err != nil {
			return err
		}
		return server.withSession(lasting, func(control *mariadb.Conn) error {
			result := make(chan error, 1)
			go func() { result <- conn.Exec(lasting, b.job.BuildStatement()+" "+buildMark) }()
			return b.watch(ctx, control, rows[0][0], result)
		})
	})
}

// awaitOtherSuccessor follows the desync of the server, after which the nodes prefer another successor. A successor that applies
// nothing could not take over, and clients would wait for Pacemaker.
func (b *build) awaitOtherSuccessor(ctx context.Context) error {
	// The node that has built before counts as good again after 30 s. If none is chosen then, a constraint forbids it.
	const longestWait = 45 * time.Second
	for began := time.Now(); b.isSuccessor() && time.Since(began) < longestWait; {
		if err := clock.Sleep(ctx, pollPause); err != nil {
			return err
		}
	}
	return nil
}

// lockPatience is how long a build may wait for the transactions that use its table. All later ones wait behind it, as on a single
// server. So it gives up early, unless that would lose much work.
func lockPatience(duration time.Duration) time.Duration {
	return min(max(duration/20, 500*time.Millisecond), 30*time.Second)
}

// watch follows the statement of a thread until its result arrives, and kills it if necessary.
func (b *build) watch(ctx context.Context, control *mariadb.Conn, thread string, result <-chan error) error {
	var cause error
	for began, free, ticks := time.Now(), time.Now(), time.Tick(100*time.Millisecond); ; {
		select {
		case err := <-result:
			if err != nil {
				return cmp.Or(cause, err)
			}
			return nil
		case <-ticks:
		}
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), mariadb.QueryTime)
		values, err := control.Values(limited, "SELECT 'state', STATE FROM information_schema.PROCESSLIST WHERE ID = "+thread,
			"SHOW GLOBAL STATUS LIKE 'Innodb_onlineddl_pct_progress'")
		if hundredths, _ := strconv.ParseInt(values["Innodb_onlineddl_pct_progress"], 10, 64); hundredths/100 > b.percent.Load() {
			b.percent.Store(min(hundredths/100, 99))
		}
		if !strings.HasPrefix(values["state"], "Waiting for") || !strings.HasSuffix(values["state"], " lock") {
			free = time.Now()
		} else if time.Since(free) > lockPatience(free.Sub(began)) {
			cause = &mariadb.Error{Number: lockTimeout, Message: "Lock wait timeout exceeded; a long transaction uses the table"}
		}
		if cause = cmp.Or(cause, ctx.Err()); cause != nil {
			err = control.Exec(limited, "KILL QUERY "+thread)
		}
		if cancel(); err != nil && mariadb.Number(err) == 0 { // the connection is lost, and the worker kills what still runs
			return err
		}
	}
}

// killBuilds ends the builds that no service watches.
func killBuilds(ctx context.Context, conn *mariadb.Conn) error {
	rows, err := conn.Query(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = SUBSTRING_INDEX(USER(), '@', 1)"+
		" AND INFO LIKE 'ALTER TABLE %"+buildMark+"'")
	for _, row := range rows {
		if err := conn.Exec(ctx, "KILL QUERY "+row[0]); err != nil && mariadb.Number(err) != noSuchThread {
			return err
		}
	}
	if len(rows) > 0 {
		return fmt.Errorf("the build of an earlier service is being ended (thread %s)", rows[0][0])
	}
	return err
}
