package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"holdfast/chaos/result"
	"holdfast/chaos/wait"
	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

const (
	chaosProgram  = "build/bin/chaos"
	labctlProgram = "build/bin/labctl"
	attempts      = 3 // to inject a fault
	stopTimeout   = time.Minute
)

// monitorCycle is the longest random delay of a fault with lab.HeartbeatDefault, so that each moment between two monitors
// is equally likely. The other variants check every second or wait for events, and the delay of chaos suffices.
const monitorCycle = 10 * time.Second

// measure injects the fault of a repetition and returns the run of chaos, which has one result. If
// the cluster does not recover by itself, measure repairs it and then searches for lost writes again.
func (c *cluster) measure(ctx context.Context, r repetition) (result.Run, error) {
	dir := filepath.Join(string(c.results), string(r.variant), fmt.Sprintf("%s-%d", r.fault, r.number))
	var failures []error
	for range attempts {
		if c.variant != r.variant {
			if _, err := c.setVariantOrRestart(ctx, r.variant); err != nil {
				return result.Run{}, err
			}
		}
		run, err := c.inject(ctx, r, dir)
		if ctx.Err() != nil {
			return run, context.Cause(ctx)
		}
		if err == nil {
			f := &run.Faults[0]
			if f.Error == "" {
				return run, nil
			}
			if isMeasured(*f) {
				return run, c.repairAndVerify(ctx, r.variant, f, dir)
			}
			err = errors.New(f.Error)
		}
		fmt.Fprintf(c.progress, "%s was not measured: %v\n", r.fault, err)
		failures = append(failures, err)
		c.variant = "" // create the resources again
	}
	return result.Run{}, fmt.Errorf("measure %s with %s, %d attempts: %w", r.fault, r.variant, attempts, errors.Join(failures...))
}

// isMeasured reports whether the interruption is valid although the repetition has an error: the
// cluster did not recover, or a node could not be searched for lost writes.
func isMeasured(f result.Fault) bool {
	return f.Unhealthy || len(f.Unverified) > 0
}

// repairAndVerify creates the resources again, searches for lost writes, and corrects the result.
// dir has the ledger of the repetition, and gets the logs of the nodes from before the repair. If
// the repair needs new nodes, there are no data to search, and the result stays as it is.
func (c *cluster) repairAndVerify(ctx context.Context, v lab.Variant, f *result.Fault, dir string) error {
	fmt.Fprintf(c.progress, "creating the resources again, because the cluster has not recovered: %s\n", f.Error)
	if err := c.lab.CollectLogs(ctx, filepath.Join(dir, "logs")); err != nil {
		return err
	}
	dataKept, err := c.setVariantOrRestart(ctx, v)
	if err != nil || !dataKept {
		return err
	}
	verified, err := c.runChaos(ctx, "verify", "--ledger", filepath.Join(dir, "ledger.jsonl"))
	if err != nil {
		return err
	}
	f.Lost, f.Unverified = verified.Faults[0].Lost, verified.Faults[0].Unverified
	return nil
}

// inject runs chaos with the fault, which also writes its results to dir. Without its application clients, a node
// catches up sooner.
func (c *cluster) inject(ctx context.Context, r repetition, dir string) (result.Run, error) {
	if err := c.prioritizeNodes(ctx); err != nil {
		return result.Run{}, err
	}
	if r.variant == lab.HeartbeatDefault && !wait.For(ctx, rand.N(monitorCycle)) {
		return result.Run{}, context.Cause(ctx)
	}
	return c.runChaos(ctx, "run", r.fault, "--address", clientAddress(r.variant), "--target", "lab", "--labctl", labctlProgram+" --state "+c.lab.State(),
		"--inserts-only", "--undo-file", c.undoFile(), "--limit", noRecovery.String(), "--heal", "2m", "--verify-wait", "1m", "--out", dir)
}

// runChaos runs a command of chaos in the network of the lab. It returns an error unless chaos has
// printed the result of one repetition. The exit status does not matter, because lost writes are a
// result, too.
func (c *cluster) runChaos(ctx context.Context, args ...string) (result.Run, error) {
	command := args[0]
	// The script also gives chaos a session of its own, so a Ctrl-C does not reach chaos twice. The
	// second signal would leave the fault injected.
	args = append([]string{"tests/lab/with-high-priority", chaosProgram}, args...)
	for _, n := range lab.Nodes() {
		args = append(args, "--node", n.Name+"="+n.Address)
	}
	cmd := c.lab.Client(ctx, append(args, "--output", "json")...)
	cmd.Env = append(os.Environ(), "CHAOS_PASSWORD="+chaosPassword)
	cmd.Stderr = c.progress
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = stopTimeout
	out, failed := cmd.Output()
	var run result.Run
	if err := json.Unmarshal(out, &run); err != nil || len(run.Faults) != 1 {
		return run, fmt.Errorf("chaos %s has no result: %w", command, errors.Join(failed, err))
	}
	return run, nil
}

// conditions says when and with which versions of programs the repetitions were measured.
type conditions struct {
	Started  time.Time         `json:"started"` // the first repetition
	Versions map[string]string `json:"versions"`
}

// checkVersions returns an error if a program has another version than in the earlier repetitions.
// file has the conditions of these repetitions, and checkVersions adds new versions to it. A program
// that is missing in now is not checked, because a busy node may not report all versions.
func checkVersions(file string, now conditions) error {
	all := conditions{Started: now.Started, Versions: map[string]string{}}
	if err := readJSON(file, &all); err != nil {
		return err
	}
	for name, version := range now.Versions {
		if earlier, known := all.Versions[name]; known && earlier != version {
			return fmt.Errorf("the version of %s was %s in the earlier repetitions, and is now %s; start again without CONTINUE=1", name, earlier, version)
		}
	}
	maps.Copy(all.Versions, now.Versions)
	return testbed.WriteJSON(file, all)
}
