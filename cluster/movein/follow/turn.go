package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Follower can follow through the server of this node.
type Follower struct {
	Cluster mariadb.Client
	Old     oldserver.Server
	Name    string // of the node, for the others
}

// Turn is the time in which one follower applies the log. It ends with its first error.
type Turn struct {
	Follower
	row
	conn      *mariadb.Conn
	sequences map[sqltext.TableName]bool // nil after a statement
	maxPacket int

	// The next commit has several transactions of the old server, because each commit waits for all nodes and their disks.
	next       State    // after the whole transactions of the batch
	batch      []string // their statements
	open       []string // those of the transaction that has not ended yet
	size       int      // of both
	isLarge    bool     // the server has a part of the open transaction, and nothing else
	isInside   bool     // the open transaction has begun
	isSkipping bool     // it is the one that the operator has skipped
}

// accessTables have accounts, privileges and routines. Other rows of the database mysql are skipped.
var accessTables = []string{"global_priv", "db", "tables_priv", "columns_priv", "procs_priv", "roles_mapping", "proc"} //nolint:gochecknoglobals // constant

// The limits of a batch.
const (
	batchSize = 4 << 20
	batchTime = 200 * time.Millisecond
)

// Take makes this follower the one that follows. isFree decides on the follower that does so now.
func (f Follower) Take(ctx context.Context, isFree func(node string) bool) (*Turn, error) {
	conn, err := Connect(ctx, f.Cluster)
	if err != nil {
		return nil, err
	}
	t := &Turn{Follower: f, conn: conn}
	// A row of the old server must stop the following if it does not fit. The variable has no value for one session. The nodes
	// need it to keep the writer's rows, but for that a majority is enough.
	if err := conn.Exec(ctx, "SET GLOBAL slave_type_conversions = ''"); err != nil {
		conn.Close()
		return nil, fmt.Errorf("forbid conversions of the old server's rows: %w", err)
	}
	t.row, err = change(ctx, conn, func(s *State) error {
		if s.IsStopped {
			return fmt.Errorf("the following has stopped: %s", s.Error)
		} else if !isFree(s.Node) {
			return errOvertaken
		}
		s.Node = f.Name
		return nil
	})
	if err != nil {
		conn.Close()
		return nil, err
	}
	return t, nil
}

// Release ends the turn, and shows the error that has ended it to all nodes. If that fails, the others take over later.
func (t *Turn) Release(ctx context.Context, cause error) {
	t.conn.Close()
	isInterrupted := ctx.Err() != nil
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), absence)
	defer cancel()
	next := t.State
	if next.Node = ""; cause != nil && !isInterrupted {
		stop, isStop := errors.AsType[stopError](cause)
		next.Error, next.IsStopped, next.IsAtStatement = cause.Error(), isStop, stop.isStatement
	}
	_ = withSession(ctx, t.Cluster, func(conn *mariadb.Conn) error { return t.commit(ctx, conn, next) })
}

// SetReopen stores [State.Reopen].
func (t *Turn) SetReopen(ctx context.Context, statements string) error {
	next := t.State
	next.Reopen = statements
	return t.commit(ctx, t.conn, next)
}

// stopError is an error that each further attempt would have, too.
type stopError struct {
	error
	isStatement bool
}

// isPassing reports whether an error can be that of a failover, or of another follower.
func isPassing(err error) bool {
	return slices.Contains([]int{0, 1040, 1047, 1053, 1180, 1205, deadlock, 1290, 1317, 1927}, mariadb.Number(err))
}

// Apply applies the log until the cluster is at a position; with nil, until an error.
func (t *Turn) Apply(ctx context.Context, until *oldserver.Position) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := t.readSequences(ctx); err != nil {
		return err
	}
	type result struct {
		oldserver.Event
		err error
	}
	events := make(chan result, 16)
	go func(from oldserver.Position) {
		for e, err := range t.Old.Log(ctx, from) {
			select {
			case events <- result{e, err}:
			case <-ctx.Done():
				return
			}
		}
	}(t.Position)
	ticker := time.NewTicker(batchTime)
	defer ticker.Stop()
	t.next = t.State
	for isChecked := false; !isChecked || until == nil || t.next.Position.IsBefore(*until); {
		var err error
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
			err = t.flush(ctx)
		case e := <-events:
			if isChecked = true; errors.Is(e.err, oldserver.ErrLog) { // the first event has proven that the log is the right one
				return cmp.Or(t.flush(ctx), error(stopError{error: e.err}))
			} else if err = e.err; err == nil {
				err = t.add(ctx, e.Event)
			}
		}
		if err != nil {
			return err
		}
	}
	if until.IsBefore(t.next.Position) {
		return fmt.Errorf("the cluster is at %s, but the old server only at %s; it has lost writes, so dump and import again", t.next.Position, until)
	}
	return t.flush(ctx)
}

