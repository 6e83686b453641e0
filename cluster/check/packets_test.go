package check_test

import (
	"testing"

	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/link"
	"holdfast/internal/rules/verdict"
)

func TestPackets(t *testing.T) {
	db3, _ := statetest.Settings(t).Node("db3")
	has := func(q link.Quality) func(*machine) {
		return func(m *machine) { m.Links = map[string]link.Quality{db3.Address(): q} }
	}
	checkRows(t, "network", []row{
		{name: "good links"},
		{name: "large packets are lost", change: has(link.LosesLarge), want: "1500 bytes) loses large packets; set the same MTU"},
		{name: "some packets are lost", change: has(link.LosesSome), want: "loses packets; check the cables"},
		{name: "the service has found more", change: writes(verdict.AliveFile, "the link to db3 loses packets\n"), want: "the link to db3 loses packets"},
		{name: "a firewall", change: has(link.Silent), want: "- allow ICMP echo"},
		{name: "not root", change: notRoot, want: "- run as root"},
	})
}
