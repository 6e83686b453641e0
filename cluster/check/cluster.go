package check

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/rules/wsrep"
)

func (c *checker) checkService() {
	c.checkFloatingIP(state.VIP, c.Address)
	c.checkWriterPort()
	for _, address := range c.Readers {
		if c.cluster.Has(state.Reader(address)) {
			c.checkFloatingIP(state.Reader(address), address)
		} else {
			c.wrongf("the setting READERS has the floating IP %s, but Pacemaker has no resource for it; run: holdfast-cluster setup", address)
		}
	}
}

func (c *checker) checkFloatingIP(resource, address string) {
	if c.cluster.Holder(resource) == "" {
		c.wrongf("no node has the floating IP %s%s; see pcs status --full", address, c.cluster.LastFailure(resource, ""))
	} else if w := c.cluster.Wait(resource); w != nil {
		c.wrongf("the floating IP %s %s; %s", address, w, w.Remedy)
	} else if resource == state.VIP && (!c.HasFloatingIP() || c.cluster.WriterPort().IsOnlyWay()) {
		return // only the holder reaches the inner address
	} else if _, err := c.o.Greet(address, c.o.Port()); err != nil {
		c.wrongf("%v; on the node with this address, check bind_address and port in the option files, and check for a firewall", err)
	} else {
		c.okf("a server answers on %s port %d", address, c.o.Port())
	}
}

const repairPort = "see journalctl -u holdfast-cluster, and run: systemctl restart " + state.Service

// checkWriterPort tests the port that the cluster has. checkAppliedSettings reports another one in the settings.
func (c *checker) checkWriterPort() {
	port, holder := c.cluster.WriterPort(), c.cluster.Holder(state.VIP)
	if !port.IsOpen() {
		return
	}
	// Without its rules, a node rightly refuses clients, until it becomes the holder.
	if c.o.IsRoot && !strings.Contains(c.o.Output("nft", "list", "table", "inet", writerport.Table).Stdout, " dnat ") {
		c.wrongf("nftables has no rules for the writer port %d on %s; %s", port.Number, c.o.Node, repairPort)
	}
	if holder == "" || c.cluster.Wait(state.VIP) != nil { // checkFloatingIP reports these
		return
	}
	address := c.cluster.NodeAddress(holder)
	if _, err := c.o.Greet(address, port.Number); err != nil {
		c.wrongf("%v; run holdfast-cluster check on %s, and check for a firewall", err, holder)
	} else {
		c.okf("the server of %s answers on %s port %d", holder, address, port.Number)
	}
}

// checkVotes: an arbitrator votes for a node whose server is down. If that vote is missing, the cluster works until it
// loses another node. If only one server runs, there is no arbitrator.
func (c *checker) checkVotes() {
	server, _ := c.o.Server() // after an error, it has no members
	if !c.hasServer() {
		return
	}
	if len(server.Members) == 0 {
		c.unknownf("the server did not return the members of the Galera cluster; to see the reason, run as root: mariadb -e 'SELECT * FROM mysql.wsrep_cluster_members'")
		return
	}
	if len(slices.DeleteFunc(slices.Clone(server.Members), func(m string) bool { return strings.HasPrefix(m, wsrep.ArbitratorName) })) < 2 {
		c.wrongf("only one server is in the Galera cluster, so acknowledged writes have one copy; see holdfast-cluster status")
		return
	}
	for _, node := range c.Names() {
		if !c.cluster.Node(node).Online || slices.Contains(server.Members, node) || slices.Contains(server.Members, wsrep.ArbitratorName+node) {
			continue
		}
		reason, found := strings.CutPrefix(c.cluster.Published(node, nodestate.State), nodestate.NoVote)
		if !found {
			reason = "see journalctl -u holdfast-arbitrator on " + node + ", and check for a firewall: Galera needs port 4567 between all nodes"
		}
		c.wrongf("%s has no vote in Galera, so the service can stop when another node is lost: %s", node, reason)
	}
	c.otherwise("every online node has a vote in Galera")
}

// checkAppliedSettings reports what migrate would change.
func (c *checker) checkAppliedSettings() {
	c.wrong(plan.Pending(c.Settings, c.o, c.cluster))
	c.otherwise("the cluster has the configuration of the settings")
}

// checkEqualNodes compares the settings and the options of the servers between the nodes.
func (c *checker) checkEqualNodes() {
	reports := c.o.Reports(state.Configuration)
	settings, options := map[string]map[string]string{}, map[string]map[string]string{}
	areAppliersSized := true
	for _, node := range c.Names() {
		r, hasAnswered := reports[node]
		switch {
		case node == c.o.Node: // the command may have another file
			r.Settings = c.Shared()
		case !hasAnswered:
			c.unknownf("%s does not report its settings and options; it needs Corosync, %s and a new version of holdfast-cluster, and this command needs root", node, state.Service)
			continue
		case r.Settings == nil:
			c.wrongf("%s has no valid settings file; to see why, run holdfast-cluster check there", node)
			continue
		}
		settings[node], options[node] = r.Settings, maps.Clone(r.Options)
		// Release 0.3 writes the default on each machine.
		areAppliersSized = areAppliersSized && (r.AreAppliersSized || r.Options[state.Appliers] == strconv.Itoa(state.DefaultThreads))
	}
	if areAppliersSized {
		for _, values := range options {
			delete(values, state.Appliers)
		}
	}
	for _, d := range differences(settings) {
		c.wrongf("the setting %s; on the node with the right settings file, run: holdfast-cluster migrate", d)
	}
	if all := differences(options); len(all) > 0 {
		const shown = 10
		for _, d := range all[:min(len(all), shown)] {
			c.wrongf("the option %s, so a failover changes how the server behaves; "+
				"set it in %s on one node, and run there: holdfast-cluster migrate; if that refuses the option, "+
				"give it the same value in your own option files, and run: holdfast-cluster restart --all", d, config.ServerFile)
		}
		if len(all) > shown {
			c.wrongf("%d more options differ; compare the output of my_print_defaults --mysqld on the nodes", len(all)-shown)
		}
	}
	c.otherwise("all nodes have the same settings and options")
}

// differences describes each name that has not the same value on all nodes.
func differences(byNode map[string]map[string]string) []string {
	names := map[string]string{}
	for _, values := range byNode {
		maps.Copy(names, values)
	}
	var found []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		nodes := map[string][]string{} // by value
		for _, node := range slices.Sorted(maps.Keys(byNode)) {
			text := "not set"
			if value, isSet := byNode[node][name]; isSet {
				text = `"` + value + `"`
			}
			nodes[text] = append(nodes[text], node)
		}
		var parts []string
		for _, text := range slices.Sorted(maps.Keys(nodes)) {
			parts = append(parts, text+" on "+strings.Join(nodes[text], " "))
		}
		if len(parts) > 1 {
			found = append(found, name+" is "+strings.Join(parts, ", but "))
		}
	}
	return found
}
