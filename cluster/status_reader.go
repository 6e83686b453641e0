package main

import (
	"context"
	"time"

	"holdfast/cluster/host"
	"holdfast/cluster/status"
)

// statusPatience is how long status waits before it looks for the verdict of the service. That is written every second.
const statusPatience = 600 * time.Millisecond

// statusReader answers within a second also while Corosync, Pacemaker or a server hangs. It does not shorten their
// timeouts, because a busy machine would then look broken. It takes the verdict of the service, which has been waiting for longer.
type statusReader struct {
	machine host.Machine
	pending chan status.Status // of a read that has not ended; with --watch, these must not pile up
}

// read returns the zero value if ctx ends.
func (r *statusReader) read(ctx context.Context) status.Status {
	begin, isOwn := time.Now(), false
	for wait := time.After(statusPatience); ; {
		if r.pending == nil {
			r.pending, isOwn = make(chan status.Status, 1), true
			go func(result chan<- status.Status) { result <- status.Read(r.machine.Observe()) }(r.pending)
		}
		select {
		case s := <-r.pending:
			if r.pending = nil; isOwn {
				return s
			}
		case <-wait:
			if s, isLate := status.ReadPublished(r.machine.Observe(), begin.Add(statusPatience-time.Second)); isLate {
				return s
			}
			wait = time.After(50 * time.Millisecond)
		case <-ctx.Done():
			return status.Status{}
		}
	}
}
