package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/beevik/etree"
	"github.com/vishvananda/netns"

	"holdfast/agents/internal/admission"
	"holdfast/cib"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// testCluster has three nodes, each with a server, and a client. Of Pacemaker, it has only the node
// attributes and a small CIB.
type testCluster struct {
	testNetwork
	nodes []*testNode

	mu          sync.Mutex                   // protects the fields below
	attributes  map[string]map[string]string // private attributes, by name and node
	notPrimary  error                        // the result of CheckPrimary on all nodes
	notPlanned  error                        // the result of CheckPlannedMove on all nodes
	isColocated bool                         // the floating IP follows a server
	lostHolder  string                       // a node that Corosync has lost with the floating IP
	peers       []string                     // the result of Peers on all nodes
}

// testNode is a node, and the agent's connection to its server and to Pacemaker.
type testNode struct {
	c             *testCluster
	name          string
	namespace     netns.NsHandle
	kernel        kernel
	serverTimeout time.Duration
	background    sync.WaitGroup
}

// CheckPrimary returns notPrimary, by default none.
func (n *testNode) CheckPrimary() error {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return n.c.notPrimary
}

func (n *testNode) admission() admission.Server {
	return admission.Server{Directory: "/run/holdfast/" + n.name}
}

func (n *testNode) NotifyService() error { return errors.New("the test has no service") }

func (n *testNode) Peers(context.Context) ([]string, error) { return n.c.peers, nil }

func (n *testNode) Request(_ context.Context, ch pacemaker.Change) error {
	n.c.setAttribute(ch)
	return nil
}

// CIB has the floating IP, an address for reading, and the servers.
func (n *testNode) CIB(context.Context) (cib.State, error) {
	constraints, status := "", ""
	if n.c.isColocated {
		constraints = `<rsc_colocation id="a" rsc="vip" with-rsc="galera" score="INFINITY"/><rsc_colocation id="c" rsc="second" with-rsc="vip" score="INFINITY"/>
			<rsc_colocation id="b" rsc="reader-1" with-rsc="galera" score="INFINITY"/>`
	}
	if n.c.lostHolder != "" {
		status = fmt.Sprintf(`<node_state id="1" uname=%q in_ccm="false" crmd="offline"><lrm id="1"><lrm_resources><lrm_resource id="vip">
			<lrm_rsc_op id="vip_last_0" operation="start" interval="0" call-id="5" op-status="0" rc-code="0"/></lrm_resource></lrm_resources></lrm></node_state>`, n.c.lostHolder)
	}
	d := etree.NewDocument()
	err := d.ReadFromString(`<cib admin_epoch="0" epoch="1" num_updates="0"><configuration><resources><primitive id="galera" provider="holdfast" type="galera"/>
		<primitive id="vip" provider="holdfast" type="IPaddr2"><instance_attributes id="v"><nvpair id="ip" name="ip" value="` + floatingIP + `"/></instance_attributes></primitive>
		<primitive id="second" provider="holdfast" type="IPaddr2"/><primitive id="reader-1" provider="holdfast" type="IPaddr2"/></resources><constraints>` + constraints + `</constraints></configuration><status>` + status + `</status></cib>`)
	return cib.Read(d.Root()), err
}

// IsWanted always returns true.
func (n *testNode) IsWanted(context.Context, string, string) (bool, error) { return true, nil }

// MustReportSuccess always returns false.
func (n *testNode) MustReportSuccess(context.Context, string, string, time.Duration) bool {
	return false
}

// CheckPlannedMove returns notPlanned, so by default each stop is a planned move.
func (n *testNode) CheckPlannedMove(context.Context, string, string) error {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return n.c.notPlanned
}

// Private returns the values of a private attribute by node.
func (n *testNode) Private(_ context.Context, name string) (map[string]string, error) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return maps.Clone(n.c.attributes[name]), nil
}

// SetPrivate changes a private attribute.
func (n *testNode) SetPrivate(_ context.Context, ch pacemaker.Change) error {
	n.c.setAttribute(ch)
	return nil
}

// setAttribute sets a private attribute, or deletes it for the value "".
func (c *testCluster) setAttribute(ch pacemaker.Change) {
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
func (c *testCluster) deleteAttributes(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, values := range c.attributes {
		delete(values, node)
	}
}

const floatingIP = "192.168.144.2"

// newTestCluster starts a server on each node, and the floating IP on db1.
func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	c := &testCluster{testNetwork: newTestNetwork(t), attributes: map[string]map[string]string{}}
	c.addSwitch(t)
	c.addNode(t, "db2", 4)
	c.addNode(t, "db3", 5)
	c.onClient(t, func() { ip(t, "addr add 192.168.144.9/24 dev switch") })
	for _, name := range []string{"db1", "db2", "db3"} {
		n := &testNode{c: c, name: name, kernel: netlinkKernel{}, namespace: c.agentNS}
		if name != "db1" {
			var err error
			if n.namespace, err = netns.GetFromName(name); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { n.namespace.Close() })
		}
		c.nodes = append(c.nodes, n)
		c.setAttribute(pacemaker.Change{Node: name, Name: pacemaker.ProtocolAttribute, Value: "4"})
		go serveEcho(n.listen(t, 3306), name)
		t.Cleanup(n.background.Wait)
	}
	c.nodes[0].run(t, ocf.Success, "start")
	return c
}

// listen opens a port on the node.
func (n *testNode) listen(t *testing.T, port int) (server net.Listener) {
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

// agent returns the agent of the node.
func (n *testNode) agent() *agent {
	return &agent{
		kernel: n.kernel, cluster: n, server: n, admission: n.admission(), serverTimeout: cmp.Or(n.serverTimeout, time.Minute), state: runDirectory{"/run/holdfast/" + n.name},
		announcer: announceProgram{path: n.c.announce, directory: "/run/holdfast/" + n.name},
	}
}

// run runs an action on the node, and checks its exit status.
func (n *testNode) run(t *testing.T, want ocf.Code, action string, params ...string) string {
	t.Helper()
	env := map[string]string{
		"OCF_RESKEY_ip": floatingIP, "OCF_RESKEY_arp_late": "0", "OCF_RESKEY_end_connections": "true",
		"OCF_RESKEY_CRM_meta_on_node": n.name, "OCF_RESKEY_CRM_meta_interval": "1000",
		"OCF_RESKEY_CRM_meta_timeout": "300000",
	}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		env["OCF_RESKEY_"+name] = value
	}
	env["OCF_RESOURCE_INSTANCE"] = cmp.Or(env["OCF_RESKEY_instance"], "vip")
	if action == "probe" {
		action, env["OCF_RESKEY_CRM_meta_interval"] = "monitor", "0"
	}
	a := n.agent()
	execute := func(a *agent, action string) (ocf.Code, string) {
		var output bytes.Buffer
		code := ocf.Run(context.Background(), agentDefinition(a), ocf.Env{
			Args: []string{action}, Getenv: func(name string) string { return env[name] }, Stdout: &output, Stderr: &output,
		})
		return code, output.String()
	}
	var output string
	n.c.inNamespace(t, n.namespace, func() {
		var code ocf.Code
		if code, output = execute(a, action); code != want {
			t.Errorf("%s on %s: status %v, want %v: %s", action, n.name, code, want, output)
		}
	})
	return output
}

// configuration returns the addresses, routes and firewall rules of the node, which a drain changes.
func (n *testNode) configuration(t *testing.T) string {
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
