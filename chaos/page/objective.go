package page

import (
	"fmt"
	"html/template"

	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/internal/rules/slo"
)

// slaSection is the comparison with the objective.
type slaSection struct {
	Class, Words string
	Facts        []pair
	Sentences    []string
	Bar          template.HTML
	BarWords     string
	Costs        []cost
	Window       string
}

// cost is the share of the error budget that a fault uses.
type cost struct {
	Fault, Longest, Share, Times string
}

// newSLASection returns the comparison of a run with its objective, or nil if it has none.
func newSLASection(run result.Run, all []group) *slaSection {
	s := run.SLA
	if s == nil {
		return nil
	}
	p := &slaSection{Class: "unsure", Words: "unknown", Window: s.Window}
	switch s.Verdict {
	case string(slo.Met):
		p.Class, p.Words = "good", "met"
	case string(slo.Breached):
		p.Class, p.Words = "bad", "breached"
	}
	if s.MaxInterruption > 0 {
		p.Facts = append(p.Facts, pair{"Maximum interruption", atMost + duration(s.MaxInterruption)})
	}
	p.Facts = append(p.Facts,
		pair{"Longest interruption measured", formatInterruption(interruption{length: s.Longest, open: s.Open})},
		pair{"Observed", duration(s.Observed)},
		pair{"Interrupted", fmt.Sprintf("%s in %s", duration(s.Interrupted), plural(s.Interruptions, "interruption", "interruptions"))},
		pair{"Availability while observed", share(s.Availability)},
	)
	if s.Unmeasured > 0 {
		p.Facts = append(p.Facts, pair{"Not measured", duration(s.Unmeasured)})
	}
	if s.Objective != "" {
		p.addBudget(*s, all)
	}
	return p
}

// addBudget adds the error budget of an objective, and the share that each fault uses.
func (p *slaSection) addBudget(s result.SLA, all []group) {
	left := pair{"Remaining budget", duration(s.Left)}
	if s.Left < 0 {
		left = pair{"Budget exceeded by", duration(-s.Left)}
	}
	p.Facts = append([]pair{
		{"Objective", s.Objective + " in any " + s.Window},
		{"Error budget", duration(s.Budget)},
		{"Used budget", duration(s.Used)},
		left,
	}, p.Facts...)
	p.BarWords = formatBudget(s)
	p.Bar = template.HTML(drawBudget(s)) //nolint:gosec // escaped by drawing
	p.Sentences = append(p.Sentences, fmt.Sprintf(
		"The error budget is the time for which the service may be interrupted: %s × (100%s%% %s %s) = %s in any %s. If all interruptions together take longer, the objective is breached.",
		s.Window, narrow, minus, s.Objective, duration(s.Budget), s.Window))
	if window, err := slo.ParseWindow(s.Window); err == nil && s.Observed < result.Of(window) {
		p.Sentences = append(p.Sentences, fmt.Sprintf(
			"The observation lasted only %s, but the window is %s. “Met” means that the error budget is not used up so far.",
			duration(s.Observed), s.Window))
	}
	for _, g := range all {
		if n := len(g.interruptions); n > 0 {
			p.Costs = append(p.Costs, newCost(g.name, g.interruptions[n-1], s.Budget))
		}
	}
}

// newCost returns the share of the budget that the longest interruption of a fault uses, and how
// many of these the budget allows. For an open interruption, both are "–".
func newCost(name string, longest interruption, budget result.Milliseconds) cost {
	c := cost{Fault: name, Longest: formatInterruption(longest), Share: nothing, Times: nothing}
	if longest.open {
		return c // its length is unknown
	}
	if budget > 0 {
		c.Share = share(float64(longest.length / budget))
	}
	if times := sla.AffordableCount(budget.Duration(), longest.length.Duration()); times >= 0 {
		c.Times = count(int(times))
	}
	return c
}

// drawBudget returns an SVG bar with the budget and its used part.
func drawBudget(s result.SLA) string {
	used := 100.0
	if s.Budget > 0 {
		used = clamp(float64(s.Used/s.Budget)*100, 0, 100)
	}
	class := "used"
	if s.Used > s.Budget {
		class = "used over"
	}
	var d drawing
	d.rect("budget", 0, 1, 100, 16, "")
	d.rect(class, 0, 1, used, 16, "")
	return picture("budget", "bar", 18, "Error budget", formatBudget(s), d.String())
}

// formatBudget returns the used part of the budget in words, as a time and as a percentage.
func formatBudget(s result.SLA) string {
	words := fmt.Sprintf("%s of %s used", duration(s.Used), duration(s.Budget))
	if s.Budget > 0 {
		words += fmt.Sprintf(": %s", share(float64(s.Used/s.Budget)))
	}
	return words
}
