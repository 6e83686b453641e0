package local

import (
	"context"
	"fmt"
	"time"

	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// If a server applies a write-set with another result than the majority, Galera outvotes it. Its data then differ from
// those of the cluster, and can be the only copy of some rows. So they never win an election, and an SST does not
// overwrite them.

// voteFormat is the format of nodestate.Inconsistent. The value also names the directory with the data.
const voteFormat = "20060102T150405Z"

// RecordLostVote records in the CIB that the server with the status st was outvoted, and reports whether it was. A server
// that failed because of its own disk has nothing that the others lack, so it does not count.
func (n *Node) RecordLostVote(ctx context.Context, st mariadb.Status) bool {
	cause := n.Saved.LastFitness().Cause
	if st.State != mariadb.StateInconsistent || cause == fitness.DiskFull || cause == fitness.DiskStalled {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	records, err := n.CIB.Records(ctx)
	if records.LostVote() == "" && n.ServerLog.HasLoggedIOError(ctx) {
		return false
	}
	if records.LostVote() != "" {
		if n.Request.Action == "monitor" { // a stop needs no message, and must not wait for the log
			n.BlameAppliers(ctx)
		}
		return true
	}
	unfit := fitness.Verdict{
		Level: fitness.Unfit, Cause: fitness.Inconsistent, Since: n.Clock.Now(),
		Reason: "outvoted by the other nodes", MovesWriters: true, MovesReaders: true,
	}
	n.Health.Show(ctx, unfit) // the clients move before the cause is known
	n.BlameAppliers(ctx)
	unfit.Reason = n.describeLostVote()
	n.Health.Show(ctx, unfit)
	if err == nil {
		err = n.RecordInconsistent(ctx, records)
	}
	if err != nil {
		n.Log.Warn("could not write to the CIB that this node is inconsistent; the next start tries again", "error", err)
	}
	return true
}

// RecordInconsistent writes nodestate.Inconsistent, and a record that excludes the data from elections.
func (n *Node) RecordInconsistent(ctx context.Context, records resource.Records) error {
	changes := []pacemaker.Change{n.CIB.Own().Change(nodestate.Inconsistent, n.Clock.Now().UTC().Format(voteFormat))}
	if uuid := records.History(n.Name).UUID; uuid != "" {
		changes = append(changes, n.CIB.Own().Change(nodestate.History, bootstrap.History{UUID: uuid, Bypassed: true}.String()))
	}
	return n.Cluster.SetPermanent(ctx, changes...)
}

// InconsistentError returns the error of a monitor that finds an outvoted server.
func (n *Node) InconsistentError() error {
	return ocf.Errorf(ocf.ErrGeneric, "%s is %s; it joins again with an SST", n.Name, n.describeLostVote())
}

func (n *Node) describeLostVote() string {
	if n.applierError != 0 {
		return fmt.Sprintf("outvoted after the error %d, probably of parallel appliers", n.applierError)
	}
	return "inconsistent: its data differed, and the other nodes outvoted it"
}
