// Package peers lets holdfast-cluster ask the other nodes, over a process group of Corosync. So it needs no port and no
// account of its own, and its messages are encrypted like those of Pacemaker. Only root and the group haclient can join.
package peers

import (
	"context"

	"holdfast/internal/system/corosync/ask"
)

const group ask.Group = "holdfast-cluster"

// Ask returns the answers of the other nodes. It waits until each node with a member of the group has answered, at most
// until ctx ends. A node without [Serve] is no member, so it costs no time.
func Ask(ctx context.Context, node, question string) ([][]byte, error) {
	return group.Ask(ctx, node, question, nil)
}

// Serve answers the questions of the other nodes with JSON, until ctx ends or Corosync stops.
func Serve(ctx context.Context, node string, answer func(question string) []byte) error {
	return group.Serve(ctx, node, answer)
}
