package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/slo"
)

//go:embed page.html
var pageTemplate string //nolint:gochecknoglobals // an embedded file

//go:embed page.css
var pageStyle string //nolint:gochecknoglobals // an embedded file

// Page is the content of the HTML page.
type Page struct {
	Findings []journal.Finding `json:"findings"` // problems in the chains of the journals
	Records  []incident.Record `json:"records"`  // incidents in the window of the verdict
	Verdict  sla.Verdict       `json:"sla"`
	nodes    []string
}

// Page compares the availability with an objective, and returns the page about its window.
func (h History) Page(terms sla.Terms, now time.Time) Page {
	v := h.Compare(terms, now)
	_, findings := h.log.Verify()
	return Page{Findings: findings, Records: sla.During(h.Records, v.Span), Verdict: v, nodes: h.nodes()}
}

// PrintPage prints a page in HTML, which needs no other files. version is that of crmbridge.
func (p Printer) PrintPage(page Page, version string) error {
	v := page.Verdict
	parsed, err := template.New("report").Funcs(template.FuncMap{
		"date":        func(t time.Time) string { return p.inZone(t).Format("2006-01-02 15:04:05") },
		"clock":       func(t time.Time) string { return p.inZone(t).Format(clockTime) },
		"seconds":     formatDuration,
		"percent":     percent,
		"mean":        meanText,
		"interrupted": interruptedText,
		"budgetLeft":  budgetLeftText,
		"clockState":  p.clockText,
		"reasons":     reasonsText,
		"causeName":   func(k incident.CauseKind) string { return strings.ReplaceAll(string(k), "-", " ") },
		"observer":    p.observerText,
		"join":        strings.Join,
		"summary":     journal.Summarize,
		"effect":      serviceText,
		"planned":     plannedText,
		"label":       phaseLabel,
		"chart":       drawPhases,
		"outages":     func(x incident.Record) []sla.Span { return sla.Outages(x, v.Span) },
		"timeline":    func() template.HTML { return drawTimeline(v.Span, page.Records) },
	}).Parse(pageTemplate)
	if err != nil {
		return fmt.Errorf("draw the report: %w", err)
	}
	err = parsed.Execute(p.Out, map[string]any{
		"Style": template.CSS(pageStyle), "Verdict": v, "Records": page.Records,
		"Nodes": page.nodes, "Zone": p.inZone(v.From).Format("MST"), "EndZone": p.inZone(v.To).Format("MST"),
		"Findings": page.Findings, "Window": windowText(v), "Mark": map[slo.Outcome]string{slo.Met: "✓", slo.Breached: "✗", slo.Unknown: "?"}[v.Outcome],
		"Class": map[slo.Outcome]string{slo.Met: "good", slo.Breached: "bad", slo.Unknown: "unknown"}[v.Outcome],
		"Used":  min(100, 100*float64(v.Used)/float64(max(v.Budget, 1))), "Version": version,
	})
	if err != nil {
		return fmt.Errorf("draw the report: %w", err)
	}
	return nil
}
