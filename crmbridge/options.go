package main

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/pflag"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/report"
	"holdfast/crmbridge/sla"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/slo"
)

// readOptions are the options of all commands that read journals.
type readOptions struct {
	journals []string // paths; none for this node's journal
	state    string   // of the daemon
	output   string   // text or json
	utc      bool
	now      time.Time // when the command was started
}

// add defines the options.
func (o *readOptions) add(flags *pflag.FlagSet) {
	flags.StringArrayVar(&o.journals, "journal", nil, "The `PATH` of a journal directory, a journal file, or a file written by "+
		"journalctl(1) with -o json or -o export. May be repeated. With this option, the command reads nothing else.")
	flags.StringVar(&o.state, "state", stateDirectory, "The `DIRECTORY` in which the daemon of this node keeps the records, and the "+
		"number of the newest journal entry that it wrote.")
	cli.AddOutput(flags, &o.output, "The format of the output. In the JSON output, durations are in nanoseconds, and times have "+
		"the format of RFC 3339.")
	flags.BoolVar(&o.utc, "utc", false, "Print times in UTC instead of local time. A calendar month is then that of UTC.")
}

// zonedNow returns the current time in the time zone that the user chose.
func (o *readOptions) zonedNow() time.Time {
	if o.utc {
		return o.now.UTC()
	}
	return o.now
}

// printer returns a printer that prints to out.
func (o *readOptions) printer(out io.Writer) report.Printer {
	return report.Printer{Out: out, Now: o.zonedNow()}
}

// readNode reads the given journals; or that of this node, and the kept records that are older. It waits for no other node.
func (o *readOptions) readNode(ctx context.Context) (report.History, error) {
	h, err := report.Read(ctx, time.Time{}, o.now, o.journals...)
	if err != nil || len(o.journals) > 0 {
		return h, err
	}
	h, _ = h.WithOlder(archive.In(o.state), time.Time{}, o.now) // readCluster reports the files that cannot be read
	return h, nil
}

// readCluster reads the given journals, or the records of all nodes. since is that of [report.Read]; it must be zero if
// the measured time is needed.
func (o *readOptions) readCluster(ctx context.Context, window sla.Span, since time.Time) (report.History, error) {
	if len(o.journals) > 0 {
		return report.Read(ctx, since, o.now, o.journals...)
	}
	return report.ReadCluster(ctx, archive.In(o.state), window, since, o.now)
}

// addFilter defines the options that select incidents. Without --until, the period ends in a year,
// because the clocks of other nodes can be ahead.
func addFilter(flags *pflag.FlagSet, f *report.Filter, now time.Time) {
	f.Period.To = now.AddDate(1, 0, 0)
	moment := func(to *time.Time) func(string) error {
		return func(text string) (err error) {
			*to, err = parseTime(text, now)
			return err
		}
	}
	flags.Func("since", "Only incidents after this `TIME`: a date, a time like 2026-11-23T14:00:00Z, or a duration before now "+
		"like 7d. An incident does not end before the interruptions that it caused.", moment(&f.Period.From))
	flags.Func("until", "Only incidents before this `TIME`, which is written as for --since.", moment(&f.Period.To))
	flags.StringVar(&f.Cause, "cause", "", "Only incidents with this `CAUSE`, for example node-lost. RECORDS in crmbridge(8) lists the causes.")
	flags.StringVar(&f.Node, "node", "", "Only incidents that affected this `NODE`.")
	flags.StringVar(&f.Resource, "resource", "", "Only incidents that affected this `RESOURCE`.")
	flags.BoolVar(&f.Planned, "planned", false, "Only incidents that an administrator caused, for example with pcs node standby.")
	flags.BoolVar(&f.Unplanned, "unplanned", false, "Only failures.")
	flags.BoolVar(&f.Service, "service", false, "Only incidents that interrupted the service.")
}

// objectiveOptions are the options that state the objective of the service.
type objectiveOptions struct {
	objective, window, month string
	excludePlanned           bool
}

// add defines the options. window is the description of --window.
func (o *objectiveOptions) add(flags *pflag.FlagSet, window string) {
	flags.StringVar(&o.objective, "objective", "99.95%", "The required `AVAILABILITY` of the service, as a percentage of the time.")
	flags.StringVar(&o.window, "window", slo.FormatWindow(slo.DefaultWindow), window)
	flags.StringVar(&o.month, "month", "", "A calendar `MONTH` in local time, instead of --window: 2027-01, last, or this.")
	flags.BoolVar(&o.excludePlanned, "exclude-planned", false, "Do not count planned interruptions against the error budget.")
}

// terms returns the objective. The error for an invalid value has the exit status of a wrong command
// line.
func (o *objectiveOptions) terms(flags *pflag.FlagSet, now time.Time) (terms sla.Terms, err error) {
	terms.ExcludePlanned = o.excludePlanned
	if terms.Objective, err = slo.ParseObjective(o.objective); err != nil {
		return terms, cli.Usagef("%w", err)
	}
	switch {
	case !flags.Changed("month"):
		terms.Window, err = slo.ParseWindow(o.window)
	case flags.Changed("window"):
		err = errors.New("--month and --window cannot be used together: remove one of them")
	default:
		terms.Month, err = sla.ParseMonth(o.month, now)
	}
	if err != nil {
		return terms, cli.Usagef("%w", err)
	}
	return terms, nil
}

// parseTime parses a date, a date with a time, or a duration before now like 7d. A text without a
// time zone is in that of now.
func parseTime(text string, now time.Time) (time.Time, error) {
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	ago, err := slo.ParseWindow(text)
	if err != nil {
		return time.Time{}, errors.New("use a date like 2026-11-23, a time like 2026-11-23T14:00:00Z, or a duration before now like 7d")
	}
	return now.Add(-ago), nil
}
