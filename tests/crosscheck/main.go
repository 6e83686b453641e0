package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"holdfast/chaos/result"
	"holdfast/tests/crosscheck/period"
	"holdfast/tests/crosscheck/verdicts"
)

// The exit statuses.
const (
	exitAgree    = 0
	exitDisagree = 1
	exitError    = 2
)

const usage = `usage: crosscheck --period [--worst N] [--output text|json] DIRECTORY
       crosscheck --verdict [--worst N] [--output text|json] DIRECTORY
       crosscheck --record LAB DIRECTORY

With --period, it compares the interruptions that chaos has measured with those that crmbridge has
recorded. DIRECTORY is the output of make records-test: build/records. To compare with another
version of crmbridge, first replace failovers.json there by the output of
crmbridge history --output json.

With --verdict, it compares the verdicts of the nodes with the client of a campaign. During the
campaign, --record collects them from the lab in the directory LAB, until it gets a signal.

  --worst   number of disagreements to print, the worst first; default 40
  --output  text, or json with all details

Exit status: 0 if the sources agree, 1 if they disagree, 2 after an error.
`

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run runs the command line, prints the report or an error, and returns the exit status.
func run(args []string, stdout, stderr io.Writer) int {
	o, err := parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, usage)
		return exitAgree
	}
	var r report
	var agrees bool
	if err == nil && o.lab != "" {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		if err = verdicts.Record(ctx, o.lab, o.dir); err == nil {
			return exitAgree
		}
	}
	if err == nil {
		r, agrees, err = compare(o)
	}
	if err == nil {
		err = write(stdout, r, o)
	}
	switch {
	case err != nil:
		fmt.Fprintf(stderr, "crosscheck: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
		return exitError
	case !agrees:
		return exitDisagree
	}
	return exitAgree
}

// report is the result of a comparison, of a campaign or of a period.
type report interface {
	// Write prints the report as text, with at most worst disagreements.
	Write(out io.Writer, worst int) error
}

type options struct {
	period  bool
	verdict bool
	lab     string
	worst   int
	json    bool
	dir     string
}

// parse parses and checks the command line. For --help, the error wraps flag.ErrHelp.
func parse(args []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("crosscheck", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.IntVar(&o.worst, "worst", 40, "")
	flags.BoolVar(&o.period, "period", false, "")
	flags.BoolVar(&o.verdict, "verdict", false, "")
	flags.StringVar(&o.lab, "record", "", "")
	output := flags.String("output", "text", "")
	if err := flags.Parse(args); err != nil {
		return o, fmt.Errorf("%w: see crosscheck --help", err)
	}
	switch {
	case flags.NArg() != 1:
		return o, errors.New("give one directory, for example build/chaos: see crosscheck --help")
	case *output != "text" && *output != "json":
		return o, fmt.Errorf("--output %q: give text or json", *output)
	case o.worst < 0:
		return o, errors.New("--worst: give 0 or more")
	case !o.period && !o.verdict && o.lab == "":
		return o, errors.New("give --period, --verdict or --record: see crosscheck --help")
	}
	o.json, o.dir = *output == "json", flags.Arg(0)
	return o, nil
}

// compare reads the data in o.dir, compares the two sources, and reports whether they agree.
func compare(o options) (r report, agrees bool, err error) {
	if o.verdict {
		repetitions, readErr := result.ReadRepetitions(o.dir, "*")
		samples, err := verdicts.Read(o.dir)
		r := verdicts.Compare(repetitions, samples)
		return r, r.Agree, errors.Join(readErr, err)
	}
	p, err := period.Read(o.dir)
	if err != nil {
		return nil, false, err
	}
	compared := period.Compare(p)
	return compared, compared.Agree, nil
}

// write prints the report as JSON, or as text with at most o.worst disagreements.
func write(out io.Writer, r report, o options) error {
	if !o.json {
		return r.Write(out, o.worst)
	}
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(r); err != nil {
		return fmt.Errorf("write the comparison: %w", err)
	}
	return nil
}
