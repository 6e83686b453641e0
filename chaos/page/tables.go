package page

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/chaos/figures"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/internal/rules/slo"
)

// row is a fault in the summary table.
type row struct {
	ID, Fault, N             string
	Median, P95, Max         string
	Availability             string
	Acked, Lost, DuplicateIP string
	Indeterminate, Broken    string
	LostBad, ViolationsBad   bool // mark the cell as a violation
}

// newRow returns the row of a fault in the summary table. id is the HTML id of the fault's section,
// and digits the number of decimal places for seconds.
func newRow(g group, id string, digits int) row {
	r := row{
		ID: id, Fault: g.name, N: strconv.Itoa(len(g.repetitions)),
		Median: nothing, P95: nothing, Max: nothing, Availability: nothing,
		Acked: count(g.acked), Lost: count(g.lost), DuplicateIP: nothing, Indeterminate: count(g.indeterminate), Broken: count(g.violations),
		LostBad: g.lost > 0, ViolationsBad: g.violations > 0,
	}
	if n := len(g.interruptions); n < len(g.repetitions) {
		r.N += fmt.Sprintf(" (%d measured)", n)
	}
	if all := g.interruptions; len(all) > 0 {
		r.Median = interruptionCell(median(all), digits)
		r.P95 = interruptionCell(figures.Percentile(all, 95), digits)
		r.Max = interruptionCell(all[len(all)-1], digits)
	}
	if g.duplicateAddress > 0 {
		r.DuplicateIP = seconds(g.duplicateAddress, digits)
	}
	if g.ticks > 0 {
		r.Availability = share(g.inTime / g.ticks)
	}
	return r
}

// interruptionCell returns an interruption in seconds, with digits decimal places. If the
// interruption had not ended, the text begins with "≥".
func interruptionCell(i interruption, digits int) string {
	if i.open {
		return atLeast + seconds(i.length, digits)
	}
	return seconds(i.length, digits)
}

// clientRow is a client in the table of a repetition.
type clientRow struct {
	Name, Interruption, Availability        string
	Attempts, Acked, Refused, Indeterminate string
	P50, P95, P99, Max                      string
}

// newClientRow returns the row of a client in the table of a repetition. digits is the number of
// decimal places for its interruption.
func newClientRow(c result.Client, digits int) clientRow {
	name := c.Kind
	if c.Node != "" {
		name += " " + c.Node
	}
	return clientRow{
		Name:         name,
		Interruption: interruptionCell(interruption{length: c.Interruption, open: c.Open}, digits),
		Availability: share(c.Availability),
		Attempts:     count(c.Attempts), Acked: count(c.Acked), Refused: count(c.Refused), Indeterminate: count(c.Indeterminate),
		P50: latencyCell(c.Latency.P50), P95: latencyCell(c.Latency.P95), P99: latencyCell(c.Latency.P99), Max: latencyCell(c.Latency.Max),
	}
}

func latencyCell(m result.Milliseconds) string { return strconv.FormatFloat(float64(m), 'f', 1, 64) }

// formatDuplicateAddresses returns a sentence for each time with a duplicate address.
func formatDuplicateAddresses(f result.Fault) []string {
	words := make([]string, len(f.DuplicateAddresses))
	for i, d := range f.DuplicateAddresses {
		words[i] = fmt.Sprintf("%s replied to ARP requests for the floating IP at the same time, for %s from %s.", strings.Join(d.Nodes, " and "), duration(d.To-d.From), offset(d.From))
	}
	return words
}

