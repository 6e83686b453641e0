package main

import (
	"context"
	"time"

	"holdfast/internal/cluster/check"
	"holdfast/internal/cluster/host"
	"holdfast/internal/cluster/state"
)

// How long check and status wait for a successor. While the CIB keeps changing, a node simulates only every five seconds.
// A monitoring system often gives status only ten.
const (
	checkPatience  = 10 * time.Second
	statusPatience = 6 * time.Second
)

// observeSettled returns the first observation in which the early takeover has no problem, or the last one within a
// time. A successor is missing for a moment after each move, which is no reason for an alarm.
func observeSettled(ctx context.Context, machine host.Machine, limit time.Duration) *state.Observation {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		o := machine.Observe()
		if len(check.Problems(check.Takeover(o))) == 0 || ctx.Err() != nil {
			return o
		}
		select {
		case <-ctx.Done():
		case <-time.After(500 * time.Millisecond):
		}
	}
}
