package verdict_test

import (
	"testing"

	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/verdict"
)

// TestLastRoomIsNoOutage: all agents count their disks as full, so the floating IP stays on db2.
func TestLastRoomIsNoOutage(t *testing.T) {
	for _, test := range []struct {
		name         string
		holder, peer int64
		canCommit    bool
	}{
		{"97%", 15 << 20, 15 << 20, true},
		{"no block left", 0, 15 << 20, false},
		{"a peer holds the writes up", 15 << 20, 4096, false},
		{"read-only file system", 400 << 20, 400 << 20, false},
	} {
		c := healthy()
		for i, free := range []int64{test.peer, test.holder, test.peer} {
			c.Nodes[i].Fitness = fitness.Value{Level: fitness.Unfit, Cause: fitness.DiskFull}
			c.Nodes[i].Report.Disks = []findings.Disk{{Directory: "/d", Size: 500 << 20, Free: free}}
		}
		if v := verdict.Judge(c.Facts); v.CanCommit != test.canCommit || v.SurvivesLoss {
			t.Errorf("%s: %s", test.name, v.Summary)
		}
	}
}
