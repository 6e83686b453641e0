package joining

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
)

// stage is how far a joining server is.
type stage int

const (
	receiving    stage = iota // it needs a peer
	catchingUp                // without peers, it can be the only complete server
	pausing                   // it catches up, and takes part in flow control, so it can stop the others like a member
	synced                    // or already a donor
	disconnected              // only a restart connects it again
)

// findStage returns the stage of a server. st is empty if it did not answer. wasSynced is true for a server that has not
// answered in time, but already has a promotion score. last is its fitness at the last monitor.
func findStage(st mariadb.Status, wasSynced bool, last fitness.Value) stage {
	switch {
	case st.IsSyncedOrDonor():
		return synced
	case st.IsDisconnected():
		return disconnected
	case st.HasJoined() && (st.RequestsPause || last.Cause == fitness.Slow):
		return pausing
	case st.HasJoined() || wasSynced:
		return catchingUp
	}
	return receiving
}

// observation is what a monitor has found on a joining server.
type observation struct {
	at       time.Time
	status   mariadb.Status // empty if the server did not answer
	unitText string
	peers    []fitness.Peer

	isApplying bool
	activity   string // only with isApplying; it changes while the server works

	datadir      string
	data         files.DataState // only during a state transfer
	isDiskSilent bool
}

// verdict is the result of judgeProgress.
type verdict struct {
	text        string // for the attributes
	alarm       string // for pcs status
	mustRestart bool
}

// A state transfer may be silent much longer than restart_after: a donor may have to wait for a lock before it sends
// more, and a restart begins again. But the scripts of MariaDB wait for lost data forever, for instance if a firewall has
// dropped the connection to the donor (recv_joiner in wsrep_sst_mariabackup). These are the multiples of restart_after
// until pcs status shows the silence, and until Pacemaker restarts the server.
const (
	transferAlarmFactor   = 2
	transferRestartFactor = 12
)

// judgeProgress returns how far a joining server is, and the state for the next monitor.
func judgeProgress(saved phase.State, o observation, restartAfter time.Duration) (verdict, phase.State) {
	text, progress, factor := o.describe(saved.JoinProgress)
	queued, _ := strconv.Atoi(saved.JoinQueue)
	// After an SST, the server first skips the write-sets that the copy already has. Then only its queue shrinks.
	hasAdvanced := progress != saved.JoinProgress || progress != caughtUp && o.status.Committed != "" && o.status.Queued < queued ||
		slices.ContainsFunc(o.peers, func(p fitness.Peer) bool { return p.IsStall() && p.Cause != fitness.FlowControl })
	if hasAdvanced || o.at.Before(saved.LastProgress) { // the latter: the clock was set back
		saved.LastProgress = o.at
	}
	saved.JoinProgress, saved.JoinQueue = progress, strconv.Itoa(o.status.Queued)
	v := verdict{text: fmt.Sprintf("joining since %s: %s", saved.Since.UTC().Format(time.RFC3339), text)}
	switch stalled, limit := o.at.Sub(saved.LastProgress), factor*restartAfter; {
	case progress != "" && stalled > limit && slices.ContainsFunc(o.peers, func(p fitness.Peer) bool { return p.Level != fitness.Unfit }):
		v.mustRestart = true
	case stalled <= transferAlarmFactor*restartAfter:
	case progress != "":
		v.alarm = fmt.Sprintf("the state transfer writes no data; Pacemaker restarts it after %.0f min. To restart it now, run: systemctl kill -s KILL mariadb", limit.Minutes())
	default: // a new server could not start before this one has ended
		v.alarm = text + "; check its disk"
	}
	return v, saved
}

// describe returns what the server does, for pcs status; a text that changes when the server makes progress; and the
// multiple of restart_after for which it may make none. progress is "" if the file system of datadir does not answer.
// last is the progress at the last monitor.
func (o observation) describe(last string) (text, progress string, factor time.Duration) {
	st := o.status
	position := fmt.Sprintf("%s, at transaction %s", st.StateName(st.ClusterStatus), st.Committed)
	// One write-set can take hours, for example an ALTER TABLE. Other activity proves nothing: a server that hangs
	// still receives write-sets.
	if o.isApplying {
		return position, "applying " + st.Committed + ": " + o.activity, 1
	}
	if !st.IsReceivingTransfer() {
		return position, catchUpProgress(st, last), 1
	}
	if text = fmt.Sprintf("%d MB received", o.data.Size/1_000_000); o.isDiskSilent {
		text = "the file system of " + o.datadir + " does not answer"
	}
	if o.data != (files.DataState{}) {
		progress = fmt.Sprintf("%s:%s:%d bytes, changed %d", o.unitText, st.Committed, o.data.Size, o.data.Changed.UnixNano())
	}
	switch {
	case st.Committed != "" && progress != "": // an IST
		text = position
	case progress != "" && !o.data.HasSST: // the size of the old data would mislead
		text = cmp.Or(o.unitText, "the server starts")
	case o.unitText != "":
		text = o.unitText + ", " + text
	}
	return text, progress, transferRestartFactor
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
func catchUpProgress(st mariadb.Status, last string) string {
	if st.State == mariadb.StateJoining && (st.Queued < shortQueue || last == caughtUp) {
		return caughtUp
	}
	return fmt.Sprintf("%d:%s", st.State, st.Committed)
}
