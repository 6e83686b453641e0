package main

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/metrics"
	"holdfast/crmbridge/report"
	"holdfast/crmbridge/sla"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/surface"
)

func TestSurface(t *testing.T) {
	surface.Check(t, "crmbridge",
		surface.Commands(newCommand(time.Now())),
		surface.ExitStatuses(map[string]int{
			"success": cli.ExitOK, "failure": cli.ExitFailed, "wrong usage": cli.ExitUsage,
			"sla met": exitMet, "sla breached": exitBreached, "sla unknown": exitUnknown,
			"verify or doctor has findings": exitFindings, "verify or doctor could not run": exitUnable,
		}),
		surface.JSON[incident.Event](t, "event"),
		surface.JSON[incident.Record](t, "record"),
		surface.JSON[sla.Verdict](t, "sla"),
		surface.JSON[report.Page](t, "report"),
		surface.JSON[report.Verification](t, "verify"),
		surface.JSON[[]findings.Finding](t, "doctor"),
		surface.JSON[journal.Head](t, "chain file"),
		surface.Literals(t, "journal field", `^(CRMBRIDGE_[A-Z_]+)$`, "journal/*.go"),
		surface.Literals(t, "journal field", `^(HOLDFAST_[A-Z_]+)$`, "observe/*.go"),
		surface.Literals(t, "journal MESSAGE_ID", `^([0-9a-f]{32})$`, "journal/*.go"),
		surface.Literals(t, "journal MESSAGE_ID", `^([0-9a-f]{32})$`, "observe/*.go"),
		surface.Literals(t, "route --metrics", `^([A-Z]+ /\S*)$`, "*.go"),
		listHealthRoutes(t),
		listMetrics(t),
	)
}

// listHealthRoutes returns the paths at which health checks are answered.
func listHealthRoutes(t *testing.T) []string {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that the answer is not held back
	var items []string
	for route, path := range map[string]string{"/": "/", "/verdict": "/verdict", "/ADDRESS": "/192.0.2.1"} {
		answer := httptest.NewRecorder()
		newHealthResponder("db1", slog.New(slog.DiscardHandler)).ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
		if answer.Code != http.StatusNotFound {
			items = append(items, "route --health GET "+route)
		}
	}
	return items
}

// listMetrics returns the metrics with their types and labels.
func listMetrics(t *testing.T) []string {
	set := metrics.New("1")
	set.SetCertificateExpiry(time.Now())
	set.SetBackups(&metrics.Backups{})
	set.SetVerdict(surface.Filled[verdict.Verdict]())
	set.CountEvent(incident.Event{Kind: incident.Gap})
	record := surface.Filled[incident.Record]()
	record.Open = false
	set.CountRecord(record)
	var page strings.Builder
	if _, err := set.WriteTo(&page); err != nil {
		t.Fatal(err)
	}
	var items []string
	label := regexp.MustCompile(`[{,](\w+)="`)
	for line := range strings.Lines(page.String()) {
		if metric, isType := strings.CutPrefix(line, "# TYPE "); isType {
			items = append(items, "metric "+strings.TrimSpace(metric))
		}
		name, _, _ := strings.Cut(line, "{")
		for _, match := range label.FindAllStringSubmatch(line, -1) {
			items = append(items, "metric "+name+" label "+match[1])
		}
	}
	return items
}
