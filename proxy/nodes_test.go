package main

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

// node is a relay for the writer port of one node. It refuses connections until it is opened.
type node struct {
	*relay
	listener    net.Listener
	causalReads atomic.Int32
	statusReads atomic.Int32
	isCutOff    atomic.Bool // causal reads get no answer
	hasNoticed  atomic.Bool // the status shows a change of the members
	isImpatient atomic.Bool // the suspect timeout is short
}

// leaseTime is the longest time for which the proxy relies on an answer of a node.
const leaseTime = 200 * time.Millisecond

var subnets atomic.Int32

// addNodes returns three nodes, each with its own address and certificate. They report each other as members.
func (f *fixture) addNodes() []*node {
	_, port, _ := net.SplitHostPort(f.relay.address) // no other test gets this port
	subnet := fmt.Sprintf("127.1.%d.", subnets.Add(1)%256)
	var nodes []*node
	var authorities []byte
	for i := range int32(3) {
		ip := fmt.Sprint(subnet, i+1)
		n := &node{relay: &relay{address: net.JoinHostPort(ip, port), server: f.testServer, links: map[*link]bool{}}}
		certificate, public, _ := newCertificate(ip, ip)
		n.certificate.Store(&certificate)
		n.node.Store(i + 1)
		n.rewrite.Store(new(func(command []byte) []byte {
			return n.simulate(command, fmt.Sprintf("%[1]s1:3306,%[1]s2:3306,,%[1]s3:3306", subnet))
		}))
		f.t.Cleanup(n.kill)
		nodes, authorities = append(nodes, n), append(authorities, public...)
	}
	f.writeFile("ca.pem", string(authorities))
	return nodes
}

func (n *node) simulate(command []byte, members string) []byte {
	if bytes.HasSuffix(command, []byte("wsrep_sync_wait=1 FOR SELECT 1 LIMIT 0")) {
		if n.causalReads.Add(1); n.isCutOff.Load() {
			return bytes.Replace(command, []byte("1 LIMIT 0"), []byte("SLEEP(1000)"), 1)
		}
	}
	if options := []byte("@@wsrep_provider_options"); bytes.Contains(command, options) {
		timeout := "1H"
		if n.statusReads.Add(1); n.isImpatient.Load() {
			timeout = "0.5S"
		}
		return bytes.Replace(command, options, []byte("'evs.suspect_timeout = PT"+timeout+"'"), 1)
	}
	values := "CASE variable_name WHEN 'wsrep_incoming_addresses' THEN '" + members + "'"
	if n.hasNoticed.Load() {
		values += " WHEN 'wsrep_evs_state' THEN 'GATHER'"
	}
	return bytes.Replace(command, []byte("variable_value, UNIX"), []byte(values+" ELSE variable_value END, UNIX"), 1)
}

func (n *node) open() {
	n.isKilled.Store(false)
	n.listener = must(net.Listen("tcp", n.address))
	go n.accept(n.listener)
}

func (n *node) kill() {
	if n.isKilled.Store(true); n.listener != nil {
		n.listener.Close()
	}
	n.cutIf(func(*link) bool { return true })
}

func clusterOption(nodes ...*node) string {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.address)
	}
	return "--cluster=" + strings.Join(addresses, ",")
}

// awaitMore waits until a counter has grown by n.
func (f *fixture) awaitMore(what string, counter *atomic.Int32, n int32) {
	f.t.Helper()
	goal := counter.Load() + n
	await(f.t, what, func() bool { return counter.Load() >= goal })
}

// whichNode is answered with the number of the relay.
const whichNode = "SELECT @@wsrep_node_name"

func TestTheProxyFollowsTheWriterThroughAList(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	nodes := f.addNodes()
	nodes[0].isAway.Store(true)
	nodes[0].open()
	nodes[1].open()
	f.start(clusterOption(nodes[:2]...))
	c := f.connect(classic)
	f.expect("a start while a node hangs", f.doAll(c, whichNode), "2")

	f.doAll(c, "BEGIN", increase)
	nodes[1].isAway.Store(true)
	nodes[2].open()
	f.expect("a power cut, and a node that is not listed", c.do("COMMIT")+f.data()+" "+f.doAll(c, whichNode), "1,0 3")

	nodes[1].kill()
	nodes[1].isAway.Store(false)
	isCommitted := nodes[2].onCommand("COMMIT", true, func(*link, []byte) []byte {
		nodes[2].kill()
		return nil
	})
	c.send(wire.Query(increase))
	await(t, "the commit has lost its answer", isCommitted.Load)
	nodes[1].open()
	f.expect("a kill in a commit", c.readAnswer(mysql.COM_QUERY)+f.data()+" "+f.doAll(c, whichNode), "2,0 2")
	f.expect("failovers", f.metric("failovers_total"), "2")
}

