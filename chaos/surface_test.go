package main

import (
	"testing"

	"holdfast/chaos/fault"
	"holdfast/chaos/ledger"
	"holdfast/chaos/result"
	"holdfast/internal/base/cli"
	"holdfast/tests/surface"
)

func TestSurface(t *testing.T) {
	var faults []string
	for _, f := range fault.Catalogue() {
		faults = append(faults, "fault "+f.Name)
	}
	surface.Check(t, "chaos", faults,
		surface.Commands(newCommand(environment{})),
		surface.ExitStatuses(map[string]int{
			"success": cli.ExitOK, "failure": cli.ExitFailed, "wrong usage": cli.ExitUsage,
			"watch could not measure": exitUnmeasured, "could not start": exitNoStart, "interruption too long": exitTooLong,
		}),
		surface.Literals(t, "environment", `^(CHAOS_[A-Z_]+)$`, "*.go"),
		surface.Literals(t, "environment", `^(CHAOS_[A-Z_]+)=$`, "mariadb/*.go"),
		surface.Literals(t, "json --catalogue:", `^json:"(\w+)`, "fault/*.go"),
		surface.JSON[output](t, "run, verify"),
		surface.JSON[result.Watch](t, "watch"),
		surface.JSON[[]catalogueOutput](t, "faults"),
		surface.JSON[[]result.Summary](t, "summary.json"),
		surface.JSON[eventLine](t, "events.jsonl"),
		surface.JSON[ledger.Record](t, "ledger"),
	)
}
