package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/chaos/fault"
	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

type options struct {
	repeat   int
	faults   []string
	variants []lab.Variant
	resume   bool // --continue
	publish  bool
	results  results
}

func main() {
	lab.Main(func(ctx context.Context, args []string) int { return run(ctx, args, os.Stdout, os.Stderr) })
}

// run measures what args select, and returns the exit status.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	opts, err := parse(args)
	if err != nil {
		fmt.Fprintf(stderr, "failover: %v\n", err)
		return lab.ExitUsage
	}
	if err := compare(ctx, opts, stdout, stderr); err != nil {
		fmt.Fprintf(stderr, "failover: %v\n", err)
		return lab.ExitFailed
	}
	return lab.ExitOK
}

// parse parses the command line. Empty lists of faults and variants select the default.
func parse(args []string) (options, error) {
	opts := options{results: failoverResults}
	flags := flag.NewFlagSet("failover", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.IntVar(&opts.repeat, "repeat", 5, "")
	faults := flags.String("faults", "", "")
	variants := flags.String("variants", "", "")
	flags.BoolVar(&opts.resume, "continue", false, "")
	flags.BoolVar(&opts.publish, "publish", false, "")
	if err := flags.Parse(args); err != nil {
		return opts, err
	}
	if opts.repeat < 1 || flags.NArg() > 0 {
		return opts, fmt.Errorf("invalid --repeat=%d or unexpected arguments %q; set --repeat to 1 or more, and give only options", opts.repeat, flags.Args())
	}
	knownVariants := allVariants()
	if opts.faults = strings.Fields(*faults); len(opts.faults) == 0 {
		opts.faults = defaultFaults()
	}
	for name := range strings.FieldsSeq(*variants) {
		if !slices.Contains(knownVariants, lab.Variant(name)) {
			return opts, fmt.Errorf("no variant is called %q; the variants are %v", name, knownVariants)
		}
		opts.variants = append(opts.variants, lab.Variant(name))
	}
	if len(opts.variants) == 0 {
		opts.variants = knownVariants
	}
	_, err := fault.Find(fault.Catalogue(), opts.faults)
	return opts, err
}

// compare measures the repetitions that are missing, prints the table and, with --publish,
// publishes the results. Without --continue, it first deletes the results of earlier measurements.
func compare(ctx context.Context, opts options, stdout, stderr io.Writer) error {
	var rows []row
	if opts.resume {
		if err := readJSON(string(opts.results)+".json", &rows); err != nil {
			return err
		}
	} else if err := opts.results.delete(); err != nil {
		return err
	}
	todo := slices.DeleteFunc(newPlan(opts.faults, opts.variants, opts.repeat), func(r repetition) bool { return isDone(rows, r) })
	if len(todo) > 0 {
		var err error
		if rows, err = measureAll(ctx, opts.results, rows, todo, stderr); err != nil {
			return fmt.Errorf("%w\nthe finished repetitions are saved; CONTINUE=1 measures the others", err)
		}
	}
	table, err := opts.results.save(rows)
	if err != nil {
		return err
	}
	fmt.Fprintf(stdout, "\n%s", table)
	if opts.publish {
		return opts.results.publish(rows)
	}
	return nil
}

// measureAll measures repetitions on a new cluster, and ends the cluster. It saves the results after
// each repetition. After an error, it also collects the logs of the nodes.
func measureAll(ctx context.Context, saved results, rows []row, todo []repetition, progress io.Writer) (_ []row, err error) {
	debs, err := testbed.Packages("holdfast-agents", "holdfast-cluster", "holdfast-crmbridge")
	if err != nil {
		return rows, err
	}
	begin := time.Now()
	c := cluster{results: saved, debs: debs, progress: progress}
	defer func() {
		if err != nil && ctx.Err() == nil && c.lab != nil {
			err = errors.Join(err, c.lab.CollectLogs(ctx, string(saved)+"/logs"))
		}
		err = errors.Join(err, c.stop(ctx))
	}()
	if err := c.start(ctx); err != nil {
		return rows, err
	}
	for i, r := range todo {
		if isDone(rows, r) {
			continue
		}
		fmt.Fprintf(progress, "\n%d of %d, after %s: %s with %s, repetition %d\n", i+1, len(todo), time.Since(begin).Round(time.Second), r.fault, r.variant, r.number)
		run, err := c.measure(ctx, r)
		if err != nil {
			return rows, err
		}
		if r.variant == keepalived {
			run.Versions["keepalived"] = c.keepalivedVersion
		}
		if err := checkVersions(saved.conditionsFile(), conditions{run.Started, run.Versions}); err != nil {
			return rows, err
		}
		rows = add(rows, r, run.Faults[0])
		if _, err := saved.save(rows); err != nil {
			return rows, err
		}
	}
	return rows, nil
}
