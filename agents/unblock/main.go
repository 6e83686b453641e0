package main

import (
	"context"
	"os/signal"
	"syscall"
	"time"

	"holdfast/agents/internal/servicelog"
	"holdfast/internal/base/watchdog"
)

// reconnectPause is the time between two attempts to connect to Pacemaker.
const reconnectPause = 500 * time.Millisecond

func main() {
	log := servicelog.New()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	progress := watchdog.New()
	for last := ""; ctx.Err() == nil; {
		if err := serve(ctx, log, progress); ctx.Err() == nil && err.Error() != last {
			last = err.Error()
			log.Info("waiting for Pacemaker", "reason", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(reconnectPause):
		}
	}
}
