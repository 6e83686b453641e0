package check

import (
	"fmt"
	"slices"

	"holdfast/cib"
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

const (
	takeoverSocket  = "holdfast-takeover.socket"
	takeoverService = "holdfast-takeover.service"
)

// Takeover returns the findings about holdfast-takeover.service that need no settings: whether it receives the views of
// each running server, and whether each floating IP with an early takeover has a successor. After a move or a change
// of the configuration, the nodes need a second or two to find a successor.
func Takeover(o *state.Observation) []Finding { return append(Views(o), Successors(o)...) }

// Views returns those findings of [Takeover] that are about the views.
func Views(o *state.Observation) []Finding {
	c, servers := newTakeoverChecker(o)
	if len(servers) == 0 {
		return nil
	}
	for _, node := range servers {
		if reason := c.whyNoViews(node); reason != "" {
			c.wrongf("%s does not follow Galera's views, which an early takeover and a safe move of a floating IP need, because %s", node, reason)
		}
	}
	c.otherwise("all nodes with a running server follow Galera's views")
	return c.findings
}

// Successors returns the other findings of [Takeover]. Each problem among them is a missing successor.
func Successors(o *state.Observation) []Finding {
	c, servers := newTakeoverChecker(o)
	for _, ip := range c.cluster.FloatingIPs() {
		if nodestate.HasEarlyTakeover(c.cluster.State, ip.ID) {
			c.checkSuccessor(ip, servers)
		}
	}
	return c.findings
}

// newTakeoverChecker also returns the nodes with a running server.
func newTakeoverChecker(o *state.Observation) (c *checker, servers []string) {
	cluster, _ := o.Cluster() // after an error, it has no resources
	for _, i := range cluster.Instances {
		if i.Agent == "ocf:holdfast:galera" && i.Promoted && !i.Failed && cluster.Node(i.Node).Online {
			servers = append(servers, i.Node)
		}
	}
	slices.Sort(servers)
	return &checker{o: o, cluster: cluster, subject: "takeover"}, servers
}

func (c *checker) checkTakeover() {
	c.findings = append(c.findings, Takeover(c.o)...)
}

// whyNoViews returns the reason and the remedy, or "" if the service of a node receives the views of its server.
func (c *checker) whyNoViews(node string) string {
	const option, notify = "wsrep_notify_cmd", "/usr/lib/holdfast/notify"
	const nextView = "; it takes part when a server next joins or leaves"
	switch isLocal := node == c.o.Node; {
	case isLocal && !c.o.Unit(takeoverSocket).IsActive(): // the start of the server starts it
		return takeoverSocket + " is not active; run systemctl start " + takeoverService + nextView
	case c.cluster.ReceivesViews(node) && (!isLocal || c.o.Unit(takeoverService).IsActive()): // a crash leaves the attribute
		return ""
	case !isLocal:
		return fmt.Sprintf("%s is stopped there, or its server does not run %s; to see which, run holdfast-cluster status on %s", takeoverService, notify, node)
	}
	running, isKnown := c.runningValue(option)
	switch configured := c.o.Options().Get(option); {
	case !isKnown:
	case configured == "" && running == "":
		return "its option files have no " + option + "=" + notify + "; add it and restart the server, or run: holdfast-cluster migrate"
	case configured != "" && running != configured:
		return "its server was started without " + option + "=" + configured + "; run: holdfast-cluster restart --all"
	case running != notify && !c.cluster.ReceivesViews(node):
		return fmt.Sprintf(`%s sets %s=%s; let that script run %s "$@", and restart the server`, c.o.FileWith(option), option, running, notify)
	}
	if !c.o.Unit(takeoverService).IsActive() {
		return takeoverService + " does not run; see journalctl -u holdfast-takeover, and run: systemctl start " + takeoverService
	}
	return takeoverService + " has not set the attribute holdfast-member; see journalctl -u holdfast-takeover -u mariadb" + nextView
}

// checkSuccessor reports a floating IP without a successor, unless Pacemaker would not move it either. servers are the
// nodes with a running server.
func (c *checker) checkSuccessor(ip cib.Resource, servers []string) {
	address, holder := c.cluster.ParametersOf(ip.ID)["ip"], c.cluster.Holder(ip.ID)
	const none = "the floating IP %s has no successor for an early takeover, because %s"
	switch successor := c.cluster.Successor(ip.ID); {
	case !slices.Contains(servers, holder) || c.cluster.Wait(ip.ID) != nil: // other findings report these
	case c.cluster.IsUnmanaged(ip.ID):
		c.unknownf(none, address, "Pacemaker does not manage it")
	case successor != "":
		c.okf("%s takes the floating IP %s over as soon as Galera excludes %s", successor, address, holder)
	case !c.cluster.ReceivesViews(holder):
		c.wrongf(none, address, "its holder "+holder+" does not follow Galera's views; repair that first")
	default:
		result, err := c.o.Simulate(holder)
		if err != nil {
			c.wrongf(none, address, fmt.Sprintf("the simulation of a failure of %s fails (%v); see journalctl -u holdfast-takeover on the other nodes", holder, err))
			return
		}
		active := result.Active(ip.ID)
		i := slices.IndexFunc(active, func(i pacemaker.Instance) bool { return i.Node != holder })
		switch {
		case i < 0 || len(servers) < 2:
			c.unknownf(none, address, "no other node can run it")
		case !c.cluster.ReceivesViews(active[i].Node):
			c.wrongf(none, address, "Pacemaker would choose "+active[i].Node+", which does not follow Galera's views; repair that first")
		default:
			c.wrongf(none, address, fmt.Sprintf("Pacemaker would choose %s, which has not set the attribute %s-takeover; see journalctl -u holdfast-takeover there", active[i].Node, ip.ID))
		}
	}
}
