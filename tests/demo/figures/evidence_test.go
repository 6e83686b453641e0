package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/figures"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/tests/executable"
)

// newCampaign writes the files of a campaign into a new directory, and returns it. According to the
// summary, each fault except disk-full has the given number of repetitions.
func newCampaign(t *testing.T, times int) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var all []result.Summary
	for _, name := range fault.Names(fault.Catalogue()) {
		if name != "disk-full" {
			all = append(all, result.Summary{Fault: name, N: times, Acked: 1000, Interruption: []result.Milliseconds{1250}, Persistent: []result.Milliseconds{1350}})
		}
	}
	asJSON := func(v any) string {
		content, err := json.MarshalIndent(v, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	write("summary.json", asJSON(all))
	write("run.json", asJSON(result.Run{Versions: map[string]string{"pacemaker": "2.1.5"}, Settings: map[string]string{"not run: disk-full": "no disk of its own"}}))
	for i, interruption := range []result.Milliseconds{1390, 998, 1087} {
		f := result.Fault{Name: "power-cut", Targets: []string{"db2"}, From: -3000, To: 9000,
			Clients: []result.Client{{Kind: sla.WriterKind, Interruption: interruption}}}
		var zipped strings.Builder
		w := gzip.NewWriter(&zipped)
		if err := errors.Join(json.NewEncoder(w).Encode(f), w.Close()); err != nil {
			t.Fatal(err)
		}
		write(fmt.Sprintf("repetitions/power-cut-%d.json.gz", i+1), zipped.String())
	}
	for _, name := range []string{"index.html", "log.txt", "verdicts.txt", "pcs-config.txt", "pcs-status.txt", "bridge/1/failovers.txt", "bridge/2/failovers.txt", "ledger.jsonl"} {
		write(name, "of "+name+"\n")
	}
	return dir
}

// chromium writes a file instead of a screenshot.
const chromium = `#!/bin/bash
for option; do case $option in --screenshot=*) echo picture >"${option#*=}" ;; esac; done
`

// evidence runs the script tests/demo/evidence on the campaign in dir. It returns the output of the
// script, the names of the files that it published, and the new text of the page.
func evidence(t *testing.T, dir string, env ...string) (output string, files []string, page string, err error) {
	t.Helper()
	tree := t.TempDir()
	to, pageFile := filepath.Join(tree, "campaign"), filepath.Join(tree, "performance.md")
	old := "above\n" + figures.Begin + "\nold\n" + figures.End + "\nbelow\n"
	if err := os.WriteFile(pageFile, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(to, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(to, "stale.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	programs := t.TempDir()
	executable.Write(t, filepath.Join(programs, "chromium"), chromium)
	cmd := exec.CommandContext(ctx, "../evidence", dir)
	cmd.Env = append(os.Environ(), append([]string{"EVIDENCE=" + to, "PAGE=" + pageFile, "PATH=" + programs + ":" + os.Getenv("PATH")}, env...)...)
	out, err := cmd.CombinedOutput()
	for _, pattern := range []string{"*.*", "pictures/*"} {
		found, _ := filepath.Glob(filepath.Join(to, pattern))
		for _, file := range found {
			files = append(files, strings.TrimPrefix(file, to+"/"))
		}
	}
	content, _ := os.ReadFile(pageFile)
	return string(out), files, string(content), err
}

// published returns the names of the files that tests/demo/evidence publishes.
func published() []string {
	return []string{"failover.svg", "figures.txt", "power-cut.png"}
}

// TestLinksToCampaign: the script replaces the whole directory of the last campaign, so it must write each file that a
// page links.
func TestLinksToCampaign(t *testing.T) {
	for _, name := range []string{"README.md", "docs/performance.md", "tests/evidence/README.md"} {
		page, err := os.ReadFile("../../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		links := regexp.MustCompile(`\]\([^)]*campaign/([^)]+)\)`).FindAllStringSubmatch(string(page), -1)
		if len(links) == 0 {
			t.Errorf("%s has no links to the campaign", name)
		}
		for _, link := range links {
			if !slices.Contains(published(), link[1]) {
				t.Errorf("%s links campaign/%s, which make evidence does not write", name, link[1])
			}
		}
	}
}

func TestEvidence(t *testing.T) {
	output, files, page, err := evidence(t, newCampaign(t, 5), "N=5", "PARTIAL=")
	if err != nil || !slices.Equal(files, published()) {
		t.Fatalf("%v, published %q: %s", err, files, output)
	}
	if !strings.HasPrefix(page, "above\n") || !strings.HasSuffix(page, "below\n") || strings.Contains(page, "old") || !strings.Contains(page, "| `power-cut` | 5 | 1.25 s | 1.25 s | 1.35 s | 0 |") ||
		!strings.Contains(page, " with pacemaker 2.1.5.\n") {
		t.Errorf("the page is\n%s", page)
	}
}

func TestEvidenceOfIncompleteCampaign(t *testing.T) {
	dir := newCampaign(t, 4)
	output, files, page, err := evidence(t, dir, "N=5", "PARTIAL=")
	if err == nil || !slices.Equal(files, []string{"stale.txt"}) || !strings.Contains(page, "old") || !strings.Contains(output, "power-cut (4)") || strings.Contains(output, "disk-full (") {
		t.Errorf("%v, published %q: %s", err, files, output)
	}
	if output, files, page, err := evidence(t, dir, "N=5", "PARTIAL=1"); err != nil || !slices.Equal(files, published()) || strings.Contains(page, "old") {
		t.Errorf("with PARTIAL: %v, published %q: %s", err, files, output)
	}
	if err := os.Remove(filepath.Join(dir, "pcs-status.txt")); err != nil {
		t.Fatal(err)
	}
	if output, files, _, err := evidence(t, dir, "PARTIAL=1"); err == nil || !slices.Equal(files, []string{"stale.txt"}) || !strings.Contains(output, "pcs-status.txt does not exist") {
		t.Errorf("without a file: %v, published %q: %s", err, files, output)
	}
}
