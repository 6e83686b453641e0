package verdict_test

import (
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/verdict"
)

const (
	address  = "192.0.2.70"
	safe     = ", and the cluster would survive the loss of any node."
	atRisk   = ", but the cluster may not survive the loss of another node: "
	cannot   = "Clients cannot commit: "
	doubt    = "It is unknown whether clients can commit: "
	noAnswer = "no server answers on " + address + " port 3306"
	giveUp   = "; if lost: crm_attribute -l reboot -N db1 -n galera-ignore -v db3"
)

func on(node string) string { return "Clients can commit at " + address + " on " + node }

// cluster is observed by db1. At first, db2 has the floating IP, and db3 is its successor.
type cluster struct{ verdict.Facts }

func healthy() *cluster {
	c := &cluster{verdict.Facts{
		Now: time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC), Observer: "db1", HasDC: true, IsQuorate: true, IsFencingEnabled: true,
		FloatingIPs: []verdict.AddressFacts{{Resource: "vip", Address: netip.MustParseAddr(address), IsForWriting: true, Started: "db2", Successor: "db3"}},
	}}
	for _, name := range []string{"db1", "db2", "db3"} {
		c.Nodes = append(c.Nodes, verdict.NodeFacts{
			Name: name, Role: verdict.Promoted, IsOnline: true, HasServer: true, IsPromoted: true, Device: &findings.Device{},
			Report: &verdict.Report{Server: &verdict.Server{State: "Synced", IsPrimary: true, IsReady: true, Seqno: 42}},
		})
	}
	c.view("db1", "db2", "db3")
	c.addressOn("db2")
	return c
}

func (c *cluster) db(n int) *verdict.NodeFacts { return &c.Nodes[n-1] }
func (c *cluster) vip() *verdict.AddressFacts  { return &c.FloatingIPs[0] }

// view gives a new primary view to those of its members that report.
func (c *cluster) view(members ...string) {
	for _, n := range c.Nodes {
		if n.Report != nil && n.Report.Server != nil && slices.Contains(members, n.Name) {
			n.Report.Server.Members = members
			n.Report.Server.Seqno++
		}
	}
}

func (c *cluster) addressOn(nodes ...string) {
	c.vip().Refusal = map[bool]string{true: noAnswer}[len(nodes) == 0]
	for _, n := range c.Nodes {
		if n.Report != nil {
			n.Report.Addresses = []netip.Addr{}
			if slices.Contains(nodes, n.Name) {
				n.Report.Addresses = []netip.Addr{c.vip().Address}
			}
		}
	}
}

func (c *cluster) freezeCorosync() {
	c.IsCorosyncSilent, c.db(2).Report, c.db(3).Report = true, nil, nil
}

func (c *cluster) lose(n int, role verdict.Role) {
	*c.db(n) = verdict.NodeFacts{Name: c.db(n).Name, Role: role, Device: c.db(n).Device}
}

func (c *cluster) stopServer(n int, role verdict.Role) {
	node := c.db(n)
	node.Role, node.HasServer, node.IsPromoted = role, role == verdict.Starting, false
	node.Report = &verdict.Report{IsServerSilent: true, ServerError: "the server is not running", Addresses: []netip.Addr{}}
}

func (c *cluster) stopService(role verdict.Role) {
	for n := range 3 {
		c.stopServer(n+1, role)
	}
	c.vip().Started, c.vip().Successor, c.vip().Refusal = "", "", noAnswer
}

func (c *cluster) waitForDB2() {
	c.lose(2, verdict.Unclean)
	c.vip().Started, c.vip().Wait = "db3", &verdict.AddressWait{Node: "db3", LastHolder: "db2", Reason: "db2 may still serve it"}
}

type scenario struct {
	name    string
	change  func(*cluster)
	level   verdict.Level
	summary string
	advice  string // the end of the first remedy; "" if there is no wait
	more    string // a part of the JSON
}

