//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// probeMessage is the MESSAGE_ID that crmbridge(8) gives to probes.
const probeMessage = "cabe29a641aa41079d585a1a77ce6533"

// testCrmbridgeGaps interrupts the crmbridge daemon, or a source of its events. The daemon must
// reconnect to all sources, and write an event for each gap. The chain of its journal entries must
// be complete.
func testCrmbridgeGaps(t *testing.T, f *fixture) {
	for _, interruption := range []struct {
		name string
		run  func(t *testing.T, f *fixture, node string)
		gaps []string // the sources for which the daemon must report a gap
	}{
		{"kill -9", func(t *testing.T, f *fixture, node string) {
			f.run(t, node, "systemctl", "kill", "--signal=KILL", "--kill-whom=main", crmbridgeUnit)
		}, []string{"cib", "corosync", "fencer", "journal", "kernel", "systemd"}},
		{"restart", func(t *testing.T, f *fixture, node string) { f.run(t, node, "systemctl", "restart", crmbridgeUnit) },
			[]string{"cib", "corosync", "fencer", "journal", "kernel", "systemd"}},
		{"journald restarted", func(t *testing.T, f *fixture, node string) {
			f.run(t, node, "systemctl", "restart", "systemd-journald.service")
		}, nil},
		{"dbus restarted", func(t *testing.T, f *fixture, node string) { f.run(t, node, "systemctl", "restart", "dbus.service") }, []string{"systemd"}},
		{"Corosync and Pacemaker restarted on the DC", func(t *testing.T, f *fixture, node string) {
			witness := otherNode(node) // only sees another DC
			pid := f.crmbridgePID(t, witness)
			f.run(t, node, "systemctl", "stop", "pacemaker.service", "corosync.service")
			f.waitStatus(t, witness, "another DC", func(s clusterStatus) bool { return !slices.Contains(s.Online(), node) })
			f.run(t, node, "systemctl", "start", "corosync.service", "pacemaker.service")
			f.waitHealthy(t, witness)
			f.checkCrmbridgeContinues(t, witness, pid)
			f.checkMoveIsRecorded(t, witness)
		}, []string{"cib", "corosync", "fencer"}},
		{"the package upgraded", upgradeCrmbridge, []string{"cib", "corosync", "fencer", "journal", "kernel", "systemd"}},
	} {
		t.Run(interruption.name, func(t *testing.T) {
			holder, node := f.waitHealthy(t, "db1").Running("vip")[0], f.designatedController(t, "db1")
			witness := otherNode(node)
			if holder == node {
				f.moveFloatingIPTo(t, witness)
			}
			f.run(t, witness, "crm_resource", "--wait", "--timeout", "120")
			pid := f.crmbridgePID(t, node)
			last := f.countEvents(t, node)
			interruption.run(t, f, node)
			f.waitGapEvents(t, node, last, interruption.gaps)
			f.waitHealthy(t, witness)
			if slices.Contains(interruption.gaps, "kernel") { // the daemon was restarted
				pid = f.crmbridgePID(t, node)
			}
			f.checkCrmbridgeContinues(t, node, pid)
			f.checkMoveIsRecorded(t, node)
		})
	}
	t.Run("probes of a client", func(t *testing.T) { f.testProbes(t) })
	t.Run("daemon and server killed together", func(t *testing.T) { f.testCrmbridgeKilledWithServer(t) })
	t.Run("crmbridge doctor finds no error", func(t *testing.T) {
		f.waitHealthy(t, "db1")
		f.run(t, "db1", "pcs", "resource", "cleanup")
		// Warnings are possible, for example about the clock of the lab's nodes.
		out, err := f.Exec(t.Context(), "db1", "crmbridge", "doctor")
		t.Logf("%v\n%s", err, out)
		if !strings.Contains(out, "Timing: monitor intervals and timeouts are good") {
			t.Errorf("crmbridge doctor does not confirm the timeouts that holdfast-cluster has set")
		}
		for line := range strings.Lines(out) {
			if strings.HasPrefix(line, "error") || strings.Contains(line, "Timing:") && !strings.HasPrefix(line, "ok") {
				t.Errorf("crmbridge doctor finds a problem in a cluster of holdfast-cluster: %s", line)
			}
		}
	})
}