func TestAKillStaysAKillWhileOtherNodesRefuse(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	nodes := f.addNodes()
	nodes[2].open()
	f.start(clusterOption(nodes...))
	c := f.connect(classic)
	f.runAsRoot("KILL " + f.serverID(c))
	f.awaitEnd("KILL", c)
}

func TestAHolderThatIsCutOffGetsNoRead(t *testing.T) {
	f := newFixture(t) // not parallel: the DDL of other tests would explain the wait
	nodes := f.addNodes()
	old := nodes[0]
	old.open()
	f.start(clusterOption(nodes...))
	c := f.connect(classic)
	f.doAll(c, whichNode)
	old.isCutOff.Store(true)
	time.Sleep(leaseTime)
	c.send(wire.Query(whichNode))
	f.awaitMore("the read has waited", &old.statusReads, 2)
	nodes[1].open()
	f.expect("the read", c.readAnswer(mysql.COM_QUERY)+" "+f.metric("reconnects_total"), "2 1")

	// The old holder still accepts logins, and the next search reaches only it at first.
	nodes[1].kill()
	f.awaitMore("the old holder is examined", &old.statusReads, 2)
	nodes[2].open()
	f.expect("the node and the failovers", f.doAll(c, whichNode)+" "+f.metric("failovers_total"), "3 2")
}

func TestALongDDLStopsNoRead(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	nodes := f.addNodes()
	n := nodes[0]
	n.open()
	f.start(clusterOption(nodes...))
	c := f.connect(classic)
	f.awaitMore("the lease is renewed", &n.causalReads, 3)
	n.isCutOff.Store(true)
	f.awaitQuery("SLEEP", true)
	f.runAsRoot("ALTER TABLE DB.counter FORCE") // the counter of the server is real, and the relay makes the DDL last
	time.Sleep(leaseTime)
	f.expect("a read", f.doAll(c, "SELECT n FROM counter"), "0;0")

	n.hasNoticed.Store(true)
	time.Sleep(leaseTime)
	c.send(wire.Query(whichNode))
	f.awaitMore("the read has waited", &n.statusReads, 2)
	nodes[1].open()
	f.expect("a read after that", c.readAnswer(mysql.COM_QUERY)+" "+f.metric("reconnects_total"), "2 1")
}

func TestTheProxyStartsWhileCausalReadsWait(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	nodes := f.addNodes()
	nodes[0].isCutOff.Store(true)
	nodes[0].isImpatient.Store(true)
	nodes[0].open()
	f.start(clusterOption(nodes...))
	f.expect("the node", f.doAll(f.connect(classic), whichNode), "1")
}

func TestAListReportsAWrongPassword(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	nodes := f.addNodes()
	nodes[1].open()
	f.exec(t, "ALTER USER "+f.name+" IDENTIFIED BY 'x', "+f.name+"b IDENTIFIED BY 'x'")
	status := f.run(t.Context(), clusterOption(nodes...))
	if status != 1 || !strings.Contains(f.log.String(), "check the file of --account") {
		t.Errorf("got status %d and %q", status, f.log.String())
	}
}

func TestClusterAddresses(t *testing.T) {
	for option, expected := range map[string]string{
		"db1":                        "db1:3306",
		"db1:7":                      "db1:7",
		"db1, db2:7,::1,[fd00::1]:8": "db1:3316 db2:7 [::1]:3316 [fd00::1]:8",
		"db1,db1:3316":               "",
		"db1,,db2":                   "",
		"db1:3306,db2:3306":          "",
	} {
		addresses, err := clusterAddresses(option)
		if got := strings.Join(addresses, " "); got != expected || (err != nil) != (expected == "") {
			t.Errorf("%s: got %q and %v, expected %q", option, got, err, expected)
		}
	}
}
