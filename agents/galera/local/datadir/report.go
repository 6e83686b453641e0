// Package datadir reads from the data of a stopped server what an election or a join needs: the position, and the last
// primary view. internal/rules/bootstrap/DESIGN.md explains what a node reports.
package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
)

// Report is the report of this node, with what only this node needs.
type Report struct {
	nodestate.Report
	// StartPosition is the value for --wsrep-start-position; "" if grastate.dat has the position.
	StartPosition string
	State         *wsrep.Grastate // nil: no valid grastate.dat
	IsViewRead    bool            // View was read from the data, and may be empty
	Lost          int64           // the transactions by which the data have gone back in time
}

// EmptyReport returns the report of a node without usable data. It joins with an SST.
func EmptyReport() Report {
	return Report{Position: bootstrap.NoPosition(), NoGrastate: true, Denied: true}
}

// WasAlone reports whether grastate.dat shows that the server was the only member of its last view.
func (r Report) WasAlone() bool {
	return r.State != nil && r.State.SafeToBootstrap && r.Position.IsKnown() && !r.Denied
}

// reportAfterCrash returns the report of a node after a crash. rec is the position that the server
// found in its data, and state the content of grastate.dat; nil if that is not valid.
//
// The report has the position of rec. If rec has none, it has the UUID of state, without a seqno.
// NoGrastate is true if state does not have the UUID of rec: then Galera does not use the
// recovered position (replicator_smm.cpp, "non-trivial recovery information"). The zero UUID in
// state means that the data may be incomplete.
func reportAfterCrash(state *wsrep.Grastate, rec wsrep.Recovered) Report {
	r := Report{Position: rec.Position, State: state}
	if rec.Position.IsKnown() {
		r.StartPosition = rec.Text
	}
	switch {
	case state == nil || state.Position.IsNone() || state.Position.UUID != rec.Position.UUID:
		r.NoGrastate = true
	default:
		// A running member has a UUID and the seqno -1 in grastate.dat (saved_state.cpp): the
		// server ended as a member.
		r.Interrupted = true
	}
	if rec.Position.IsNone() && state != nil && !state.Position.IsNone() {
		r.Position = state.Position // the UUID is known, the seqno is not
	}
	return r
}

// IsDenied reports whether the result of ReadGrastate marks the data as incomplete.
func IsDenied(state *wsrep.Grastate, found bool) bool {
	return found && (state == nil || state.Position.IsNone())
}

// Reader reads the data. It caches slow results in the state file.
type Reader struct {
	*system.Call
	Saved     *phase.File
	Scheduler *resource.Scheduler
}

// ReadReport reads the position of this node's data, and the last primary view if it is cached. The
// server must be down. After a crash it runs the server to recover the position; if this takes too
// long, the error is ErrRecovering.
func (d *Reader) ReadReport(ctx context.Context) (Report, error) {
	r, err := d.readPosition(ctx)
	if err != nil {
		return r, err
	}
	if d.Saved.View != "" && d.Saved.View != viewPending && d.isDataUnchanged(ctx) {
		r.View, r.IsViewRead = nodestate.ParseView(d.Saved.View), true
	}
	if r.Safe && (len(r.View.Members) == 0 || r.View.Seqno > r.Position.Seqno) { // the latter came with restored data
		r.View = nodestate.ViewOfLastMember(d.Name, r.Position)
	}
	r.Lost = d.compareReached(ctx, r)
	return r, nil
}

