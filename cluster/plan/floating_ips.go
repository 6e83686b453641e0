package plan

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"holdfast/cib"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/pacemaker"
)

func (p *planner) planAddress() {
	// After three failures, or one failed start, Pacemaker avoids a node for one minute.
	p.planFloatingIP(state.VIP, p.Address, append([]string{"failure-timeout=60s"}, p.writerPort()...)...)
	// The agent sets galera-unfit if a client cannot commit on the node. The floating IP then moves to a healthy server,
	// and the monitor does not fail.
	p.followServer(state.VIP, nodestate.Name(state.Galera, nodestate.Unfit))
	// Only a good node has no galera-fitness. The score is below the stickiness, so it chooses the target of a move, but
	// causes none.
	p.addRule(state.VIP, "on-good", "score=50", "not_defined", nodestate.Name(state.Galera, nodestate.Fitness))
	// The same for a node that is not known to differ. That outweighs a good server, because it decides what clients read.
	// Both together move the floating IP from a node that differs and is not good.
	p.addRule(state.VIP, "on-equal", "score=75", "not_defined", nodestate.Differs)
}

// writerPort returns the meta attribute, unless both the settings and the cluster do without it.
func (p *planner) writerPort() []string {
	if p.WriterPort == 0 && p.cib.SettingsOf(state.VIP)[writerport.Attribute] == "" {
		return nil
	}
	return []string{writerport.Attribute + "=" + p.Value(config.WriterPortKey)}
}

// InnerAddress returns the inner address if a node needs the bridge for it, or the zero value. The settings count as well as the
// CIB, so that the bridge exists before setup or migrate gives the address to Pacemaker.
func InnerAddress(s config.Settings, node string, c state.CIB) netip.Addr {
	if ip, _ := netip.ParseAddr(c.ParametersOf(state.VIP)["ip"]); writerport.IsInner(ip) {
		return ip
	}
	if ip, _ := netip.ParseAddr(s.Address); writerport.IsInner(ip) && s.HasNode(node) {
		return ip
	}
	return netip.Addr{}
}

func (p *planner) addRule(resource, name string, rule ...string) {
	id := resource + "-" + name
	p.constrain(id, append([]string{"location", resource, "rule", "id=" + id + "-rule", "constraint-id=" + id}, rule...)...)
}

func (p *planner) planFloatingIP(id, address string, meta ...string) {
	// end_connections: otherwise a client that waits for an answer does not notice that the address moves.
	parameters := []string{"ip=" + address, "cidr_netmask=" + strconv.Itoa(p.Prefix), "end_connections=true"}
	// nodad: otherwise the kernel checks whether another machine has the IPv6 address. A lost node can have it until the
	// node is fenced, and the start would fail on every other node.
	if config.IsIPv6(address) {
		parameters = append(parameters, "nodad=true")
	}
	// A bridge without ports may have no carrier.
	if !p.HasFloatingIP() {
		parameters = append(parameters, "check_link_status=false")
	} else if p.cib.ParametersOf(id)["nic"] == writerport.Bridge {
		parameters = append(parameters, "check_link_status=")
	}
	r := primitive{
		id:         id,
		parameters: slices.Concat(parameters, agentParameters(p.Settings, floatingIPParameters), []string{"nic=" + p.Interface}),
		operations: []cib.Schedule{
			{Action: "start", Timeout: seconds(20)}, {Action: "stop", Timeout: seconds(20)}, {Action: "monitor", Interval: seconds(p.AddressMonitor), Timeout: seconds(90)},
		},
		// requires=quorum: the floating IP moves before the lost node is fenced. This is safe for the data, because Galera's
		// own quorum decides which servers accept writes. The lost node is fenced anyway.
		// critical=false: otherwise Pacemaker 3.0 adds the scores of all floating IPs to those of the servers, and these to
		// each floating IP. One floating IP would then follow another.
		meta: append([]string{"requires=quorum", "critical=false", "migration-threshold=3"}, meta...),
	}
	if p.cib.Has(id) {
		p.update("resource", r)
	} else {
		p.create("resource", "ocf:holdfast:IPaddr2", r)
	}
}

