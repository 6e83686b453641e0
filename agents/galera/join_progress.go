package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/galera/mariadb"
	"holdfast/internal/crm"
	"holdfast/internal/fitness"
	"holdfast/ocf"
)

// A state transfer may be silent much longer than restart_after: a donor may have to wait for a lock before it sends
// more, and a restart begins again. But the scripts of MariaDB wait for lost data forever, for instance if a firewall has
// dropped the connection to the donor (recv_joiner in wsrep_sst_mariabackup). These are the multiples of restart_after
// until pcs status shows the silence, and until Pacemaker restarts the server.
const (
	transferAlarmFactor   = 2
	transferRestartFactor = 12
)

// checkJoinProgress publishes how far a joining server is. It returns an error if the server has
// made no progress for so long that Pacemaker must restart it. st is the result of the last query; it
// is empty if the server did not answer.
func (c *call) checkJoinProgress(ctx context.Context, s *crm.Status, unit mariadb.UnitState, st mariadb.Status) error {
	text, progress, limit := c.joinProgress(ctx, unit, st)
	peers := c.cib.own().Peers(s.Attributes)
	now := c.clock.Now()
	queued, _ := strconv.Atoi(c.saved.joinQueue)
	// After an SST, the server first skips the write-sets that the copy already has. Then only its queue shrinks.
	hasAdvanced := progress != c.saved.joinProgress || progress != caughtUp && st.Committed != "" && st.Queued < queued ||
		slices.ContainsFunc(peers, func(p fitness.Peer) bool { return p.IsStall() && p.Cause != fitness.FlowControl })
	err := c.saved.update(func(s *state) {
		if hasAdvanced || now.Before(s.lastProgress) { // the latter: the clock was set back
			s.lastProgress = now
		}
		s.joinProgress, s.joinQueue = progress, strconv.Itoa(st.Queued)
	})
	if err != nil {
		return err
	}
	v := c.joiningVerdict(fmt.Sprintf("joining since %s: %s", c.saved.since.UTC().Format(time.RFC3339), text))
	switch stalled := now.Sub(c.saved.lastProgress); {
	case progress != "" && stalled > limit && slices.ContainsFunc(peers, func(p fitness.Peer) bool { return p.Level != fitness.Unfit }):
		return ocf.Errorf(ocf.ErrGeneric, "the server makes no progress in joining the cluster; Pacemaker restarts the server")
	case stalled <= transferAlarmFactor*c.limits.RestartAfter:
	case progress != "":
		v.Alarm = fmt.Sprintf("the state transfer writes no data; Pacemaker restarts it after %.0f min. To restart it now, run: systemctl kill -s KILL mariadb", limit.Minutes())
	default: // a new server could not start before this one has ended
		v.Alarm = text + "; check its disk"
	}
	c.publish(ctx, v)
	return nil
}

// joinProgress returns what a joining server does, for pcs status; a text that changes when the server
// makes progress; and how long it may make none. progress is "" if the file system of datadir does not
// answer.
func (c *call) joinProgress(ctx context.Context, unit mariadb.UnitState, st mariadb.Status) (text, progress string, limit time.Duration) {
	position := fmt.Sprintf("%s, at transaction %s", st.StateName(st.ClusterStatus), st.Committed)
	// One write-set can take hours, for example an ALTER TABLE. Other activity proves nothing: a server that hangs
	// still receives write-sets.
	if st.Committed != "" && c.isApplying(ctx) {
		return position, "applying " + st.Committed + ": " + c.server.Activity(unit.MainPID), c.limits.RestartAfter
	}
	if !st.IsReceivingTransfer() {
		return position, c.catchUpProgress(st), c.limits.RestartAfter
	}
	text, data := c.receivedData(ctx)
	if data != (mariadb.DataState{}) {
		progress = fmt.Sprintf("%s:%s:%d bytes, changed %d", unit.StatusText, st.Committed, data.Size, data.Changed.UnixNano())
	}
	switch {
	case st.Committed != "" && progress != "": // an IST
		text = position
	case progress != "" && !data.HasSST: // the size of the old data would mislead
		text = cmp.Or(unit.StatusText, "the server starts")
	case unit.StatusText != "":
		text = unit.StatusText + ", " + text
	}
	return text, progress, transferRestartFactor * c.limits.RestartAfter
}

// isApplying reports whether an applier runs a DDL statement or changes rows.
func (c *call) isApplying(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	work, _ := c.database.Work(ctx) // after an error, the other signs of progress count
	return work.IsApplier && work.Kind >= fitness.Applying
}

// shortQueue is a number of write-sets that a server processes well within restart_after.
const shortQueue = 100

// caughtUp is the progress of a server that only has to process its own message that it has joined.
const caughtUp = "caught up"

// catchUpProgress returns a text that changes when a server makes progress after its state transfer.
//
// A server that has caught up makes no more progress until it has joined. If it had lost its peers
// during the state transfer, the group ignores its message that it has joined ("Rejecting JOIN message"
// in gcs/src/gcs_group.cpp). The server then applies new write-sets forever, and never joins.
func (c *call) catchUpProgress(st mariadb.Status) string {
	if st.State == mariadb.StateJoining && (st.Queued < shortQueue || c.saved.joinProgress == caughtUp) {
		return caughtUp
	}
	return fmt.Sprintf("%d:%s", st.State, st.Committed)
}

// receivedData returns the state of datadir, and a text for pcs status that describes how much of a
// state transfer has arrived. If the file system does not answer, the text says so, and the state is
// zero.
func (c *call) receivedData(ctx context.Context) (text string, data mariadb.DataState) {
	ctx, cancel := context.WithTimeout(ctx, fileReadTimeout)
	defer cancel()
	data, err := c.files.DataState(ctx)
	if err != nil {
		c.log.Warn("could not read how much data the state transfer has received", "error", err)
		return "the file system of " + c.datadir + " does not answer", mariadb.DataState{}
	}
	return fmt.Sprintf("%d MB received", data.Size/1_000_000), data
}
