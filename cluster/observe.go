package main

import (
	"context"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
)

// checkPatience is how long check waits for a successor. While the CIB keeps changing, a node simulates only every five seconds.
const checkPatience = 10 * time.Second

// observeSettled returns the first observation in which the early takeover has no problem, or the last one within
// checkPatience. A successor is missing for a moment after each move, which is no reason for an alarm.
func observeSettled(ctx context.Context, machine host.Machine) *state.Observation {
	ctx, cancel := context.WithTimeout(ctx, checkPatience)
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

// findLastingFailures returns the failures and the warnings after a setup. Just then a node can be too busy to answer, or still be applying
// a change, so a failure counts only if it is found three times.
func findLastingFailures(ctx context.Context, machine host.Machine, s config.Settings) []check.Finding {
	for attempt := 1; ; attempt++ {
		findings := check.AfterSetup(s, observeSettled(ctx, machine))
		if check.Verdict(findings) == nil || attempt == 3 || ctx.Err() != nil {
			return findings
		}
		time.Sleep(time.Second)
	}
}
