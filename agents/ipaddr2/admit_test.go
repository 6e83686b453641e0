//go:build slow

// These tests create network namespaces, and start real servers.

package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/ocf"
)

func (c drainCluster) checkSyncWait(t *testing.T, when, want string) {
	t.Helper()
	if got := c.query(t, "SELECT @@global.wsrep_sync_wait"); got != want {
		t.Errorf("%s, wsrep_sync_wait is %s, want %s", when, got, want)
	}
}

// Only the clients of a holder that has caught up do not wait. The operator's own value stays.
func TestNewSessionsWait(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	db1, reader := c.nodes[0], []string{"instance=reader-1", "ip=192.168.144.3"}
	db1.run(t, ocf.Success, "start", reader...)
	c.checkSyncWait(t, "on the holder", "0")
	direct := c.open(t, "192.168.144.1:3307")
	c.open(t, "192.168.144.3:3307")
	db1.run(t, ocf.Success, "stop", reader...)
	c.waitSessions(t, 1, "TRUE")
	if err := direct.exec("DO 1"); err != nil {
		t.Errorf("the stop of an address for reading has ended another session: %v", err)
	}
	c.query(t, "SET GLOBAL wsrep_sync_wait=8")
	db1.run(t, ocf.Success, "stop")
	c.checkSyncWait(t, "after the stop", "15")
	db1.run(t, ocf.Success, "start", "catch_up_timeout=0")
	c.checkSyncWait(t, "without a causal read", "15")
	db1.run(t, ocf.Success, "stop")
	db1.run(t, ocf.Success, "start", "catch_up_timeout=60000")
	c.checkSyncWait(t, "after a causal read", "8")
}

// The node stays the holder if the address of another service stops, or one of two addresses for writing.
func TestOtherAddressLeavesServerAlone(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	client := c.open(t, c.address)
	for _, resource := range []string{"web", "second"} {
		other := []string{"instance=" + resource, "ip=192.168.144.3", "catch_up_timeout=60000"}
		c.nodes[0].run(t, ocf.Success, "start", other...)
		c.nodes[0].run(t, ocf.Success, "stop", other...)
		c.checkSyncWait(t, "after the stop of "+resource, "0")
		if err := client.exec("DO 1"); err != nil {
			t.Errorf("after the stop of %s: %v", resource, err)
		}
	}
}

// db1 has the address, and Corosync has lost it. Pacemaker starts the resource on db2.
func TestStartWaitsForLostHolder(t *testing.T) {
	for name, test := range map[string]struct {
		servers string // what the service of db2 remembers
		end     func(t *testing.T, c drainCluster)
	}{
		"excluded": {`{"db1":"db1"}`, func(_ *testing.T, c drainCluster) { c.peers = []string{"db3"} }},
		"fenced":   {`{"db1":"db1"}`, func(_ *testing.T, c drainCluster) { c.lostHolder = "" }},
		"silent without notify": {`{}`, func(t *testing.T, _ drainCluster) {
			ip(t, "addr del "+floatingIP+"/24 dev eth0")
			ageWait(t)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, floatingIP)
			db2 := c.nodes[1]
			c.lostHolder, c.peers = "db1", []string{"db1", "db3"}
			if err := os.WriteFile(lease.ServersFile("/run/holdfast/db2"), []byte(test.servers), 0o644); err != nil {
				t.Fatal(err)
			}
			check := func(when string, hasIt bool, attribute string) {
				t.Helper()
				c.inNamespace(t, db2.namespace, func() {
					if got := c.attributes["vip-waiting"]["db2"]; hasAddress(t, "eth1", floatingIP+"/24") != hasIt || got != attribute {
						t.Fatalf("%s, db2 has the attribute %q, want %q; it must have the address: %v", when, got, attribute, hasIt)
					}
				})
			}
			db2.run(t, ocf.ErrGeneric, lease.TakeAction)
			db2.run(t, ocf.Success, "start")
			ageWait(t)
			db2.run(t, ocf.Success, "monitor")
			db2.run(t, ocf.Success, lease.RestoreAction)
			check("while db1 serves", false, "holder:db1")
			test.end(t, c)
			db2.run(t, ocf.Success, "monitor")
			check("afterwards", true, "")
		})
	}
}

// ageWait makes the wait of db2 older than silenceLimit.
func ageWait(t *testing.T) {
	t.Helper()
	if err := os.Chtimes(lease.WaitFile("/run/holdfast/db2", "vip"), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
}

// A server that denies the agent gets clients only if they wait.
func TestDeniedAgent(t *testing.T) {
	t.Parallel()
	for name, hasWaits := range map[string]bool{"sessions wait": true, "sessions do not wait": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, floatingIP)
			db1 := c.nodes[0]
			if err := db1.admission().SetFreshReads(hasWaits); err != nil {
				t.Fatal(err)
			}
			db1.run(t, ocf.Success, "stop")
			c.query(t, "ALTER USER CURRENT_USER() ACCOUNT LOCK")
			if out := db1.run(t, ocf.Success, "start"); !hasWaits && !strings.Contains(out, "denies the account") {
				t.Errorf("the start has logged %q", out)
			}
			if got := hasAddress(t, "eth0", floatingIP+"/24"); got != hasWaits {
				t.Errorf("the node has the address: %v", got)
			}
		})
	}
}

// The sessions of the holder end before it refuses writes, and the operator's read_only stays.
func TestSingleWriter(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	db1 := c.nodes[0]
	if err := db1.admission().SetSingleWriter(true); err != nil {
		t.Fatal(err)
	}
	check := func(action, want string) {
		t.Helper()
		db1.run(t, ocf.Success, action)
		if got := c.query(t, "SELECT CONCAT(@@read_only) IN ('1', 'ON')"); got != want {
			t.Errorf("after %s, read_only is %s, want %s", action, got, want)
		}
	}
	c.open(t, "192.168.144.1:3307")
	check("stop", "1")
	c.waitSessions(t, 0, "TRUE")
	check("start", "0")
	c.query(t, "SET GLOBAL read_only=ON")
	check("stop", "1")
	check("start", "1")
}

// A server that the agent may not make read-only keeps its turn as the holder.
func TestDeniedReadOnly(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	db1 := c.nodes[0]
	if err := db1.admission().SetSingleWriter(true); err != nil {
		t.Fatal(err)
	}
	c.query(t, "REVOKE READ_ONLY ADMIN ON *.* FROM CURRENT_USER()")
	db1.run(t, ocf.Success, "stop")
	if out := db1.run(t, ocf.Success, "start"); !hasAddress(t, "eth0", floatingIP+"/24") {
		t.Errorf("the node has no address: %s", out)
	}
}