// compareReached returns the number of transactions that the data had when the agent last read them, and lack now: they
// have gone back in time, as with a restored snapshot of their volume. Otherwise it stores their position.
func (d *Reader) compareReached(ctx context.Context, r Report) (lost int64) {
	if !r.Position.IsKnown() || r.Denied {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	if reached := d.Files.Reached(ctx); reached.UUID == r.Position.UUID && reached.Seqno >= r.Position.Seqno {
		return reached.Seqno - r.Position.Seqno
	}
	d.SetReached(ctx, r.Position)
	return 0
}

// NoteCleanStop stores the position of a server that has stopped in order, as ReadReport does. It never runs the server.
func (d *Reader) NoteCleanStop(ctx context.Context) {
	if state, _, _ := d.ReadGrastate(ctx); state != nil && state.IsClean() { // otherwise the next report stores it
		d.compareReached(ctx, Report{Position: state.Position})
	}
}

// SetReached stores the position below which the data count as gone back in time; the zero value for none.
func (d *Reader) SetReached(ctx context.Context, p bootstrap.Position) {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	if err := d.Files.SetReached(ctx, p); err != nil {
		d.WarnUnlessMonitor("could not store the position of the data", "error", err)
	}
}

// readPosition reads the position from grastate.dat. If the server did not stop in order, it runs
// the server to recover the position. Without data the position is NoPosition, and with databases
// that were never in a cluster it is StandalonePosition.
func (d *Reader) readPosition(ctx context.Context) (Report, error) {
	state, found, err := d.ReadGrastate(ctx)
	if err != nil {
		return Report{}, err
	}
	if state != nil && state.IsClean() {
		return Report{State: state,
			Position: state.Position, Safe: state.SafeToBootstrap, Interrupted: d.wasStoppedNonPrimary(state.Position)}, nil
	}
	if !found && !d.Files.HasSystemTables() {
		// The data were deleted, never existed, or are not mounted. Denied stays false: with
		// Denied, an election would go on without this node, but its data may have the last writes.
		return Report{Position: bootstrap.NoPosition(), NoGrastate: true}, nil
	}
	rec, rolledBack, err := d.recoverPosition(ctx)
	if err != nil {
		return Report{}, err
	}
	if rolledBack && !IsDenied(state, found) {
		state, found = nil, false
	}
	r := reportAfterCrash(state, rec)
	if r.Interrupted {
		// A server that leaves the cluster in order deletes gvwstate.dat, and then applies the rest of the
		// transactions that it has received. If it is killed meanwhile, its peers kept their majority.
		gvwstate, err := d.Files.Gvwstate(ctx)
		if err != nil {
			return Report{}, err
		}
		r.Interrupted = len(gvwstate.Members) > 0 || d.wasStoppedNonPrimary(r.Position)
	}
	r.Denied = r.NoGrastate && found
	if r.Position.IsNone() {
		databases, err := d.Files.HasDatabases(ctx)
		if err != nil {
			return Report{}, err
		}
		if databases {
			r.Position = bootstrap.StandalonePosition()
		}
	}
	return r, nil
}

// wasStoppedNonPrimary reports whether the server was stopped at this position outside of the primary component. It
// then counts as interrupted: the members of the primary component may have later writes.
func (d *Reader) wasStoppedNonPrimary(p bootstrap.Position) bool {
	if d.Saved.NonPrimaryPosition == phase.UnreadPosition {
		_ = d.Saved.Update(func(s *phase.State) { s.NonPrimaryPosition = p.String() }) // otherwise it counts for each position
		return true
	}
	return d.Saved.NonPrimaryPosition == p.String()
}

// ReadGrastate reads grastate.dat. state is nil if the file is missing or invalid; found reports
// whether it exists.
func (d *Reader) ReadGrastate(ctx context.Context) (state *wsrep.Grastate, found bool, err error) {
	data, err := d.Files.Grastate(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read grastate.dat: %w", err)
	}
	s, err := wsrep.ParseGrastate(data)
	if err != nil {
		d.WarnUnlessMonitor("grastate.dat is damaged, so the data may be incomplete; do not edit this file: a state transfer completes the data when this node joins the cluster", "error", err)
		return nil, true, nil
	}
	return &s, true, nil
}

// ClusterUUID returns the UUID of the cluster that the server is a member of; "" if it is
// unknown. If st, the status of the server, has no UUID, as after a refused login, the UUID comes from
// grastate.dat.
func (d *Reader) ClusterUUID(ctx context.Context, st mariadb.Status) (string, error) {
	if st.History != "" {
		return st.History, nil
	}
	grastate, _, err := d.ReadGrastate(ctx)
	if err != nil || grastate == nil || grastate.Position.IsNone() {
		return "", err
	}
	return grastate.Position.UUID, nil
}

// DeleteTruncated deletes gvwstate.dat and tc.log if a crash or a full disk has truncated
// them, because the server would not start correctly with them. Such files contain no
// transactions. Stop and demote must not call it: on a frozen file system a deletion never
// returns.
func (d *Reader) DeleteTruncated(ctx context.Context) error {
	deleted, err := d.Files.DeleteTruncated(ctx)
	for _, name := range deleted {
		d.Log.Warn("the agent has deleted "+name+", because a crash or a full disk had truncated this file, and the server would not start with it; no data are lost", "file", name)
	}
	return err
}
