package health

import (
	"bufio"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
)

const vip = "192.168.205.70"

// step changes the state of db1. want is the answer to health checks after that.
type step struct {
	what string
	do   func(*Node)
	want State
}

// event returns a function that applies an event. If e has no Node, the event is about db1.
func event(e incident.Event) func(*Node) {
	if e.Node == "" {
		e.Node = "db1"
	}
	return func(n *Node) { n.Apply(e) }
}

// operation returns a function that applies the start or the end of an operation on galera.
func operation(kind incident.Kind, action string) func(*Node) {
	return event(incident.Event{Kind: kind, Op: incident.Operation{Resource: "galera", Action: action}})
}

// unit returns a function that applies the start or the end of the server process.
func unit(kind incident.Kind) func(*Node) {
	return event(incident.Event{Kind: kind, Unit: incident.Unit{Name: "mariadb.service"}})
}

// galera returns a function that applies a new Galera state of the server.
func galera(state string) func(*Node) {
	return event(incident.Event{Kind: incident.DatabaseChanged, Change: incident.Change{Value: state}})
}

// attribute returns a function that applies a changed node attribute of db1.
func attribute(name, value string) func(*Node) { return attributeOf("db1", name, value) }

// attributeOf returns a function that applies a changed node attribute of any node.
func attributeOf(node, name, value string) func(*Node) {
	return event(incident.Event{Kind: incident.AttributeChanged, Node: node, Change: incident.Change{Name: name, Value: value}})
}

// fitnessOf returns a function that applies a new fitness of a node, given as LEVEL CAUSE.
func fitnessOf(node, value string) func(*Node) {
	return attributeOf(node, "galera-fitness", value+" 2026-11-23T12:00:00.000Z")
}

// probe returns a function that applies the result of a probe.
func probe(p Probe) func(*Node) { return func(n *Node) { n.AddProbe(p) } }

// newPromoted returns db1 with a promoted server and the floating IP. The server on db2 is promoted, too.
func newPromoted() *Node {
	n := New("db1")
	event(incident.Event{Kind: incident.UnitStarted, Initial: true, Unit: incident.Unit{Name: "mariadb.service"}})(n)
	promote(n)
	return n
}

// promote applies the events of the first CIB and of the addresses of db1.
func promote(n *Node) {
	n.SetAddresses([]netip.Addr{netip.MustParseAddr(vip)})
	n.Apply(incident.Event{Kind: incident.ResourceKnown, Known: incident.ResourceInfo{Resource: "galera", Role: incident.RoleDatabase}})
	for _, node := range []string{"db1", "db2"} {
		event(incident.Event{Kind: incident.ResourceRunning, Node: node, Known: incident.ResourceInfo{Resource: "galera", Role: incident.RolePromoted}})(n)
	}
}

