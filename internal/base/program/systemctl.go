package program

import (
	"context"
	"slices"
	"strings"
	"time"
)

// reexecLimit is how long systemd may be away in systemctl daemon-reexec.
const reexecLimit = 10 * time.Second

// RepeatLost calls run, which runs a command and returns its messages if it fails. If that command is systemctl, and has lost
// its connection, RepeatLost repeats it: systemd closes all connections when apt upgrades it or the C library.
func RepeatLost(ctx context.Context, command []string, run func() (failure string)) {
	signs := []string{
		"Connection reset by peer", "Connection refused", "endpoint is not connected", "connection terminated", "disconnected",
	}
	for begin := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		failure := run()
		isLost := command[0] == "systemctl" &&
			slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(failure, sign) })
		if !isLost || ctx.Err() != nil || time.Since(begin) > reexecLimit {
			return
		}
	}
}

// runRepeated is [RepeatLost] for a function whose error has the messages.
func (p Program) runRepeated(ctx context.Context, run func() (string, error)) (output string, err error) {
	RepeatLost(ctx, p.Command, func() string {
		if output, err = run(); err != nil {
			return err.Error()
		}
		return ""
	})
	return output, err
}
