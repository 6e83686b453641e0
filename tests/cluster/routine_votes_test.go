//go:build lab

package cluster

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// voteCases check that a node hands its vote from its server to its arbitrator, and back.
func voteCases() []routineCase {
	return []routineCase{
		{name: "power-cut-during-shutdown", expected: "the arbitrator votes while the server still shuts down, so the third server goes on", run: testPowerCutDuringShutdown},
	}
}

func testPowerCutDuringShutdown(t *testing.T, f *fixture) {
	const dropIn, release = "/run/systemd/system/mariadb.service.d/slow-stop.conf", "/run/end-of-stop"
	holder, others := f.holder(t)
	node, survivor := others[0], others[1]
	f.changeNode(t, node, `printf '[Service]\nExecStopPost=/bin/sh -c "until [ -e `+release+` ]; do sleep 0.1; done"\n' >`+dropIn+"; rm -f "+release+"; systemctl daemon-reload",
		"touch "+release+"; rm -f "+dropIn+"; systemctl daemon-reload")
	server := f.serverPID(t, survivor)
	f.run(t, node, "pcs", "node", "standby", node)
	f.waitArbitrator(t, survivor)
	if state := strings.TrimSpace(f.run(t, node, "systemctl", "show", "--property=ActiveState", "--value", "mariadb")); state != "deactivating" {
		t.Errorf("the arbitrator has joined only when mariadb.service was %s", state)
	}
	f.powerOff(t, holder)
	f.undoChanges(t, node)
	f.waitService(t, survivor, "after the loss of "+holder)
	if now := f.serverPID(t, survivor); now != server {
		t.Errorf("the server of %s was restarted: process %s, was %s", survivor, now, server)
	}
	f.waitLost(t, survivor, holder)
	f.run(t, survivor, "pcs", "node", "unstandby", node)
	f.waitHealthy(t, survivor)
}

// checkVotesDuringRestart checks that each node had an arbitrator during a restart --all since begin, and never two votes.
// It logs for how long a vote was missing.
func (f *fixture) checkVotesDuringRestart(t *testing.T, begin time.Time) {
	t.Helper()
	view := regexp.MustCompile(`(?m)^(\d+\.\d+) .*New COMPONENT: primary = yes, .* memb_num = (\d+)`)
	since := "--since=@" + strconv.FormatInt(begin.Unix(), 10)
	for _, node := range lab.NodeNames() {
		var missingSince float64
		var gaps []time.Duration
		for _, found := range view.FindAllStringSubmatch(f.run(t, node, "journalctl", "--unit=mariadb", "--output=short-unix", since), -1) {
			at, _ := strconv.ParseFloat(found[1], 64) // the pattern allows only numbers
			switch votes, _ := strconv.Atoi(found[2]); {
			case votes > len(lab.NodeNames()):
				t.Errorf("a node had two votes: %s", found[0])
			case votes < len(lab.NodeNames()):
				missingSince = at
			case missingSince != 0:
				gaps, missingSince = append(gaps, time.Duration((at-missingSince)*1000)*time.Millisecond), 0
			}
		}
		t.Logf("the server of %s lacked a vote for %v", node, gaps)
		if len(gaps) == 0 {
			t.Errorf("the journal of %s has no views", node)
		}
		if log := f.journalSince(t, node, begin, "--unit=holdfast-arbitrator"); !strings.Contains(log, "-> SYNCED") {
			t.Errorf("the arbitrator of %s has not joined:\n%s", node, log)
		}
	}
}
