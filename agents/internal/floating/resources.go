// Package floating reads from the CIB which floating IPs follow a server of ocf:holdfast:galera, and which nodes may
// still serve them. It does no I/O. agents/ipaddr2/DESIGN.md has the rules for these addresses.
package floating

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Configuration is what the CIB has about the floating IPs of the servers.
type Configuration struct {
	Resources []Resource
	// The parameters of the servers.
	FreshReads, SingleWriter bool
}

// Resource is a floating IP that follows a server.
type Resource struct {
	ID         string
	IP         netip.Addr
	Parameters map[string]string
	IsEarly    bool // see [nodestate.HasEarlyTakeover]
	// Problem is the reason why only Pacemaker can run the actions of the resource, or nil.
	Problem error
}

// Equal reports whether two resources have the same name and settings.
func (r Resource) Equal(other Resource) bool {
	return r.ID == other.ID && r.IsEarly == other.IsEarly && maps.Equal(r.Parameters, other.Parameters)
}

// IsForReading reports whether the clients of a resource only read.
func IsForReading(resource string) bool { return strings.HasPrefix(resource, pacemaker.ReaderPrefix) }

// Find returns a resource if it follows a server.
func (c Configuration) Find(id string) (r Resource, follows bool) {
	if at := slices.IndexFunc(c.Resources, func(r Resource) bool { return r.ID == id }); at >= 0 {
		return c.Resources[at], true
	}
	return r, false
}

// Writers returns the resources for writing.
func (c Configuration) Writers() []Resource {
	return slices.DeleteFunc(slices.Clone(c.Resources), func(r Resource) bool { return IsForReading(r.ID) })
}

// Read returns the configuration in a CIB. A floating IP follows a server if it has early_takeover=true, or
// is colocated with the servers or with another such address. Other addresses may belong to another service.
func Read(s cib.State) Configuration {
	c, anchors := Configuration{FreshReads: true}, []string{}
	for _, server := range s.Primitives("holdfast", "galera") {
		anchors = append(anchors, lineage(s, server)...)
		c.FreshReads = !nodestate.IsOff(s.ParametersOf(server.ID)["fresh_reads"])
		c.SingleWriter = cib.IsTrue(s.ParametersOf(server.ID)["single_writer"])
	}
	addresses := s.Primitives("holdfast", "IPaddr2")
	follows := func(address cib.Resource) bool {
		ids := lineage(s, address)
		return cib.IsTrue(s.ParametersOf(address.ID)["early_takeover"]) || overlap(ids, anchors) ||
			slices.ContainsFunc(s.Relations, func(r cib.Relation) bool {
				return keepsTogether(r) && overlap(r.Resources, ids) && overlap(r.Resources, anchors)
			})
	}
	for next := slices.IndexFunc(addresses, follows); next >= 0; next = slices.IndexFunc(addresses, follows) {
		address := addresses[next]
		r := Resource{ID: address.ID, Parameters: s.ParametersOf(address.ID)}
		r.IsEarly = nodestate.HasEarlyTakeover(s, r.ID)
		r.IP, r.Problem = checkResource(s, r)
		c.Resources, anchors = append(c.Resources, r), append(anchors, lineage(s, address)...)
		addresses = slices.Delete(addresses, next, next+1)
	}
	return c
}

// lineage returns the IDs of a resource, and of the groups and clones that contain it.
func lineage(s cib.State, resource cib.Resource) (ids []string) {
	for _, r := range s.Lineage(resource.ID) {
		ids = append(ids, r.ID)
	}
	return ids
}

func keepsTogether(r cib.Relation) bool {
	return r.Type == "rsc_colocation" && r.Score != "0" && !strings.HasPrefix(r.Score, "-")
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(id string) bool { return slices.Contains(b, id) })
}

// checkResource returns the address of a resource, and the reason why a node cannot change it without Pacemaker.
func checkResource(s cib.State, r Resource) (netip.Addr, error) {
	parameters := r.Parameters
	ip, err := netip.ParseAddr(parameters["ip"])
	if ip = ip.Unmap(); err != nil {
		return ip, fmt.Errorf("ip=%s is not an IP address; correct it", parameters["ip"])
	}
	for _, parent := range s.Lineage(r.ID) {
		if slices.Contains([]string{"clone", "master", "bundle"}, parent.Kind) {
			return ip, fmt.Errorf("it is in the %s %s; take it out", parent.Kind, parent.ID)
		}
	}
	if slices.ContainsFunc(s.Parameters, func(p cib.Parameter) bool { return p.Resource == r.ID && !p.IsPlain }) {
		return ip, errors.New("its parameters have several sets, a rule or a reference; write them as one plain set")
	}
	for _, name := range []string{"network_namespace", "lvs_support", "lvs_ipv6_addrlabel", "run_arping"} {
		if value := parameters[name]; cib.IsTrue(value) || name == "network_namespace" && value != "" {
			return ip, fmt.Errorf("it has %s=%s; remove this parameter", name, value)
		}
	}
	return ip, nil
}
