package health

import (
	"context"
	"strings"
	"time"

	"holdfast/agents/internal/process"
)

// unlockTimeout limits how much later the floating IP moves if the lock cannot be ended. It includes a query of Pacemaker, which is slow
// on a busy node, but runs only if there are sessions to end.
const unlockTimeout = time.Second

// endLockers reports whether it has ended sessions that may lock the holder. On another node, a lock holds up no write.
func (p *Publisher) endLockers(ctx context.Context) bool {
	if p.EndLockers == nil || process.IsCopyingData() { // the lock is then most likely that of the copy
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, unlockTimeout)
	defer cancel()
	users, err := p.EndLockers(ctx, func() bool {
		s, err := p.CIB.Status(ctx)
		if err != nil {
			p.Log.Warn("could not find out whether a global read lock stops the writes", "error", err)
		}
		return err == nil && s.HasFloatingIPForWriting(p.CIB.Name)
	})
	if err != nil {
		p.Log.Warn("could not end a global read lock", "error", err)
	}
	if len(users) > 0 {
		p.Log.Warn("a global read lock stopped all writes, so the agent ended the sessions that may have it; "+
			"make snapshots and dumps on a node without the floating IP", "users", strings.Join(users, ","))
	}
	return len(users) > 0
}
