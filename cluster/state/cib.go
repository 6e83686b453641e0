package state

import (
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// CIB adds the questions of holdfast-cluster to Pacemaker's configuration. The zero value is an empty one.
type CIB struct{ cib.State }

// ParseCIB parses a <cib> element.
func ParseCIB(text string) (CIB, error) {
	s, err := cib.ParseState([]byte(text))
	return CIB{s}, err
}

// Has reports whether a resource or a constraint has an ID.
func (c CIB) Has(id string) bool { return c.Resource(id).ID != "" || c.Relation(id).ID != "" }

// HasNode reports whether the CIB lists a node.
func (c CIB) HasNode(node string) bool {
	return slices.ContainsFunc(c.NodeNames(), func(name string) bool { return strings.EqualFold(name, node) })
}

// Permanent returns a permanent attribute of a node, or "".
func (c CIB) Permanent(node, name string) string { return c.State.Permanent()[node][name] }

// IsInStandby reports whether a node has the permanent standby that pcs node standby sets.
func (c CIB) IsInStandby(node string) bool { return cib.IsTrue(c.Permanent(node, "standby")) }

// IsFencingEnabled reports whether Pacemaker fences a lost node.
func (c CIB) IsFencingEnabled() bool { return cib.IsTrue(c.Property("stonith-enabled", "true")) }

// Turn returns the turn.
func (c CIB) Turn() nodestate.Turn { return nodestate.ReadTurn(c.State) }

// Request returns the request.
func (c CIB) Request() nodestate.Request { return nodestate.ReadRequest(c.State) }
