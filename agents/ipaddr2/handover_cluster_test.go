package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"holdfast/internal/crm"
	"holdfast/ocf"
)

// handOverCluster has three nodes, each with a server, and a client. Of Pacemaker, it has only the node
// attributes.
type handOverCluster struct {
	testNetwork
	nodes []*handOverNode

	mu               sync.Mutex                   // protects the fields below
	attributes       map[string]map[string]string // private attributes, by name and node
	failingDeletions int                          // so many deletions of an attribute fail
	hangs            bool                         // no change of an attribute is confirmed
	notPrimary       error                        // the result of CheckPrimary on all nodes
	notPlanned       error                        // the result of CheckPlannedMove on all nodes
}

// handOverNode is a node, and the agent's connection to its server and to Pacemaker.
type handOverNode struct {
	c          *handOverCluster
	name       string
	namespace  netns.NsHandle
	kernel     kernel
	database   database
	background sync.WaitGroup
	// inBackground is the kernel for the process in the background. nil: this process is killed at once.
	inBackground kernel
	before       string // the configuration before the first start
}

// CheckPrimary returns the error that setPrimary has set, by default none.
func (n *handOverNode) CheckPrimary() error {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return n.c.notPrimary
}

// IsWanted always returns true.
func (n *handOverNode) IsWanted(context.Context, string, string) (bool, error) { return true, nil }

// MustReportSuccess always returns false.
func (n *handOverNode) MustReportSuccess(context.Context, string, string, time.Duration) bool {
	return false
}

// CheckPlannedMove returns notPlanned, so by default each stop is a planned move.
func (n *handOverNode) CheckPlannedMove(context.Context, string, string) error {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return n.c.notPlanned
}

// IsUnfit reports whether the test has set the attribute galera-unfit of the node.
func (n *handOverNode) IsUnfit(ctx context.Context, node string) bool {
	values, _ := n.Private(ctx, "galera-unfit")
	return values[node] != ""
}

// Private returns the values of a private attribute by node.
func (n *handOverNode) Private(_ context.Context, name string) (map[string]string, error) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return maps.Clone(n.c.attributes[name]), nil
}

// SetPrivate changes a private attribute. The first failingDeletions deletions fail, and all while the attribute manager
// hangs. If it hangs, a new value is set, but SetPrivate also returns an error.
func (n *handOverNode) SetPrivate(_ context.Context, ch crm.Change) error {
	n.c.mu.Lock()
	hangs, fails := n.c.hangs, ch.Value == "" && (n.c.hangs || n.c.failingDeletions > 0)
	if fails {
		n.c.failingDeletions--
	}
	n.c.mu.Unlock()
	if !fails {
		n.c.setAttribute(ch)
	}
	if fails || hangs {
		return context.DeadlineExceeded
	}
	return nil
}

// setHanging makes the attribute managers hang or answer again.
func (c *handOverCluster) setHanging(hangs bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hangs = hangs
}

// setAttribute sets a private attribute, or deletes it for the value "".
func (c *handOverCluster) setAttribute(ch crm.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.attributes[ch.Name] == nil {
		c.attributes[ch.Name] = map[string]string{}
	}
	delete(c.attributes[ch.Name], ch.Node)
	if ch.Value != "" {
		c.attributes[ch.Name][ch.Node] = ch.Value
	}
}

// deleteAttributes deletes all attributes of a node, as Pacemaker does when the node is lost.
func (c *handOverCluster) deleteAttributes(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, values := range c.attributes {
		delete(values, node)
	}
}

// setPrimary sets the result of CheckPrimary.
func (c *handOverCluster) setPrimary(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notPrimary = err
}

const floatingIP = "192.168.144.2"

// newHandOverCluster starts a server on each node, and the floating IP on db1.
func newHandOverCluster(t *testing.T) *handOverCluster {
	t.Helper()
	c := &handOverCluster{testNetwork: newTestNetwork(t), attributes: map[string]map[string]string{}}
	c.addSwitch(t)
	c.addNode(t, "db2", 4)
	c.addNode(t, "db3", 5)
	c.onClient(t, func() { ip(t, "addr add 192.168.144.9/24 dev switch") })
	for _, name := range []string{"db1", "db2", "db3"} {
		n := &handOverNode{c: c, name: name, kernel: netlinkKernel{}, inBackground: netlinkKernel{}, namespace: c.agentNS}
		if name != "db1" {
			var err error
			if n.namespace, err = netns.GetFromName(name); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { n.namespace.Close() })
		}
		c.nodes = append(c.nodes, n)
		c.setAttribute(crm.Change{Node: name, Name: crm.ProtocolAttribute, Value: "4"})
		go serveEcho(n.listen(t, 3306), name)
		n.before = n.configuration(t)
		t.Cleanup(n.background.Wait)
	}
	// This ends all hand-overs. Otherwise, those of nodes without a network would end only after hand_over.
	t.Cleanup(func() { c.setPrimary(errors.New("the test has ended")) })
	c.nodes[0].run(t, ocf.Success, "start")
	return c
}

// listen opens a port on the node.
func (n *handOverNode) listen(t *testing.T, port int) (server net.Listener) {
	t.Helper()
	n.c.inNamespace(t, n.namespace, func() {
		var err error
		if server, err = net.Listen("tcp", fmt.Sprintf("[::]:%d", port)); err != nil {
			t.Fatal(err)
		}
	})
	t.Cleanup(func() { server.Close() })
	return server
}

