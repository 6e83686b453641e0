//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// readAlerts returns the messages that all nodes have sent since enableAlerts, or since their boot.
func (f *fixture) readAlerts(ctx context.Context) (messages []string) {
	for _, node := range lab.NodeNames() {
		text, _ := f.ReadFile(ctx, node, alertLog) // a node without the command has none
		for line := range strings.Lines(string(text)) {
			messages = append(messages, node+": "+strings.TrimSpace(line))
		}
	}
	return messages
}

// waitAlert waits for a message of any node, and returns all messages.
func (f *fixture) waitAlert(t *testing.T, part string) (messages []string) {
	t.Helper()
	waitUntil(t, 2*f.timeout, fmt.Sprintf("an alert with %q", part), func(ctx context.Context) (string, bool) {
		messages = f.readAlerts(ctx)
		return fmt.Sprintf("%q", messages), slices.ContainsFunc(messages, func(m string) bool { return strings.Contains(m, part) })
	})
	return messages
}

func testQuietAlerts(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, enableAlerts, disableAlerts)
	}
	_, successor, third := f.waitSuccessor(t, vip)
	f.moveFloatingIPTo(t, successor)
	f.runAction(t, third, true, "restart", "--force")
	f.waitHealthy(t, successor)
	holder, witness, _ := f.waitSuccessor(t, vip)
	f.killServer(t, holder)
	f.waitStatus(t, witness, "the floating IP on another node", func(s clusterStatus) bool {
		return len(s.Running("vip")) == 1 && s.Running("vip")[0] != holder
	})
	f.waitHealthy(t, witness)
	f.run(t, witness, "pcs", "resource", "cleanup")
	f.waitVerdicts(t, witness, verdict.OK, "would survive")
	if messages := f.readAlerts(t.Context()); len(messages) > 0 {
		t.Errorf("a move, a restart and a killed server have sent %q", messages)
	}

	f.changeNode(t, "db3", fillRun, emptyRun)
	f.waitAlert(t, "ok to warning: there is no room in /run on db3")
	for _, node := range lab.NodeNames() { // if the sender ends before its next pulse, another node repeats the message
		f.waitFile(t, node, "/var/lib/holdfast-cluster/alerts.json", `"subject":"there is no room in /run on db3`)
	}
	// The end must come from a service that has not sent the alert.
	f.run(t, "db1", "systemctl", "restart", "holdfast-cluster")
	f.run(t, "db3", "sh", "-c", emptyRun)
	f.waitAlert(t, "warning to ok: Solved: there is no room in /run on db3")
	time.Sleep(10 * time.Second) // for a second sender
	if messages := f.readAlerts(t.Context()); len(messages) != 2 {
		t.Errorf("want one alert and its end, got %q", messages)
	}
	f.undoAllChanges(t)
}

// The shell scripts for a full /run. It first shrinks, because its pages count as memory of the node.
const (
	fillRun = `findmnt -no FSTYPE /run | grep -q tmpfs; df --output=size /run | tail -n 1 | tr -d ' ' >/var/tmp/run-size
mount -o remount,size=$(($(df --output=used /run | tail -n 1) + 4096))k /run; ! cat /dev/zero >/run/filler`
	emptyRun = `rm -f /run/filler; mount -o remount,size=$(cat /var/tmp/run-size)k /run`
)

func testFullRun(t *testing.T, f *fixture) {
	_, successor, _ := f.waitSuccessor(t, vip)
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, fillRun, emptyRun)
	}
	time.Sleep(verdict.MaxAge) // an older verdict must not count
	for _, node := range lab.NodeNames() {
		f.waitVerdicts(t, node, verdict.Warning, "there is no room in /run on "+node)
	}
	f.requestMove(t, successor)
	f.waitFloatingIPOn(t, successor)
	f.run(t, successor, "crm_resource", "--clear", "--resource", "vip")
	_, next, _ := f.waitSuccessor(t, vip)
	f.waitVerdicts(t, next, verdict.Warning, "Clients can commit at "+lab.FloatingIP+" on "+successor)
	f.undoAllChanges(t)
	f.waitVerdicts(t, next, verdict.OK, "would survive")
}
