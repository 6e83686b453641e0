package check

import (
	"maps"
	"slices"

	"holdfast/cluster/state"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/verdict"
)

// checkDisks judges all nodes that report, because their disks fill up together.
func (c *checker) checkDisks() {
	reports := c.o.Reports(state.Configuration)
	if len(reports[c.o.Node].Disks) == 0 {
		c.unknownf("not checked, because holdfast-cluster.service has not measured the disks of %s; run: systemctl restart holdfast-cluster", c.o.Node)
	}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		if full := reports[node].FullDirectories; len(full) > 0 {
			c.wrongf("%s", verdict.FullDirectories(node, full))
		}
		for _, disk := range reports[node].Disks {
			if f := disk.Judge(node); f.Grade != findings.OK {
				c.wrongf("%s", f)
			} else if node == c.o.Node {
				c.okf("%s", f)
			}
		}
	}
}