func TestNode(t *testing.T) {
	for name, steps := range map[string][]step{
		"the server is killed and recovered": {
			{"its process ends", unit(incident.UnitDied), Down},
			{"Pacemaker demotes it", operation(incident.OperationBegun, "demote"), Down},
			{"it starts", unit(incident.UnitStarted), Down},
			{"it receives a state transfer", galera("Joiner"), Down},
			{"it is synced", galera("Synced"), Drain},
			{"it is promoted", operation(incident.OperationEnded, "promote"), Ready},
		},
		"one slow answer changes nothing": {
			{"no answer", probe(Silent), Ready},
			{"an answer", probe(Accepts), Ready},
			{"no answer", probe(Silent), Ready},
		},
		"the server is frozen, and Pacemaker does not monitor it": {
			{"no answer", probe(Silent), Ready},
			{"no answer", probe(Silent), Down},
			{"an answer", probe(Accepts), Ready},
		},
		"the resource agent reports a frozen server": {
			{"report", event(incident.Event{Kind: incident.ServerHangs}), Down},
			{"an answer", probe(Accepts), Ready},
		},
		"all connections are in use": {
			{"no answer", probe(Silent), Ready},
			{"a refused login", probe(Busy), Ready},
			{"no answer", probe(Silent), Ready},
		},
		"the server uses another socket": {
			{"no socket", probe(NoSocket), Ready},
			{"no socket", probe(NoSocket), Ready},
		},
		"crmbridge was restarted while the component was not primary": {
			{"a refused query", probe(Refuses), Down},
			{"an answer", probe(Accepts), Ready},
		},
		"the node loses the other nodes": {
			{"its component is not primary", probe(Refuses), Down},
			{"Pacemaker keeps the server promoted", event(incident.Event{
				Kind: incident.OperationEnded, Op: incident.Operation{Resource: "galera", Action: "monitor", RC: ocfPromoted},
			}), Down},
			{"the network is back", galera("Synced"), Ready},
		},
		"the agent reports a non-primary server, which stays promoted": {
			{"report", fitnessOf("db1", "unfit non-primary"), Down},
			{"an answer", probe(Accepts), Drain},
			{"the report ends", attribute("galera-fitness", ""), Ready},
		},
		"a non-primary server is no better place for clients": {
			{"drained", attribute("holdfast-drain", "true"), Drain},
			{"db2 is not primary", fitnessOf("db2", "unfit non-primary"), Ready},
		},
		"a client logs in with a message of the server as its name": {
			{"refused login", galera("Disconnecting"), Ready},
		},
		"the server is a donor": {
			{"it sends a state transfer", galera("Donor"), Ready},
			{"it catches up", galera("Joined"), Ready},
		},
		"standby": {
			{"set", event(incident.Event{Kind: incident.StandbySet}), Drain},
			{"Pacemaker demotes the server", operation(incident.OperationBegun, "demote"), Drain},
			{"its process ends", unit(incident.UnitDied), Down},
			{"cleared", event(incident.Event{Kind: incident.StandbyCleared}), Down},
		},
		"an administrator drains the node": {
			{"set", attribute("holdfast-drain", "true"), Drain},
			{"cleared", attribute("holdfast-drain", ""), Ready},
		},
		"a usable node keeps its place, but the clients of a failed node go to a good one": {
			{"db3 is promoted", event(incident.Event{
				Kind: incident.ResourceRunning, Node: "db3", Known: incident.ResourceInfo{Resource: "galera", Role: incident.RolePromoted},
			}), Ready},
			{"db1 is desynced", fitnessOf("db1", "usable desynced"), Ready},
			{"db3 is lost", event(incident.Event{Kind: incident.NodeChanged, Node: "db3"}), Drain},
			{"db1 is good", attribute("galera-fitness", ""), Ready},
			{"db1 is the donor of db3", fitnessOf("db1", "usable desynced"), Ready},
		},
		"a usable node takes the clients if no node is good": {
			{"db1 is desynced", fitnessOf("db1", "usable desynced"), Ready},
			{"db2 is unfit", attributeOf("db2", "galera-unfit", "true"), Ready},
		},
		"clients return to a node only after the hold time": {
			{"the flag is set", attribute("galera-unfit", "true"), Drain},
			{"the server is locked", fitnessOf("db1", "unfit locked"), Drain},
			{"the flag is deleted", attribute("galera-unfit", ""), Drain},
			{"the server has recovered", fitnessOf("db1", "usable recovered"), Drain},
			{"the hold time ends", attribute("galera-fitness", ""), Ready},
		},
		"clients leave for a node that was recently unfit only with the floating IP": {
			{"db2 has recovered", fitnessOf("db2", "usable recovered"), Ready},
			{"the disk of db1 stalls", fitnessOf("db1", "unfit disk-stalled"), Ready},
			{"the flag follows", attribute("galera-unfit", "true"), Drain},
		},
		"a stall of the cluster does not drain a good node": {
			{"db1 reports it", fitnessOf("db1", "usable schema-change"), Ready},
			{"db2 reports it", fitnessOf("db2", "usable schema-change"), Ready},
			{"it ends on db2", attributeOf("db2", "galera-fitness", ""), Ready},
			{"it ends on db1", attribute("galera-fitness", ""), Ready},
		},
		"a stall of the cluster does not bring a usable node back": {
			{"db1 has recovered", fitnessOf("db1", "usable recovered"), Drain},
			{"db2 reports the stall", fitnessOf("db2", "usable flow-control"), Drain},
			{"db1 reports it", fitnessOf("db1", "usable flow-control"), Drain},
		},
		"an invalid fitness changes nothing": {
			{"set", attribute("galera-fitness", "excellent"), Ready},
		},
		"an administrator drains all nodes": {
			{"db1", attribute("holdfast-drain", "true"), Drain},
			{"db2", attributeOf("db2", "holdfast-drain", "true"), Ready},
		},
		"an administrator drains the only node with free disk space": {
			{"the disk of db2 is full", attributeOf("db2", "galera-unfit", "true"), Ready},
			{"db1 is drained", attribute("holdfast-drain", "true"), Ready},
			{"there is space on db2 again", attributeOf("db2", "galera-unfit", ""), Drain},
		},
		"the disk is full, and the other node is drained": {
			{"the agent reports the disk", attribute("galera-unfit", "true"), Drain},
			{"db2 is drained", attributeOf("db2", "holdfast-drain", "true"), Drain},
			{"the disk of db2 is full, too", attributeOf("db2", "galera-unfit", "true"), Ready},
		},
		"the disk is full, and the other server lags behind": {
			{"the agent reports the disk", attribute("galera-unfit", "true"), Drain},
			{"db2 lags behind", attributeOf("db2", "galera-unfit-for-reading", "true"), Drain},
		},
		"the server lags behind, and the disk of the other one is full": {
			{"the disk of db2", attributeOf("db2", "galera-unfit", "true"), Ready},
			{"the agent reports the lag", attribute("galera-unfit-for-reading", "true"), Ready},
		},
		"the disk of a drained node is full": {
			{"it is drained", attribute("holdfast-drain", "true"), Drain},
			{"the agent reports the disk", attribute("galera-unfit", "true"), Drain},
			{"there is space again", attribute("galera-unfit", ""), Drain},
			{"it is no longer drained", attribute("holdfast-drain", ""), Ready},
		},
		"the disk of the server is full": {
			{"the agent reports it", attribute("galera-unfit", "true"), Drain},
			{"there is space again", attribute("galera-unfit", ""), Ready},
		},
		"the server lags behind the cluster": {
			{"the agent reports it", attribute("galera-unfit-for-reading", "true"), Drain},
			{"it has caught up", attribute("galera-unfit-for-reading", ""), Ready},
		},
		"the disk is enlarged while the server lags behind": {
			{"the disk is full", attribute("galera-unfit", "true"), Drain},
			{"the agent sets the second attribute, too", attribute("galera-unfit-for-reading", "true"), Drain},
			{"there is space again", attribute("galera-unfit", ""), Drain},
			{"it has caught up", attribute("galera-unfit-for-reading", ""), Ready},
		},
		"the disks of all servers are full": {
			{"the disk of db1", attribute("galera-unfit", "true"), Drain},
			{"the disk of db2", attributeOf("db2", "galera-unfit", "true"), Ready},
		},
		"the disk is full, and the other node is lost": {
			{"the agent reports the disk", attribute("galera-unfit", "true"), Drain},
			{"db2 is lost", event(incident.Event{Kind: incident.NodeChanged, Node: "db2"}), Ready},
		},
		"the server is restarted by hand during maintenance": {
			{"maintenance", event(incident.Event{Kind: incident.MaintenanceSet}), Ready},
			{"its process ends", unit(incident.UnitDied), Down},
			{"it starts", unit(incident.UnitStarted), Down},
			{"it is synced", galera("Synced"), Ready},
		},
		"messages of the server were lost": {
			{"its process ends", unit(incident.UnitDied), Down},
			{"it starts", unit(incident.UnitStarted), Down},
			{"the journal is connected again", event(incident.Event{Kind: incident.Gap, Source: incident.FromJournal, Until: time.Unix(1, 0)}), Ready},
		},
		"other nodes, units and resources": {
			{"another server ends", event(incident.Event{Kind: incident.UnitDied, Node: "db2", Unit: incident.Unit{Name: "mariadb.service"}}), Ready},
			{"another unit ends", event(incident.Event{Kind: incident.UnitDied, Unit: incident.Unit{Name: "corosync.service"}}), Ready},
			{"another resource stops", event(incident.Event{Kind: incident.OperationBegun, Op: incident.Operation{Resource: "web", Action: "stop"}}), Ready},
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newPromoted()
			for _, s := range steps {
				if s.do(n); n.Answer().State != s.want {
					t.Errorf("%s: %+v, want %s", s.what, n.Answer(), s.want)
				}
			}
		})
	}
}

