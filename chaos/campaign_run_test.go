package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/ledger"
	"holdfast/chaos/mariadb"
	"holdfast/chaos/monitor"
	"holdfast/chaos/result"
	"holdfast/chaos/target"
	"holdfast/chaos/verify"
	"holdfast/internal/base/cli"
)

// fakeCampaign returns a campaign with two repetitions of the faults a and b, and a list, to which
// the campaign adds each repetition that it runs. outcomes has the results of some repetitions; the
// others succeed.
func fakeCampaign(t *testing.T, outcomes map[string]monitor.Outcome) (*campaign, *[]string) {
	t.Helper()
	art, err := openArtifacts(t.TempDir(), io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = art.close() })
	c := &campaign{artifacts: art, run: emptyRun()}
	c.opt.campaign.repeat = 2
	if err := art.saveHead(c.run); err != nil {
		t.Fatal(err)
	}
	done := &[]string{}
	c.repeat = func(_ stopSignals, r monitor.Repetition) monitor.Outcome {
		name := fmt.Sprint(r.Fault.Name, r.Number)
		*done = append(*done, name)
		out, given := outcomes[name]
		if !given {
			out.Injected = true
		}
		measured := repetition(r.Fault.Name, 100)
		measured.Repetition, measured.Error, measured.Stopped = r.Number, out.Fault.Error, out.Fault.Stopped
		out.Fault, out.Ledger = measured, &ledger.Ledger{}
		return out
	}
	return c, done
}

// TestFailedStartKeepsFiles: if a run cannot start, it keeps the files of the earlier run.
func TestFailedStartKeepsFiles(t *testing.T) {
	dir, _ := interruptedRun(t)
	failing, _ := fakeLabctl(t, "exit 255")
	args := append([]string{"run", "planned-move", "--target", "lab", "--labctl", failing, "--out", dir, "--undo-file", filepath.Join(t.TempDir(), "undo.json")}, threeNodes()...)
	args = append(args, "--address", fakeServer{denied: true}.serve(t))
	if status := command(args, withPassword, io.Discard, io.Discard, nil); status != exitNoStart {
		t.Fatalf("status %d", status)
	}
	if _, found, err := readEarlier(dir); !found || err != nil {
		t.Errorf("the earlier run is missing: %v", err)
	}
	log, err := os.ReadFile(filepath.Join(dir, logFile))
	if err != nil || !strings.Contains(string(log), "earlier line") {
		t.Errorf("its log is %q, %v", log, err)
	}
}

// bothFaults returns the faults of fakeCampaign.
func bothFaults() []fault.Fault { return []fault.Fault{{Name: "a"}, {Name: "b"}} }

func TestContinueAfterFailedFault(t *testing.T) {
	c, done := fakeCampaign(t, map[string]monitor.Outcome{
		"a1": {Injected: true, Fault: result.Fault{Error: "inject a: the cluster had not settled"}},
	})
	if err := c.runAll(watchSignals(nil), bothFaults()); err != nil {
		t.Fatal(err)
	}
	if want := []string{"a1", "b1", "a2", "b2"}; !slices.Equal(*done, want) {
		t.Errorf("ran %q, want %q", *done, want)
	}
	xml, err := os.ReadFile(filepath.Join(c.artifacts.dir, junitFile))
	if err != nil || !strings.Contains(string(xml), `tests="4" failures="0" errors="1"`) || !strings.Contains(string(xml), `<error type="unmeasured" message="inject a: the cluster had not settled">`) {
		t.Errorf("%v, the XML is\n%s", err, xml)
	}
	if err := c.verdict(nil); cli.ExitStatus(err) != cli.ExitFailed || !strings.Contains(err.Error(), "a, repetition 1") {
		t.Errorf("the verdict is %v", err)
	}
	if got := summaries(c.run.Faults); got[0].Errors != 1 || got[0].N != 2 || got[1].Errors != 0 {
		t.Errorf("the summary is %+v", got)
	}
}

// TestContinueAfterFullRound: only the missing repetitions are executed.
func TestContinueAfterFullRound(t *testing.T) {
	c, done := fakeCampaign(t, nil)
	for _, name := range []string{"a", "b"} {
		finished := repetition(name, 100)
		finished.Repetition = 1
		c.run.Faults = append(c.run.Faults, finished)
	}
	c.run.Ended = time.Time{}
	if err := c.runAll(watchSignals(nil), bothFaults()); err != nil {
		t.Fatal(err)
	}
	if want := []string{"a2", "b2"}; !slices.Equal(*done, want) {
		t.Errorf("ran %q, want %q", *done, want)
	}
}

