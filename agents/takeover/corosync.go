package main

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/system/corosync"
)

// silentChecks is the number of requests in a row that Corosync must leave unanswered. A pause of the machine lets one time out.
const silentChecks = 2

// watchCorosync sends whether the Corosync of this node is silent, at each change, until ctx ends. The CIB manager goes on
// answering while Corosync stands still, but its CIB gets no changes any more. Corosync also answers while it waits for a node.
func watchCorosync(ctx context.Context, isSilent chan<- bool) {
	missed := 0
	report := func(hasAnswered bool) {
		wasSilent := missed >= silentChecks
		if missed++; hasAnswered {
			missed = 0
		}
		if wasSilent != (missed >= silentChecks) {
			isSilent <- !wasSilent
		}
	}
	for ctx.Err() == nil {
		begin := time.Now()
		pingCorosync(ctx, func() { report(true) })
		report(false)
		time.Sleep(time.Until(begin.Add(tick)))
	}
}

// pingCorosync calls answered after each answer, and returns when one is missing.
func pingCorosync(ctx context.Context, answered func()) {
	limited, cancel := context.WithTimeout(ctx, tick)
	conn, err := corosync.NewDialer().Dial(limited, "cmap")
	cancel()
	if err != nil {
		return
	}
	defer conn.Close()
	for settings := corosync.NewMap(conn); ; time.Sleep(tick) {
		limited, cancel := context.WithTimeout(ctx, tick)
		_, err := settings.Get(limited, "totem.version")
		cancel()
		if _, isAnswer := errors.AsType[corosync.Error](err); err != nil && !isAnswer {
			return
		}
		answered()
	}
}