// crmbridgePID returns the process ID of the crmbridge daemon on a node.
func (f *fixture) crmbridgePID(t *testing.T, node string) string {
	t.Helper()
	return strings.TrimSpace(f.run(t, node, "systemctl", "show", "--property=MainPID", "--value", crmbridgeUnit))
}

// checkCrmbridgeContinues waits until the crmbridge daemon on a node is connected to all sources. It fails the
// test if the daemon has another process ID than pid, or if journal entries are missing.
func (f *fixture) checkCrmbridgeContinues(t *testing.T, node, pid string) {
	t.Helper()
	f.waitCrmbridgeConnected(t, node)
	f.checkJournalChain(t, node)
	if f.crmbridgePID(t, node) != pid {
		t.Errorf("the daemon on %s was restarted, but should have kept running", node)
	}
}

// designatedController returns the node that is Pacemaker's designated controller (DC), according
// to a node.
func (f *fixture) designatedController(t *testing.T, node string) string {
	t.Helper()
	words := strings.Fields(f.run(t, node, "crmadmin", "--dc_lookup", "--quiet"))
	if len(words) == 0 || !slices.Contains(lab.NodeNames(), words[len(words)-1]) {
		t.Fatalf("crmadmin does not show a DC: %q", words)
	}
	return words[len(words)-1]
}

// upgradeCrmbridge installs the package holdfast-crmbridge with a higher version, but the same
// content, on a node.
func upgradeCrmbridge(t *testing.T, f *fixture, node string) {
	t.Helper()
	newer := filepath.Join(t.TempDir(), "holdfast-crmbridge_newer.deb")
	script := `cd "$(dirname "$2")" && dpkg-deb -R "$1" tree && sed -i 's/^Version: .*/&+upgraded/' tree/DEBIAN/control && dpkg-deb --root-owner-group -b tree "$2"`
	old, err := filepath.Abs(f.findPackage(t, "holdfast-crmbridge"))
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script, "sh", old, newer).CombinedOutput(); err != nil {
		t.Fatalf("build a package with a higher version: %v\n%s", err, out)
	}
	if err := f.CopyToNode(t.Context(), node, newer, "/root/newer.deb"); err != nil {
		t.Fatal(err)
	}
	t.Log(f.run(t, node, "dpkg", "--install", "/root/newer.deb"))
	if v := f.run(t, node, "dpkg-query", "--show", "--showformat=${Version}", "holdfast-crmbridge"); !strings.HasSuffix(v, "+upgraded") {
		t.Errorf("the installed version is %s, want one that ends with +upgraded", v)
	}
}

// eventEntry is a journal entry of the crmbridge daemon with an event.
type eventEntry struct {
	Type  string `json:"CRMBRIDGE_TYPE"`
	Event string `json:"CRMBRIDGE_EVENT"`
}

// readEvents returns all events in the journal of the crmbridge daemon on a node.
func (f *fixture) readEvents(ctx context.Context, node string) ([]eventEntry, error) {
	out, err := f.Exec(ctx, node, journalCommand(eventFilter, "_SYSTEMD_UNIT="+crmbridgeUnit)...)
	if err != nil {
		return nil, err
	}
	var all []eventEntry
	for line := range strings.Lines(out) {
		var s eventEntry
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			return nil, fmt.Errorf("parse a journal entry of %s: %w", node, err)
		}
		all = append(all, s)
	}
	return all, nil
}

