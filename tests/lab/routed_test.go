//go:build lab

package lab_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// TestRoutedLab repeats the steps of TestLab that concern the network, with and without a delay.
func TestRoutedLab(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	state := stateDir(t)
	for _, delay := range []time.Duration{0, time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			options := lab.Options{State: state, Replace: true, DieWithParent: true, Progress: testWriter{t}, Routed: true, Delay: delay}
			if _, err := lab.Start(ctx, options); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { endLab(t, state) })
			l, err := lab.Open(state)
			if err != nil || !l.IsRouted() || l.Delay() != delay {
				t.Fatalf("the opened lab is not routed with the delay %v: %v", delay, err)
			}
			for _, step := range []func(context.Context, *testing.T, *lab.Lab){
				testSubnets, testBlockedClients, testFenceRedfish, testCable, testFreeze, testPartition,
			} {
				step(ctx, t, l)
			}
		})
	}
}

// testSubnets checks that only the router connects two nodes, and that no round trip is shorter than the delay allows.
func testSubnets(ctx context.Context, t *testing.T, l *lab.Lab) {
	waitFor(ctx, t, "db1 to reach db2", func(ctx context.Context) (string, bool) {
		out, err := l.Exec(ctx, "db1", "ping", "-c1", "-W1", "db2")
		return out, err == nil
	})
	out := mustRun(ctx, t, l, "db1", "ping", "-c20", "-i0.02", "db2")
	_, times, _ := strings.Cut(out, "mdev = ")
	t.Log("round trips (min/avg/max/mdev):", times)
	var shortest float64
	if _, err := fmt.Sscanf(times, "%f/", &shortest); err != nil || shortest < 2*1000*l.Delay().Seconds() {
		t.Errorf("a round trip is shorter than twice the delay %v (%v):\n%s", l.Delay(), err, out)
	}
	if !strings.Contains(out, "ttl=63") {
		t.Errorf("the answers have not passed one router:\n%s", out)
	}
	if out, err := l.Exec(ctx, "db1", "arping", "-c1", "-w1", "-I", "host0", lab.Nodes()[1].Address); !strings.Contains(out, "Received 0") {
		t.Errorf("an ARP request of db1 for db2: %v, want no reply\n%s", err, out)
	}
}

// testBlockedClients blocks one group of clients from db1. Other groups and other nodes must not be affected.
func testBlockedClients(ctx context.Context, t *testing.T, l *lab.Lab) {
	const group = 4001
	// No program listens on the port, so a node that gets the packet refuses the connection.
	reaches := func(gid uint32, node lab.Node) bool {
		cmd := l.Client(ctx, "env", "LC_ALL=C", "timeout", "2", "bash", "-c", "exec 3<>/dev/tcp/"+node.Address+"/"+lab.WriterPort)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Gid: gid}}
		out, _ := cmd.CombinedOutput()
		return strings.Contains(string(out), "refused")
	}
	waitReached := func(gid uint32, node lab.Node) {
		waitFor(ctx, t, fmt.Sprintf("the group %d to reach %s", gid, node.Name), func(context.Context) (string, bool) {
			return "no answer", reaches(gid, node)
		})
	}
	db1, db2 := lab.Nodes()[0], lab.Nodes()[1]
	if err := l.BlockClients(ctx, group, db1.Name); err != nil {
		t.Fatal(err)
	}
	waitReached(0, db1)
	waitReached(group, db2)
	if reaches(group, db1) {
		t.Error("a blocked client reaches db1")
	}
	if err := errors.Join(l.UnblockClients(ctx, db1.Name), l.UnblockClients(ctx, db1.Name)); err != nil {
		t.Fatal(err)
	}
	waitReached(group, db1)
}
