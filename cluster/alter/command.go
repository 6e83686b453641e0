package alter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// Command is one run of holdfast-cluster alter.
type Command struct {
	Server               Server
	Ask                  func(context.Context, Request) (Answer, error) // see [AskHolder]
	Disks                func() map[string][]findings.Disk              // by node; that of the data is first
	Say                  func(message string)
	DryRun, AcceptsStall bool
}

// Nothing is the method for a table that already is as a change would leave it.
const Nothing schemachange.Method = "nothing"

// Result is what a command has chosen for the last table of its statement.
type Result struct {
	Method       schemachange.Method `json:"method,omitempty"`
	StallSeconds int                 `json:"stall_seconds"` // expected
	Room         schemachange.Room   `json:"room"`
	Jobs         []schemachange.Job  `json:"jobs,omitempty"` // only without a statement
	HasChanged   bool                `json:"-"`
}

// ErrStatement means that the command cannot run this statement at all.
var ErrStatement = errors.New("give one statement ALTER TABLE, CREATE INDEX, DROP INDEX or OPTIMIZE TABLE, without comments such as /*! */")

// Run makes the change of a statement.
func (c Command) Run(ctx context.Context, database, statement string) (r Result, err error) {
	var changes []schemachange.Change
	err = c.withUserSession(ctx, database, func(conn *mariadb.Conn) error {
		rows, err := conn.Query(ctx, "SELECT @@sql_mode")
		if err == nil {
			changes = schemachange.Parse(statement, rows[0][0], database)
		}
		return err
	})
	switch {
	case mariadb.Number(err) == noSuchDatabase:
		return r, fmt.Errorf("there is no database %s; correct the name", sqltext.FormatName(database))
	case err != nil:
		return r, fmt.Errorf("the server of this node is needed: %w; run the command on another node", err)
	case len(changes) == 0:
		return r, ErrStatement
	case changes[0].IsIgnoring:
		return r, errors.New("ALTER IGNORE drops rows and cuts values without an error; correct the rows first, and leave IGNORE out")
	}
	for _, change := range changes {
		if change.IsOptimize {
			statement = "OPTIMIZE TABLE " + change.Table.Quoted()
		}
		if err := c.change(ctx, database, statement, change, &r); err != nil {
			return r, err
		}
	}
	return r, nil
}

// withUserSession has the settings in which an application would run the statement, but refuses values that do not fit.
func (c Command) withUserSession(ctx context.Context, database string, use func(*mariadb.Conn) error) error {
	return c.Server.withSession(ctx, func(conn *mariadb.Conn) error {
		if err := conn.Exec(ctx, "SET sql_mode = CONCAT(@@GLOBAL.sql_mode, ',STRICT_ALL_TABLES'), time_zone = DEFAULT",
			"USE "+sqltext.QuoteName(database)); err != nil {
			return err
		}
		return use(conn)
	})
}

func (c Command) change(ctx context.Context, database, statement string, change schemachange.Change, r *Result) error {
	if isResumed, err := c.resume(ctx, change, r); isResumed || err != nil {
		return err
	}
	t, trial, err := c.examine(ctx, database, change)
	if err != nil {
		return err
	}
	if schemachange.IsDone(change, t, trial) {
		r.Method = Nothing
		c.Say(fmt.Sprintf("%s already has this form", t.Name))
		return nil
	}
	err = c.apply(ctx, database, statement, change, t, trial, r)
	// The copy of the trial has no foreign keys and no history of earlier changes.
	if schemachange.IsRefusedAlgorithm(mariadb.Number(err)) && r.Method == schemachange.AsItIs && t.IsLarge && change.Algorithm == "" {
		c.Say(fmt.Sprintf("the server cannot make this change instantly (%v)", err))
		trial.IsInstant, trial.IsRefused = false, true
		return c.apply(ctx, database, statement, change, t, trial, r)
	}
	return err
}

// examine reads the table, and tries the change. There is no trial for indexes that exist.
func (c Command) examine(ctx context.Context, database string, change schemachange.Change) (t schemachange.Table, trial *schemachange.Trial,
	err error,
) {
	err = c.withUserSession(ctx, database, func(conn *mariadb.Conn) error {
		if state, err := readStatus(ctx, conn, "wsrep_local_state_comment"); err != nil || state != "Synced" {
			return errors.Join(err, errors.New("the server of this node is not synced; run the command on another node"))
		}
		session := queryWith(ctx, conn)
		if err := conn.CatchUp(ctx); err != nil {
			return err
		}
		if t, err = schemachange.ReadTable(session, change.Table); err != nil || schemachange.IsDone(change, t, nil) {
			return err
		} else if t.Definition == "" {
			return fmt.Errorf("there is no table %s; correct the name", t.Name)
		}
		if err := t.ReadIsParent(session, true); err != nil {
			return err
		}
		err := withTrial(ctx, conn, func(exec func(string) error) (err error) {
			trial, err = schemachange.Try(queryWith(context.WithoutCancel(ctx), conn), exec, change, t)
			return err
		})
		if refusal, isRefusal := errors.AsType[*mariadb.Error](err); isRefusal {
			refusal.Message = strings.ReplaceAll(refusal.Message, schemachange.TrialTable.Table, t.Name.Table)
			return fmt.Errorf("the server refuses this change with the %w; correct the statement", err)
		}
		return err
	})
	return t, trial, err
}

