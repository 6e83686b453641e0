package state

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/internal/rules/writerport"
)

// WriterPort returns the writer port of the cluster.
func (c CIB) WriterPort() writerport.Port {
	number, err := strconv.ParseUint(c.SettingsOf(VIP)[writerport.Attribute], 10, 16)
	target, targetErr := netip.ParseAddr(c.ParametersOf(VIP)["ip"])
	if err != nil || targetErr != nil || number == 0 {
		return writerport.Port{}
	}
	return writerport.Port{Number: int(number), Target: target}
}

// NodeAddress returns the address that the servers use for a node, or else its name.
func (c CIB) NodeAddress(node string) string {
	for pair := range strings.SplitSeq(c.ParametersOf(Galera)["cluster_host_map"], ";") {
		if address, found := strings.CutPrefix(pair, node+":"); found {
			return strings.Trim(address, "[]")
		}
	}
	return node
}

// GreetWriter returns an error unless a server answers where the clients write. It does not need Pacemaker.
func (o *Observation) GreetWriter(s config.Settings) error {
	if s.HasFloatingIP() {
		_, err := o.Greet(s.Address, o.Port())
		return err
	}
	for _, n := range s.Nodes {
		if _, err := o.Greet(n.Address(), s.WriterPort); err == nil {
			return nil
		}
	}
	return NoWriter(s.WriterPort)
}

// NoWriter returns the error for a writer port that all nodes refuse.
func NoWriter(port int) error { return fmt.Errorf("no node answers on port %d", port) }