// summaryNotes returns the sentences below the summary table. They explain its columns and signs.
// If no write was lost and there was no violation, they also state how likely a lost write is.
func summaryNotes(run result.Run, all []group) []string {
	repetitions, acked, lost, violations, unmeasured, missing, open, most := 0, 0, 0, 0, 0, 0, 0, 0
	for _, g := range all {
		repetitions += len(g.repetitions)
		most = max(most, len(g.repetitions))
		acked, lost, violations, unmeasured = acked+g.acked, lost+g.lost, violations+g.violations, unmeasured+g.unmeasured
		missing += len(g.repetitions) - len(g.interruptions)
		for _, f := range g.interruptions {
			if f.open {
				open++
			}
		}
	}
	var sentences []string
	if lost == 0 && violations == 0 {
		sentences = append(sentences, fmt.Sprintf("None of %s acknowledged writes was lost, and there was no other violation, such as different data on two nodes. %s",
			count(acked), ruleOfThree(repetitions)))
	}
	if unmeasured > 0 {
		sentences = append(sentences, fmt.Sprintf("In %s, something could not be measured. The details are below, in the results of each repetition.",
			plural(unmeasured, "repetition", "repetitions")))
	}
	if open > 0 {
		sentences = append(sentences, fmt.Sprintf("%s marks an open interruption: the service had not recovered at the end of the observation, so the value is a lower bound.", atLeast))
	}
	if missing > 0 {
		sentences = append(sentences, fmt.Sprintf("%s in a column means that nothing was measured.", nothing))
	}
	if slices.ContainsFunc(all, func(g group) bool { return g.duplicateAddress > 0 }) {
		sentences = append(sentences, "The column duplicate IP has the longest time in which two nodes replied to ARP requests for the floating IP. A short time is normal, because a disconnected node keeps the floating IP until the node is fenced.")
	}
	sentences = append(sentences, fmt.Sprintf("The interruption is the longest time without an acknowledged write. An interruption that ended before the injection of the fault does not count. The client that measures the interruption starts a write every %s, each over a new connection.", duration(run.Interval)))
	if most < 20 {
		sentences = append(sentences, "With fewer than 20 repetitions, the 95th percentile is the maximum.")
	}
	return append(sentences, "The column availability has the share of writes that were answered in time during the repetitions. It is not the availability in normal operation.")
}

// verdict is the heading of the page.
type verdict struct {
	Class, Mark, Words string // Class is good, bad or unsure
	Reasons            []string
}

// newVerdict returns the verdict on a run and its reasons. It is bad after a violation or a breach
// of the objective, unsure if something was not measured, and otherwise good.
func newVerdict(run result.Run) verdict {
	broken, unmeasured, acked := 0, 0, 0
	for _, f := range run.Faults {
		acked += f.Acked
		if len(sla.Breaches(f, maxInterruption(run))) > 0 {
			broken++
		}
		if _, measured := sla.Writer(f); !measured || f.Error != "" || len(f.Unmeasured) > 0 {
			unmeasured++
		}
	}
	var v verdict
	if broken > 0 {
		v.Reasons = append(v.Reasons, fmt.Sprintf("In %s of %s, there was a violation such as a lost write, the service did not recover, or the interruption was longer than the allowed maximum.", count(broken), plural(len(run.Faults), "repetition", "repetitions")))
	}
	if run.SLA != nil {
		v.Reasons = append(v.Reasons, run.SLA.Reason)
	}
	for _, n := range run.NotInjected {
		v.Reasons = append(v.Reasons, fmt.Sprintf("%s, repetition %d was not started: %s.", n.Name, n.Repetition, n.Reason))
	}
	unknown := run.SLA != nil && run.SLA.Verdict == string(slo.Unknown)
	switch {
	case broken > 0 || run.SLA != nil && run.SLA.Verdict == string(slo.Breached):
		v.Class, v.Mark, v.Words = "bad", "✗", "Problems were found"
	case len(run.Faults) == 0:
		v.Class, v.Mark, v.Words = "unsure", "?", "Nothing was measured"
	case unmeasured > 0 || unknown || len(run.NotInjected) > 0:
		v.Class, v.Mark, v.Words = "unsure", "?", "Incomplete: some parts were not measured"
	default:
		v.Class, v.Mark, v.Words = "good", "✓", "No problem was found"
	}
	if broken == 0 && len(run.Faults) > 0 {
		v.Reasons = append(v.Reasons, fmt.Sprintf("None of %s acknowledged writes was lost, and the service recovered after every fault.", count(acked)))
	}
	return v
}