// TestErrorsThatEndCampaign: if the cluster does not recover, no other fault is injected.
func TestErrorsThatEndCampaign(t *testing.T) {
	for _, test := range []struct {
		name    string
		outcome monitor.Outcome
		status  int
		text    string // in the XML
	}{
		{"not healthy after the fault", monitor.Outcome{Injected: true, Err: monitor.ErrUnclean, Fault: result.Fault{Error: "the cluster is not healthy"}}, cli.ExitFailed, `type="unmeasured"`},
		{"not healthy before the fault", monitor.Outcome{Err: monitor.ErrUnclean}, exitNoStart, `type="not-injected"`},
		{"stopped by a signal", monitor.Outcome{Injected: true, Err: errors.New("context canceled"), Fault: result.Fault{Error: "it was stopped by a signal", Stopped: true}}, cli.ExitFailed, "stopped by a signal"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, done := fakeCampaign(t, map[string]monitor.Outcome{"b1": test.outcome})
			err := c.runAll(watchSignals(nil), bothFaults())
			if cli.ExitStatus(err) != test.status || len(*done) != 2 {
				t.Errorf("ran %q and ended with %v, want status %d", *done, err, test.status)
			}
			if err := c.artifacts.writeAll(c.run); err != nil {
				t.Fatal(err)
			}
			xml, err := os.ReadFile(filepath.Join(c.artifacts.dir, junitFile))
			if err != nil || !strings.Contains(string(xml), `errors="1"`) || !strings.Contains(string(xml), test.text) {
				t.Errorf("%v, the XML is\n%s", err, xml)
			}
		})
	}
}

// TestSignalBeforeFault: a repetition that did not start because of a signal is reported as an error.
func TestSignalBeforeFault(t *testing.T) {
	c, _ := fakeCampaign(t, map[string]monitor.Outcome{"a1": {Err: context.Canceled}})
	graceful, cancel := context.WithCancel(t.Context())
	cancel()
	err := c.runAll(stopSignals{graceful: graceful, immediate: t.Context()}, bothFaults())
	if cli.ExitStatus(err) != cli.ExitFailed || !strings.Contains(err.Error(), "stopped by a signal") {
		t.Errorf("got %v", err)
	}
	if len(c.run.NotInjected) != 1 || !strings.Contains(c.run.NotInjected[0].Reason, "signal") || len(c.run.Faults) != 0 {
		t.Errorf("recorded %+v", c.run.NotInjected)
	}
}

// TestLossAtTheEnd: --continue adopts the lost writes that only the verification at the end has found.
func TestLossAtTheEnd(t *testing.T) {
	c, _ := fakeCampaign(t, nil)
	server, err := options{database: "chaos"}.server(fakeServer{}.serve(t))
	if err != nil {
		t.Fatal(err)
	}
	c.config.Verified, c.opt.verifyWait = []mariadb.Node{{Name: "db1", Server: server}}, time.Minute
	if err := c.runAll(watchSignals(nil), bothFaults()); err != nil {
		t.Fatal(err)
	}
	c.ledgers[0].ledger.Record(1, ledger.Acknowledged) // the server does not have this row
	if err := c.verifyAgain(t.Context()); err != nil {
		t.Fatal(err)
	}
	earlier, _, err := readEarlier(c.artifacts.dir)
	if got := formatLost(earlier.Faults); err != nil || len(earlier.Faults) != 4 || got != "1" {
		t.Errorf("%d repetitions with %s lost writes, want 4 with 1; %v", len(earlier.Faults), got, err)
	}

	// If the node is down, --continue can still use the saved repetitions.
	if server, err = (options{database: "chaos"}).server("127.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
	c.config.Verified, c.opt.verifyWait = []mariadb.Node{{Name: "db1", Server: server}}, time.Millisecond
	if err := c.verifyAgain(t.Context()); err != nil {
		t.Fatal(err)
	}
	if earlier, _, err = readEarlier(c.artifacts.dir); err != nil || earlier.Faults[1].Error != "" || c.run.Faults[1].Error == "" {
		t.Errorf("saved %+v, %v; in this run %+v", earlier.Faults[1], err, c.run.Faults[1])
	}
}

// TestLossWithUnreachableNode: if a node cannot be verified at the end, the losses on the other nodes still count.
func TestLossWithUnreachableNode(t *testing.T) {
	f := repetition("a", 100)
	addLaterFindings(&f, verify.Result{Lost: []uint64{7}, Nodes: []verify.NodeResult{{Name: "db1"}, {Name: "db2", Err: errors.New("no answer")}}})
	if got := formatLost([]result.Fault{f}); got != "at least 1 (not verified: db2)" || len(f.Violations) != 1 || f.Error == "" {
		t.Errorf("lost %s: %+v", got, f)
	}
}

// TestSharedDisk: if the data directory is on the root file system, no fault fills or blocks it.
func TestSharedDisk(t *testing.T) {
	for _, test := range []struct{ dir, reason string }{{"", ""}, {"/var/lib/mysql", "/var/lib/mysql on db1 is not a mount point"}} {
		labctl, _ := fakeLabctl(t, "echo "+test.dir)
		c := campaign{target: target.Lab(labctl), run: emptyRun()}
		c.opt.nodes, c.opt.campaign.catalogue, c.opt.faults = []nodeOption{{name: "db1"}}, fault.Catalogue(), []string{"all"}
		all, err := c.selectFaults(t.Context())
		if runs := slices.Contains(fault.Names(all), "disk-full"); err != nil || runs != (test.reason == "") || !strings.Contains(c.run.Settings[notRunPrefix+"disk-full"], test.reason) {
			t.Errorf("%q: disk-full is selected: %v, %v; settings %q", test.dir, runs, err, c.run.Settings)
		}
		c.opt.faults = []string{"disk-stalled"}
		if _, err := c.selectFaults(t.Context()); (err == nil) != (test.reason == "") || err != nil && !strings.Contains(err.Error(), test.reason) {
			t.Errorf("%q: disk-stalled by name: %v", test.dir, err)
		}
	}
}
