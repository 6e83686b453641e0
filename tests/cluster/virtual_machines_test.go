//go:build lab

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/tests/lab"
	"holdfast/tests/lab/labd"
)

// emulatedSettings are those of a cluster whose processors are emulated.
var emulatedSettings = map[string]string{
	"TOLERATED_PAUSE": "30", "SUSPECT_TIMEOUT": "15000", "TOKEN": "15000", "CONSENSUS": "30000",
	"DATABASE_MONITOR": "10", "ADDRESS_MONITOR": "10",
	"BACKUP_STORE": "none", "BACKUP_PASSWORD": "", // a backup has the lowest priority, and such a processor is seldom idle
}

// virtualCluster is a cluster that a new user has set up on virtual machines.
type virtualCluster struct{ newUser }

// testVirtualMachines runs the faults that need a kernel and a disk of the node's own. The variable VMS has the nodes that are
// virtual machines; the others are containers. The default is one node, because each keeps a core busy. It is the node that
// has the least to do in the setup: db1 runs it, and db3 is the first donor.
func testVirtualMachines(t *testing.T) {
	c := virtualCluster{newUser{fixture: newFixture(t), guide: readGuideBlocks(t, firstGuide, firstBlocks), settings: emulatedSettings}}
	c.options.State, c.options.Debs, c.options.Suite = labDirectory(t), nil, "trixie"
	c.options.Virtual = strings.Fields(cmp.Or(os.Getenv("VMS"), "db2"))
	c.timeout = 10 * defaultTimeout
	must(t, c.startNodes(t.Context()))
	c.endWithTest(t)
	c.install(t)
	for _, step := range []struct {
		name  string
		fault func(t *testing.T, holder string)
	}{{"kernel-panic", c.crashKernel}, {"power-cut", c.cutPowerOf}, {"all-power-cut", c.cutAllPower}} {
		if !t.Run(step.name, func(t *testing.T) { c.survive(t, step.fault) }) {
			return
		}
	}
}

func (c virtualCluster) install(t *testing.T) {
	c.offerRepository(t, lab.NodeNames()...)
	for _, node := range c.options.Virtual { // their clocks are late, and apt refuses a signature from the future
		c.run(t, node, "sh", "-c", "date --set=@$(cat /sys/class/rtc/rtc0/since_epoch)")
	}
	var nodes sync.WaitGroup
	for _, node := range lab.NodeNames() {
		nodes.Go(func() { t.Run("prepare-"+node, func(t *testing.T) { c.follow(t, node, firstPrepare) }) })
	}
	if nodes.Wait(); t.Failed() {
		t.FailNow()
	}
	c.runOnEachNode(t, withoutPackageLists)
	c.run(t, "db1", "sed", "-i", "/^default_request_timeout =/s/=.*/= 600/", "/usr/lib/python3/dist-packages/pcs/settings.py")
	c.follow(t, "db1", firstSetup)
	must(t, c.prepareCluster(t.Context()))
}

// survive injects a fault while a virtual machine is the holder, and a client writes. That machine must boot again, and the
// cluster must come back by itself with all acknowledged writes.
func (c virtualCluster) survive(t *testing.T, fault func(t *testing.T, holder string)) {
	holder, _, _ := c.waitSuccessor(t, vip)
	if !slices.Contains(c.options.Virtual, holder) {
		holder = c.options.Virtual[0]
		c.moveFloatingIPTo(t, holder)
		c.waitSuccessor(t, vip)
	}
	const bootID = "/proc/sys/kernel/random/boot_id"
	before := c.run(t, holder, "cat", bootID)
	client := c.startClient(t, "--interval", "2s", "--timeout", "20s", "--threshold", "10s", "--direct", "2s")
	defer client.cancel()
	fault(t, holder)
	waitUntil(t, c.timeout, holder+" to boot again", func(ctx context.Context) (string, bool) {
		now, err := c.Exec(ctx, holder, "cat", bootID)
		return fmt.Sprint(now, err), err == nil && now != before
	})
	observer := otherNode(holder) // a command every two seconds would take half of an emulated processor
	c.waitHealthy(t, observer)
	c.waitSynced(t)
	c.waitService(t, observer, "after the fault")
	client.stopAndVerify(t, true)
	waitUntil(t, c.timeout, "a verdict without a problem", func(ctx context.Context) (string, bool) {
		out, err := c.Exec(ctx, observer, "holdfast-cluster", "status")
		return out, err == nil
	})
}

// crashKernel leaves the power on, so only fencing boots the machine again.
func (c virtualCluster) crashKernel(t *testing.T, holder string) {
	c.run(t, holder, "systemd-run", "--on-active=3", "sh", "-c", "echo c >/proc/sysrq-trigger")
	waitUntil(t, c.timeout, "the panic on the console of "+holder, func(context.Context) (string, bool) {
		console, err := os.ReadFile(filepath.Join(c.State(), labd.LogsDir, holder+".console"))
		return fmt.Sprint("no panic; ", err), strings.Contains(string(console), "Kernel panic")
	})
}

func (c virtualCluster) cutPowerOf(t *testing.T, holder string) {
	c.powerOff(t, holder)
	c.waitService(t, otherNode(holder), "without "+holder)
	c.powerOn(t, holder)
}

func (c virtualCluster) cutAllPower(t *testing.T, holder string) {
	const file, content = "/root/unflushed", "written just before the power cut"
	c.write(t, holder, file, content)
	c.powerOff(t, lab.NodeNames()...)
	c.powerOn(t, lab.NodeNames()...)
	_, err := c.WaitBooted(t.Context(), holder)
	must(t, err)
	if c.run(t, holder, "sh", "-c", `[ ! -e "$0" ] || cat "$0"`, file) == content {
		t.Errorf("the power cut has not lost the unflushed writes of %s", holder)
	}
}
