package verdict_test

import (
	"slices"
	"testing"

	"holdfast/internal/findings"
	"holdfast/internal/verdict"
)

// TestEachFullerDiskIsNews: the level is a warning from the second step on.
func TestEachFullerDiskIsNews(t *testing.T) {
	c := healthy()
	last := verdict.Judge(c.Facts).Gist()
	for _, step := range []struct {
		node, free int
		isNews     bool
	}{{1, 21, false}, {1, 20, true}, {1, 6, false}, {2, 20, true}, {2, 5, true}, {2, 1, false}, {2, 50, true}} {
		disk := findings.Disk{Directory: "/d", Size: 100, Free: int64(step.free), Logs: 40, MiddleLog: "h.000002"}
		c.db(step.node).Report.Disks = []findings.Disk{disk}
		v := verdict.Judge(c.Facts)
		isWarned := v.Level == verdict.Warning && slices.Contains(v.Warnings, disk.Judge(c.db(step.node).Name).String())
		if isWarned != (step.free <= 20) || (v.Gist() != last) != step.isNews || !v.SurvivesLoss {
			t.Errorf("%+v: the gist %+v follows %+v, with the warnings %q", step, v.Gist(), last, v.Warnings)
		}
		last = v.Gist()
	}
}
