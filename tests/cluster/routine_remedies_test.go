//go:build lab

package cluster

import (
	"context"
	"strings"
	"testing"
	"time"
)

// remedyCases are faults that must end by themselves, or with a message that has the remedy.
func remedyCases() []routineCase {
	return []routineCase{
		{name: "deleted-binary-logs", expected: "pcs status names the index, and the node joins when it is deleted", run: testDeletedBinaryLogs},
		{name: "unsaved-cib", expected: "restart --all names a node that cannot save the CIB, and goes on when it can", run: testUnsavedCIB},
		{name: "busy-apt", expected: "upgrade waits while another program has the lists of apt", run: testBusyApt},
		{name: "power-cut-during-rekey", expected: "rekey --all finishes after a power cut of a node", run: testPowerCutDuringRekey},
	}
}

func testDeletedBinaryLogs(t *testing.T, f *fixture) {
	const directory = "/var/lib/mysql-deleted"
	holder, others := f.holder(t)
	node := others[0]
	f.changeNode(t, node, "install -d -o mysql -g mysql "+directory, "rm -rf "+directory)
	f.addServerOption(t, node, "log_bin="+directory+"/bin\nlog_slave_updates=ON")
	f.killServer(t, node)
	f.waitFaultInStatus(t, holder, node)
	f.waitSynced(t)
	f.waitHealthy(t, holder)
	f.run(t, node, "sh", "-c", "rm "+directory+"/bin.0*")
	f.killServer(t, node)
	f.waitFailureReason(t, holder, node, "binary logs are missing; .* delete "+directory+"/bin.index")
	f.run(t, node, "rm", directory+"/bin.index")
	f.waitHealthy(t, holder)
	f.putInStandby(t, node) // the server must not lose its logs a second time
	f.undoChanges(t, node)
	f.run(t, holder, "pcs", "node", "unstandby", node)
	f.waitHealthy(t, holder)
}

func testUnsavedCIB(t *testing.T, f *fixture) {
	const directory = "/var/lib/pacemaker/cib"
	holder, others := f.holder(t)
	node, begin := others[0], time.Now()
	f.changeNode(t, node, "chmod u-w,g-w "+directory, "chmod u+w "+directory)
	f.run(t, holder, "sh", "-c", "setsid holdfast-cluster restart --all >"+restartLog+" 2>&1 </dev/null &")
	f.waitRestartLog(t, holder, "not begun: "+node)
	if log := f.journalSince(t, node, begin, "--unit=pacemaker"); !strings.Contains(log, "Disabling CIB disk writes") {
		t.Errorf("Pacemaker has not stopped saving:\n%s", log)
	}
	f.undoChanges(t, node)
	f.waitRestartLog(t, holder, "every node has finished holdfast-cluster restart")
	f.waitNoChange(t, holder)
}

func testBusyApt(t *testing.T, f *fixture) {
	_, others := f.holder(t)
	node := others[0]
	f.changeNode(t, node, `printf 'Dir::Etc::sourcelist "/dev/null";\nDir::Etc::sourceparts "/dev/null";\nAPT::Get::List-Cleanup "false";\n' >/etc/apt/apt.conf.d/99no-sources
		systemd-run --quiet --collect --unit=busy-apt --service-type=notify --property=NotifyAccess=all python3 -c '
import fcntl, os, time
lock = open("/var/lib/apt/lists/lock", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
os.system("systemd-notify --ready")
time.sleep(3600)'`, "rm -f /etc/apt/apt.conf.d/99no-sources; systemctl stop busy-apt || true")
	f.run(t, node, "sh", "-c", "setsid holdfast-cluster upgrade >"+restartLog+" 2>&1 </dev/null &")
	f.waitRestartLog(t, node, "waiting: Could not get lock /var/lib/apt/lists/lock")
	f.run(t, node, "systemctl", "stop", "busy-apt")
	f.waitRestartLog(t, node, node+" is up to date")
	f.runAction(t, node, true, "abort")
	f.undoAllChanges(t)
}

// testPowerCutDuringRekey cuts the power of a node that trusts the new authority. It goes on while its server joins.
func testPowerCutDuringRekey(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node := others[0]
	authority := func(node string) string {
		return f.run(t, node, "openssl", "x509", "-in", nodeCertificate, "-noout", "-ext", "authorityKeyIdentifier")
	}
	old := authority(node)
	secret := "a secret of the lab that was made at " + time.Now().Format(time.RFC3339)
	if err := f.runOnAllNodes(t.Context(), "sh", "-c", "echo "+secret+" >/etc/pacemaker/authkey.new; sync /etc/pacemaker/authkey.new"); err != nil {
		t.Fatal(err)
	}
	f.run(t, holder, "sh", "-c", "setsid holdfast-cluster rekey --all >"+restartLog+" 2>&1 </dev/null &")
	f.waitRestartLog(t, holder, node+": both authorities written")
	f.powerOff(t, node)
	waitUntil(t, 2*defaultTimeout, "the end of rekey", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, holder, "cat", restartLog)
		return out, strings.Contains(out, "every node has finished holdfast-cluster rekey") || strings.Contains(out, "has failed")
	})
	if log := f.run(t, holder, "cat", restartLog); strings.Contains(log, "has failed") || authority(node) == old {
		t.Errorf("%s has no certificate of the new authority:\n%s", node, log)
	}
	f.waitNoChange(t, holder)
}
