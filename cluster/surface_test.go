package main

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/movein"
	"holdfast/cluster/movein/cutover"
	"holdfast/cluster/movein/export"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/state"
	"holdfast/cluster/status"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/surface"
)

func TestSurface(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing") // so that no action starts
	exitStatus := func(args ...string) int { return run(t.Context(), args, io.Discard, io.Discard) }
	surface.Check(t, "holdfast-cluster",
		surface.Commands(newCommand()),
		optionsBeforeTheCommand(t, missing),
		surface.ExitStatuses(map[string]int{
			"success": exitStatus("--help"), "failure": cli.ExitFailed, "changed values": exitChangedValues, "error after a switch": exitAfterSwitch,
			"wrong usage": exitStatus("WORD"), "wrong setting": exitStatus("setup", "--dry-run", "--settings", missing),
			"status ok": verdict.OK.ExitStatus(), "status warning": verdict.Warning.ExitStatus(),
			"status critical": verdict.Critical.ExitStatus(), "status unknown": verdict.Unknown.ExitStatus(),
		}),
		surface.JSON[result](t, "action"),
		surface.JSON[status.Status](t, "status"),
		surface.JSON[movein.Result](t, "import"),
		surface.JSON[export.Result](t, "dump"),
		surface.JSON[follow.Status](t, "follow"),
		surface.JSON[cutover.Result](t, "switch"),
		surface.JSON[authorities](t, "authority"),
		surface.JSON[state.Report](t, "report of a node"),
	)
	var settings []string
	for _, key := range append(config.Dialect().Keys, "FENCE_OPTIONS_node") {
		if _, err := config.Dialect().Parse(key + "=\n"); err == nil {
			settings = append(settings, "setting "+key)
		}
	}
	surface.Check(t, "cluster.conf", settings)
}

// optionsBeforeTheCommand returns the options with which upgrade gets as far as its settings, if they stand before it.
func optionsBeforeTheCommand(t *testing.T, missing string) []string {
	t.Helper()
	var items []string
	for _, options := range [][]string{
		{"--allow-read-only"}, {"--dry-run"}, {"--settings", missing}, {"--release", "trixie"},
		{"--yes", "--release=trixie"}, {"--other-backup", "--release", "trixie"},
	} {
		var stderr strings.Builder
		run(t.Context(), slices.Concat(options, []string{"--settings=" + missing, "upgrade"}), io.Discard, &stderr)
		if strings.Contains(stderr.String(), missing+" does not exist") {
			items = append(items, "option holdfast-cluster "+options[0])
		}
	}
	return items
}
