//go:build lab

package cluster

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/contract/testbed"
	"holdfast/tests/crosscheck/campaign"
	"holdfast/tests/lab"
)

// campaignJournalsDir is where testCrmbridgeAgainstChaos saves the journals of the nodes.
const campaignJournalsDir = "../../build/bridge-journals"

// testCrmbridgeAgainstChaos compares the records of crmbridge with the measurements of chaos. It
// fails for wrong records, but not for differences of times.
func testCrmbridgeAgainstChaos(t *testing.T) {
	f := startComparisonLab(t)
	c := newChaosDir(t, f)
	var text strings.Builder
	text.WriteString(f.measuredWith(t) + "\n" + comparisonNote + "\n\n")
	text.WriteString("Part 1: every fault of chaos\n\n")
	t.Run("every fault", func(t *testing.T) { f.compareFaults(t, c, &text) })
	text.WriteString("\nPart 2: long scenarios\n\n")
	t.Run("long scenarios", func(t *testing.T) { f.compareLongScenarios(t, c, &text) })
	if t.Failed() {
		text.WriteString("\nThe test has failed.\n")
	}
	saveResult(t, "bridge-differences.txt", text.String())
}

// measuredWith returns a sentence with today's date and the versions of the packages on the lab.
// After an error, the test ends.
func (f *fixture) measuredWith(t *testing.T) string {
	t.Helper()
	text, err := testbed.MeasuredWith(t.Context(), f.Lab)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// saveResult logs the result of a test, and writes it to a file in build.
func saveResult(t *testing.T, file, text string) {
	t.Helper()
	t.Logf("\n%s", text)
	must(t, os.WriteFile(filepath.Join("../../build", file), []byte(text), 0o644))
}

// compareFaults injects each fault of chaos once, and writes the comparison with the records to
// text. The test fails for each wrong record.
func (f *fixture) compareFaults(t *testing.T, c chaosDir, text *strings.Builder) {
	if err := c.injectFaults(t, f, withHighPriority(t)+" chaos run all --out campaign"); err != nil {
		t.Logf("chaos ended with %v", err) // this test does not check the agents
	}
	dir := filepath.Join(c.path, "campaign")
	f.saveRecords(t, dir)
	data, err := campaign.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	report, err := campaign.Compare(data, campaign.Limits{Difference: 50 * time.Millisecond, Lag: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if err := report.Write(text, len(report.Disagreements)); err != nil {
		t.Fatal(err)
	}
	for _, d := range report.Disagreements {
		if d.WrongRecord() {
			t.Errorf("%s: %s: %s, record %s: %s", d.Fault, d.Kind, d.Measured, d.Record, d.Recorded)
		}
	}
}

// injectFaults runs a "chaos run" command and logs its output. It adds the options for the lab to the
// command. It returns the error of chaos.
func (c chaosDir) injectFaults(t *testing.T, f *fixture, command string) error {
	t.Helper()
	target := targetOptions
	if f.IsRouted() { // no address leads to the writer, so a proxy with chaosAccountOption must run
		target = " --address " + proxyAddress + nodeOptions
	}
	command = "exec " + command + target + " --password-file password --target lab --labctl ./labctl --undo-file undo.json"
	out, err := c.command(t.Context(), f, command).CombinedOutput()
	t.Logf("%s", out)
	return err
}

// saveRecords saves the journals of crmbridge on all nodes and the merged records in the directory
// of a campaign, as tests/demo/campaign does.
func (f *fixture) saveRecords(t *testing.T, dir string) {
	t.Helper()
	journals, err := filepath.Abs(campaignJournalsDir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(journals); err != nil { // from an earlier run
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "bridge"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(journals, filepath.Join(dir, "bridge", "1")); err != nil {
		t.Fatal(err)
	}
	f.saveHistory(t, journals)
}

// saveHistory saves the journals of crmbridge on all nodes and the merged records in a directory.
// It returns the merged records as JSON.
func (f *fixture) saveHistory(t *testing.T, dir string) []byte {
	t.Helper()
	records := f.runCrmbridge(t, f.saveJournals(t, dir), "history")
	if err := os.WriteFile(filepath.Join(dir, "failovers.json"), records, 0o644); err != nil {
		t.Fatal(err)
	}
	return records
}

// saveJournals saves the journal of crmbridge on each node in a file of dir. It returns the options
// with which crmbridge reads these files.
func (f *fixture) saveJournals(t *testing.T, dir string) []string {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	var options []string
	for _, node := range lab.NodeNames() {
		entries := f.run(t, node, journalCommand()...)
		file := filepath.Join(dir, node+".json")
		if err := os.WriteFile(file, []byte(entries), 0o644); err != nil {
			t.Fatal(err)
		}
		options = append(options, "--journal", file)
	}
	return options
}

// runCrmbridge runs a command of crmbridge on this machine, and returns its JSON, also if the
// command fails. journals are the options of saveJournals.
func (f *fixture) runCrmbridge(t *testing.T, journals []string, command ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), f.crmbridge, slices.Concat(command, []string{"--output", "json"}, journals)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if !json.Valid(out) { // crmbridge sla prints JSON but fails if an objective was missed
		t.Fatalf("crmbridge %s: %v\n%s", strings.Join(command, " "), err, stderr.String())
	}
	return out
}
