package serving

import (
	"time"

	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/phase"
	"holdfast/agents/internal/address"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// isRecoverable reports whether the server, which has the status st, is a former member that Galera can bring back to the
// primary component. A server that has closed its connection, or was outvoted, needs a restart. An excluded server whose
// state becomes unknown stays excluded: otherwise its peers would try to join it forever.
func isRecoverable(saved phase.State, st mariadb.Status) bool {
	isOutside := st.ClusterStatus == mariadb.NonPrimary || st.ClusterStatus == mariadb.Primary && st.State == mariadb.StateJoining ||
		st.Unknown && saved.WasExcluded()
	return saved.Phase == phase.Member && isOutside && !st.IsDisconnected() && st.State != mariadb.StateInconsistent
}

// findEndedMember returns a node of the server's last primary view whose server has ended; "" if there is none. An
// arbitrator counts only if its node is lost, because Pacemaker does not show whether it runs.
func findEndedMember(s *resource.Status, names address.Names, view wsrep.View) string {
	for _, m := range view.Members {
		if m.IsArbitrator() {
			if node, ok := names.NodeOfArbitrator(m.Name, wsrep.ArbitratorName); ok && s.IsLost(node) {
				return node
			}
			continue
		}
		nodes, err := names.NodesOfMembers([]address.Member{{Name: m.Name, Address: m.Address}})
		if err == nil && nodes[0] != s.Own.Node && s.HasServerEnded(nodes[0]) {
			return nodes[0]
		}
	}
	return ""
}

// judgeFailure returns the state after a monitor of the promoted role, and its error. If err is NotRunning, but an earlier
// monitor reported that the server hangs, the error is ErrGeneric again. The executor counts each new status as another
// failure, and Pacemaker may need long to recover the server, for instance while it waits for a fence device.
func judgeFailure(saved phase.State, err error, now time.Time) (phase.State, error) {
	if err == nil || saved.HungSince.IsZero() && ocf.CodeOf(err) != ocf.ErrGeneric {
		saved.HungSince, saved.GivenUp = time.Time{}, time.Time{}
		return saved, err
	}
	if saved.HungSince.IsZero() {
		saved.HungSince = now
	}
	if ocf.CodeOf(err) == ocf.NotRunning {
		return saved, ocf.Errorf(ocf.ErrGeneric, "%w", err)
	}
	return saved, err
}
