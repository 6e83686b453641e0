package main

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"holdfast/chaos/figures"
	"holdfast/chaos/page"
	"holdfast/chaos/result"
	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

const (
	evidenceDir = "tests/evidence/failover"
	pageFile    = "docs/performance.md"
	pageBegin   = "<!-- failover: make bench-failover PUBLISH=1 writes this -->"
	pageEnd     = "<!-- failover: end -->"
)

// results is a path. With the endings .json, .txt and .svg it has the results of all repetitions, and the
// directory with this path has the output of chaos for each one.
type results string

const failoverResults results = "build/bench/failover"

// conditionsFile returns the path of the file with the conditions of the repetitions.
func (p results) conditionsFile() string { return string(p) + "/conditions.json" }

// resultEndings returns the endings of the names of the result files.
func resultEndings() []string { return []string{".json", ".txt", ".svg"} }

// formatTable returns the table for the terminal.
func formatTable(rows []row, c conditions) string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s\n\n", figures.MeasuredWith(c.Started, c.Versions))
	tab := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tab, "fault\tvariant\tn\tmedian\tlongest\tpersistent\tlost")
	for _, w := range rows {
		lost := fmt.Sprint(w.Lost)
		if w.Unverified > 0 {
			lost += fmt.Sprintf(" (%d repetitions not verified)", w.Unverified)
		}
		fmt.Fprintf(tab, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", w.Fault, w.Variant, len(w.Interruption),
			median(w.Interruption), seconds(slices.Max(lengths(w.Interruption))), median(w.Persistent), lost)
	}
	tab.Flush() //nolint:errcheck // a strings.Builder does not fail
	fmt.Fprintf(&out, "\nmedian, longest: interruption of a client that opens a new connection every 10 ms. persistent: median with a persistent connection.\n"+
		"never: the service did not recover within %.0f s.\n", noRecovery.Seconds())
	return out.String()
}

// median formats the median of interruptions.
func median(all []*result.Milliseconds) string { return seconds(figures.Median(lengths(all))) }

// seconds formats an interruption, which is +Inf if the service did not recover.
func seconds(m result.Milliseconds) string {
	if math.IsInf(float64(m), 1) {
		return "never"
	}
	return fmt.Sprintf("%.2f s", m.Duration().Seconds())
}

// formatPage returns the text for pageFile, with the medians.
func formatPage(rows []row, c conditions) string {
	var out strings.Builder
	out.WriteString("| fault | Holdfast | keepalived, tuned | heartbeat agents, settings of Holdfast | heartbeat agents, monitors every 10 s |\n|---|---|---|---|---|\n")
	for i, w := range rows {
		if i > 0 && rows[i-1].Fault == w.Fault {
			continue
		}
		fmt.Fprintf(&out, "| `%s` |", w.Fault)
		for _, v := range allVariants() {
			text := "-"
			if i := find(rows, repetition{fault: w.Fault, variant: v}); i >= 0 {
				text = median(rows[i].Interruption)
			}
			fmt.Fprintf(&out, " %s |", text)
		}
		out.WriteString("\n")
	}
	fmt.Fprintf(&out, "\nMeasured on %[2]s with `make bench-failover`: [all figures and versions](../%[1]s/failover.txt).\n\n"+
		"![Each repetition of the comparison](../%[1]s/failover.svg)\n", evidenceDir, c.Started.UTC().Format(time.DateOnly))
	return out.String()
}

// variantName returns the name of a variant in the picture.
func variantName(v lab.Variant) string {
	switch v {
	case lab.HeartbeatDefault:
		return "heartbeat, monitors every 10 s"
	case lab.HeartbeatTuned:
		return "heartbeat, settings of Holdfast"
	case keepalived:
		return "keepalived, tuned"
	default:
		return "Holdfast"
	}
}

// save writes the results, the table and the picture. It returns the table.
func (p results) save(rows []row) (string, error) {
	var c conditions
	if err := errors.Join(testbed.WriteJSON(string(p)+".json", rows), readJSON(p.conditionsFile(), &c)); err != nil {
		return "", err
	}
	var all []page.Series
	for _, w := range rows {
		all = append(all, page.Series{Fault: w.Fault, Cluster: variantName(w.Variant), Interruptions: lengths(w.Interruption)})
	}
	var picture bytes.Buffer
	if err := page.WriteComparison(&picture, "Interruption of clients by each fault", all); err != nil {
		return "", err
	}
	table := formatTable(rows, c)
	err := errors.Join(os.WriteFile(string(p)+".txt", []byte(table), 0o644), os.WriteFile(string(p)+".svg", picture.Bytes(), 0o644))
	if err != nil {
		return "", fmt.Errorf("write the table and the picture: %w", err)
	}
	return table, nil
}

// delete deletes the results of earlier measurements.
func (p results) delete() error {
	for _, ending := range append(resultEndings(), "") {
		if err := os.RemoveAll(string(p) + ending); err != nil {
			return fmt.Errorf("delete the earlier results: %w", err)
		}
	}
	return nil
}

// publish copies the table and the picture to evidenceDir, which is part of the repository, and writes
// the medians into pageFile.
func (p results) publish(rows []row) error {
	if err := os.MkdirAll(evidenceDir, 0o755); err != nil {
		return fmt.Errorf("publish the results: %w", err)
	}
	for _, ending := range []string{".txt", ".svg"} {
		content, err := os.ReadFile(string(p) + ending)
		if err == nil {
			err = os.WriteFile(filepath.Join(evidenceDir, "failover"+ending), content, 0o644)
		}
		if err != nil {
			return fmt.Errorf("publish the results: %w", err)
		}
	}
	var c conditions
	if err := readJSON(p.conditionsFile(), &c); err != nil {
		return err
	}
	return figures.WriteIntoPage(pageFile, pageBegin, pageEnd, formatPage(rows, c))
}
