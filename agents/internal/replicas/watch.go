package replicas

import (
	"context"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/servicelog"
)

const (
	// checkInterval is the time between two checks, and searchInterval the same in a cluster without replicas.
	checkInterval, searchInterval = time.Second, 5 * time.Second
	// checkTimeout is long, because each write that flow control holds would leave a session behind.
	checkTimeout = time.Minute
)

// Watch keeps the binary logs safe for the replicas of the floating IP, until ctx ends. role reports whether the cluster has a
// floating IP that follows a server, and whether this node is its holder.
func Watch(ctx context.Context, server admission.Server, role func() (hasFloatingIP, isHolder bool)) {
	var keeper Keeper
	var problem, repair servicelog.LastMessage
	for wait := checkInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		hasFloatingIP, isHolder := role()
		if wait = checkInterval; !hasFloatingIP {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		result, err := keeper.Check(limited, server.Socket(), isHolder)
		cancel()
		if result.Repair == "" {
			repair = ""
		} else {
			repair.Printf("deleting the binary logs in which a replica could skip or repeat transactions: %s; see replicas.md",
				result.Repair)
		}
		switch {
		case admission.IsDenied(err):
			wait = admission.DeniedPause
		case result.HasNoReplicas:
			wait = searchInterval
		case err == nil, admission.IsAbsent(err):
			problem = ""
		default:
			problem.Printf("could not check the binary logs for replicas: %v", err)
		}
	}
}
