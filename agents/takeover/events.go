package main

import (
	"context"
	"errors"
	"log"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/events"
	"holdfast/agents/internal/servicelog"
)

// eventsTimeout is long, because each write that flow control holds would leave a session behind.
const eventsTimeout = time.Minute

// keepEvents lets the scheduled events follow the floating IP, until ctx ends. It runs beside the keeper of the sessions,
// because its writes can wait for the cluster.
func keepEvents(ctx context.Context, sessions *sessionKeeper) {
	d := &database{Server: sessions.database.Server} // a stalled disk can hold its queries
	keeper := events.Keeper{
		Server: d.Server, Value: d.value, Printf: log.Printf,
		IsHolder: func() bool {
			_, isHolder := sessions.role()
			return isHolder
		},
	}
	var problem servicelog.LastMessage
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(tick):
		}
		if !hasWriters(sessions.configuration.Load()) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, eventsTimeout)
		err := keeper.Check(limited)
		cancel()
		if err == nil || errors.Is(err, errNoConnection) || admission.IsAbsent(err) {
			problem = ""
			continue
		}
		problem.Printf("could not check the scheduled events: %v", err)
	}
}
