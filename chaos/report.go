package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"holdfast/chaos/figures"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/internal/base/cli"
)

// output is the object that chaos run and chaos verify print with --output json.
type output struct {
	result.Run
	ExitStatus int    `json:"exit_status"`
	Reason     string `json:"reason,omitempty"`
}

// printReport prints the results of a run, and the verdict to stderr. It returns the exit status of the verdict, or
// an error if the JSON object could not be written. asJSON is nil with --output text. The last line
// has the most important numbers.
func printReport(run result.Run, verdict error, log *console, asJSON, stderr io.Writer) error {
	log.print("\n" + figures.Text(summaries(run.Faults)) + "\n")
	if asJSON != nil {
		o := output{Run: run, ExitStatus: cli.ExitStatus(verdict)}
		if verdict != nil {
			o.Reason = verdict.Error()
		}
		o.Faults = make([]result.Fault, len(run.Faults))
		for i, f := range run.Faults {
			o.Faults[i] = withoutDots(f)
		}
		if err := cli.PrintJSON(asJSON, o); err != nil {
			return err
		}
	}
	cli.PrintError(stderr, "chaos", verdict)
	log.print(resultLine(run.Faults) + "\n")
	if verdict != nil {
		return &cli.Failure{Status: cli.ExitStatus(verdict)}
	}
	return nil
}

// resultLine returns the last line of a report: the longest interruption, if one was measured, and
// the number of lost writes.
func resultLine(faults []result.Fault) string {
	var longest result.Client
	measured := false
	for _, f := range faults {
		writer, found := sla.Writer(f)
		if found && (!measured || writer.Open && !longest.Open || writer.Open == longest.Open && writer.Interruption > longest.Interruption) {
			longest, measured = writer, true
		}
	}
	text := "acknowledged writes lost: " + formatLost(faults)
	if measured {
		text = "interruption: " + formatInterruption(longest) + "  " + text
	}
	return text
}

// formatLost returns the number of lost writes. If a node was not verified, this is "unknown" or
// "at least" the known number.
func formatLost(faults []result.Fault) string {
	lost := 0
	var unverified []string
	for _, f := range faults {
		lost += f.Lost
		unverified = append(unverified, f.Unverified...)
	}
	slices.Sort(unverified)
	names := strings.Join(slices.Compact(unverified), ", ")
	switch {
	case len(faults) == 0:
		return "unknown (not verified)"
	case names == "":
		return strconv.Itoa(lost)
	case lost > 0:
		return fmt.Sprintf("at least %d (not verified: %s)", lost, names)
	}
	return fmt.Sprintf("unknown (not verified: %s)", names)
}

// formatFault returns the results of a repetition for the log.
func formatFault(f result.Fault) string {
	var out strings.Builder
	tab := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	if len(f.Clients) > 0 {
		fmt.Fprintln(tab, "  client\tinterruption\tavailable\tacked\trefused\tunknown\tp50\tp99\tmax\t")
	}
	for _, cl := range f.Clients {
		name := strings.TrimSpace(cl.Kind + " " + cl.Node)
		fmt.Fprintf(tab, "  %s\t%s\t%.2f%%\t%d\t%d\t%d\t%.1f\t%.1f\t%.1f ms\t\n", name, formatInterruption(cl), 100*cl.Availability,
			cl.Acked, cl.Refused, cl.Indeterminate, cl.Latency.P50, cl.Latency.P99, cl.Latency.Max)
	}
	tab.Flush() //nolint:errcheck // a strings.Builder does not fail
	if writer, found := sla.Writer(f); found {
		out.WriteString(formatGaps(writer) + formatErrors(writer))
	}
	if f.Application != nil {
		fmt.Fprintf(&out, "  application clients: %s\n", f.Application)
	}
	for _, d := range f.DuplicateAddresses {
		fmt.Fprintf(&out, "  floating IP on two nodes for %.1f ms, from %+.2f s: %s\n", d.To-d.From, d.From.Duration().Seconds(), strings.Join(d.Nodes, " and "))
	}
	for _, v := range f.Violations {
		fmt.Fprintf(&out, "  VIOLATION %s at %+.2f s: %s\n", v.Kind, v.At.Duration().Seconds(), v.Detail)
	}
	for _, u := range f.Unmeasured {
		fmt.Fprintf(&out, "  not measured: %s\n", u)
	}
	return out.String()
}

// formatInterruption returns the longest interruption, and whether the service has recovered.
func formatInterruption(c result.Client) string {
	text := seconds(c.Interruption.Duration())
	if c.Open {
		text += " (not recovered)"
	}
	return text
}

// formatGaps returns a line with the interruptions of a client if there were several, otherwise "".
func formatGaps(c result.Client) string {
	if len(c.Gaps) < 2 {
		return ""
	}
	var total result.Milliseconds
	words := make([]string, len(c.Gaps))
	for i, g := range c.Gaps {
		total += g.To - g.From
		words[i] = fmt.Sprintf("%s from %+.2f s", seconds((g.To - g.From).Duration()), g.From.Duration().Seconds())
	}
	return fmt.Sprintf("  %d interruptions, total %s: %s\n", len(c.Gaps), seconds(total.Duration()), strings.Join(words, ", "))
}

// formatErrors returns a line with the number of failed attempts for each class, the most frequent
// first. It returns "" if no attempt failed.
func formatErrors(c result.Client) string {
	if len(c.Errors) == 0 {
		return ""
	}
	classes := slices.SortedFunc(maps.Keys(c.Errors), func(a, b string) int {
		return cmp.Or(c.Errors[b]-c.Errors[a], cmp.Compare(a, b))
	})
	words := make([]string, len(classes))
	for i, class := range classes {
		words[i] = fmt.Sprintf("%d %s", c.Errors[class], class)
	}
	return fmt.Sprintf("  failed writes: %s\n", strings.Join(words, ", "))
}

// withoutDots returns a copy without the single attempts of the clients, which only the report page
// needs.
func withoutDots(f result.Fault) result.Fault {
	f.Clients = slices.Clone(f.Clients)
	for i := range f.Clients {
		f.Clients[i].Dots = nil
	}
	return f
}
