//go:build lab

package cluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/tests/crosscheck/campaign"
)

// testRandomFaults injects one random fault after another, each into a healthy cluster, and
// compares the interruptions that crmbridge recorded with those that chaos watch measured. The
// environment variable DURATION is the time to inject faults, an hour by default. SEED repeats the
// faults of an earlier run. chaos watch measures each interruption about 15 ms too long, which can fail a short run.
func testRandomFaults(t *testing.T) {
	duration, seed := testDuration(t, time.Hour), testSeed(t)
	t.Logf("to repeat these faults: SEED=%d", seed)
	faults := fault.Names(fault.Catalogue())
	excluded := slices.DeleteFunc(slices.Clone(faults), func(name string) bool { return !campaign.OnlyClientsNotice(name) })
	faults = slices.DeleteFunc(faults, campaign.OnlyClientsNotice)
	f := startComparisonLab(t)
	c := newChaosDir(t, f)
	report := f.comparePeriod(t, c, "../../build/random-faults", func(mark func(string)) {
		c.injectRandomFaults(t, f, duration, faults, rand.New(rand.NewPCG(seed, 0)), mark)
	})
	text := &strings.Builder{}
	fmt.Fprintf(text, "%s\n\nRandom faults for %v, SEED=%d, without those that only clients notice: %s\n",
		f.measuredWith(t), duration, seed, strings.Join(excluded, ", "))
	text.WriteString(comparisonNote + "\n\n")
	if err := report.Write(text, len(report.Disagreements)); err != nil {
		t.Fatal(err)
	}
	saveResult(t, "random-faults.txt", text.String())
}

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

// injectRandomFaults injects randomly chosen faults, one after another, until the duration is over.
// It calls mark with the name of each.
func (c chaosDir) injectRandomFaults(t *testing.T, f *fixture, duration time.Duration, faults []string, random *rand.Rand, mark func(string)) {
	t.Helper()
	// chaos run measures rarely, so that the machine has time for the cluster and for chaos watch.
	const options = " --interval 100ms --threshold 300ms --direct 1s --sample 100ms --arp 100ms"
	for begin := time.Now(); time.Since(begin) < duration; {
		name := faults[random.IntN(len(faults))]
		mark(name)
		err := c.injectFaults(t, f, "chaos run "+name+options)
		if err == nil {
			continue
		}
		t.Logf("%s: chaos ended with %v", name, err) // this test does not check the agents
		if err := f.restoreHealth(t.Context(), t); err != nil {
			t.Errorf("%s: the cluster did not become healthy again: %v", name, err)
			return
		}
	}
}