// apply chooses the method, checks what it needs, and uses it.
func (c Command) apply(ctx context.Context, database, statement string, change schemachange.Change, t schemachange.Table,
	trial *schemachange.Trial, r *Result,
) error {
	method, reason := schemachange.Choose(change, t, trial)
	r.Method, r.StallSeconds = method, 0
	if method == schemachange.AsItIs && t.IsLarge {
		statement = change.WithoutStall()
	}
	err := c.withUserSession(ctx, database, func(conn *mariadb.Conn) (err error) {
		session := queryWith(ctx, conn)
		if method != schemachange.AsItIs {
			if r.Room, err = schemachange.EstimateRoom(session, t, method, change.Indexes); err != nil {
				return err
			}
		}
		if method == schemachange.AsItIs || method == schemachange.Stall {
			if statement, err = ddl.Guard(statement, false, session); err != nil {
				return err
			}
		}
		return c.checkValues(session, t, schemachange.Losses(change, trial))
	})
	if err != nil {
		return err
	}
	if err := c.announce(t, reason, r); err != nil || c.DryRun {
		return err
	}
	j := schemachange.NewJob(change, method)
	if j.Kind != schemachange.Prepare {
		j.Details.Clauses, j.Details.Definition = change.Clauses(), t.Definition
		return c.follow(ctx, j, &j, r)
	}
	if t.HasRelations() || change.AddsForeignKey() {
		defer func() { _, _ = c.Ask(ctx, Request{Release: &j}) }() // otherwise its lease ends it
		if err := c.follow(ctx, j, &j, r); err != nil {
			return err
		}
	}
	return c.withUserSession(ctx, database, func(conn *mariadb.Conn) error {
		rows, err := conn.Query(ctx, statement)
		if i := slices.IndexFunc(rows, func(row []string) bool { return strings.EqualFold(row[2], "error") }); i >= 0 { // of OPTIMIZE
			return errors.New(rows[i][3])
		}
		r.HasChanged = r.HasChanged || err == nil
		return err
	})
}

// checkValues reads the table without a lock.
func (c Command) checkValues(session ddl.Session, t schemachange.Table, losses map[string]string) error {
	for _, column := range slices.Sorted(maps.Keys(losses)) {
		if t.IsLarge {
			c.Say(fmt.Sprintf("checking that all values of the column %s fit", sqltext.FormatName(column)))
		}
		if rows, err := session("SELECT 1 FROM " + t.Name.Quoted() + " WHERE " + losses[column] + " LIMIT 1"); err != nil {
			return err
		} else if len(rows) > 0 {
			return fmt.Errorf("the change would round, cut or replace values of the column %s; first change the rows WHERE %s",
				sqltext.FormatName(column), losses[column])
		}
	}
	return nil
}

// announce prints the method, and refuses it if a node lacks something, or if the operator has not accepted its stall.
func (c Command) announce(t schemachange.Table, reason string, r *Result) error {
	description := map[schemachange.Method]string{
		schemachange.AsItIs:     "the statement runs as it is; writes wait for a moment",
		schemachange.NodeByNode: "one node after another does the work; writes do not wait",
		schemachange.Copy:       copyTool + " copies the table; writes do not wait",
	}[r.Method]
	if r.Method == schemachange.Stall {
		r.StallSeconds = int(t.ExpectedStall().Seconds())
		description = fmt.Sprintf("the statement runs as it is; all writes wait for roughly %v, because %s", t.ExpectedStall(), reason)
	}
	c.Say(fmt.Sprintf("%s (%d MB): %s", t.Name, (t.Data+t.IndexSize)>>20, description))
	if r.Method == schemachange.AsItIs {
		return nil
	}
	c.Say(fmt.Sprintf("each node needs about %d MB beside its data, and %d MB for temporary files", r.Room.Data>>20+1, r.Room.Temporary>>20))
	disks := c.Disks()
	for _, node := range slices.Sorted(maps.Keys(disks)) {
		for _, d := range disks[node][:min(1, len(disks[node]))] {
			if lack := schemachange.Lacks(d.Directory, d.Size, d.Free, r.Room.Data); lack != "" {
				return fmt.Errorf("on %s, %s; make room there", node, lack)
			}
		}
	}
	switch {
	case r.Method == schemachange.Copy:
		return findCopyTool()
	case r.Method == schemachange.Stall && !c.AcceptsStall && !c.DryRun:
		return fmt.Errorf("this change stops all writes for roughly %v; to accept that, add --accept-stall", t.ExpectedStall())
	}
	return nil
}