func powerCutScenarios() []scenario {
	const old, corosync = doubt + "Corosync does not answer on db1, so the state of the other nodes is old.", "on another node"
	return []scenario{
		{"before Galera notices", func(c *cluster) { c.freezeCorosync(); c.addressOn() }, verdict.Unknown, old, corosync, ""},
		{"before the lease", func(c *cluster) { c.freezeCorosync(); c.view("db1", "db3"); c.addressOn() },
			verdict.Critical, cannot + "on db2, the server is not in the primary component.", corosync, ""},
		{"lease of another node", func(c *cluster) { c.freezeCorosync(); c.view("db1", "db3") },
			verdict.Warning, on("db3") + atRisk + "Galera has only 2 vote(s).", corosync, `"holder":"db3","leased":true}`},
		{"own lease", func(c *cluster) {
			c.freezeCorosync()
			c.view("db1", "db3")
			c.vip().Successor = "db1"
			c.addressOn("db1")
		},
			verdict.Warning, on("db1") + atRisk + "Galera has only 2 vote(s).", corosync, `"holder":"db1","leased":true}`},
		{"no successor, and the kernel of the holder answers", func(c *cluster) { c.freezeCorosync(); c.view("db1", "db3"); c.vip().Successor = "" },
			verdict.Critical, cannot + "on db2, the server is not in the primary component.", corosync, ""},
		{"Corosync has lost the holder", func(c *cluster) { c.lose(2, verdict.Unclean); c.view("db1", "db3"); c.addressOn("db3") },
			verdict.Warning, on("db3") + atRisk + "only 2 of 3 nodes are online.", "pcs stonith confirm db2", `"fencing":"pending"`},
		{"fenced", func(c *cluster) {
			c.lose(2, verdict.Offline)
			c.view("db1", "db3")
			c.addressOn("db3")
			c.vip().Started = "db3"
		},
			verdict.Warning, on("db3") + atRisk + "only 2 of 3 nodes are online.", "pcs cluster start db2", `"holder":"db3"`},
		{"of another node", func(c *cluster) { c.freezeCorosync(); c.view("db1", "db2") },
			verdict.Warning, on("db2") + atRisk + "Galera has only 2 vote(s).", corosync, `"holder":"db2"}`},
		{"the observer is cut off", func(c *cluster) { c.freezeCorosync(); c.addressOn(); c.db(1).Report.Server.IsPrimary = false }, verdict.Unknown, old, corosync, ""},
		{"of two nodes", func(c *cluster) {
			c.stopService(verdict.Stopped)
			c.lose(2, verdict.Unclean)
			c.lose(3, verdict.Unclean)
			c.IsQuorate = false
		}, verdict.Critical, "Clients cannot commit on the nodes that db1 reaches: they have no quorum.", "switch on db2 and db3, or repair the network between the nodes", `"quorum":false`},
		{"Corosync stands still for minutes", func(c *cluster) { c.freezeCorosync(); c.view("db1", "db2"); c.CorosyncSilence = 2 * time.Minute }, verdict.Unknown, old, corosync, ""},
		{"the kernel of a lost holder answers a minority", func(c *cluster) {
			c.lose(3, verdict.Offline)
			c.db(2).Role, c.db(2).IsOnline, c.db(2).Report = verdict.Unclean, false, nil // Pacemaker still lists its resources
			c.db(1).Report.Server.IsPrimary, c.IsQuorate = false, false
		}, verdict.Critical, "Clients cannot commit on the nodes that db1 reaches: they have no quorum.", "between the nodes", ""},
		{"a node without a report may have the lease", func(c *cluster) {
			c.lose(2, verdict.Unclean)
			c.view("db1", "db3")
			c.vip().Successor, c.db(3).Report = "", nil
		}, verdict.Unknown, doubt + "db2 is lost, and a machine answers at " + address + ", but not all nodes report their addresses.", "", ""},
		{"only Corosync stands still", (*cluster).freezeCorosync, verdict.Unknown, old, corosync, `"can_commit":false,"survives_loss":false`},
	}
}

