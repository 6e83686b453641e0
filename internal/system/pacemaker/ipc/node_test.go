//go:build lab

// These tests run on a node of a cluster, as root. tests/cluster copies them there.
package ipc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/corosync"
	"holdfast/internal/system/qb"
)

// timeout is the longest time that any step of these tests may take.
const timeout = 4 * time.Minute

// deadline returns a context that ends after d, or at the end of the test.
func deadline(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// dial connects to a service of Pacemaker on this node.
func dial(t *testing.T, service string) *qb.Conn {
	t.Helper()
	return dialWith(t, nodeDialer(t), service)
}

// nodeDialer returns the dialer for the services of Pacemaker on this node.
func nodeDialer(t *testing.T) *qb.Dialer {
	t.Helper()
	d, err := NewDialer()
	if err != nil {
		t.Fatalf("%v; this test runs on a node of a lab: make cluster-test", err)
	}
	return d
}

func dialWith(t *testing.T, d *qb.Dialer, service string) *qb.Conn {
	t.Helper()
	c, err := d.Dial(deadline(t, timeout), service)
	if err != nil {
		t.Fatalf("%v; this test runs on a node of a lab: make cluster-test", err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// command runs a command on the node, and returns its output.
func command(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(deadline(t, timeout), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
	return strings.TrimSpace(string(out))
}

// follow reads the CIB, and subscribes to its changes.
func follow(t *testing.T, c *qb.Conn) (*CIB, Snapshot) {
	t.Helper()
	cib, err := OpenCIB(deadline(t, timeout), c)
	if err != nil {
		t.Fatal(err)
	}
	s, err := cib.Follow(deadline(t, timeout))
	if err != nil {
		t.Fatal(err)
	}
	return cib, s
}

func TestNodeCIBShowsAttributeUpdates(t *testing.T) {
	c := dial(t, ServiceCIB)
	t.Logf("connected by %v to %+v, messages of up to %d bytes", c.Mode(), c.Peer(), c.MaxMessage())
	cib, s := follow(t, c)
	if s.CIB.FindElement("./configuration/nodes/node") == nil || s.CIB.FindElement("./status/node_state") == nil {
		t.Fatal("the CIB has no nodes")
	}
	attributes := OpenAttributes(dial(t, ServiceAttributes))
	node, value := command(t, "crm_node", "--name"), fmt.Sprint(time.Now().UnixNano())
	begin := time.Now()
	if err := attributes.Update(deadline(t, timeout), node, "bridge-test", value); err != nil {
		t.Fatal(err)
	}
	for {
		p, err := cib.Next(deadline(t, timeout))
		if err != nil {
			t.Fatal(err)
		}
		if p.Diff.FindElement(fmt.Sprintf(".//[@value='%s']", value)) != nil {
			t.Logf("%v -> %v, %v after the request", p.Source, p.Target, p.Received.Sub(begin))
			break
		}
	}
	if got, err := attributes.Query(deadline(t, timeout), "bridge-test"); err != nil || got[node] != value {
		t.Errorf("the attribute manager returned %v, %v", got, err)
	}
	if err := attributes.Delete(deadline(t, timeout), node, "bridge-test"); err != nil {
		t.Error(err)
	}
	if _, err := attributes.Query(deadline(t, timeout), "no-such-attribute"); !errors.Is(err, ErrNoAttribute) {
		t.Errorf("an attribute that does not exist: %v", err)
	}
}

// TestNodeCIBReceivesAllChanges: after 50 changes, the follower has the version that a query
// returns, and no patch was missing.
func TestNodeCIBReceivesAllChanges(t *testing.T) {
	cib, s := follow(t, dial(t, ServiceCIB))
	node := command(t, "crm_node", "--name")
	for i := range 50 {
		command(t, "crm_attribute", "--node", node, "--name", "bridge-storm", "--lifetime", "reboot", "--update", fmt.Sprint(i))
	}
	_, want := follow(t, dial(t, ServiceCIB))
	known := s.Version
	for known.Compare(want.Version) < 0 {
		p, err := cib.Next(deadline(t, timeout))
		if err != nil {
			t.Fatalf("after %v: %v", known, err)
		}
		if p.Source != known {
			t.Fatalf("from %v to %v, after %v", p.Source, p.Target, known)
		}
		known = p.Target
	}
	t.Logf("from %v to %v", s.Version, known)
}

func TestNodeFencerAnswers(t *testing.T) {
	f, err := OpenFencer(deadline(t, timeout), dial(t, ServiceFencer))
	if err != nil {
		t.Fatal(err)
	}
	history, err := f.History(deadline(t, timeout))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%+v", history)
}

func TestNodeQuorumAndSettings(t *testing.T) {
	d := corosync.NewDialer()
	q, err := corosync.FollowQuorum(deadline(t, timeout), dialWith(t, d, "quorum"))
	if err != nil {
		t.Fatal(err)
	}
	seen := map[corosync.Kind]bool{}
	for len(seen) < 2 {
		e, err := q.Next(deadline(t, timeout))
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%+v", e)
		if len(e.Members) != 3 || e.Kind == corosync.QuorumChanged && !e.Quorate || e.Ring.Sequence == 0 {
			t.Errorf("want three nodes with quorum: %+v", e)
		}
		seen[e.Kind] = true
	}
	settings, err := corosync.NewMap(dialWith(t, d, "cmap")).Settings(deadline(t, timeout))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%+v", settings)
	if settings.Token <= 0 || settings.Consensus <= 0 || len(settings.Nodes) != 3 || settings.Nodes[0].Name == "" {
		t.Errorf("settings %+v", settings)
	}
}

// TestNodeSlowReader reads no events until Pacemaker disconnects the client. Then it must still
// receive all events that were sent, and the error.
func TestNodeSlowReader(t *testing.T) {
	d, err := NewDialer()
	if err != nil {
		t.Fatal(err)
	}
	d.QueueBytes = 1
	c := dialWith(t, d, ServiceCIB)
	cib, s := follow(t, c)
	id, node := command(t, "crm_node", "--cluster-id"), command(t, "crm_node", "--name")
	writer := dial(t, ServiceCIBWrite)
	for i := range 900 {
		if err := modify(deadline(t, timeout), writer, "status", newElement("node_state", "id", id, "uname", node, "bridge-storm", strconv.Itoa(i))); err != nil {
			t.Fatal(err)
		}
	}
	known, n := s.Version, 0
	for {
		p, err := cib.Next(deadline(t, timeout))
		if errors.Is(err, qb.ErrDisconnected) {
			break
		}
		if err != nil || p.Source != known {
			t.Fatalf("change %d, from %v after %v: %v", n, p.Source, known, err)
		}
		known, n = p.Target, n+1
	}
	t.Logf("disconnected after %d changes up to %v; %+v", n, known, c.Stats())
	if n < 10 || c.Stats().Stalled == 0 {
		t.Errorf("disconnected after %d changes; %+v", n, c.Stats())
	}
}

// TestNodePacemakerRestarts: a restart of Pacemaker ends the connection, and the client can connect
// again.
func TestNodePacemakerRestarts(t *testing.T) {
	cib, _ := follow(t, dial(t, ServiceCIB))
	command(t, "systemctl", "restart", "pacemaker")
	var err error
	for err == nil {
		_, err = cib.Next(deadline(t, timeout))
	}
	if !errors.Is(err, qb.ErrDisconnected) {
		t.Errorf("got %v, want ErrDisconnected", err)
	}
	// The CIB manager starts first, but the next test needs all daemons.
	command(t, "sh", "-c", `until crm_mon -1 2>/dev/null | grep -q "partition with quorum" && stonith_admin --list-registered >/dev/null 2>&1; do sleep 0.2; done`)
	command(t, "crm_resource", "--wait", "--timeout", "100")
	follow(t, dial(t, ServiceCIB))
}

// TestNodeLargeCIB makes the CIB larger than a message. Pacemaker then compresses the patch, and
// the answer to a query. The elements are few and large: the CIB manager needs seconds for thousands
// of siblings, and pacemakerd kills a daemon that does not answer.
func TestNodeLargeCIB(t *testing.T) {
	cib, _ := follow(t, dial(t, ServiceCIB))
	var large strings.Builder
	large.WriteString(`<node_state id="holdfast-large" uname="holdfast-large">`)
	const n = 200
	for i := range n {
		fmt.Fprintf(&large, `<lrm id="holdfast-large-%d" text="%01400d"/>`, i, i)
	}
	large.WriteString("</node_state>")
	file := t.TempDir() + "/large.xml"
	if err := os.WriteFile(file, []byte(large.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	command(t, "cibadmin", "--create", "--scope", "status", "--xml-file", file)
	t.Cleanup(func() {
		cmd := exec.Command("cibadmin", "--delete", "--xml-text", `<node_state id="holdfast-large"/>`)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("remove the large state: %v\n%s", err, out)
		}
	})
	for {
		p, err := cib.Next(deadline(t, timeout))
		if err != nil {
			t.Fatal(err)
		}
		if got := len(p.Diff.FindElements(".//lrm")); got >= n {
			break
		}
	}
	_, s := follow(t, dial(t, ServiceCIB))
	if got := len(s.CIB.FindElements("./status/node_state[@id='holdfast-large']/lrm")); got != n {
		t.Errorf("the CIB has %d of %d elements", got, n)
	}
}

// TestNodeFencingAndMembership fences another node, and checks the events for the start and the end
// of the fencing, the fencing history, and the membership without the node. It is the last test,
// because the node is still booting when it ends.
func TestNodeFencingAndMembership(t *testing.T) {
	ctx := deadline(t, timeout)
	f, err := OpenFencer(ctx, dial(t, ServiceFencer))
	if err != nil {
		t.Fatal(err)
	}
	q, err := corosync.FollowQuorum(ctx, dialWith(t, corosync.NewDialer(), "quorum"))
	if err != nil {
		t.Fatal(err)
	}
	target := command(t, "sh", "-c", `crm_node --list | grep -v " $(crm_node --name) " | awk 'NR == 1 { print $2 }'`)
	id, err := strconv.ParseUint(command(t, "sh", "-c", "crm_node --list | awk '$2 == \""+target+"\" { print $1 }'"), 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	fenced := make(chan error, 1)
	go func() {
		fenced <- exec.CommandContext(ctx, "stonith_admin", "--reboot", target, "--timeout", "60").Run()
	}()
	begun := time.Time{}
	for {
		e, err := f.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if e.Ended == nil {
			if begun.IsZero() {
				begun = e.Received
			}
			continue
		}
		t.Logf("%+v, %v after the first change of the history", *e.Ended, e.Received.Sub(begun))
		if begun.IsZero() || e.Ended.Target != target || e.Ended.Action != "reboot" || e.Ended.State != FencingDone || e.Status != 0 || e.Ended.Operation == "" {
			t.Errorf("%+v", e)
		}
		break
	}
	history, err := f.History(ctx)
	if err != nil || !slices.ContainsFunc(history, func(h Fencing) bool {
		return h.Target == target && h.State == FencingDone && time.Since(h.Completed).Abs() <= timeout
	}) {
		t.Errorf("history %+v, %v", history, err)
	}
	for {
		e, err := q.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if e.Kind == corosync.Membership && slices.Contains(e.Left, uint32(id)) {
			t.Logf("%+v", e)
			break
		}
	}
	if err := <-fenced; err != nil {
		t.Errorf("stonith_admin: %v", err)
	}
}
