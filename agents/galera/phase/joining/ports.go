package joining

import (
	"context"
	"errors"
	"strconv"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
)

// errClosedPort ends the wait of an action. The server may continue to run.
var errClosedPort = errors.New("the donor has ended the state transfer")

// firstJoinPause is the pause after the first join that a donor has ended. Each further one doubles it.
const firstJoinPause = 5 * time.Second

// readClosedPort returns why the donor has ended the state transfer to this node; "" if it has not.
func readClosedPort(ctx context.Context, n *local.Node) string {
	n.CIB.SetCached(nil)
	return n.CIB.Published(ctx, nodestate.ClosedPort)
}

// postponeJoin stops a server whose donor has ended the state transfer, and lets the node wait before it tries again. This
// is no failure of the resource, because three of them ban the node. It returns the message for pcs status.
func postponeJoin(ctx context.Context, n *local.Node) (reason string, err error) {
	reason = readClosedPort(ctx, n)
	ended, _ := strconv.Atoi(n.Saved.EndedJoins) // 0 at first
	pause := min(firstJoinPause<<min(ended, 8), local.LongestJoinPause)
	n.Log.Warn("the donor has ended the state transfer: "+reason, "next_attempt_in", pause)
	if err := stopAndPublishPosition(ctx, n); err != nil {
		return reason, err
	}
	n.EnsureArbitrator(ctx)
	return reason, n.Saved.Update(func(s *phase.State) { s.EndedJoins, s.NextJoin = strconv.Itoa(ended+1), n.Clock.Now().Add(pause) })
}