func servingScenarios() []scenario {
	return []scenario{
		{"healthy", func(*cluster) {}, verdict.OK, on("db2") + safe, "", `"holder":"db2","successor":"db3"`},
		{"standby", func(c *cluster) { c.stopServer(1, verdict.Standby); c.view("db2", "db3", "arbitrator-db1") }, verdict.Warning, on("db2") + safe, "", `"vote":"arbitrator"`},
		{"Pacemaker is silent", func(c *cluster) { c.IsPacemakerSilent = true },
			verdict.Unknown, doubt + "Pacemaker does not answer on db1. Run this as root, or on another node.", "", `"waits":[]`},
		{"the successor hangs", func(c *cluster) { c.db(3).Report.IsTakeoverSilent = true }, verdict.Warning, on("db2") + safe, "", `"holder":"db2"}`},
		{"Pacemaker is late after a move", func(c *cluster) { c.addressOn("db1") }, verdict.OK, on("db1") + safe, "", `"holder":"db1"}`},
		{"an excluded holder still has the address", func(c *cluster) { c.addressOn("db2", "db3"); c.view("db1", "db3") },
			verdict.Warning, on("db3") + atRisk + "Galera has only 2 vote(s).", "", `"leased":true`},
		{"another machine has the address", func(c *cluster) { c.addressOn("other") },
			verdict.Unknown, doubt + "a machine answers at " + address + ", but no node has reported this address; it moves or this node joins just now, or another machine has it.", "", ""},
		{"this node has just booted", func(c *cluster) {
			c.stopService(verdict.Stopped)
			c.HasDC, c.IsQuorate, c.vip().Refusal = false, false, ""
		}, verdict.Unknown, doubt + "a machine answers at " + address + ", but no node has reported this address; it moves or this node joins just now, or another machine has it.", "", ""},
		{"unreadable interfaces", func(c *cluster) { c.db(2).Report.Addresses, c.db(3).Report.Addresses = nil, nil }, verdict.OK, on("db2") + safe, "", ""},
		{"the attribute is older than the server", func(c *cluster) { c.db(2).Fitness = fitness.Value{Level: fitness.Unfit, Cause: fitness.NonPrimary} },
			verdict.Warning, on("db2") + safe, "", "db2 is unfit"},
		{"fencing has failed", func(c *cluster) { c.waitForDB2(); c.db(2).HasFailedFencing = true },
			verdict.Warning, on("db2") + atRisk + "the fencing of db2 has failed.", "pcs stonith confirm db2", `"fencing":"failed"`},
		{"fencing has failed long ago", func(c *cluster) { c.db(2).HasFailedFencing = true }, verdict.OK, on("db2") + safe, "", ""},
		{"failcounts of the floating IP", func(c *cluster) { c.db(1).Exhausted, c.db(3).Exhausted = []string{"vip"}, []string{"vip"} },
			verdict.Warning, on("db2") + atRisk + "no other node can take the floating IP.", "pcs resource cleanup", ""},
		{"two holders", func(c *cluster) { c.addressOn("db2", "db3") }, verdict.Warning, on("db2") + safe, "", "db2 and db3 have the floating IP"},
		{"bad link", func(c *cluster) { c.db(3).LinkProblem = "it loses large packets" }, verdict.Warning, on("db2") + safe, "", "db3: it loses large packets"},
		{"no backup", func(c *cluster) { c.Backup = &backupstatus.Status{} }, verdict.Warning, on("db2") + safe, "", `"backup_problems":1`},
	}
}

func outageScenarios() []scenario {
	const none = cannot + "no node has the floating IP."
	return []scenario{
		{"the address is deleted", func(c *cluster) { c.addressOn() }, verdict.Critical, none, "pcs resource cleanup", ""},
		{"firewall", func(c *cluster) { c.vip().Refusal = noAnswer }, verdict.Critical, cannot + noAnswer + ".", "holdfast-cluster check there", ""},
		{"firewall during a standby", func(c *cluster) { c.stopServer(1, verdict.Standby); c.vip().Refusal = noAnswer }, verdict.Critical, cannot + noAnswer + ".", "holdfast-cluster check there", ""},
		{"other data", func(c *cluster) {
			c.stopService(verdict.Starting)
			c.db(2).Failure = " (monitor failed on db2: db2 has data of another cluster; to join with an SST, move the files out of /var/lib/mysql)"
		}, verdict.Critical, none, "troubleshooting.md", "db2 has data of another cluster)"},
		{"stall", func(c *cluster) {
			c.db(3).Fitness, c.db(3).Reason = fitness.Value{Level: fitness.Usable, Cause: fitness.SchemaChange}, "writes wait"
		}, verdict.Critical, cannot + "on db3, writes wait.", "on the others", ""},
		{"the excluded holder is not fenced", func(c *cluster) { c.waitForDB2(); c.view("db1", "db3"); c.addressOn() },
			verdict.Critical, cannot + "the floating IP waits on db3, because db2 may still serve it.", "pcs stonith confirm db2", ""},
		{"a failcount keeps the last writes away", func(c *cluster) {
			c.stopService(verdict.Starting)
			c.db(1).Failure, c.db(3).Exhausted = " (monitor failed on db1: start galera on db3, which may have the last writes"+giveUp+")", []string{"galera"}
		}, verdict.Critical, none, "pcs resource cleanup", "which may have the last writes)"},
		{"the node with the last writes is off", func(c *cluster) {
			c.stopService(verdict.Starting)
			c.lose(3, verdict.Offline)
			c.db(1).Reason = "waiting for db3" + giveUp
		}, verdict.Critical, none, "pcs cluster start db3", `"reason":"`},
		{"no election", func(c *cluster) {
			c.stopService(verdict.Starting)
			c.db(2).Failure = " (monitor failed on db2: no position; to bootstrap here: crm_attribute -l reboot -N db2 -n galera-bootstrap -v true)"
		}, verdict.Critical, none, "troubleshooting.md", "a server that can serve (monitor failed on db2: no position)"},
		{"Pacemaker waits for a lost result", func(c *cluster) { c.addressOn(); c.vip().Started = "" }, verdict.Critical, none, "pcs resource cleanup", "150 s"},
		{"banned everywhere", func(c *cluster) { c.addressOn(); c.vip().Started, c.vip().Banned = "", []string{"db1", "db2", "db3"} }, verdict.Critical, none, "pcs resource clear vip", ""},
		{"disabled", func(c *cluster) { c.stopService(verdict.Stopped); c.Disabled = "galera-clone" }, verdict.Critical, none, "pcs resource enable galera-clone", ""},
		{"no DC yet", func(c *cluster) { c.stopService(verdict.Stopped); c.HasDC, c.IsQuorate = false, false }, verdict.Critical, none, "the network between them", ""},
	}
}

