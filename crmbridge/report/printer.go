package report

import (
	"fmt"
	"io"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
)

// Printer prints incidents for people. Times are printed in the time zone of Now.
type Printer struct {
	Out io.Writer
	Now time.Time // the current time
}

// inZone converts a time to the time zone of the printer.
func (p Printer) inZone(t time.Time) time.Time { return t.In(p.Now.Location()) }

// timeZone returns the name of the time zone of printed times.
func (p Printer) timeZone() string {
	name, _ := p.Now.Zone()
	return name
}

// percent formats a share from 0 to 1 as a percentage with five decimals. It never rounds up to
// 100%.
func percent(share float64) string {
	text := fmt.Sprintf("%.5f%%", 100*share)
	if share < 1 && text == "100.00000%" {
		return "99.99999%"
	}
	return text
}

// interruptedText formats the length of an interruption; "-" if it is zero.
func interruptedText(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return formatDuration(d)
}

// budgetLeftText formats the rest of the error budget, or by how much the budget is exceeded if d
// is negative.
func budgetLeftText(d time.Duration) string {
	if d < 0 {
		return "nothing, exceeded by " + formatDuration(-d)
	}
	return formatDuration(d)
}

// meanText formats a mean with the number of incidents and of estimates; "-" if there is no mean.
func meanText(m sla.Mean) string {
	switch {
	case m.Of == 0:
		return "-"
	case m.Estimated > 0:
		return fmt.Sprintf("%s (of %d, %d estimated)", formatDuration(m.Mean), m.Of, m.Estimated)
	}
	return fmt.Sprintf("%s (of %d)", formatDuration(m.Mean), m.Of)
}

// reasonsText returns the reasons of the stalls in a group, in parentheses after a blank; or "".
func reasonsText(g sla.CauseGroup) string {
	if len(g.Stalls) == 0 {
		return ""
	}
	return " (" + strings.Join(g.Stalls, ", ") + ")"
}

// plannedText returns yes or no, or "-" for causes that are neither a failure nor planned.
func plannedText(planned bool, cause incident.CauseKind) string {
	switch {
	case planned:
		return "yes"
	case cause.Neutral():
		return "-"
	}
	return "no"
}

// serviceText returns the effect of an incident on the service, and the length of the interruption.
// If it is only possible, the text says so. A star marks an open or incomplete record.
func serviceText(x incident.Record) string {
	text := string(x.Outcome)
	switch {
	case x.Outcome == incident.Waited:
		text = "waited " + formatDuration(x.Interruption())
	case x.Outcome == incident.Down, x.Outcome == incident.Halted:
	case x.Interruption() > 0:
		text = "interrupted " + formatDuration(x.Interruption())
	}
	if stall, _ := x.Stall(); stall.Reason != "" && len(x.Interruptions) > 0 {
		text += " (" + stall.DescribeStall() + ")"
	}
	if len(x.Unread) > 0 {
		text = "possibly " + text
	}
	if len(x.Gaps) > 0 || x.Open {
		text += " *"
	}
	return text
}

// formatDuration formats a duration; the longer it is, the less precise.
func formatDuration(d time.Duration) string {
	switch {
	case d >= time.Hour:
		return d.Round(time.Second).String()
	case d >= time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return fmt.Sprintf("%.3f s", d.Seconds())
}

// dashIfEmpty returns s, or "-" so that a table column is not empty.
func dashIfEmpty(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
