package datadir

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/serverlog"
	"holdfast/agents/galera/service"
	"holdfast/internal/rules/wsrep"
	"holdfast/ocf"
)

// The shortest and the longest time between two attempts to read data that the server could not read.
const (
	firstRetryInterval      = 2 * time.Second
	unreadableRetryInterval = time.Minute
)

// MayRead reports whether the last failed attempt to read the data is long enough ago. The pause doubles, because the first
// failure can have a cause that has passed, such as a kill of the run, and an election may wait for the result.
func (d *Reader) MayRead() bool {
	pause := min(max(d.Saved.ReadFailed.Sub(d.Saved.Since), firstRetryInterval), unreadableRetryInterval)
	return system.Elapsed(d.Clock, d.Saved.ReadFailed) >= pause
}

// recoverPosition returns the position that the server finds in its data after a crash. The
// result is cached until the data change. If the data cannot be read, it tries again only after
// a pause (MayRead). rolledBack is true if this call had to roll back prepared transactions.
func (d *Reader) recoverPosition(ctx context.Context) (rec wsrep.Recovered, rolledBack bool, err error) {
	if d.Saved.ReadError != "" && !d.MayRead() {
		return rec, false, errors.New(d.Saved.ReadError)
	}
	if rec, err := wsrep.ParseRecoveredText(d.Saved.Position); err == nil && d.isDataUnchanged(ctx) {
		return rec, false, nil
	}
	rec, log, err := d.runRecovery(ctx, d.ServerOptions())
	if err != nil && strings.Contains(log, preparedTransactions) {
		rec, log, err = d.rollBackPrepared(ctx)
		rolledBack = err == nil
	}
	if errors.Is(err, ErrRecovering) {
		return rec, false, err
	}
	if err != nil {
		err = recoveryError(log, err)
		return rec, false, errors.Join(err, d.Saved.Update(func(s *phase.State) {
			s.Position, s.View, s.ReadError, s.ReadFailed = "", "", err.Error(), d.Clock.Now()
		}))
	}
	d.Log.Info("the agent has read the number of the last transaction from the data, because grastate.dat does not contain the number after a crash or on a new server",
		"position", rec.Position)
	d.cacheDataState(ctx, func(s *phase.State) { s.Position, s.View, s.ReadError = rec.Text, "", "" })
	return rec, rolledBack, nil
}

// isDataUnchanged reports whether the server has written nothing since position and view were
// cached. It returns false if this is unknown.
func (d *Reader) isDataUnchanged(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	at, err := d.Files.LastWrite(ctx)
	return err == nil && !at.IsZero() && at.Equal(d.Saved.LastWrite) ||
		d.Saved.View == viewPending && d.Helper.HasLateView(ctx, d.ServerOptions()) // reading the view changes no transaction
}

// cacheDataState saves what was read from the data, together with the time of the last write. edit
// sets the values. Without a redo log nothing is cached, and the next action reads the data again.
func (d *Reader) cacheDataState(ctx context.Context, edit func(*phase.State)) {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	at, err := d.Files.LastWrite(ctx)
	if err == nil {
		err = d.Saved.Update(func(s *phase.State) { edit(s); s.LastWrite = at })
	}
	if err != nil {
		d.Log.Warn("could not save the number of the last transaction; the next action reads the number from the data again", "error", err)
	}
}

// ErrRecovering means that InnoDB is still recovering the data after a crash. The recovery must not
// be interrupted, because it would start again from the beginning.
var ErrRecovering = errors.New("InnoDB is recovering the data after a crash; the node joins the cluster afterwards")

// recoveryTimeout is how long an action waits for a recovery, if Pacemaker has no other work.
const recoveryTimeout = 30 * time.Second

// runRecovery runs the server to read the position from its data, and also returns the server's
// log. If the action cannot wait any longer (WhileIdle), the error is ErrRecovering.
// The run goes on, and the next call after its end returns its result. An earlier call would kill
// that run, so check IsHelperRunning first.
func (d *Reader) runRecovery(ctx context.Context, options service.Options) (wsrep.Recovered, string, error) {
	var log string
	var err error
	d.Scheduler.WhileIdle(ctx, recoveryTimeout, func(ctx context.Context) { log, err = d.Helper.RecoverPosition(ctx, options) })
	if errors.Is(err, service.ErrStillRunning) {
		return wsrep.Recovered{}, log, ErrRecovering
	}
	if err != nil {
		return wsrep.Recovered{}, log, err
	}
	rec, err := wsrep.ParseRecovered(log)
	return rec, log, err
}

// preparedTransactions is in the log of a server that was killed between the two phases of a
// commit, and has lost the log that shows how the commit ended (sql/log.cc, "Found %d prepared
// transactions!").
const preparedTransactions = "prepared transactions!"

// rollBackPrepared rolls back transactions that cannot be completed, as ocf:heartbeat:galera does.
// It returns the position after the rollback, and the server's log. This node has not acknowledged
// the transactions, but the cluster may have committed them. So rollBackPrepared deletes
// grastate.dat, and Galera requests an SST when the node joins.
func (d *Reader) rollBackPrepared(ctx context.Context) (wsrep.Recovered, string, error) {
	d.Log.Warn("rolling back prepared transactions that the server cannot complete (--tc-heuristic-recover=ROLLBACK)")
	state, found, err := d.ReadGrastate(ctx)
	if err == nil && !IsDenied(state, found) { // such a file already requests an SST, and elections need it
		err = d.Files.DeleteGrastate(ctx)
	}
	if err != nil {
		return wsrep.Recovered{}, "", fmt.Errorf("delete grastate.dat: %w", err)
	}
	options := d.ServerOptions()
	options.Args = append(options.Args, "--tc-heuristic-recover=ROLLBACK")
	rec, log, err := d.runRecovery(ctx, options)
	if errors.Is(err, ErrRecovering) {
		return rec, log, err // another run would kill the rollback
	}
	if errors.Is(err, wsrep.ErrNoPosition) || err != nil && !strings.Contains(log, preparedTransactions) {
		return d.runRecovery(ctx, d.ServerOptions()) // after a rollback the server prints no position
	}
	return rec, log, err
}

// recoveryError returns the error of a failed recovery, with the reason from the server's log.
func recoveryError(log string, err error) error {
	if remedy := serverlog.MissingBinaryLog(log); remedy != "" { // Pacemaker cuts a longer message
		return &ocf.Error{Code: ocf.ErrGeneric, Reason: remedy, Err: err}
	}
	if cause := serverlog.FirstError(log); cause != "" {
		return &ocf.Error{Code: ocf.ErrGeneric, Reason: "cannot read the last transaction from the data: " + cause, Err: err}
	}
	return fmt.Errorf("cannot read the last transaction from the data: %w", err)
}