func TestFloatingIP(t *testing.T) {
	n := newPromoted()
	if a := n.AnswerFor(netip.MustParseAddr("::ffff:" + vip)); a.State != Ready {
		t.Errorf("with the address: %+v", a)
	}
	n.SetAddresses(nil)
	if a := n.AnswerFor(netip.MustParseAddr(vip)); a.State != Down {
		t.Errorf("without the address: %+v", a)
	}
	if a := n.Answer(); a.State != Ready {
		t.Errorf("for all clients: %+v", a)
	}
}

// TestFloatingIPWithoutPacemaker: only the address on the node and the state of the server count.
func TestFloatingIPWithoutPacemaker(t *testing.T) {
	ip, n := netip.MustParseAddr(vip), New("db1")
	for _, s := range []step{
		{"crmbridge has just started", func(*Node) {}, Down},
		{"the node has the address, and no CIB", func(n *Node) { n.SetAddresses([]netip.Addr{ip}) }, Ready},
		{"the server is promoted", promote, Ready},
		{"its demotion begins", operation(incident.OperationBegun, "demote"), Ready},
		{"it is non-primary", func(n *Node) { n.AddProbe(Refuses) }, Down},
		{"it is primary again", func(n *Node) { n.AddProbe(Accepts) }, Ready},
		{"it ends", unit(incident.UnitDied), Down},
	} {
		if s.do(n); n.AnswerFor(ip).State != s.want {
			t.Errorf("%s: %+v, want %s", s.what, n.AnswerFor(ip), s.want)
		}
	}
}

