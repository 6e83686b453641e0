package main

import (
	"context"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/replicas"
	"holdfast/agents/takeover/decide"
)

const (
	// replicaSearchInterval is the time between two checks in a cluster without replicas.
	replicaSearchInterval = 5 * time.Second
	// replicaTimeout is long, because each write that flow control holds would leave a session behind.
	replicaTimeout = time.Minute
)

// checkLogsForReplicas keeps the binary logs safe for the replicas of the floating IP, until ctx ends.
func checkLogsForReplicas(ctx context.Context, sessions *sessionKeeper) {
	var keeper replicas.Keeper
	var problem, repair lastMessage
	for wait := tick; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		c := sessions.configuration.Load()
		if wait = tick; c == nil || len(c.Resources) == 0 {
			continue
		}
		addresses, _ := observeAddresses(c.Writers()) // the keeper of the sessions reports the error
		limited, cancel := context.WithTimeout(ctx, replicaTimeout)
		result, err := keeper.Check(limited, sessions.database.Socket(), decide.IsHolder(addresses))
		cancel()
		if result.Repair == "" {
			repair = ""
		} else {
			repair.printf("deleting the binary logs in which a replica could skip or repeat transactions: %s; see replicas.md", result.Repair)
		}
		switch {
		case admission.IsDenied(err): // the server logs each attempt
			wait = deniedPause
		case result.HasNoReplicas:
			wait = replicaSearchInterval
		case err == nil, admission.IsAbsent(err):
			problem = ""
		default:
			problem.printf("could not check the binary logs for replicas: %v", err)
		}
	}
}