// serveEcho sends the name of the node to each client, and then all data that it receives from the client.
func serveEcho(server net.Listener, name string) {
	for {
		connection, err := server.Accept()
		if err != nil {
			return
		}
		go func() {
			defer connection.Close()
			fmt.Fprintln(connection, name)
			_, _ = io.Copy(connection, connection) // the connection may end at any time
		}()
	}
}

// agent returns the agent of the node. It cannot start a process in the background.
func (n *handOverNode) agent() *agent {
	return &agent{
		kernel: n.kernel, cluster: n, server: n, database: n.database, state: runDirectory{"/run/holdfast/" + n.name},
		announcer:       announceProgram{path: n.c.announce, directory: "/run/holdfast/" + n.name},
		handOverTimeout: time.Minute,
	}
}

// run runs an action on the node, and checks its exit status. Its process in the background is a goroutine of this
// test, which continues after the action.
func (n *handOverNode) run(t *testing.T, want ocf.Code, action string, params ...string) string {
	t.Helper()
	env := map[string]string{
		"OCF_RESKEY_ip": floatingIP, "OCF_RESKEY_arp_late": "0", "OCF_RESKEY_hand_over": "60", "OCF_RESKEY_end_connections": "true",
		"OCF_RESOURCE_INSTANCE": "vip", "OCF_RESKEY_CRM_meta_on_node": n.name, "OCF_RESKEY_CRM_meta_interval": "1000",
		"OCF_RESKEY_CRM_meta_timeout": "300000",
	}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		env["OCF_RESKEY_"+name] = value
	}
	if action == "probe" {
		action, env["OCF_RESKEY_CRM_meta_interval"] = "monitor", "0"
	}
	ended := make(chan struct{})
	a := n.agent()
	execute := func(a *agent, action string) (ocf.Code, string) {
		var output bytes.Buffer
		code := ocf.Run(context.Background(), agentDefinition(a), ocf.Env{
			Args: []string{action}, Getenv: func(name string) string { return env[name] }, Stdout: &output, Stderr: &output,
		})
		return code, output.String()
	}
	a.startInBackground = func() error {
		if n.inBackground == nil {
			return nil
		}
		n.background.Go(func() {
			runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
			<-ended
			if err := netns.Set(n.namespace); err != nil {
				t.Error(err)
				return
			}
			background := *a
			background.kernel = n.inBackground
			code, output := execute(&background, endHandOverAction)
			t.Logf("%s in the background: %v %s", n.name, code, output)
		})
		return nil
	}
	var output string
	n.c.inNamespace(t, n.namespace, func() {
		var code ocf.Code
		if code, output = execute(a, action); code != want {
			t.Errorf("%s on %s: status %v, want %v: %s", action, n.name, code, want, output)
		}
	})
	close(ended)
	return output
}

// move moves the floating IP between two nodes, as Pacemaker does.
func (c *handOverCluster) move(t *testing.T, from, to *handOverNode, params ...string) {
	t.Helper()
	from.run(t, ocf.Success, "stop", params...)
	to.run(t, ocf.Success, "start", params...)
	from.run(t, ocf.NotRunning, "probe", params...)
	to.run(t, ocf.Success, "probe", params...)
}

// configuration returns the addresses, routes and firewall rules of the node, which a hand-over changes.
func (n *handOverNode) configuration(t *testing.T) string {
	t.Helper()
	var all string
	n.c.inNamespace(t, n.namespace, func() {
		rules, err := exec.Command("nft", "list", "ruleset").CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s; install nftables", err, rules)
		}
		all = ip(t, "-4 addr") + ip(t, "rule") + ip(t, "-4 route show table all") + string(rules)
	})
	return all
}

// checkClean waits for the end of the hand-over, stops the floating IP on its holder, and checks that all nodes have
// the same configuration as before the test.
func (c *handOverCluster) checkClean(t *testing.T, holder *handOverNode) {
	t.Helper()
	for _, n := range c.nodes {
		n.background.Wait()
	}
	holder.run(t, ocf.Success, "monitor")
	holder.run(t, ocf.Success, "stop", "hand_over=0")
	for _, n := range c.nodes {
		n.checkUnchanged(t)
	}
	if left := c.attributes[handOverAttribute(netip.MustParseAddr(floatingIP))]; len(left) > 0 {
		t.Errorf("node attributes %v", left)
	}
}

// checkUnchanged checks that the node has the same configuration as before the first start.
func (n *handOverNode) checkUnchanged(t *testing.T) {
	t.Helper()
	if now := n.configuration(t); now != n.before {
		t.Errorf("%s has\n%s\nwant\n%s", n.name, now, n.before)
	}
}

// TestHandOver moves the floating IP several times. Each client keeps its connection to the node that accepted it.
func TestHandOver(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	var clients []*testClient
	holder := c.nodes[0]
	for _, next := range []int{1, 2, 0, 2, 1} {
		clients = append(clients, c.connect(t))
		if got := clients[len(clients)-1].server; got != holder.name {
			t.Errorf("a new connection goes to %s, not to %s", got, holder.name)
		}
		c.move(t, holder, c.nodes[next])
		holder = c.nodes[next]
		for _, client := range clients {
			client.checkServed(t)
		}
	}
	for _, client := range clients {
		client.Close()
	}
	c.checkClean(t, holder)
}
