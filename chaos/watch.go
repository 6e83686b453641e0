package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"holdfast/chaos/client"
	"holdfast/chaos/ledger"
	"holdfast/chaos/mariadb"
	"holdfast/chaos/outage"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/slo"
)

const (
	pruneEvery = time.Minute
	pruneKeep  = 10 * time.Minute // older rows are deleted
)

// addWatchOptions defines the options of chaos watch.
func (o *options) addWatchOptions(flags *pflag.FlagSet) {
	o.addLoginOptions(flags)
	o.addOutputOption(flags)
	o.addScheduleOptions(flags, 100*time.Millisecond, 300*time.Millisecond)
	o.addResultOptions(flags)
}

// completeWatch sets fixed values for the options that chaos watch does not offer, checks the others,
// and reads the password.
func (o *options) completeWatch(getenv func(string) string) error {
	o.before, o.after, o.limit, o.noVerify = 1, 1, 2, true
	if err := o.checkSchedule(); err != nil {
		return err
	}
	if _, err := o.terms(); err != nil {
		return err
	}
	return o.readPassword(getenv)
}

// runWatch runs "chaos watch": one client writes until --duration has passed or a signal
// arrives. Then it deletes its rows and prints the result. The table must exist. It returns an
// error if the objective is breached, if nothing was measured, or if too little was measured to
// decide whether the objective is met.
func runWatch(opt options, stdout, stderr io.Writer, stop stopSignals) error {
	terms, err := opt.terms()
	if err != nil {
		return err
	}
	server, err := opt.server(opt.address)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(stop.graceful, createDeadline)
	err = server.CheckTable(limited)
	cancel()
	if err != nil {
		return unmeasuredError("could not start: %w: %s; if the table is missing, run chaos init", err, mariadb.Advice(err))
	}
	log, asJSON := opt.outputs(stdout, stderr)
	art, err := openArtifacts(opt.outDir, log, false)
	if err != nil {
		return unmeasuredError("%w", err)
	}
	w := &watcher{opt: opt, server: server, console: art.console, name: runName(time.Now()),
		outages: outage.Watch{Threshold: opt.threshold}, transcript: transcript{address: opt.address, minDuration: opt.threshold}}
	w.run(stop.graceful)
	w.deleteRows(stop.immediate)
	run := w.result(terms)
	art.console.print(formatWatch(run))
	written := cmp.Or(errors.Join(art.writeAll(run), art.close()), art.console.writeError())
	if asJSON != nil {
		written = errors.Join(written, cli.PrintJSON(asJSON, w.output(run)))
	}
	if err := watchVerdict(run.SLA, terms); err != nil {
		return err
	}
	if written != nil {
		return unmeasuredError("could not write the result: %w", written)
	}
	return nil
}

// unmeasuredError returns an error with the exit status exitUnmeasured.
func unmeasuredError(format string, args ...any) error {
	return &cli.Failure{Status: exitUnmeasured, Err: fmt.Errorf(format, args...)}
}

// watchVerdict returns nil if the terms are met. Without terms, it returns an error only if nothing
// was measured.
func watchVerdict(v *result.SLA, terms sla.Terms) error {
	switch {
	case v.Verdict == string(slo.Breached):
		return &cli.Failure{Status: cli.ExitFailed, Err: fmt.Errorf("breached: %s", v.Reason)}
	case v.Observed <= v.Unmeasured:
		return unmeasuredError("nothing was measured")
	case v.Verdict == string(slo.Unknown) && (terms.Objective.IsSet() || terms.MaxInterruption > 0):
		return unmeasuredError("the result is unknown: %s", v.Reason)
	}
	return nil
}

// watcher records the writes of chaos watch. Only one goroutine uses it.
type watcher struct {
	opt        options
	server     *mariadb.Server
	console    *console
	name       string        // of the run in the table
	origin     time.Time     // start of the run
	end        time.Duration // end of the last attempt, from origin
	outages    outage.Watch
	transcript transcript
	counts     struct{ attempts, acknowledged int }
}

