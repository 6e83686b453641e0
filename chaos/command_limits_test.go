//go:build slow

// The test waits for the time limits of chaos run.

package main

import (
	"path/filepath"
	"testing"

	"holdfast/internal/base/cli"
)

func TestRunLimits(t *testing.T) {
	t.Parallel()
	down := filepath.Join(t.TempDir(), "down")
	checkRuns(t, []runTest{
		{"the command takes too long", fakeServer{}, []string{"--limit", "8s", "--", "sleep", "600"}, exitNoStart, "sleep was terminated before it returned"},
		{"no recovery", downWhile(down), []string{"--limit", "8s", "--", "touch", down}, cli.ExitFailed, "(not recovered)"},
	})
}
