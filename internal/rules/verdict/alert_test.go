package verdict_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/verdict"
)

// alerting is one second in the life of three nodes. The strings have the numbers of nodes.
type alerting struct {
	*cluster
	second                    int
	off, cut                  string // have no power; have no peers and no quorum
	blind                     string // their Pacemaker does not answer
	restarts                  string // their service restarts now
	older                     string // send no alert pulse, and their messages do not count
	noCommand, failing, hangs string
	firewall                  string // cannot connect to the floating IP
	isServedElsewhere         bool
}

func (a *alerting) during(from, to int) bool { return from <= a.second && a.second < to }

func (a *alerting) loseNode(n int) {
	a.off += fmt.Sprint(n)
	a.lose(n, verdict.Offline)
	a.view(slices.Delete([]string{"db1", "db2", "db3"}, n-1, n)...)
}

func (a *alerting) putInStandby(n int) {
	a.stopServer(n, verdict.Standby)
	a.db(n).IsWorkedOn = true
	a.view(slices.Delete([]string{"db1", "db2", "db3"}, n-1, n)...)
}

func (a *alerting) fillDisk(n, percent int) {
	a.db(n).Report.Disks = []findings.Disk{{Directory: "/d", Size: 100 << 30, Free: int64(100-percent) << 30}}
}

func (a *alerting) judge(number string) verdict.Verdict {
	has := func(nodes string) bool { return strings.Contains(nodes, number) }
	c := &cluster{a.Facts}
	c.Observer, c.FloatingIPs, c.Nodes, c.IsPacemakerSilent = "db"+number, slices.Clone(a.FloatingIPs), slices.Clone(a.Nodes), has(a.blind)
	if has(a.firewall) {
		c.vip().Refusal = noAnswer
	}
	if has(a.cut) {
		c.stopService(verdict.Stopped)
		c.IsQuorate = false
	}
	return verdict.Judge(c.Facts)
}

func (a *alerting) round(number string, v verdict.Verdict, pulses map[string]verdict.AlertPulse) verdict.AlertRound {
	r := verdict.AlertRound{Verdict: v, HasCommand: !strings.Contains(a.noCommand, number), Peers: map[string]verdict.AlertPulse{}}
	r.Time, r.IsServedElsewhere = a.Now.Add(time.Duration(a.second)*time.Second), a.isServedElsewhere
	for peer, pulse := range pulses {
		if peer != number && !strings.Contains(a.cut, number) && !strings.Contains(a.cut+a.off+a.older, peer) {
			r.Peers["db"+peer] = pulse
		}
	}
	return r
}

// simulate returns the messages that have arrived. A pulse is a second old, and a command takes two seconds.
func simulate(seconds int, script func(*alerting)) (messages []string) {
	type node struct {
		*verdict.Alerts
		message *verdict.Message
		end     int
	}
	nodes, pulses := map[string]*node{}, map[string]verdict.AlertPulse{}
	last, verdicts := &alerting{}, map[string]verdict.Verdict{}
	for second := range seconds {
		a := &alerting{cluster: healthy(), second: second}
		script(a)
		if last.second = second; !reflect.DeepEqual(a, last) { // most of the time of this test is that of Judge
			last, verdicts = a, map[string]verdict.Verdict{"1": a.judge("1"), "2": a.judge("2"), "3": a.judge("3")}
		}
		next := map[string]verdict.AlertPulse{}
		for _, number := range []string{"1", "2", "3"} {
			if nodes[number] == nil || strings.Contains(a.off+a.restarts+a.older, number) {
				nodes[number] = &node{Alerts: verdict.NewAlerts("db"+number, pulses[number].Ledger)}
			}
			n := nodes[number]
			if m := n.message; m != nil && second >= n.end {
				hasSucceeded := !strings.Contains(a.failing+a.hangs, number)
				if n.Finish(m, hasSucceeded); hasSucceeded {
					messages = append(messages, fmt.Sprintf("%d db%s %s>%s %s", second, number, m.Previous, m.Level, m.Subject))
				}
				n.message = nil
			}
			if !strings.Contains(a.off+a.older, number) {
				if m := n.Step(a.round(number, verdicts[number], pulses)); m != nil {
					if n.message, n.end = m, second+2; strings.Contains(a.hangs, number) {
						n.end = second + 30
					}
				}
			}
			next[number] = n.Pulse()
		}
		pulses = next
	}
	return messages
}

type alertScenario struct {
	name    string
	seconds int // 0 is 400
	script  func(*alerting)
	want    []string // the beginning of each message
}

// outage lasts from second 10 to 100.
func outage(more func(*alerting)) func(*alerting) {
	return func(a *alerting) {
		if a.during(10, 100) {
			a.addressOn()
		}
		more(a)
	}
}