// run writes and records until --duration has passed or ctx is done. Once a minute, it deletes old
// rows.
func (w *watcher) run(ctx context.Context) {
	if w.opt.duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.opt.duration)
		defer cancel()
	}
	w.origin = time.Now()
	attempts := make(chan client.NumberedAttempt, 1024)
	go func() {
		client.NewWriter(w.server, w.opt.interval).Run(ctx, w.name, w.origin, w.opt.timeout, attempts)
		close(attempts)
	}()
	prune := time.NewTicker(pruneEvery)
	defer prune.Stop()
	for {
		select {
		case a, open := <-attempts:
			if !open {
				return
			}
			w.record(a.Attempt)
		case <-prune.C:
			w.prune(ctx)
		}
	}
}

// record adds a write to the counts and interruptions, and prints a line if the state of the service
// has changed.
func (w *watcher) record(a write) {
	w.counts.attempts++
	w.end = max(w.end, a.Done)
	w.outages.AddDelay(a.Intended, a.Started)
	if !a.Overflow && a.Answer.Verdict == ledger.Acknowledged {
		w.counts.acknowledged++
		w.outages.AddAnswer(a.Done)
	} else if !a.Overflow {
		w.outages.AddFailure()
	}
	if l, changed := w.transcript.add(a); changed {
		w.console.logLine(w.origin.Add(a.Done), l.kind, "%s", l.text)
	}
}

// prune deletes old rows in the background. It only logs errors, because the next call deletes the
// rows.
func (w *watcher) prune(ctx context.Context) {
	old := (time.Since(w.origin) - pruneKeep) / w.opt.interval
	if old <= 0 {
		return
	}
	go func() {
		limited, cancel := context.WithTimeout(ctx, pruneEvery)
		defer cancel()
		if err := w.server.Prune(limited, w.name, uint64(old)); err != nil && ctx.Err() == nil {
			w.console.logLine(time.Now(), kindInfo, "%v", err)
		}
	}()
}

// deleteRows deletes all rows of this run. It only logs errors.
func (w *watcher) deleteRows(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, createDeadline)
	defer cancel()
	if err := w.server.Prune(limited, w.name, math.MaxInt64); err != nil {
		w.console.logLine(time.Now(), kindInfo, "%v", err)
	}
}

// result compares the interruptions with the terms, and returns the results of the run.
func (w *watcher) result(terms sla.Terms) result.Run {
	gaps, unmeasured := w.outages.Result(w.end)
	if w.opt.window == "" {
		terms.Window = min(terms.Window, w.end.Truncate(time.Millisecond))
	}
	observation := sla.Observation{Length: w.end, Unmeasured: unmeasured}
	for _, g := range gaps {
		observation.Interruptions = append(observation.Interruptions, sla.Interruption{From: g.From, To: g.To, Open: g.Open})
	}
	return result.Run{
		ID: w.name, Started: w.origin, Ended: w.origin.Add(w.end), Address: w.opt.address,
		Interval: result.Of(w.opt.interval), Deadline: result.Of(w.opt.timeout),
		Settings: map[string]string{
			"attempts":     fmt.Sprint(w.counts.attempts),
			"acknowledged": fmt.Sprint(w.counts.acknowledged),
		},
		SLA: sla.Evaluate(terms, observation).Result(),
	}
}

// output returns the JSON output for a run.
func (w *watcher) output(run result.Run) result.Watch {
	gaps, _ := w.outages.Result(w.end)
	o := result.Watch{SLA: *run.SLA, Started: run.Started, Gaps: []result.Gap{}}
	for _, g := range gaps {
		o.Gaps = append(o.Gaps, result.Gap{From: result.Of(g.From), To: result.Of(g.To)})
	}
	return o
}

// formatWatch returns the summary that chaos watch prints at its end: the observed time, the
// interruptions, the availability and the verdict.
func formatWatch(run result.Run) string {
	v := run.SLA
	var out strings.Builder
	fmt.Fprintf(&out, "\nobserved       %s, of which %s were not measured\n", v.Observed.Duration().Round(time.Millisecond), v.Unmeasured.Duration().Round(time.Millisecond))
	fmt.Fprintf(&out, "interruptions  %d, total %s, longest %s\n", v.Interruptions, seconds(v.Interrupted.Duration()), seconds(v.Longest.Duration()))
	fmt.Fprintf(&out, "availability   %.5f%%\n", 100*v.Availability)
	fmt.Fprintf(&out, "%s: %s\n", v.Verdict, v.Reason)
	return out.String()
}
