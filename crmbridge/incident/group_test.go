package incident

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestGroupEvents: which incidents there are, and with which causes.
func TestGroupEvents(t *testing.T) {
	for _, c := range []struct {
		name        string
		lines, want []string
	}{
		{"a server joins its cluster for five minutes after its start", []string{
			"0.000 standby db3", "0.050 begun galera stop db3", "0.500 ended galera stop db3",
			"400.000 unstandby db3", "400.100 begun galera start db3", "430.000 ended galera start db3",
			"700.000 begun galera promote db3", "700.300 ended galera promote db3",
			"700.400 begun galera monitor db3", "700.500 ended galera monitor db3 8",
		}, []string{"standby db3, planned", "standby-over db3, planned"}},
		{"the joining server cannot be promoted", []string{
			"0.000 standby db3", "0.050 begun galera stop db3", "0.500 ended galera stop db3",
			"400.000 unstandby db3", "400.100 begun galera start db3", "430.000 ended galera start db3",
			"700.000 begun galera promote db3", "700.300 failed galera promote db3 1",
		}, []string{"standby db3, planned", "standby-over db3, planned", "database-failed db3 galera, unplanned, open"}},
		{"the server with the floating IP reloads its parameters", []string{
			"0.000 reloading galera db1", "0.100 ended galera reload db1", "60.000 standby db3",
		}, []string{"standby db3, planned"}},
		{"a node is put into standby during the first monitor of its server, and later another one", []string{
			"0.000 failed galera monitor db3 7", "0.100 begun galera stop db3", "0.500 ended galera stop db3",
			"0.600 begun galera start db3", "2.000 ended galera start db3", "2.100 begun galera promote db3", "4.000 ended galera promote db3",
			"4.100 begun galera monitor db3", "4.150 standby db3", "4.200 begun galera stop db3", "4.500 ended galera stop db3",
			"60.000 standby db2",
		}, []string{"database-died db3 galera, unplanned", "standby db2, planned"}},
		{"while a lost node cannot be fenced, the floating IP is moved, and later its server dies", []string{
			"0.000 left db3", "0.050 lost db3", "0.100 fence db3", "5.000 fence-failed db3",
			"300.000 move vip db2", "300.030 begun vip stop db1", "300.050 ended vip stop db1",
			"300.070 begun vip start db2", "300.100 ended vip start db2",
			"600.000 failed galera monitor db2 7", "600.030 begun vip stop db2", "600.050 ended vip stop db2",
			"600.070 begun vip start db1", "600.100 ended vip start db1",
		}, []string{"node-lost db3, unplanned", "moved db2 vip, planned", "database-died db2 galera, unplanned, open"}},
		{"a node is put into standby while the controller of another one is lost", []string{
			"0.000 no-controller db3", "60.000 standby db2",
		}, []string{"node-lost db3, unplanned", "standby db2, planned, open"}},
		{"the controller of a node is lost, and the node is fenced half a minute later", []string{
			"0.000 no-controller db3", "0.100 fence db3", "30.000 fenced db3", "30.050 left db3", "30.100 lost db3", "30.150 down db3",
		}, []string{"node-lost db3, unplanned"}},
		{"the same happens while the node shuts down", []string{
			"0.000 shutdown db3", "0.100 begun galera stop db3", "0.500 ended galera stop db3",
			"1.000 no-controller db3", "1.100 fence db3", "30.000 fenced db3", "30.050 left db3", "30.100 lost db3", "30.150 down db3",
		}, []string{"node-stop db3, planned", "node-lost db3, unplanned"}},
		{"while a lost node cannot be fenced, another one returns from a shutdown", []string{
			"-10.000 member db4", "-10.000 member db5", "0.000 shutdown db4", "0.500 offline db4", "0.600 down db4",
			"60.050 lost db5", "60.100 fence db5", "65.000 fence-failed db5", "300.000 joining db4", "302.000 member db4",
		}, []string{"node-stop db4, planned", "node-lost db5, unplanned", "node-returned db4, unplanned, open"}},
		{"a program sends SIGTERM to a server during maintenance, which disconnects before it ends", []string{
			"0.000 maintenance", "30.000 disconnecting db1", "31.000 died db1", "60.000 synced db1",
		}, []string{"maintenance, planned", "database-died db1 galera, unplanned"}},
		{"a server is stopped while a new cluster is set up", []string{
			"0.000 other-cluster db2", "10.000 unit-stopped db2", "20.000 resource galera database",
		}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for _, r := range newest(track(eventsOf(t, c.lines...))) {
				if len(r.Gaps) > 0 {
					t.Errorf("the record of %s has the gaps %+v", r.Cause.Kind, r.Gaps)
				}
				cause := strings.TrimSpace(fmt.Sprint(r.Cause.Kind, " ", r.Cause.Node, " ", r.Cause.Resource))
				cause += map[bool]string{true: ", planned", false: ", unplanned"}[r.Planned]
				got = append(got, cause+map[bool]string{true: ", open"}[r.Open])
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// TestFailureDuringPlannedStop: during maintenance, an administrator restarts the server, and meanwhile
// the floating IP is removed. The interruption is planned until the server is back.
func TestFailureDuringPlannedStop(t *testing.T) {
	records := newest(track(eventsOf(t,
		"0.000 maintenance", "30.000 unit-stopped db1", "40.000 address- db1", "60.000 synced db1", "70.000 address+ db1",
	)))
	if len(records) != 3 {
		t.Fatalf("%d records, want 3: %+v", len(records), records)
	}
	if r := records[1]; r.Cause.Kind != Maintenance || !r.Planned || r.Interruption() != 30*time.Second {
		t.Errorf("want a planned interruption of 30 s: %+v", r)
	}
	if r := records[2]; r.Cause.Kind != AddressLost || r.Planned || r.Interruption() != 10*time.Second {
		t.Errorf("want an unplanned interruption of 10 s: %+v", r)
	}
}
