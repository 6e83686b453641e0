package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/base/settings"
	"holdfast/internal/rules/writerport"
)

// Node is a node in NODES.
type Node struct {
	Name  string
	Links []string // its address for each link of Corosync
}

// Address returns the address that pcs and Galera use.
func (n Node) Address() string { return n.Links[0] }

// GaleraHost returns the address as Galera requires it: an IPv6 address in brackets.
func (n Node) GaleraHost() string {
	if IsIPv6(n.Address()) {
		return "[" + n.Address() + "]"
	}
	return n.Address()
}

// Node returns the node with a name.
func (s Settings) Node(name string) (Node, bool) {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return s.Nodes[i], true
	}
	return Node{}, false
}

// HasNode reports whether a name is in NODES.
func (s Settings) HasNode(name string) bool { return slices.Contains(s.Names(), name) }

// Names returns the names of the nodes, except for those in omitted.
func (s Settings) Names(omitted ...string) []string {
	var names []string
	for _, n := range s.Nodes {
		if !slices.Contains(omitted, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// GaleraAddress returns the address of the Galera cluster. It has IP addresses, so that no name server is needed.
func (s Settings) GaleraAddress() string {
	var hosts []string
	for _, n := range s.Nodes {
		hosts = append(hosts, n.GaleraHost())
	}
	return "gcomm://" + strings.Join(hosts, ",")
}

var (
	nodeName     = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*$`)
	leadingZeros = regexp.MustCompile(`\b(?:00?(\d)|0(\d\d))\b`)
	// nodeWord is an address, with the comma or the name before it.
	nodeWord = regexp.MustCompile(`(,?)[\s\pZ]*(?:([^\s\pZ,=]*)[\s\pZ]*(=)[\s\pZ]*([^\s\pZ,]*)|([^\s\pZ,]+))`)
)

// IsNodeName reports whether a text can be the name of a node.
func IsNodeName(text string) bool { return nodeName.MatchString(text) }

// parseAddress returns the zero value for a text that is no IP address. The released program accepts 192.0.2.001.
func parseAddress(text string) netip.Addr {
	if !IsIPv6(text) {
		text = leadingZeros.ReplaceAllString(text, "$1$2")
	} else if strings.ContainsAny(text, "%.") {
		return netip.Addr{}
	}
	address, _ := netip.ParseAddr(text)
	return address
}

// IsIPv6 reports whether an IP address has version 6.
func IsIPv6(address string) bool { return strings.Contains(address, ":") }

// IsSameAddress compares two IP addresses. One IPv6 address can be written in several ways.
func IsSameAddress(a, b string) bool {
	return a == b || parseAddress(a).IsValid() && parseAddress(a) == parseAddress(b)
}

// parseNodes reads NAME=ADDRESS for each node. After a comma follows another node, or another link of the same node.
func (p *parser) parseNodes(hostname string) {
	for i, m := range nodeWord.FindAllStringSubmatch(p.values["NODES"], -1) {
		isAfterComma, name, isPair, address := m[1] != "", m[2], m[3] != "", m[4]+m[5]
		switch {
		// Such a word can be a secret of another setting that has slipped into this line.
		case strings.Contains(address, "=") || IsSecret(strings.ToLower(name+"="+address)) && !parseAddress(address).IsValid():
			p.failf("word %d of NODES is not NAME=ADDRESS; write for example db1=192.0.2.1, and each setting on a line of its own", i+1)
		case isPair && IsNodeName(name):
			if slices.ContainsFunc(p.Names(), func(n string) bool { return strings.EqualFold(n, name) }) { // as Pacemaker compares them
				p.failf("NODES names %s twice; give each node once", name)
			}
			p.Nodes = append(p.Nodes, Node{Name: name})
		case isPair || !isAfterComma || len(p.Nodes) == 0:
			p.failf("NODES has %s, which is not NAME=ADDRESS; write for example db1=192.0.2.1", name+m[3]+address)
		}
		if p.err != nil {
			return
		}
		p.addLink(&p.Nodes[len(p.Nodes)-1], address)
	}
	p.checkHostname(hostname)
	if len(p.Nodes) < 3 {
		p.failf("NODES has %d node(s); a cluster needs three or more nodes to survive the loss of one", len(p.Nodes))
	}
	var pairs []string
	for _, n := range p.Nodes {
		p.checkLinks(n)
		pairs = append(pairs, n.Name+"="+strings.Join(n.Links, ","))
	}
	p.values["NODES"] = strings.Join(pairs, " ")
}

func (p *parser) addLink(n *Node, text string) {
	switch address, owner := parseAddress(text), p.findOwner(text); {
	case strings.Contains(text, "/"):
		p.failf("NODES gives %s the address %s, which has a prefix length; remove the / and the number after it", n.Name, text)
	case !address.IsValid():
		p.failf("NODES gives %s the address %s, which is not an IP address; use an IP address instead of a host name", n.Name, text)
	case !address.IsGlobalUnicast() || address.Is4() && address.As4()[0] == 0:
		p.failf("NODES gives %s the address %s, which other machines cannot reach; use the address of the node in the network of the cluster", n.Name, text)
	case owner != "":
		p.failf("NODES gives the address %s to %s and to %s; give each node its own address", text, owner, n.Name)
	}
	p.checkLeadingZeros("NODES", text)
	n.Links = append(n.Links, text)
}

// checkLeadingZeros accepts only a number that is the same in octal.
func (p *parser) checkLeadingZeros(key, address string) {
	const message = "%s has %s, but programs refuse a number with a leading zero, or read it as octal; remove the zero"
	switch {
	case IsIPv6(address) || !parseAddress(address).IsValid():
	case regexp.MustCompile(`\b0+([89]|[1-9]\d)\b`).MatchString(address):
		p.failf(message, key, address)
	case leadingZeros.MatchString(address):
		p.warnf(message, key, address)
	}
}

// findOwner returns the node that has an address, or "".
func (p *parser) findOwner(address string) string {
	for _, n := range p.Nodes {
		if slices.ContainsFunc(n.Links, func(link string) bool { return IsSameAddress(link, address) }) {
			return n.Name
		}
	}
	return ""
}

// checkLinks compares a node with the first one. All addresses of a link must have one IP version (corosync.conf(5)).
func (p *parser) checkLinks(n Node) {
	first := p.Nodes[0]
	if len(n.Links) != len(first.Links) {
		p.failf("NODES gives %s %d address(es), but %s %d; give each node one address for each link of Corosync", first.Name, len(first.Links), n.Name, len(n.Links))
		return
	}
	for i, address := range n.Links {
		if IsIPv6(address) != IsIPv6(first.Links[i]) {
			p.failf("NODES gives %s the address %s and %s the address %s; Corosync needs IPv4 for all nodes, or IPv6 for all nodes", first.Name, first.Links[i], n.Name, address)
		}
	}
}

// checkHostname finds another spelling of the host name. Pacemaker and Galera use exactly what uname -n prints.
func (p *parser) checkHostname(hostname string) {
	own := strings.ToLower(hostname) + "."
	for _, name := range p.Names() {
		if other := strings.ToLower(name) + "."; !p.HasNode(hostname) && (strings.HasPrefix(other, own) || strings.HasPrefix(own, other)) {
			p.failf("NODES has %s, but the host name of this machine is %s (uname -n); run: hostnamectl set-hostname %[1]s, "+
				"and keep DHCP and cloud-init from changing it. Only before the setup, you can instead write %[2]s in NODES on every node",
				name, hostname)
		}
	}
}

// splitPrefix moves a prefix length from ADDRESS to ADDRESS_PREFIX. Without one, the network has the usual size.
func (p *parser) splitPrefix() {
	given := strings.TrimPrefix(p.values["ADDRESS_PREFIX"], "/")
	address, prefix, found := strings.Cut(p.values["ADDRESS"], "/")
	switch {
	case !found:
		prefix = given
	case given != "" && given != prefix:
		p.failf("ADDRESS=%s/%s contradicts ADDRESS_PREFIX=%s; remove one of the two prefix lengths", address, prefix, given)
	}
	if p.HasPrefix = found || prefix != ""; !p.HasPrefix {
		prefix = map[bool]string{false: "24", true: "64"}[IsIPv6(address)]
	}
	p.values["ADDRESS"], p.values["ADDRESS_PREFIX"] = address, prefix
}

func (p *parser) parseFloatingIPs() {
	if !p.HasFloatingIP() {
		p.useInnerAddress()
		return
	}
	p.Address, p.Interface = p.values["ADDRESS"], p.values["ADDRESS_INTERFACE"]
	p.checkFloatingIP("ADDRESS", p.Address)
	limit := parseAddress(p.Address).BitLen()
	if p.Prefix, _ = settings.Number(p.values["ADDRESS_PREFIX"]); p.Prefix < 1 || p.Prefix > limit {
		p.failf("ADDRESS_PREFIX=%s is not a prefix length; set a number from 1 to %d, such as 24", p.values["ADDRESS_PREFIX"], limit)
	}
	// At most 15 characters (IFNAMSIZ of the kernel), and none that is special in a shell or a path.
	if !regexp.MustCompile(`^[A-Za-z0-9._@-]{0,15}$`).MatchString(p.Interface) {
		p.failf("ADDRESS_INTERFACE=%s is not a valid interface name; set a name that ip link shows, or leave the setting empty", p.Interface)
	}
	for _, word := range settings.List(p.values["READERS"]) {
		address, prefix, hasPrefix := strings.Cut(word, "/")
		p.checkFloatingIP("READERS", address)
		switch {
		case hasPrefix && prefix != strconv.Itoa(p.Prefix):
			p.failf("READERS has %s, but all floating IPs have the prefix length of ADDRESS, %d; remove /%s", word, p.Prefix, prefix)
		case IsIPv6(address) != IsIPv6(p.Address):
			p.failf("READERS has %s, but ADDRESS is %s; use IPv4 for both, or IPv6 for both", address, p.Address)
		case slices.ContainsFunc(append([]string{p.Address}, p.Readers...), func(other string) bool { return IsSameAddress(address, other) }):
			p.failf("READERS has %s, which is also in ADDRESS or twice in READERS; give each address once", address)
		}
		if p.err != nil {
			return
		}
		p.Readers = append(p.Readers, address)
	}
	p.values["ADDRESS_PREFIX"], p.values["READERS"] = strconv.Itoa(p.Prefix), strings.Join(p.Readers, " ")
}

func (p *parser) checkFloatingIP(key, address string) {
	if !parseAddress(address).IsValid() {
		p.failf("%s=%s is not an IP address; set an unused IP address in the network of the clients", key, address)
	} else if writerport.IsInner(parseAddress(address)) {
		p.failf("%s=%s is the inner address of the writer port; set ADDRESS=none, or another address", key, address)
	} else if owner := p.findOwner(address); owner != "" {
		p.failf("%s=%s is the own address of %s; set an IP address that no machine has", key, address, owner)
	}
	p.checkLeadingZeros(key, address)
}
