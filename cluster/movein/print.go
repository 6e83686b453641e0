package movein

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Print prints the result of a complete import or dry run. The warnings and losses come last, because they
// need an action.
func (r Result) Print(out io.Writer) {
	imported, converted, skipped := "imported", "converted", "skipped"
	if r.DryRun {
		imported, converted, skipped = "would import", "would convert", "would skip"
	}
	for _, c := range r.Converted {
		fmt.Fprintf(out, "%s %s from %s to InnoDB\n", converted, c.Table, c.Engine)
	}
	for _, reason := range slices.Sorted(maps.Keys(r.Skipped)) {
		fmt.Fprintf(out, "%s %s: %s\n", skipped, count(r.Skipped[reason], "statement"), reason)
	}
	if len(r.Databases) > 0 {
		fmt.Fprintf(out, "%s %s in %s: %s\n", imported, count(r.Tables, "table"), count(len(r.Databases), "database"), strings.Join(r.Databases, ", "))
	}
	if len(r.Accounts) > 0 {
		fmt.Fprintf(out, "%s accounts and roles: %s\n", imported, strings.Join(r.Accounts, ", "))
	}
	if r.CanFollow {
		fmt.Fprintln(out, "to get the later writes of the old server, run holdfast-cluster follow start --login LOGIN on every node")
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(out, "WARNING: %s\n", warning)
	}
	r.PrintLosses(out)
}

// PrintLosses prints what the cluster lacks, or would lack.
func (r Result) PrintLosses(out io.Writer) {
	for _, loss := range r.Losses {
		fmt.Fprintf(out, "LOSS: %s\n", loss)
	}
}

// count returns a number with its noun.
func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
