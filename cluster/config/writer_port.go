package config

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/base/settings"
	"holdfast/internal/rules/writerport"
)

// NoAddress is the value of ADDRESS for a network in which no address can move.
const NoAddress = "none"

// WriterPortKey is the setting of the writer port.
const WriterPortKey = "WRITER_PORT"

// HasFloatingIP reports whether clients can connect to Address. Otherwise that is the inner address of the writer port.
func (s Settings) HasFloatingIP() bool { return !strings.EqualFold(s.values["ADDRESS"], NoAddress) }

// Entrance names where the clients write, for a message.
func (s Settings) Entrance() string {
	if s.HasFloatingIP() {
		return "the floating IP " + s.Address
	}
	return "port " + strconv.Itoa(s.WriterPort)
}

// hasIPv6Nodes reports the IP version of the addresses that pcs and Galera use.
func (p *parser) hasIPv6Nodes() bool {
	return len(p.Nodes) > 0 && len(p.Nodes[0].Links) > 0 && IsIPv6(p.Nodes[0].Address())
}

// useInnerAddress ignores ADDRESS_PREFIX and ADDRESS_INTERFACE, so that an operator changes only one line of the example.
func (p *parser) useInnerAddress() {
	inner := writerport.Inner(p.hasIPv6Nodes())
	p.Address, p.Prefix, p.HasPrefix, p.Interface = inner.String(), inner.BitLen(), true, writerport.Bridge
	p.values["ADDRESS"], p.values["ADDRESS_PREFIX"], p.values["ADDRESS_INTERFACE"] = NoAddress, "", ""
	p.values[WriterPortKey] = cmp.Or(p.values[WriterPortKey], strconv.Itoa(writerport.Default))
	if len(settings.List(p.values["READERS"])) > 0 {
		p.failf("READERS has floating IPs, but ADDRESS is none; leave READERS empty, and read from the own addresses of the nodes")
	}
}

func (p *parser) parseWriterPort() {
	text := p.values[WriterPortKey]
	if text == "" {
		return
	}
	// The rules would take the port away from the program that listens there.
	const lowest, highest = 1024, 65535
	used := []int{2224, 3306, 4444, 4567, 4568, 9200, 9201, 19202}
	switch p.WriterPort, _ = settings.Number(text); {
	case p.WriterPort < lowest || p.WriterPort > highest:
		p.failf("WRITER_PORT=%s is not a port from %d to %d; set an unused one, such as %d", text, lowest, highest, writerport.Default)
	case slices.Contains(used, p.WriterPort):
		p.failf("WRITER_PORT=%s is a port that the cluster already uses; set an unused one, such as %d", text, writerport.Default)
	case IsIPv6(p.Address) != p.hasIPv6Nodes():
		p.failf("WRITER_PORT is set, but ADDRESS=%s has another IP version than NODES; use IPv4 for both, or IPv6 for both", p.Address)
	}
	p.values[WriterPortKey] = strconv.Itoa(p.WriterPort)
}
