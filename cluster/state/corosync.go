package state

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
)

// CorosyncFile is the configuration of Corosync.
const CorosyncFile = "/etc/corosync/corosync.conf"

// Corosync is the text of a corosync.conf; "" if there is none.
type Corosync string

// Corosync reads the configuration on this machine.
func (o *Observation) Corosync() Corosync { return Corosync(o.Read(CorosyncFile)) }

// Values returns all values of a key, in any section.
func (c Corosync) Values(key string) []string {
	var values []string
	for line := range strings.Lines(string(c)) {
		if value, found := strings.CutPrefix(strings.TrimSpace(line), key+":"); found && len(strings.Fields(value)) == 1 {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// Value returns the first value of a key, or "".
func (c Corosync) Value(key string) string { return append(c.Values(key), "")[0] }

// Members returns the nodes, each with the address of its first link.
func (c Corosync) Members() []config.Node {
	var nodes []config.Node
	for _, m := range regexp.MustCompile(`(?m)^\s*node\s*\{([^}]*)\}`).FindAllStringSubmatch(string(c), -1) {
		section := Corosync(m[1])
		nodes = append(nodes, config.Node{Name: section.Value("name"), Links: []string{section.Value("ring0_addr")}})
	}
	return nodes
}

// HasMember reports whether a node is in the list of nodes.
func (c Corosync) HasMember(name string) bool {
	return slices.ContainsFunc(c.Members(), func(n config.Node) bool { return n.Name == name })
}

// Links returns the number of links.
func (c Corosync) Links() int {
	count := 0
	for link := range 8 {
		if c.Value("ring"+strconv.Itoa(link)+"_addr") != "" {
			count++
		}
	}
	return count
}

// IsDefault reports whether this is the one-node cluster that Debian's package corosync creates.
func (c Corosync) IsDefault() bool {
	members := c.Members()
	return c.Value("cluster_name") == "debian" && len(members) == 1 && members[0].Name == "node1" && members[0].Address() == "127.0.0.1"
}

// IsCluster reports whether the machine belongs to a cluster other than the default one.
func (c Corosync) IsCluster() bool { return c != "" && !c.IsDefault() }

// Foreign returns a message if the machine belongs to a cluster with another name, or "".
func (c Corosync) Foreign(name string) string {
	if own := c.Value("cluster_name"); c.IsCluster() && own != name {
		return "this node belongs to the cluster " + own + ", not to CLUSTER_NAME=" + name + "; correct the setting, or remove the other cluster with: pcs cluster destroy"
	}
	return ""
}

// RunningLinks returns the values of an option of the links in the running Corosync.
func (o *Observation) RunningLinks(option string) []string {
	var values []string
	for line := range strings.Lines(o.Output("corosync-cmapctl", "totem.interface").Stdout) {
		if words := strings.Fields(line); len(words) > 0 && strings.HasSuffix(words[0], "."+option) {
			values = append(values, words[len(words)-1])
		}
	}
	return values
}

// HasSpareVote reports whether the other nodes keep quorum without this one. It is true if Corosync does not run here.
func (o *Observation) HasSpareVote() bool {
	output := o.Output("corosync-quorumtool", "-s").Stdout
	read := func(label string) string {
		return append(regexp.MustCompile(`(?m)^`+label+`:\s+(\d+)`).FindStringSubmatch(output), "", "")[1]
	}
	votes := read("Total votes")
	return votes == "" || votes != read("Quorum")
}
