package report

import (
	"fmt"
	"text/tabwriter"
	"time"

	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/slo"
)

// PrintVerdict prints the verdict, the figures, and a table of the causes.
func (p Printer) PrintVerdict(v sla.Verdict) {
	fmt.Fprintf(p.Out, "%s: %s\n\n", v.Outcome, v.Reason)
	w := tabwriter.NewWriter(p.Out, 0, 0, 2, ' ', 0)
	fact := func(name, format string, args ...any) {
		fmt.Fprintf(w, "  %s\t%s\n", name, fmt.Sprintf(format, args...))
	}
	fact("Objective", "%s of %s", v.Objective, windowText(v))
	fact("Window", "%s to %s", p.inZone(v.From).Format("2006-01-02 15:04:05 MST"), p.inZone(v.To).Format("2006-01-02 15:04:05 MST"))
	fact("Measured", "%s; not measured: %s", v.Measured.Round(time.Second), v.Unmeasured.Round(time.Second))
	fact("Availability", "%s of the measured time", percent(v.Availability))
	fact("Interruptions", "total %s, planned %s, longest %s", formatDuration(v.Down), formatDuration(v.PlannedDown), formatDuration(v.Longest))
	fact("Error budget", "%s; used %s; left %s", formatDuration(v.Budget), formatDuration(v.Used), budgetLeftText(v.Left))
	fact("Failovers", "%d unplanned, %d planned", v.Failovers, v.Planned)
	fact("Mean time to detect", "%s", meanText(v.MTTD))
	fact("Mean time to recover", "%s", meanText(v.MTTR))
	for _, o := range v.Observers {
		fact("Measured by "+o.Node, "%s", p.observerText(o))
	}
	_ = w.Flush() // like every print to a terminal
	for _, problem := range v.Problems {
		fmt.Fprintf(p.Out, "\n%s\n", problem)
	}
	if len(v.Causes) == 0 {
		return
	}
	fmt.Fprintln(p.Out)
	fmt.Fprintln(w, "CAUSE\tINCIDENTS\tPLANNED\tINTERRUPTED\tLONGEST\tMTTD\tMTTR")
	for _, c := range v.Causes {
		fmt.Fprintf(w, "%s%s\t%d\t%s\t%s\t%s\t%s\t%s\n", c.Cause, reasonsText(c), c.Incidents, plannedText(c.Planned, c.Cause),
			interruptedText(c.Down), interruptedText(c.Longest), meanText(c.MTTD), meanText(c.MTTR))
	}
	_ = w.Flush() // like every print to a terminal
}

// windowText returns the name of the month, or the length of the window.
func windowText(v sla.Verdict) string {
	if v.Month != "" {
		return v.Month
	}
	return slo.FormatWindow(v.Window)
}

// observerText returns how long a node has measured, and which of its records are missing.
func (p Printer) observerText(o sla.Observer) string {
	const silence = "; no answer (the node is off, or its crmbridge is stopped)"
	text := o.Measured.Round(time.Second).String()
	switch {
	case !o.IsSilent:
		return text
	case o.CopyEnd.IsZero():
		return text + silence + ", and no copy of its records"
	}
	return text + silence + "; the copy of its records ends at " + p.inZone(o.CopyEnd).Format(time.DateTime)
}
