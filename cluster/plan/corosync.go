package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
)

// Links returns the number of Corosync's links: those of NODES, or more if an operator has added one with pcs.
func Links(s config.Settings, c state.Corosync) int { return max(len(s.Nodes[0].Links), c.Links()) }

func option(name string, value int) options.Option {
	return options.Option{Name: name, Value: strconv.Itoa(value)}
}

// Totem returns the timeouts of Corosync.
func Totem(s config.Settings) options.List {
	return options.List{
		option("token", s.Token), option("consensus", s.Consensus), option("join", s.Join),
		option("token_coefficient", 0),     // Corosync would add 650 ms to TOKEN for each node after the second
		option("seqno_unchanged_const", 8), // saves processor time in a failover; see corosync.conf.example
	}
}

// LinkOptions returns the options of each link.
//
// pong_count is the number of answers after which Corosync uses a link. A node that has lost its only link stays out
// for two seconds; otherwise it would rejoin before the others have acted. Redundant links return at once: their
// timeout is so short that one lost ping is enough to disable them.
func LinkOptions(s config.Settings, c state.Corosync) options.List {
	links, pongs := Links(s, c), 10
	if links > 1 {
		pongs = 1
	}
	return options.List{option("ping_interval", 200), option("ping_timeout", s.LinkTimeout(links)), option("pong_count", pongs)}
}

// ChangedTotem returns the timeouts that have another value in corosync.conf.
func ChangedTotem(s config.Settings, c state.Corosync) options.List {
	return slices.DeleteFunc(Totem(s), func(o options.Option) bool { return c.Value(o.Name) == o.Value })
}

// ChangedLinkOptions returns the options that have another value for a link. read returns the values of all links.
func ChangedLinkOptions(s config.Settings, c state.Corosync, read func(key string) []string) options.List {
	return slices.DeleteFunc(LinkOptions(s, c), func(o options.Option) bool {
		return slices.Equal(read("knet_"+o.Name), slices.Repeat([]string{o.Value}, c.Links()))
	})
}

// MissingLinkOption returns a message if corosync.conf lacks an option of a link, or "". Only a stopped cluster gets it.
func MissingLinkOption(s config.Settings, c state.Corosync) string {
	wanted := LinkOptions(s, c)
	for _, option := range wanted {
		if len(c.Values("knet_"+option.Name)) != c.Links() {
			return fmt.Sprintf("a link in %s has no knet_%s, so the links keep their timeouts; stop the cluster and run for each link, such as 0: pcs cluster link update 0 options %s",
				state.CorosyncFile, option.Name, strings.Join(wanted.Strings(), " "))
		}
	}
	return ""
}

// WaitsLonger reports whether the settings make Corosync wait longer for a silent node than it does now.
func WaitsLonger(s config.Settings, c state.Corosync) bool {
	token, tokenErr := strconv.Atoi(c.Value("token"))
	consensus, consensusErr := strconv.Atoi(c.Value("consensus"))
	return tokenErr == nil && consensusErr == nil && s.Token+s.Consensus > token+consensus
}

// UnknownMember returns a message if the cluster has a node, other than omitted, that is not in NODES; or "". The
// cluster would be configured without that node.
func UnknownMember(s config.Settings, c state.Corosync, omitted string) string {
	for _, member := range c.Members() {
		if member.Name == omitted || s.HasNode(member.Name) {
			continue
		}
		for _, name := range s.Names() {
			if strings.EqualFold(name, member.Name) {
				return fmt.Sprintf("NODES has %s, but the node is called %s in the running cluster; write %[2]s in NODES on every node", name, member.Name)
			}
		}
		return fmt.Sprintf("%s is in the running cluster, but not in NODES; add it to NODES on every node, or remove it from the cluster: holdfast-cluster remove %[1]s", member.Name)
	}
	return ""
}

// DifferentNodes returns a message if the cluster has other nodes than NODES, or "".
func DifferentNodes(s config.Settings, c state.Corosync) string {
	if message := UnknownMember(s, c, ""); message != "" {
		return message
	}
	members := config.Settings{Nodes: c.Members()}
	for _, n := range s.Nodes {
		switch member, found := members.Node(n.Name); {
		case !found:
			return fmt.Sprintf("%s is in NODES, but not in the running cluster; to add it, run on every node, first on %[1]s: holdfast-cluster add %[1]s", n.Name)
		case !config.IsSameAddress(member.Address(), n.Address()):
			return fmt.Sprintf("NODES gives %s the address %s, but the cluster uses %s; correct NODES, or stop the cluster and run: pcs cluster link update 0 %[1]s=%[2]s",
				n.Name, n.Address(), member.Address())
		}
	}
	return ""
}
