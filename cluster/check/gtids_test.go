package check_test

import (
	"testing"

	"holdfast/cluster/state"
)

func TestGTIDs(t *testing.T) {
	const logs = "/logs/holdfast-db1\t/logs/holdfast-db1.index\t/data\t0\t"
	cluster := func(replicas string, db3 state.GTIDs) func(*machine) {
		return func(m *machine) {
			m.Print(state.GTIDsQuery, logs+"1\t"+replicas+"\n")
			m.Peers["db2"].GTIDs, m.Peers["db3"].GTIDs = &state.GTIDs{LogName: "holdfast-db2", Seqno: 700, Number: 600}, &db3
		}
	}
	checkRows(t, "gtids", []row{
		{"equal", "", cluster("1", state.GTIDs{LogName: "c", Seqno: 700, Number: 600}), ""},
		{"nothing logged since an SST", "", cluster("1", state.GTIDs{LogName: "c"}), ""},
		{"different", "", cluster("1", state.GTIDs{LogName: "c", Seqno: 700, Number: 598}),
			"the transaction at the position 700 has the GTID number 600 on db1, 600 on db2, 598 on db3; holdfast-takeover.service aligns"},
		{"different without replicas", "", cluster("0", state.GTIDs{LogName: "c", Seqno: 700, Number: 598}), "WARN 598 on db3; before you copy data to a replica, create its account"},
		{"same name", "", cluster("1", state.GTIDs{LogName: "holdfast-db2", Seqno: 700, Number: 600}), "WARN db3 has binary logs with the same name"},
		{"no common transaction", "", cluster("1", state.GTIDs{LogName: "c", Seqno: 699, Number: 599}), "- the nodes have logged none of the last transactions in common"},
		{"no logs", "", cluster("1", state.GTIDs{}), "db3 has no binary logs, so it cannot serve a replica"},
		{"own count", "", cluster("1", state.GTIDs{LogName: "c", IsOwnCount: true}), "db3 counts its GTIDs by itself"},
		{"encrypted without replicas", "", cluster("0", state.GTIDs{Error: "it cannot be read"}), ""},
		{"encrypted", "", cluster("1", state.GTIDs{Error: "it cannot be read"}), "- db3 does not report its GTIDs: it cannot be read"},
	})
}