func when(from, to int, change func(*alerting)) func(*alerting) {
	return func(a *alerting) {
		if a.during(from, to) {
			change(a)
		}
	}
}

func both(scripts ...func(*alerting)) func(*alerting) {
	return func(a *alerting) {
		for _, script := range scripts {
			script(a)
		}
	}
}

func lose3(a *alerting) { a.loseNode(3) }

func quietScenarios() []alertScenario {
	return []alertScenario{
		{"a failover with a reboot", 0,
			both(when(10, 20, func(a *alerting) { a.freezeCorosync(); a.addressOn() }), when(20, 150, lose3)), nil},
		{"a failover without early takeover", 0, when(10, 24, func(a *alerting) { a.addressOn() }), nil},
		{"a killed server every two minutes", 1200, func(a *alerting) {
			if a.second%120 < 2 {
				a.addressOn()
			}
			if a.second%120 < 30 {
				a.stopServer(3, verdict.Starting)
			}
		}, nil},
		{"a slow restart of all nodes", 1300, when(0, 1200, func(a *alerting) {
			a.Change, a.Problems = verdict.Change{Action: "restart --all", IsRunning: true}, []string{"no successor"}
			a.putInStandby(1 + a.second/600*2)
		}), nil},
		{"the start after a long standby", 1900, both(when(0, 1700, func(a *alerting) { a.putInStandby(3) }),
			when(1700, 1820, func(a *alerting) { a.stopServer(3, verdict.Starting) })), nil},
		{"maintenance", 700, when(0, 600, func(a *alerting) { a.IsUnmanaged = true }), nil},
		{"Pacemaker is stopped on a node in standby", 0, when(0, 300, func(a *alerting) { a.putInStandby(3); a.blind = "3" }), nil},
	}
}

func problemScenarios() []alertScenario {
	const away = "db1 ok>warning db3 does not serve: offline; " +
		"the cluster may not survive the loss of another node: only 2 of 3 nodes are online."
	return []alertScenario{
		{"an outage", 0, outage(func(*alerting) {}), []string{
			"30 db1 ok>critical Clients cannot commit: no node has the floating IP.",
			"136 db1 critical>ok Solved: Clients cannot commit: no node has the floating IP.",
		}},
		{"a node stays away, and its return takes a while", 0,
			both(when(0, 300, lose3), when(300, 320, func(a *alerting) { a.stopServer(3, verdict.Starting) })),
			[]string{"183 " + away, "356 db1 warning>ok Solved: db3 does not serve: offline; the cluster"}},
		{"a forgotten standby", 1900, func(a *alerting) { a.putInStandby(3) },
			[]string{"1803 db1 ok>warning db3 does not serve: standby;"}},
		{"a stuck change", 0, func(a *alerting) { a.putInStandby(3); a.Change = verdict.Change{Action: "upgrade", Node: "db3"} },
			[]string{"63 db1 ok>warning holdfast-cluster upgrade needs an operator."}},
		{"planned work leads to an outage", 90,
			outage(func(a *alerting) { a.putInStandby(3); a.Change = verdict.Change{Action: "upgrade", IsRunning: true} }),
			[]string{"30 db1 ok>critical"}},
		{"another node is lost during planned work", 0,
			func(a *alerting) { a.Change = verdict.Change{Action: "upgrade", IsRunning: true}; lose3(a) },
			[]string{"183 " + away}},
		{"a text with numbers", 0, when(0, 200, func(a *alerting) {
			a.Problems = []string{fmt.Sprintf("db3 has waited %d %s for db1, because of %[1]d rows; wait",
				a.second, []string{"h", "days"}[a.second/100])}
		}), []string{"63 db1 ok>warning db3 has waited 61 h for db1, because of 61 rows.", "236 db1 warning>ok Solved: db3 has waited"}},
		{"a disk gets fuller", 0, func(a *alerting) { a.fillDisk(3, min(80+a.second/10, 99)) },
			[]string{"18 db1 ok>warning the disk of /d on db3 is 81% full.",
				"170 db1 warning>warning the disk of /d on db3 is 96% full, so writes may stop soon."}},
		{"a second problem ends first", 0,
			both(func(a *alerting) { a.fillDisk(1, 85) }, when(50, 150, func(a *alerting) { a.db(3).LinkProblem = "it loses packets" })),
			[]string{"18 db1 ok>warning the disk", "115 db1 warning>warning db3: it loses packets. Still open: the disk",
				"186 db1 warning>warning Solved: db3: it loses packets. Still open: the disk"}},
		{"the loss of a node does not solve its problem", 0, both(func(a *alerting) { a.fillDisk(3, 85) }, when(50, 200, lose3)),
			[]string{"18 db1 ok>warning the disk"}},
		{"an outage does not solve a warning", 0, both(when(0, 400, lose3), when(200, 300, func(a *alerting) { a.addressOn() })),
			[]string{"183 " + away, "220 db1 warning>critical Clients cannot", "336 db1 critical>warning Solved: Clients cannot"}},
		{"a failed fencing", 100, func(a *alerting) { a.lose(3, verdict.Unclean); a.off, a.db(3).HasFailedFencing = "3", true },
			[]string{"18 db1 ok>warning the fencing of db3 has failed."}},
		{"short outages again and again", 700, func(a *alerting) {
			if a.second < 600 && a.second%20 < 5 {
				a.addressOn()
			}
		}, []string{"68 db1 ok>critical", "621 db1 critical>ok"}},
		{"a problem comes and goes", 2400, func(a *alerting) {
			if a.second < 2000 && a.second%100 < 50 {
				a.fillDisk(3, 80)
			}
		}, []string{"18 db1 ok>warning", "86 db1 warning>ok", "120 db1 ok>warning", "2016 db1 warning>ok"}},
	}
}

