package verdict

import (
	"slices"

	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
)

// FullDirectories returns the warning for [Report.FullDirectories].
func FullDirectories(node string, directories []string) string {
	return "there is no room in " + join(directories) + " on " + node +
		", so a failover or the start of its server can fail; delete files there, or enlarge the file system"
}

func diskProblem(key, node string, disk findings.Disk) Problem {
	key += " " + node + " " + disk.Directory
	return Problem{Key: key, Text: disk.Judge(node).String(), Level: Warning, Node: node, Patience: urgent}
}

// almostFullDisks returns a second problem for each of these disks, because the alert of the first one can be days old.
func almostFullDisks(n Node) []Problem {
	var problems []Problem
	for _, disk := range n.Disks {
		if disk.Percent() >= findings.DiskError {
			problems = append(problems, diskProblem("almost full disk", n.Name, disk))
		}
	}
	return problems
}

// commitsOnLastRoom reports whether a node is unfit only as a precaution: the agent counts a disk as full some megabytes
// before writes fail. That cause hides a stall, so the disks of the other servers must have room, too.
func (j judgement) commitsOnLastRoom(n NodeFacts) bool {
	const (
		noRoom     = 64 << 10 // a file system can refuse writes with a few blocks left
		littleRoom = 64 << 20 // with more, the agent has found something else, such as a read-only file system
	)
	hasLess := func(n NodeFacts, limit int64) bool {
		return n.Report != nil && slices.ContainsFunc(n.Report.Disks, func(d findings.Disk) bool { return d.Free < limit })
	}
	return n.Fitness.Cause == fitness.DiskFull && hasLess(n, littleRoom) &&
		!slices.ContainsFunc(j.Nodes, func(other NodeFacts) bool { return j.vote(other.Name) == ByServer && hasLess(other, noRoom) })
}