// add adds an event to the batch.
func (t *Turn) add(ctx context.Context, e oldserver.Event) error {
	switch e.Kind {
	case oldserver.Rows, oldserver.Savepoint:
		if e.Table.Database == "mysql" && slices.Contains(accessTables, e.Table.Table) {
			if t.isSkipping = t.next.Skips; !t.isSkipping {
				return cmp.Or(t.flush(ctx), t.refuse(e, fmt.Errorf("it changes the rows of %s, which Galera does not replicate", e.Table)))
			}
		}
		// The row of a sequence would bring back its cache. The switch sets the values.
		if t.isInside = true; dump.IsSystemDatabase(e.Table.Database) || t.sequences[e.Table] {
			return nil
		}
		t.open, t.size = append(t.open, e.SQL), t.size+len(e.SQL)
		return t.sendLarge(ctx)
	case oldserver.Statement:
		return t.runStatement(ctx, e)
	case oldserver.Idle:
		if !t.isInside {
			t.next.Time, t.next.Error = time.Now(), ""
		}
		return nil
	case oldserver.Format:
		if err := t.flush(ctx); err != nil {
			return err
		}
		t.next.Position = e.End
		return t.send(ctx, e.SQL)
	case oldserver.Rollback:
		if t.open = nil; t.isLarge {
			t.isLarge = false
			if err := t.send(ctx, "ROLLBACK"); err != nil {
				return err
			}
		}
	case oldserver.Commit:
	}
	t.batch, t.open, t.isInside = append(t.batch, t.open...), nil, false
	if t.advance(e); t.isSkipping {
		t.isSkipping, t.next.Skips = false, false
		t.next.Statements++
	}
	if t.isLarge || t.size > batchSize {
		return t.flush(ctx)
	}
	return nil
}

// advance moves the next commit behind an event.
func (t *Turn) advance(e oldserver.Event) {
	if t.next.Position, t.next.Error = e.End, ""; e.Time.After(t.next.Time) {
		t.next.Time = e.Time
	}
}

// sendLarge sends the open transaction so far, if the batch is full.
func (t *Turn) sendLarge(ctx context.Context) error {
	if t.size <= batchSize {
		return nil
	}
	statements := t.open
	if !t.isLarge {
		if err := t.flush(ctx); err != nil {
			return err
		}
		statements = append([]string{"BEGIN"}, t.open...)
	}
	t.open, t.size, t.isLarge = nil, 0, true
	return t.send(ctx, statements...)
}

// flush commits the whole transactions of the batch, with the position after them.
func (t *Turn) flush(ctx context.Context) error {
	if t.isLarge && t.isInside || t.next == t.State {
		return nil
	}
	if !t.isLarge {
		t.batch = append([]string{"BEGIN"}, t.batch...)
	}
	if err := t.send(ctx, t.batch...); err != nil {
		return err
	}
	t.batch, t.size, t.isLarge = nil, 0, false
	for _, statement := range t.open {
		t.size += len(statement)
	}
	return t.explain(t.commit(ctx, t.conn, t.next))
}

// send runs statements of the batch.
func (t *Turn) send(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if len(statement) >= t.maxPacket-1 {
			return stopError{error: fmt.Errorf("a row after %s needs a statement of %d bytes; raise max_allowed_packet above that on all nodes, "+
				"and run holdfast-cluster follow start", t.Position, len(statement))}
		}
		if err := t.conn.Exec(ctx, statement); err != nil {
			return t.explain(err)
		}
	}
	return nil
}

// explain decides on the error of a batch. Release records it only if the turn has lasted, so the rows that another
// follower has applied meanwhile stop nothing.
func (t *Turn) explain(err error) error {
	if err == nil {
		return nil
	}
	if err = fmt.Errorf("apply the rows after %s: %w", t.Position, err); isPassing(err) {
		return err
	}
	return stopError{error: fmt.Errorf("%w; if a client has written to the cluster, or to the old server without its log, "+
		"undo that and run holdfast-cluster follow start; otherwise dump and import again", err)}
}

// readSequences reads which tables are sequences, and the limit of a statement.
func (t *Turn) readSequences(ctx context.Context) error {
	if t.sequences != nil {
		return nil
	}
	rows, err := t.conn.Query(ctx, "SELECT @@max_allowed_packet", "SELECT table_schema, table_name FROM information_schema.tables WHERE table_type = 'SEQUENCE'")
	if err != nil {
		return fmt.Errorf("list the sequences of the cluster: %w", err)
	}
	t.sequences = map[sqltext.TableName]bool{}
	for _, row := range rows[1:] {
		t.sequences[sqltext.TableName{Database: row[0], Table: row[1]}] = true
	}
	t.maxPacket, err = strconv.Atoi(rows[0][0])
	return err
}
