package check

import (
	"fmt"

	"holdfast/cluster/config"
	"holdfast/internal/rules/link"
)

// checkPackets tests the links that Galera uses. A link that loses only large packets passes all other checks, until a
// client writes a large row.
func (c *checker) checkPackets() {
	if !c.o.IsRoot {
		c.unknownf("large packets were not tested; run as root")
		return
	}
	var links []part
	for _, n := range c.Nodes {
		if n.Name != c.o.Node {
			links = append(links, part{c.subject, func(c *checker) { c.checkLink(n) }})
		}
	}
	c.findings = append(c.findings, runTogether(c.Settings, c.o, c.cluster, links)...)
	// The takeover service tests for longer, and may have shrunk the packets.
	if problem := c.o.LinkProblem(); problem != "" && len(Problems(c.findings)) == 0 {
		c.wrong(problem)
	}
}

func (c *checker) checkLink(n config.Node) {
	switch quality, size, err := c.o.TestLink(n.Address()); {
	case err != nil:
		c.unknownf("the link to %s was not tested: %v; check the addresses in NODES", n.Name, err)
	case quality.IsBad():
		c.wrong(quality.Problem(fmt.Sprintf("%s (%s, packets of %d bytes)", n.Name, n.Address(), size)))
	case quality == link.Silent:
		c.unknownf("%s (%s) answers no echo request, so a bad link would not be found; start the node, or allow ICMP echo between the nodes", n.Name, n.Address())
	default:
		c.okf("packets of %d bytes reach %s and return", size, n.Name)
	}
}
