package check_test

import (
	"regexp"
	"testing"

	"holdfast/cluster/state"
)

func TestPorts(t *testing.T) {
	closes := func(closed ...string) func(*machine) { return func(m *machine) { m.ClosedPorts = closed } }
	checkRows(t, "ports", []row{
		{name: "all open"},
		{name: "the port for IST", change: closes("db1 db3 4568", "db2 db3 4568"), want: "TCP port 4568 of db3 is closed for db1 and db2"},
		{name: "between two other nodes", change: closes("db3 db2 4444"), want: "TCP port 4444 of db2 is closed for db3"},
		{name: "replication and pcsd", change: closes("db2 db1 4567", "db2 db3 2224"), want: "4567 of db1\n2224 of db3"},
		{name: "an older release", change: func(m *machine) { delete(m.Peers, "db3") }, want: "- from and to db3 were tested"},
		{name: "a link of this node", want: "link 1 of Corosync from db1 to db2 is down; check its cables", change: func(m *machine) {
			numberNodes(m)
			m.Print("stats.knet", `stats.knet.node1.link1.connected (u8) = 0
stats.knet.node2.link0.connected (u8) = 1
stats.knet.node2.link1.connected (u8) = 0
`)
		}},
		{name: "a link of another node", want: "open UDP port 5405", change: func(m *machine) {
			numberNodes(m)
			m.Peers["db2"].DownLinks = []state.CorosyncLink{{NodeID: 3}}
		}},
	})
}

func numberNodes(m *machine) {
	m.CIB = regexp.MustCompile(`<node uname="db(\d)"`).ReplaceAllString(m.CIB, `$0 id="$1"`)
}