// followServer adds the constraints of a floating IP.
//
// The colocation keeps the floating IP on a node with a promoted server. Because of the order, Pacemaker stops the
// floating IP before it demotes that server. Neither of them moves the floating IP when a server on another node starts
// or stops (tested with crm_simulate of Pacemaker 2.1.5).
//
// The floating IP leaves a node whose attribute is true for one without it, because the score outweighs the stickiness.
// The score is positive: with a negative one, the floating IP would stop if all nodes had the attribute, for example
// because their disks are full.
func (p *planner) followServer(resource, attribute string) {
	id := resource + "-with-database"
	p.constrain(id, "colocation", "add", resource, "with", "Promoted", state.GaleraClone, "INFINITY", "id="+id)
	// kind=Optional: otherwise "pcs resource cleanup" after a failure of the server restarts the floating IP. It deletes
	// the state of the server, and Pacemaker plans to promote the server again.
	if id = resource + "-after-database"; p.cib.Relation(id).Kind != "Optional" {
		p.deleteConstraint(id)
		p.edit(id, "constraint", "order", "promote", state.GaleraClone, "then", "start", resource, "id="+id, "kind=Optional")
	}
	p.addRule(resource, "on-fit", "score=1000", attribute, "ne", "true")
	// RESOURCE-takeover is 1 on the successor, which decides between equal nodes. It is also 1 on the node that has the
	// address, so that it causes no move, even with the stickiness 1 of a reader address. It is 500 on a node that has
	// taken the address. This outweighs the stickiness together with a home, or a good and equal server (at most 226), but not a
	// server that is fit (1000).
	if p.EarlyTakeover {
		score := nodestate.Name(resource, nodestate.Takeover)
		p.addRule(resource, "on-successor", "score-attribute="+score, "defined", score)
	} else {
		p.deleteConstraint(resource + "-on-successor")
	}
}

// planReaders gives each address in READERS a home: one of the nodes, with the same number of addresses for each node.
// The score of the home outweighs the stickiness, so the address returns when that node is healthy again. The score of
// a node that is not degraded outweighs both. With other scores, or with a clone, healthy nodes also lose addresses, or
// a node that has recovered gets none (tested with crm_simulate of Pacemaker 2.1.5).
func (p *planner) planReaders() {
	homes := map[string]int{}
	for _, address := range p.Readers {
		homes[p.cib.Relation(state.Reader(address)+"-home").Node]++
	}
	for _, address := range p.Readers {
		id := state.Reader(address)
		// After a failure the address stays away from its home for ten minutes, because each attempt to return interrupts
		// its clients.
		p.planFloatingIP(id, address, "resource-stickiness=1", "failure-timeout=600s")
		// The agent also sets this attribute while the server lags behind. It does not set it while the server is a donor,
		// or has no free connection: its clients would fill the next server, too.
		p.followServer(id, nodestate.Name(state.Galera, nodestate.UnfitForReading))
		if !p.HasNode(p.cib.Relation(id + "-home").Node) {
			home := slices.MinFunc(p.Names(), func(a, b string) int { return cmp.Compare(homes[a], homes[b]) })
			homes[home]++
			p.edit(id+"-home", "constraint", "location", "add", id+"-home", id, home, "100")
		}
	}
}

func (p *planner) deleteOldReaders() {
	for _, r := range p.cib.Resources {
		isWanted := slices.ContainsFunc(p.Readers, func(address string) bool { return state.Reader(address) == r.ID })
		if strings.HasPrefix(r.ID, pacemaker.ReaderPrefix) && r.Type == "IPaddr2" && !isWanted {
			p.edit(r.ID, "resource", "delete", r.ID)
		}
	}
}
