//go:build lab

package cluster

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
)

// testSeed returns the number in the environment variable SEED, or else a random one.
func testSeed(t *testing.T) uint64 {
	t.Helper()
	text := os.Getenv("SEED")
	if text == "" {
		return uint64(rand.Uint32())
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("SEED=%s is not a number of 0 or more", text)
	}
	return seed
}

// testDuration returns the duration in the environment variable DURATION, or else usual.
func testDuration(t *testing.T, usual time.Duration) time.Duration {
	t.Helper()
	text := os.Getenv("DURATION")
	if text == "" {
		return usual
	}
	duration, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("DURATION=%s is not a duration like 10m", text)
	}
	return duration
}

// byLength returns long if the environment variable DURATION asks for a long run, or else short.
func byLength[T any](short, long T) T {
	if os.Getenv("DURATION") != "" {
		return long
	}
	return short
}

// testFaults returns the names in the environment variable FAULTS, or else those in usual. FAULTS=all stands for all.
func testFaults(all []fault.Fault, usual string) []string {
	if os.Getenv("FAULTS") == "all" {
		return fault.Names(all)
	}
	return strings.Fields(cmp.Or(os.Getenv("FAULTS"), usual))
}