// TestDrainedNodeWithFloatingIP: no other node can serve the clients of the floating IP until Pacemaker
// moves it.
func TestDrainedNodeWithFloatingIP(t *testing.T) {
	for name, drain := range map[string]func(*Node){
		"an administrator drains the node": attribute("holdfast-drain", "true"),
		"the disk is full":                 attribute("galera-unfit", "true"),
		"standby":                          event(incident.Event{Kind: incident.StandbySet}),
	} {
		n := newPromoted()
		drain(n)
		if a := n.AnswerFor(netip.MustParseAddr(vip)); a.State != Ready {
			t.Errorf("%s: for clients of the floating IP: %+v", name, a)
		}
		if a := n.Answer(); a.State != Drain {
			t.Errorf("%s: for all clients: %+v", name, a)
		}
	}
}

// TestUnknown: before the CIB has been read, the answer is empty, so HAProxy keeps the last state of the node.
func TestUnknown(t *testing.T) {
	n := New("db1")
	attribute("master-galera", "100")(n)
	if a := n.Answer(); a.State != Unknown || a.AgentCheck() != "" || a.Delay(0, false) != startDelay {
		t.Errorf("%+v", a)
	}
}

// TestStoppedServer: an administrator stops a server during maintenance, and crmbridge starts later. Then
// Pacemaker still reports the server as promoted, and systemd does not report its end. Only the probes show
// that the server does not run.
func TestStoppedServer(t *testing.T) {
	n := New("db1")
	promote(n)
	n.AddProbe(NoSocket)
	n.AddProbe(NoSocket)
	if a := n.Answer(); a.State != Down {
		t.Errorf("%+v", a)
	}
}

func TestDelay(t *testing.T) {
	for _, test := range []struct {
		state        State
		age          time.Duration
		isFloatingIP bool
		want         time.Duration
	}{
		{Ready, time.Minute, false, pollDelay},
		{Ready, settled / 2, false, 0}, // HAProxy may not have received it
		{Drain, time.Minute, false, 0}, // a new HAProxy may use all nodes
		{Down, time.Minute, false, 0},
		{Down, time.Minute, true, pollDelay},
		{Down, settled / 2, true, 0},
	} {
		if got := (Answer{State: test.state}).Delay(test.age, test.isFloatingIP); got != test.want {
			t.Errorf("%+v: the delay is %v", test, got)
		}
	}
}

// TestRecordedFailovers applies the events of real failovers, as each node recorded them. The first drain lasts until all
// events of the first CIB are applied; load balancers do not see it.
func TestRecordedFailovers(t *testing.T) {
	for name, want := range map[string]string{
		"mariadb-killed-db1": "drain ready down drain ready",
		"mariadb-killed-db2": "drain ready",            // the donor
		"mariadb-killed-db3": "drain ready",            // gets the floating IP
		"cable-out-db1":      "drain ready drain down", // without probes
		"cable-out-db2":      "drain ready",
		"database-hung-db3":  "drain ready drain down ready",
		"planned-move-db1":   "drain ready",
	} {
		t.Run(name, func(t *testing.T) {
			file, err := os.Open(filepath.Join("../incident/testdata", name+".events.jsonl"))
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			n := New(name[len(name)-len("db1"):])
			var states []string
			lines := bufio.NewScanner(file)
			for lines.Buffer(nil, 1<<20); lines.Scan(); {
				var e incident.Event
				if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
					t.Fatal(err)
				}
				n.Apply(e)
				states = append(states, string(n.Answer().State))
			}
			if err := lines.Err(); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(slices.Compact(states), " "); got != "unknown "+want {
				t.Errorf("got %s", got)
			}
		})
	}
}
