//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/result"
	"holdfast/tests/contract/testbed"
	"holdfast/tests/crosscheck/causes"
	"holdfast/tests/lab"
)

// recordsDir is where testCrmbridgeAgainstChaos saves the journals of the nodes, and the data for crosscheck --period.
const recordsDir = "../../build/records"

// testCrmbridgeAgainstChaos compares the interruptions that crmbridge has recorded with those of a client: in long scenarios,
// in the faults of FAULTS, and in random faults for DURATION. For the faults of FAULTS, it also checks the causes.
func testCrmbridgeAgainstChaos(t *testing.T) {
	duration, seed := testDuration(t, time.Minute), testSeed(t)
	t.Logf("to repeat the random faults: SEED=%d", seed)
	faults := testFaults(fault.Catalogue(), "database-kill database-hang cable-out address-deleted planned-move standby")
	f := startComparisonLab(t)
	c := newChaosDir(t, f)
	var injected []result.Fault
	report := f.comparePeriod(t, c, recordsDir, func(mark func(string)) {
		for _, name := range slices.DeleteFunc(slices.Clone(faults), causes.OnlyClientsNotice) {
			mark(name)
			injected = append(injected, c.injectAndRepair(t, f, name)...)
		}
		f.runLongScenarios(t, mark)
		random, choice := rand.New(rand.NewPCG(seed, 0)), slices.DeleteFunc(fault.Names(fault.Catalogue()), causes.OnlyClientsNotice)
		for begin := time.Now(); time.Since(begin) < duration; {
			name := choice[random.IntN(len(choice))]
			mark(name)
			c.injectAndRepair(t, f, name)
		}
	})
	checkSeveralInterruptions(t, report)
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n%s\n\nRandom faults for %v, SEED=%d\n\n", f.measuredWith(t), comparisonNote, duration, seed)
	must(t, report.Write(&text, len(report.Disagreements)))
	saveResult(t, "records.txt", text.String())

	for _, name := range faults {
		if causes.OnlyClientsNotice(name) {
			injected = append(injected, c.injectAndRepair(t, f, name)...)
		}
	}
	if len(injected) != len(faults) {
		t.Errorf("chaos has injected %d of the faults %v", len(injected), faults)
	}
	f.checkCauses(t, injected)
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

// injectAndRepair injects a fault of the catalogue, and returns the result of chaos, if there is one.
func (c chaosDir) injectAndRepair(t *testing.T, f *fixture, name string) []result.Fault {
	t.Helper()
	// chaos run measures rarely, so that the machine has time for the cluster and for chaos watch.
	const options = " --interval 100ms --threshold 300ms --direct 1s --sample 100ms --arp 100ms"
	dir := filepath.Join(t.TempDir(), name)
	if err := c.injectFaults(t, f, "chaos run "+name+options+" --out "+dir); err != nil {
		t.Logf("%s: chaos ended with %v", name, err) // this test does not check the agents
		must(t, f.restoreHealth(t.Context(), t))
	}
	injected, err := result.ReadRepetitions(dir, "*")
	if err != nil {
		t.Logf("%s: %v", name, err)
	}
	return injected
}

// checkCauses fails the test for each missing or wrong record of the faults.
func (f *fixture) checkCauses(t *testing.T, faults []result.Fault) {
	t.Helper()
	waitUntil(t, 2*maxRecordDelay, "right records of all faults", func(context.Context) (string, bool) {
		history := causes.History{Nodes: lab.NodeNames(), LeftOpen: map[string][]string{}}
		must(t, json.Unmarshal(f.saveHistory(t, filepath.Join(recordsDir, "causes")), &history.Records))
		for _, node := range history.Nodes {
			revisions := parseRecords(f.run(t, node, journalCommand(recordFilter)...))
			for _, r := range revisions {
				if !slices.ContainsFunc(revisions, func(other record) bool { return other.ID == r.ID && !other.Open }) {
					history.LeftOpen[node] = append(history.LeftOpen[node], r.ID)
				}
			}
		}
		var problems []string
		for _, injected := range faults {
			problems = append(problems, history.Check(injected)...)
		}
		return strings.Join(problems, "\n"), len(problems) == 0
	})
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
