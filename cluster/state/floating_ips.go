package state

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/pacemaker"
)

// FloatingIPs returns the resources of IPaddr2.
func (c CIB) FloatingIPs() []cib.Resource {
	return slices.DeleteFunc(slices.Clone(c.Resources), func(r cib.Resource) bool { return r.Type != "IPaddr2" })
}

// FloatingAddresses returns the addresses of these resources.
func (c CIB) FloatingAddresses() []string {
	var all []string
	for _, r := range c.FloatingIPs() {
		if address, err := netip.ParseAddr(c.ParametersOf(r.ID)["ip"]); err == nil {
			all = append(all, address.WithZone("").String())
		}
	}
	return all
}

// ReceivesViews reports whether holdfast-takeover.service runs on a node, and has received a view from its server.
func (c Cluster) ReceivesViews(node string) bool { return c.Attribute(node, nodestate.Member) != "" }

// Successor returns the node that takes a floating IP over if Galera excludes its holder, or "".
func (c Cluster) Successor(resource string) string {
	holder := c.Holder(resource)
	if !c.ReceivesViews(holder) {
		return ""
	}
	for _, n := range c.Nodes {
		score, _ := strconv.Atoi(c.Attribute(n.Name, nodestate.Name(resource, nodestate.Takeover))) // any other value counts as no score
		if score > 0 && n.Name != holder && n.Online && c.ReceivesViews(n.Name) {
			return n.Name
		}
	}
	return ""
}

// Wait returns nil unless a floating IP waits.
func (c Cluster) Wait(resource string) *verdict.AddressWait {
	w := verdict.AddressWait{Node: c.Holder(resource)}
	value := c.Attribute(w.Node, nodestate.Name(resource, nodestate.Waiting))
	if value == "" {
		return nil
	}
	w.Reason = "its server is not ready for clients"
	w.Remedy = fmt.Sprintf("see journalctl -u pacemaker -u mariadb on %s; to use another node, run: pcs resource ban %s %[1]s", w.Node, resource)
	if last, found := strings.CutPrefix(value, nodestate.WaitsForHolder); found {
		w.LastHolder, w.Reason, w.Remedy = last, last+" may still serve it", findings.FencingRemedy(last)
	}
	return &w
}

// Simulate returns the resources as Pacemaker would run them after the failure of a node.
func (o *Observation) Simulate(node string) (*pacemaker.Status, error) {
	type result struct {
		status *pacemaker.Status
		err    error
	}
	r := once(o, "simulation "+node, func() result {
		status, err := pacemaker.SimulateWith(node, func(input string, args ...string) (string, error) {
			r := o.Run(Command{Args: args, Stdin: input, Timeout: pacemakerTimeout})
			if !r.OK() { // the standard output can be a CIB with passwords
				return "", fmt.Errorf("%s failed: %s", args[0], Result{Stderr: r.Stderr}.Tail(1))
			}
			return r.Stdout, nil
		})
		return result{status, err}
	})
	return r.status, r.err
}

// DirectRoutes returns the networks that contain an address, and that this node reaches without a router.
func (o *Observation) DirectRoutes(address string) []string {
	routes := strings.Split(o.Output("ip", "-o", map[bool]string{false: "-4", true: "-6"}[strings.Contains(address, ":")], "route", "list", "match", address).Stdout, "\n")
	return Submatches(`^(\S+)`, strings.Join(slices.DeleteFunc(routes, func(route string) bool { return strings.Contains(route, " via ") }), "\n"))
}
