package check_test

import (
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestDisks(t *testing.T) {
	checkRows(t, "disk", []row{
		{name: "healthy"},
		{name: "all nodes", change: func(m *machine) {
			m.Edit(state.DisksFile, func(f *statetest.File) { m.Replace(&f.Text, "600", "200") })
			m.CopyToPeers()
		}, want: "on db1 is 80% full, and binary logs take 10% of it; enlarge it\non db2 is 80% full\non db3 is 80% full"},
		{name: "old measurement", change: func(m *machine) { m.Time = m.Time.Add(time.Minute) }, want: "- has not measured the disks of db1"},
	})
}
