package plan

import (
	"net/netip"
	"slices"
)

// Step is one change of the node's network.
type Step struct {
	Kind    Kind
	Address Address // of Add and Remove
	Link    string  // of SetUp
}

// Kind is the type of a step.
type Kind string

// The kinds of steps.
const (
	Remove Kind = "remove"
	Add    Kind = "add"
	SetUp  Kind = "set up"
)

// IsServed reports whether the address is on the link of place with the prefix of place, and
// duplicate address detection has not failed.
func IsServed(place Place, n Network) bool {
	for _, a := range n.AddressesOf(place.Prefix.Addr()) {
		if a.Link == place.Link.Name && a.Prefix == place.Prefix && !a.DADFailed {
			return true
		}
	}
	return false
}

// IsLeased reports whether the node has ip only for a limited time. Pacemaker has not started such an address.
func IsLeased(ip netip.Addr, n Network) bool {
	return slices.ContainsFunc(n.AddressesOf(ip), func(a Address) bool { return a.Temporary })
}

// Address returns the entry that the link of the place gets.
func (p Place) Address(label string) Address {
	return Address{Prefix: p.Prefix, Link: p.Link.Name, Label: label, Broadcast: p.Broadcast}
}

// StartSteps returns the steps that add the address for good and set its link up, or nil if there is nothing
// to do. They first remove all other entries of the address: on another link, with another prefix, or
// after a failed duplicate address detection. An entry on lo stays, because an administrator may have
// added it for a load balancer. So does a link-local address of another link, which is another address.
func StartSteps(place Place, label string, n Network) []Step {
	var steps []Step
	ip := place.Prefix.Addr()
	for _, step := range StopSteps(ip, place.Link.Name, n) {
		a := step.Address
		isOnLink := a.Link == place.Link.Name
		if isOnLink && (a.Prefix != place.Prefix || a.DADFailed) || !isOnLink && (ip.Is4() || !ip.IsLinkLocalUnicast()) {
			steps = append(steps, step)
		}
	}
	if IsServed(place, n) && !IsLeased(ip, n) {
		return steps
	}
	steps = append(steps, Step{Kind: Add, Address: place.Address(label)})
	if !place.Link.Up {
		steps = append(steps, Step{Kind: SetUp, Link: place.Link.Name})
	}
	return steps
}

// StopSteps returns the steps that remove ip from all links and with any prefix, because parameters
// and routes may have changed since the start. On a loopback link it stays, because it is not
// reachable there from outside, and the real server of a load balancer needs it. Exceptions are a
// loopback address, and the link configuredLink ("" if none is configured).
func StopSteps(ip netip.Addr, configuredLink string, n Network) []Step {
	var steps []Step
	for _, a := range n.AddressesOf(ip) {
		l, ok := n.Link(a.Link)
		if ok && l.Loopback && !ip.IsLoopback() && (configuredLink == "" || !l.HasName(configuredLink)) {
			continue
		}
		steps = append(steps, Step{Kind: Remove, Address: a})
	}
	return steps
}
