package check

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"holdfast/cib"
	"holdfast/cluster/change"
	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/findings"
)

func (c *checker) checkPackages() {
	c.wrong(plan.MissingPackages(c.Settings, c.o))
	c.otherwise("all required packages are installed")
}

func (c *checker) checkOwnAddresses() {
	node, _ := c.Node(c.o.Node)
	for _, address := range node.Links {
		if c.o.Output("ip", "-o", "address", "show", "to", address).Stdout != "" {
			c.okf("%s has the address %s", node.Name, address)
		} else {
			c.wrongf("no interface of %s has the address %s; correct NODES, or configure the address (see /usr/share/doc/holdfast-cluster/examples)", node.Name, address)
		}
	}
}

// checkInterface follows the agent, which by default uses the interface that has a route to the floating IP.
func (c *checker) checkInterface() {
	c.wrong(plan.WrongPrefix(c.Settings, c.o))
	switch {
	case !c.HasFloatingIP() && !c.o.Output("ip", "link", "show", "dev", c.Interface).OK():
		c.wrongf("this node has no bridge %s, so it cannot become the writer; %s", c.Interface, repairPort)
	case c.Interface == "":
		c.checkRoute("ADDRESS", c.Address)
		for _, address := range c.Readers {
			c.checkRoute("READERS", address)
		}
	case c.o.Output("ip", "link", "show", "dev", c.Interface).OK():
		c.okf("%s exists", c.Interface)
	default:
		c.wrongf("this node has no interface %s; set ADDRESS_INTERFACE to a name that ip link shows", c.Interface)
	}
}

func (c *checker) checkRoute(key, address string) {
	args := []string{"ip", "-o", "-4", "route", "list", "match", address, "scope", "link"}
	if config.IsIPv6(address) {
		args = []string{"ip", "-o", "-6", "route", "list", "match", address}
	}
	routes := state.Submatches(`^(\S+)`, c.o.Output(args...).Stdout)
	if slices.ContainsFunc(routes, func(target string) bool { return target != "default" || !config.IsIPv6(address) }) {
		c.okf("this node has a route to %s", address)
	} else {
		c.wrongf("this node has no route to %s; correct %s, or set ADDRESS_INTERFACE", address, key)
	}
}

func (c *checker) checkMembership() {
	switch corosync := c.o.Corosync(); {
	case corosync == "":
		c.okf("not created yet; holdfast-cluster setup creates the cluster")
	case corosync.IsDefault():
		c.wrongf("this node still has Debian's default cluster; to remove that cluster, run: holdfast-cluster prepare")
	default:
		c.wrong(cmp.Or(corosync.Foreign(c.Name), plan.DifferentNodes(c.Settings, corosync)))
		c.otherwise("this node belongs to %s", c.Name)
	}
}

func (c *checker) checkPcsd() {
	for _, n := range c.Nodes {
		if c.o.HasPcsd(n.Address()) {
			c.okf("pcsd answers on %s", n.Name)
		} else {
			c.wrongf("pcsd does not answer on %s (%s port 2224); run holdfast-cluster prepare on that node, or check for a firewall", n.Name, n.Address())
		}
	}
}

func (c *checker) checkClock() {
	if c.o.Output("systemd-detect-virt", "--quiet", "--container").OK() {
		c.okf("the host of this container sets the clock")
		return
	}
	switch answer := strings.TrimSpace(c.o.Output("timedatectl", "show", "--property=NTPSynchronized", "--value").Stdout); answer {
	case "yes", "no":
		c.addShared(findings.Clock(answer == "yes", 0))
	default:
		c.unknownf("timedatectl does not answer; run it to see the reason")
	}
}

func (c *checker) checkUpdates() {
	install := "run: apt-get upgrade"
	if c.o.Unit(state.Pacemaker).IsActive() {
		install = "run: holdfast-cluster upgrade --all"
	}
	// apt changes this directory whenever it reads the package sources.
	switch read := c.o.Stat("/var/lib/apt/lists/partial").Modified; {
	case c.o.Now().Sub(read) > 7*24*time.Hour:
		c.wrongf("apt has not read its package sources for a week, so new security updates are unknown; run: apt-get update")
	case c.o.Updates().Failure != "":
		c.wrongf("%s", c.o.Updates().Failure)
	case len(c.o.Updates().Security) > 0:
		c.wrongf("security updates are not installed: %s; %s", some(c.o.Updates().Security, 3), install)
	case c.o.UsesOldLibraries():
		c.wrongf("the server, Pacemaker or Corosync still use the old version of an upgraded library; run: holdfast-cluster upgrade --all")
	default:
		c.okf("all known security updates are installed")
	}
	c.checkAutomaticUpgrades()
	c.wrong(change.Task{Settings: c.Settings, Node: c.o.Node}.MustBeUpgraded(c.o))
}

func (c *checker) checkAutomaticUpgrades() {
	if !c.o.HasProgram("unattended-upgrade") {
		return
	}
	read := func(name string) []string {
		return strings.Fields(c.o.Output("apt-config", "dump", "--no-empty", "--format=%v%n", "Unattended-Upgrade::"+name).Stdout)
	}
	if !slices.Contains(read("Package-Blacklist"), "mariadb-") {
		c.wrongf("unattended-upgrades may stop the servers of all nodes at once; to restore /etc/apt/apt.conf.d/52holdfast, run: apt-get install --reinstall -o Dpkg::Options::=--force-confmiss holdfast-agents")
	}
	if slices.ContainsFunc(read("Automatic-Reboot"), cib.IsTrue) {
		c.wrongf(`unattended-upgrades reboots all nodes at the same time of day; set Unattended-Upgrade::Automatic-Reboot "false"; in /etc/apt/apt.conf.d`)
	}
}
