package report

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
)

// Find returns the records whose ID starts with id. It returns an error if there is none, or if
// they have different IDs. Several records can have the same ID if the cluster was set up again,
// because its counters then restart.
func (h History) Find(id string) ([]incident.Record, error) {
	var found []incident.Record
	for _, x := range h.Records {
		if strings.HasPrefix(x.ID, id) {
			if len(found) > 0 && found[0].ID != x.ID {
				return nil, fmt.Errorf("the incidents %s and %s both start with %q: give more characters of the ID", found[0].ID, x.ID, id)
			}
			found = append(found, x)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("there is no incident with the ID %q; crmbridge history lists all incidents", id)
	}
	return found, nil
}

const clockTime = "15:04:05.000"

// PrintRecords prints records with their evidence and phases.
func (p Printer) PrintRecords(records []incident.Record) {
	for i, x := range records {
		if i > 0 {
			fmt.Fprintln(p.Out)
		}
		p.printRecord(x)
	}
}

// printRecord prints a record with its evidence and phases.
func (p Printer) printRecord(x incident.Record) {
	fmt.Fprintf(p.Out, "%s\n\n", journal.Summarize(x))
	w := tabwriter.NewWriter(p.Out, 0, 0, 2, ' ', 0)
	fact := func(name, format string, args ...any) {
		fmt.Fprintf(w, "  %s\t%s\n", name, fmt.Sprintf(format, args...))
	}
	fact("Date", "%s", p.inZone(x.Begin.At).Format("Monday 2006-01-02, times in MST (-07:00)"))
	for _, m := range []struct {
		name string
		incident.Point
	}{{"Occurred", x.Occurrence}, {"Detected", x.Detection}, {"Recovered", x.ServiceBack}, {"Ended", x.End}} {
		if m.Known() && (m.name != "Ended" || !x.Open) {
			fact(m.name, "%s  %s: %s", p.inZone(m.At).Format(clockTime), m.Basis, m.How)
		}
	}
	if length := totalInterruptionText(x); length != "" {
		fact("Interruption", "%s; the floating IP %s", length, floatingIPText(x))
	}
	if len(x.Interruptions) > 1 {
		for _, i := range x.Interruptions {
			fact("", "%s  %s", p.inZone(i.From.At).Format(clockTime), interruptionText(i))
		}
	}
	fact("Nodes", "%s", strings.Join(x.Nodes, ", "))
	fact("Resources", "%s", dashIfEmpty(strings.Join(x.Resources, ", ")))
	fact("DC", "%s at the end", dashIfEmpty(x.DC))
	fact("CIB", "versions %s to %s", x.CIB[0], x.CIB[1])
	fact("Recorded by", "%s", strings.Join(x.Observers, ", "))
	_ = w.Flush() // like every print to a terminal
	fmt.Fprintln(p.Out, "\nCause")
	p.printEvidence(x.Cause)
	for _, c := range x.Also {
		fmt.Fprintf(p.Out, "  also %s %s\n", c.Kind, strings.TrimSpace(c.Node+" "+c.Resource))
		p.printEvidence(c)
	}
	printWaterfall(p.Out, x)
	p.printLists(x)
}

// totalInterruptionText states how long the service was interrupted. It returns "" if it was not,
// unless the floating IP moved.
func totalInterruptionText(x incident.Record) string {
	switch {
	case x.Outcome == incident.Waited:
		return formatDuration(x.Interruption()) + ", only for writes"
	case x.To == "" && len(x.Interruptions) > 0:
		return "no end recorded"
	case x.Interruption() > 0:
		return formatDuration(x.Interruption())
	case x.Outcome == incident.Unaffected && x.From != x.To && x.To != "" && x.From != "":
		return "none"
	}
	return ""
}

// floatingIPText continues the words "the floating IP" with its nodes before and after the incident.
func floatingIPText(x incident.Record) string {
	switch {
	case x.To == "":
		return "was on " + x.From
	case x.From == "": // the cluster started
		return "is on " + x.To
	case x.From != x.To:
		return "moved from " + x.From + " to " + x.To
	case x.Outcome == incident.Waited:
		return "stayed on " + x.To
	}
	return "is on " + x.To + " again"
}

// interruptionText formats the length of an interruption; "no end recorded" if its end is unknown.
func interruptionText(i incident.Interruption) string {
	if !i.To.Known() {
		return "no end recorded"
	}
	return formatDuration(i.Length())
}

// printEvidence prints the evidence of a cause.
func (p Printer) printEvidence(c incident.Cause) {
	for _, e := range c.Evidence {
		fmt.Fprintf(p.Out, "  %s  %-8s  %s\n", p.inZone(e.At).Format(clockTime), e.Source, e.What)
	}
}

// printLists prints the actions of the operator, the transitions, the clocks and the gaps of a
// record.
func (p Printer) printLists(x incident.Record) {
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(p.Out, "\n%s\n  %s\n", title, strings.Join(lines, "\n  "))
		}
	}
	var operator, plans, clocks, gaps []string
	for _, a := range x.Operator {
		operator = append(operator, fmt.Sprintf("%s  %s, by %s", p.inZone(a.At).Format(clockTime), a.What, dashIfEmpty(a.By)))
	}
	for _, t := range x.Transitions {
		plans = append(plans, strings.TrimSpace(fmt.Sprintf("%d  %s  %s", t.Number, t.PEInput, t.Outcome)))
	}
	for _, c := range x.Clocks {
		clocks = append(clocks, c.Node+": "+p.clockText(c))
	}
	for _, g := range x.Gaps {
		until := "now"
		if !g.Until.IsZero() {
			until = p.inZone(g.Until).Format(clockTime)
		}
		gaps = append(gaps, fmt.Sprintf("%s - %s  %s on %s: %s", p.inZone(g.From).Format(clockTime), until, g.Source, g.Observer, g.What))
	}
	section("Actions of the operator", operator)
	section("Transitions of Pacemaker (to simulate a transition again: crm_simulate -S -x FILE)", plans)
	section("Clocks", clocks)
	section("Gaps in the record", gaps)
}

// clockText states whether a node's clock is synchronised, its maximum error, and whether it was
// set.
func (p Printer) clockText(c incident.ClockState) string {
	var text string
	switch {
	case c.Unread != "":
		text = "state of the clock unknown: " + c.Unread
	case !c.Synchronised:
		text = "not synchronised; do not compare times of this node with times of other nodes"
	default:
		text = "synchronised, maximum error " + c.MaxError.Round(time.Microsecond).String()
	}
	if c.Stepped != 0 {
		text += fmt.Sprintf("; the clock was changed by %v during the incident or up to ten seconds before", c.Stepped)
	}
	if c.Read.Mono != 0 {
		text += fmt.Sprintf("; %s is the monotonic time [%.6f] of the boot %s", p.inZone(c.Read.Wall).Format(clockTime), c.Read.Mono.Seconds(), c.Read.Boot)
	}
	return text
}
