package nodestate

import (
	"net/netip"
	"slices"
	"strings"

	"holdfast/cib"
)

// The transient attributes for a floating IP. Their names follow the ID of its resource.
const (
	// Takeover is the score of a node for the location rule of the resource: ReadyScore or LeaseScore.
	Takeover = "takeover"
	// Waiting: Pacemaker has started the resource without its address. The value is WaitsForServer, or WaitsForHolder and
	// the name of a node.
	Waiting = "waiting"
)

// The values of Takeover.
const (
	// ReadyScore is the score of the successor, and decides between equal nodes. The holder has it too, so that it never
	// causes a move.
	ReadyScore = 1
	// LeaseScore is the score of a node that has taken the address. It outweighs the stickiness and the home of an
	// address, but not the score of a node that is fit.
	LeaseScore = 500
)

// The values of Waiting.
const (
	WaitsForServer = "server"
	WaitsForHolder = "holder:"
)

// Clients returns the name of the private attribute with the connections of a floating IP. For each connection, its
// value has the port of the server and the address of the client, as in "3306 192.0.2.7:40000 3306 192.0.2.8:40000".
func Clients(ip netip.Addr) string { return "clients-" + ip.String() }

// HasEarlyTakeover reports whether a floating IP has early_takeover=true, or lacks this parameter and has the location
// rule for Takeover.
func HasEarlyTakeover(s cib.State, resource string) bool {
	value := s.ParametersOf(resource)["early_takeover"]
	return cib.IsTrue(value) || !IsOff(value) && slices.ContainsFunc(s.Relations, func(r cib.Relation) bool {
		return slices.Contains(r.ScoreAttributes, Name(resource, Takeover))
	})
}

// IsOff reports whether a parameter of an agent is turned off. As in the agents, an invalid value counts as an absent one.
func IsOff(value string) bool {
	return slices.Contains([]string{"no", "false", "0", "nein", "off", "n", "f"}, strings.ToLower(value))
}

// ReadOnlyMark ends the name of ReadOnlyFile. That file exists while Holdfast may have made the server read-only, because another
// node has the floating IP. This is no fault of the server.
const (
	ReadOnlyMark = "read-only"
	ReadOnlyFile = "/run/holdfast/server." + ReadOnlyMark
)