func senderScenarios() []alertScenario {
	return []alertScenario{
		{"the sender is lost", 200, outage(when(50, 200, func(a *alerting) { a.loseNode(1) })),
			[]string{"30 db1 ok>critical", "136 db2 critical>ok"}},
		{"the sender is lost while it sends", 90, outage(when(29, 200, func(a *alerting) { a.off = "1" })),
			[]string{"31 db2 ok>critical"}},
		{"the sender misses the end", 0, outage(when(50, 160, func(a *alerting) { a.off = "1" })),
			[]string{"30 db1 ok>critical", "136 db2 critical>ok"}},
		{"all services restart", 0, outage(when(50, 51, func(a *alerting) { a.restarts = "123" })),
			[]string{"30 db1 ok>critical", "136 db1 critical>ok"}},
		{"all nodes are off at the end", 0, outage(when(50, 200, func(a *alerting) { a.off = "123" })),
			[]string{"30 db1 ok>critical", "233 db1 critical>ok"}},
		{"a command fails", 0, outage(func(a *alerting) { a.failing = "1" }), []string{"33 db2 ok>critical", "139 db2 critical>ok"}},
		{"a command hangs", 0, outage(func(a *alerting) { a.hangs = "1" }), []string{"61 db2 ok>critical", "167 db2 critical>ok"}},
		{"all commands fail at first", 0, outage(when(0, 50, func(a *alerting) { a.failing = "123" })),
			[]string{"95 db1 ok>critical", "136 db1 critical>ok"}},
		{"one node has a command", 0, outage(func(a *alerting) { a.noCommand = "12" }),
			[]string{"30 db3 ok>critical", "136 db3 critical>ok"}},
		{"the command is set late", 90, outage(when(0, 60, func(a *alerting) { a.noCommand = "123" })), []string{"66 db1 ok>critical"}},
		{"the command is removed for a while", 0, outage(when(50, 200, func(a *alerting) { a.noCommand = "123" })),
			[]string{"30 db1 ok>critical"}},
		{"a node of 0.3", 0, outage(func(a *alerting) { a.older = "1" }), []string{"30 db2 ok>critical", "136 db2 critical>ok"}},
		{"only the holder reaches itself", 0, when(10, 200, func(a *alerting) { a.firewall = "13" }),
			[]string{"30 db1 ok>critical", "236 db1 critical>ok"}},
		{"a node outside of the quorum reaches the service", 0,
			when(0, 300, func(a *alerting) { lose3(a); a.off, a.cut, a.isServedElsewhere = "", "3", true }),
			[]string{"183 db1 ok>warning db3 does not serve", "336 db1 warning>ok"}},
		{"a node is cut off from everything", 0, when(10, 100, func(a *alerting) { lose3(a); a.off, a.cut = "", "3" }),
			[]string{"30 db3 ok>critical Clients cannot commit on the nodes that db3 reaches", "136 db1 critical>ok"}},
		{"no node has quorum", 0, when(10, 100, func(a *alerting) { a.cut = "123" }),
			[]string{"30 db1 ok>critical", "30 db2 ok>critical", "30 db3 ok>critical", "136 db1 critical>ok"}},
		{"Pacemaker is silent on all nodes", 0, when(10, 200, func(a *alerting) { a.blind = "123" }),
			[]string{"106 db1 ok>unknown It is unknown", "236 db1 unknown>ok"}},
	}
}

func TestAlerts(t *testing.T) {
	for _, test := range slices.Concat(quietScenarios(), problemScenarios(), senderScenarios()) {
		t.Run(test.name, func(t *testing.T) {
			if got := simulate(cmp.Or(test.seconds, 400), test.script); !slices.EqualFunc(got, test.want, strings.HasPrefix) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(test.want, "\n"))
			}
		})
	}
}
