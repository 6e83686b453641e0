package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"

	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

const (
	stateDir     = "build/bench-lab"
	inNode       = "/var/tmp/holdfast-bench"
	roundTimeout = 5 * time.Minute
	// tracedRounds is the number of rounds under ptrace. Three are enough, because their counts
	// hardly vary.
	tracedRounds = 3
)

// measureInLab runs the selected measurements, prints the report and writes the results. A missed goal is
// no error.
func measureInLab(ctx context.Context, opts options, stdout, stderr io.Writer) error {
	var samples []sample
	measured := ""
	packages := []string{"holdfast-agents", "holdfast-cluster", "holdfast-crmbridge"}
	for _, measure := range opts.measurements() {
		err := testbed.WithLab(ctx, stateDir, packages, stderr, func(l *lab.Lab) error {
			more, err := measure(ctx, l, opts, stderr)
			if err != nil {
				return err
			}
			samples = append(samples, more...)
			measured, err = testbed.MeasuredWith(ctx, l)
			return err
		})
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(stdout, "%s\n%d cores, %s\n\n", measured, runtime.NumCPU(), runtime.Version())
	rows := compare(samples)
	if err := printTable(stdout, rows); err != nil {
		return err
	}
	return testbed.WriteJSON(opts.file, rows)
}

// measureActions measures all selected series of single actions on one node.
func measureActions(ctx context.Context, l *lab.Lab, opts options, progress io.Writer) ([]sample, error) {
	fmt.Fprintf(progress, "preparing %s: creating a cluster of one node, and spare network interfaces\n", testbed.Database)
	if err := prepareNode(ctx, l); err != nil {
		return nil, err
	}
	var samples []sample
	for _, series := range opts.seriesNames() {
		more, err := runSeries(ctx, l, series, opts.count, progress)
		if err != nil {
			return nil, err
		}
		samples = append(samples, more...)
	}
	return samples, nil
}

// prepareNode prepares the node testbed.Database for measuring the agents of the floating IP and of the
// server, and copies this program to it. It stops crmbridge there, and powers the other nodes off, so
// that they use no CPU time.
func prepareNode(ctx context.Context, l *lab.Lab) error {
	for _, n := range lab.Nodes() {
		if n.Name == testbed.Database {
			continue
		}
		if err := l.PowerOff(ctx, n.Name); err != nil {
			return err
		}
	}
	if _, err := l.Exec(ctx, testbed.Database, "systemctl", "disable", "--now", "holdfast-crmbridge.service"); err != nil {
		return err
	}
	if err := testbed.AddDatabase(ctx, l); err != nil {
		return err
	}
	if err := testbed.AddInterfaces(ctx, l, testbed.Database); err != nil {
		return err
	}
	if err := testbed.AddAddresses(ctx, l, testbed.Database); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program, to copy it into the node: %w", err)
	}
	if err := l.CopyToNode(ctx, testbed.Database, self, inNode); err != nil {
		return err
	}
	_, err = l.Exec(ctx, testbed.Database, "chmod", "755", inNode)
	return err
}

// runSeries measures count rounds of a series on the node, and then tracedRounds under ptrace. It
// returns all samples.
func runSeries(ctx context.Context, l *lab.Lab, series string, count int, progress io.Writer) ([]sample, error) {
	var samples []sample
	for n := range count + tracedRounds {
		traced := n >= count
		what := "measuring"
		if traced {
			what = "counting"
		}
		start := time.Now()
		more, err := runRound(ctx, l, series, n, traced)
		if err != nil {
			return nil, err
		}
		samples = append(samples, more...)
		fmt.Fprintf(progress, "%s series, round %d of %d, %s: %.1f s\n", series, n+1, count+tracedRounds, what, time.Since(start).Seconds())
	}
	return samples, nil
}

// runRound runs "bench inside" on the node testbed.Database for round n of a series, and returns
// the samples. If traced is true, they contain numbers of programs and processes instead of times.
func runRound(ctx context.Context, l *lab.Lab, series string, n int, traced bool) ([]sample, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	out, err := l.Exec(ctx, testbed.Database, inNode, inside, "--series="+series, fmt.Sprintf("--round=%d", n), fmt.Sprintf("--trace=%t", traced))
	if err != nil {
		return nil, fmt.Errorf("run a benchmark round on the node: %w", err)
	}
	return parseSamples([]byte(out))
}

// parseSamples parses the output of "bench inside".
func parseSamples(text []byte) ([]sample, error) {
	var samples []sample
	for dec := json.NewDecoder(bytes.NewReader(text)); ; {
		var s sample
		err := dec.Decode(&s)
		if errors.Is(err, io.EOF) {
			return samples, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the samples from the node: %w", err)
		}
		samples = append(samples, s)
	}
}
