package main

import (
	"fmt"

	"holdfast/internal/base/cli"
)

// The exit statuses that only chaos has, as chaos(8) documents them. The status is cli.ExitFailed if writes were
// lost, the service is still down, or a node was not verified.
const (
	exitUnmeasured = 2 // only of chaos watch: it could not measure enough
	exitNoStart    = 3 // the run could not start, or the fault command failed
	exitTooLong    = 4 // no write was lost, but an interruption exceeded --max-interruption
)

// startError returns an error with the exit status exitNoStart.
func startError(format string, args ...any) error {
	return &cli.Failure{Status: exitNoStart, Err: fmt.Errorf(format, args...)}
}