// countEvents returns the number of events in the journal of the crmbridge daemon on a node.
func (f *fixture) countEvents(t *testing.T, node string) int {
	t.Helper()
	all, err := f.readEvents(t.Context(), node)
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

// waitGapEvents waits until the crmbridge daemon on a node has written the event of a finished gap
// for each of these sources. since is the number of earlier events, which it ignores.
func (f *fixture) waitGapEvents(t *testing.T, node string, since int, sources []string) {
	t.Helper()
	waitUntil(t, defaultTimeout, "events for all gaps on "+node, func(ctx context.Context) (string, bool) {
		all, err := f.readEvents(ctx, node)
		if err != nil {
			return err.Error(), false
		}
		var seen []string
		for _, s := range all[min(since, len(all)):] {
			var e struct {
				Kind   string    `json:"kind"`
				Source string    `json:"source"`
				Until  time.Time `json:"until"`
			}
			if err := json.Unmarshal([]byte(s.Event), &e); err == nil && e.Kind == "gap" && !e.Until.IsZero() {
				seen = append(seen, e.Source)
			}
		}
		for _, want := range sources {
			if !slices.Contains(seen, want) {
				return fmt.Sprintf("gaps of %v", seen), false
			}
		}
		return "", true
	})
}

// checkJournalChain fails the test if crmbridge verify finds that journal entries of a node are
// missing or changed.
func (f *fixture) checkJournalChain(t *testing.T, node string) {
	t.Helper()
	out, err := f.Exec(t.Context(), node, "crmbridge", "verify")
	if err != nil || !strings.Contains(out, "Intact") {
		t.Errorf("crmbridge verify on %s: %v\n%s", node, err, out)
	}
}

// checkMoveIsRecorded moves the floating IP, and checks the record of the crmbridge daemon on a
// node.
func (f *fixture) checkMoveIsRecorded(t *testing.T, node string) {
	t.Helper()
	holder := f.waitHealthy(t, node).Running("vip")[0]
	f.run(t, node, "crm_resource", "--wait", "--timeout", "120")
	begin := time.Now()
	to := otherNode(holder)
	f.run(t, node, "pcs", "resource", "move", "vip", to)
	r := f.waitRecord(t, node, []string{"moved"}, begin)
	if !r.Planned || r.From != holder || r.To != to || r.Interruption <= 0 {
		t.Errorf("the record of a move from %s to %s: %+v", holder, to, r)
	}
}

// testProbes writes the journal entries of a client's probe during a move of the floating IP. The
// record must have the interruption of the client as a phase.
func (f *fixture) testProbes(t *testing.T) {
	t.Helper()
	writeProbe := func(answer string) {
		for _, node := range lab.NodeNames() {
			f.run(t, node, "sh", "-c", `printf '%s\n' MESSAGE_ID=`+probeMessage+` HOLDFAST_PROBE_ANSWER=`+answer+
				` HOLDFAST_PROBE_NAME=test MESSAGE='probe of a test' | logger --journald`)
		}
	}
	holder := f.waitHealthy(t, "db1").Running("vip")[0]
	to := otherNode(holder)
	f.run(t, to, "crm_resource", "--wait", "--timeout", "120")
	begin := time.Now()
	writeProbe("bad")
	f.run(t, to, "pcs", "resource", "move", "vip", to)
	writeProbe("good")
	longest := time.Since(begin)
	waitUntil(t, defaultTimeout, "a record with the interruption of the client", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, to, journalCommand(recordFilter)...)
		if err != nil {
			return err.Error(), false
		}
		for _, r := range parseRecords(out) {
			for _, p := range r.Phases {
				// The bad answers begin before the move, so they are no effect of it.
				if p.Name == "client" && r.Cause.Kind == "service-unseen" && r.End.At.After(begin) {
					return "", p.Duration > 0 && p.Duration <= longest
				}
			}
		}
		return "no such record", false
	})
}

// testCrmbridgeKilledWithServer kills the crmbridge daemon and the server on one node at the same
// time. The record of this node must have the same ID as on another node, and must report the gap.
func (f *fixture) testCrmbridgeKilledWithServer(t *testing.T) {
	t.Helper()
	victim := f.waitHealthy(t, "db1").Running("vip")[0]
	witness := otherNode(victim)
	f.run(t, witness, "crm_resource", "--wait", "--timeout", "120")
	begin := time.Now()
	f.run(t, victim, "sh", "-c", "systemctl kill --signal=KILL --kill-whom=main "+crmbridgeUnit+" mariadb.service")
	remote := f.waitRecord(t, witness, []string{"database-died", "database-failed"}, begin)
	own := f.waitRecord(t, victim, []string{"database-died", "database-failed"}, begin)
	if remote.ID != own.ID || len(own.Gaps) == 0 {
		t.Errorf("%s has the record %s with %d gaps, %s has %s; want the same ID, and a gap", victim, own.ID, len(own.Gaps), witness, remote.ID)
	}
	f.waitHealthy(t, witness)
	for _, node := range lab.NodeNames() {
		f.checkJournalChain(t, node)
	}
}
