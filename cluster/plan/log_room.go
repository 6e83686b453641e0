package plan

import (
	"fmt"
	"slices"
	"strconv"

	"holdfast/cluster/state"
)

// logDirectory has the binary logs, unless the operator sets log_bin.
const logDirectory = "/var/lib/mysql-binlog"

// LacksRoomForLogs returns a message if the default puts the binary logs on a file system of the system, which is much
// smaller than the volume of the data; or "". One import would fill it, on all nodes at once.
func LacksRoomForLogs(o *state.Observation) string {
	if slices.ContainsFunc(spellings("log_bin"), o.OperatorOptions().Has) {
		return ""
	}
	const leastShare = 8
	table := o.Output("df", "--block-size=1M", "--output=size,target", "--", logDirectory).Stdout
	sizes, mounts := state.Submatches(`^ *(\d+) /`, table), state.Submatches(`^ *\d+ (/.*)`, table)
	if len(sizes) == 0 || mounts[0] == o.Stat(logDirectory).Path { // the operator has chosen the size of that volume
		return ""
	}
	size, _ := strconv.Atoi(sizes[0]) // it has only digits
	data := o.Capacity().Disk
	if size*leastShare >= data {
		return ""
	}
	return fmt.Sprintf("the binary logs in %s can fill the file system %s, which has %d GB beside %d GB for the data; on every node, mount a volume of the user mysql at %[1]s, or set log_bin to another directory in an option file, or set skip_log_bin there",
		logDirectory, mounts[0], size>>10, data>>10)
}