func encode(t *testing.T, v verdict.Verdict) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestScenarios(t *testing.T) {
	for _, test := range slices.Concat(powerCutScenarios(), servingScenarios(), outageScenarios()) {
		t.Run(test.name, func(t *testing.T) {
			c := healthy()
			test.change(c)
			v := verdict.Judge(c.Facts)
			text, advice := encode(t, v), append(v.Waits, verdict.Wait{})[0].Remedy
			if v.Level == verdict.Warning && v.SurvivesLoss { // the summary goes on with the warning
				subject, _, _ := strings.Cut(v.Warnings[0], "; ")
				test.summary = strings.TrimSuffix(test.summary, ".") + ", but " + subject + "."
			}
			if v.Level != test.level || v.Summary != test.summary || !strings.Contains(text, test.more) ||
				!strings.HasSuffix(advice, test.advice) || (advice == "") != (test.advice == "") {
				t.Errorf("%s\nwant %s: %s\nwith the advice %q, and %q", text, test.level, test.summary, test.advice, test.more)
			}
		})
	}
}

// TestRulesHoldForAllFacts mixes the nodes and addresses of all scenarios, as the sources are of different ages in a failover.
func TestRulesHoldForAllFacts(t *testing.T) {
	random, all := rand.New(rand.NewPCG(1, 1)), slices.Concat(powerCutScenarios(), servingScenarios(), outageScenarios())
	pick := func() *cluster {
		c := healthy()
		all[random.IntN(len(all))].change(c)
		return c
	}
	for range 5000 {
		c := pick()
		c.FloatingIPs = pick().FloatingIPs
		for i := range c.Nodes {
			c.Nodes[i] = pick().Nodes[i]
		}
		v := verdict.Judge(c.Facts)
		text := encode(t, v)
		for rule, holds := range map[string]bool{
			"no advice gives up data":          !strings.Contains(text, "crm_attribute") && !strings.Contains(text, "SST"),
			"an outage has a remedy":           v.Level != verdict.Critical || len(v.Waits) > 0,
			"commits need an answer":           !v.CanCommit || c.vip().Refusal == "",
			"commits need a holder":            !v.CanCommit || v.FloatingIPs[0].Holder != "",
			"old sources are never good":       !c.IsCorosyncSilent || !v.SurvivesLoss,
			"the level follows the two fields": v.CanCommit == (v.Level.ExitStatus() < 2) && (v.Level != verdict.OK || v.SurvivesLoss),
		} {
			if !holds {
				t.Fatalf("%s: %s\n%+v", rule, text, c.Facts)
			}
		}
	}
}

func TestOldVerdictIsUnknown(t *testing.T) {
	v := verdict.Judge(healthy().Facts)
	for age, want := range map[time.Duration]verdict.Level{verdict.MaxAge: verdict.OK, verdict.MaxAge + 1: verdict.Unknown, -time.Hour: verdict.Unknown} {
		if got := verdict.Parse([]byte(encode(t, v)), v.Time.Add(age)); got.Level != want || got.CanCommit != (want == verdict.OK) {
			t.Errorf("after %v: %+v, want %s", age, got, want)
		}
	}
	if got := verdict.Parse(nil, v.Time); got.Level != verdict.Unknown {
		t.Errorf("without a file: %+v", got)
	}
}

func TestBadLinkExplainsSilentCorosync(t *testing.T) {
	const problem = "the link to db3 loses large packets; set the same MTU on the nodes and switches"
	v := verdict.Judge(verdict.Facts{Observer: "db1", IsCorosyncSilent: true, LinkProblem: problem})
	if v.Level != verdict.Unknown || len(v.Waits) != 1 || v.Waits[0].Remedy != problem {
		t.Errorf("%+v", v)
	}
}
