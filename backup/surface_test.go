package main

import (
	"regexp"
	"testing"

	"holdfast/backup/node"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/backupstatus"
	"holdfast/tests/surface"
)

func TestSurface(t *testing.T) {
	surface.Check(t, "holdfast-backup",
		surface.Commands(newCommand()),
		surface.ExitStatuses(map[string]int{"success": cli.ExitOK, "failure": cli.ExitFailed, "wrong usage": cli.ExitUsage, "incomplete": shortfall.ExitIncomplete}),
		surface.JSON[[]listedBackup](t, "list"),
		surface.JSON[backupstatus.Status](t, "status"),
	)
	settings := surface.Literals(t, "setting", `^([A-Z]+(_[A-Z]+)+)$`, "node/settings.go")
	for _, prefix := range regexp.MustCompile(`[(|](\w+)`).FindAllStringSubmatch(node.ResticVariable.String(), -1) {
		settings = append(settings, "setting "+prefix[1]+"_*")
	}
	surface.Check(t, "backup.conf", settings)
}
