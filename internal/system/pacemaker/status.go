package pacemaker

import (
	"context"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

	"holdfast/cib"
)

// Attributes are the values of node attributes, by node and name.
type Attributes = cib.Values

// Status is the status of the cluster at one version of the CIB.
type Status struct {
	HasDC      bool // a designated coordinator is elected; before that, changes of the CIB can be lost
	Quorate    bool
	Nodes      []Node
	Instances  []Instance
	Attributes Attributes // transient and permanent ones of the online nodes
	Unmanaged  []string   // the resources that are unmanaged or in maintenance, also inactive ones
	Failures   []Failure  // only if crm_mon was asked for them
	bans       []xmlBan
	history    // the same
}

// Failure is a failed action in Pacemaker's history.
type Failure struct {
	Key    string `xml:"op_key,attr"` // RESOURCE_ACTION_INTERVAL
	Node   string `xml:"node,attr"`
	Reason string `xml:"exitreason,attr"`
}

// Node is a node of the cluster.
type Node struct {
	Name        string
	Online      bool // false for a pending node
	Unclean     bool // lost and not fenced yet; false if fencing is disabled
	Lost        bool // left the cluster without a shutdown, and was not fenced; also if fencing is disabled
	Maintenance bool
	Standby     bool // set by an administrator or by on-fail=standby
}

// Instance is an active resource instance on a node.
type Instance struct {
	Resource string // without a clone's ":N"
	Agent    string // for example ocf:holdfast:galera
	Node     string
	Promoted bool
	Failed   bool
	Managed  bool
	Starting bool // the action start is still running
	Stopping bool // the action stop is still running
	// PromotionBan is the id of a location constraint that forbids the promotion on this node, or "".
	PromotionBan string
}

// IsFloatingIP reports whether the instance is a floating IP. It identifies the resource by its agent,
// because an administrator may have chosen any name.
func (i Instance) IsFloatingIP() bool { return strings.HasSuffix(i.Agent, ":IPaddr2") }

// Attribute returns an attribute of a node, or "" if it is not set or the node is offline.
func (s *Status) Attribute(node, name string) string { return s.Attributes[node][name] }

// Node returns the node with the given name. If there is none, the result has the name and is
// offline.
func (s *Status) Node(name string) Node {
	for _, n := range s.Nodes {
		if n.Name == name {
			return n
		}
	}
	return Node{Name: name}
}

// Active returns the active instances of a resource that have not failed.
func (s *Status) Active(resource string) []Instance {
	var active []Instance
	for _, i := range s.Instances {
		if i.Resource == resource && !i.Failed {
			active = append(active, i)
		}
	}
	return active
}

// ReaderPrefix is the beginning of the names of floating IPs for reading, in clusters made by
// holdfast-cluster. Every healthy node has one.
const ReaderPrefix = "reader-"

// HasFloatingIPForWriting reports whether a node has a floating IP that is not only for reading.
func (s *Status) HasFloatingIPForWriting(node string) bool {
	return slices.ContainsFunc(s.Instances, func(i Instance) bool {
		return i.Node == node && i.IsFloatingIP() && !strings.HasPrefix(i.Resource, ReaderPrefix)
	})
}

// Status reads the status of the cluster with crm_mon, without the failures and the fencings.
func (c *Cluster) Status(ctx context.Context) (*Status, error) {
	return c.readStatus(ctx, append(QueryStatus(), "--include=none,dc,nodes,resources,attributes,bans"))
}

// WholeStatus is [Cluster.Status] with the failures and the fencings.
func (c *Cluster) WholeStatus(ctx context.Context) (*Status, error) {
	return c.readStatus(ctx, QueryStatus())
}

func (c *Cluster) readStatus(ctx context.Context, command []string) (*Status, error) {
	out, err := c.run(ctx, command[0], command[1:]...)
	if err != nil {
		return nil, fmt.Errorf("read the status of the cluster: %w", err)
	}
	s, err := ParseStatus(out)
	if err != nil {
		return nil, fmt.Errorf("parse the status of the cluster: %w", err)
	}
	return s, nil
}

// xmlResult is the output of crm_mon.
type xmlResult struct {
	XMLName xml.Name `xml:"pacemaker-result"`
	Summary struct {
		DC struct {
			Present bool `xml:"present,attr"`
			Quorum  bool `xml:"with_quorum,attr"`
		} `xml:"current_dc"`
	} `xml:"summary"`
	Nodes []struct {
		Name        string `xml:"name,attr"`
		Online      bool   `xml:"online,attr"`
		Unclean     bool   `xml:"unclean,attr"`
		Pending     bool   `xml:"pending,attr"`
		ExpectedUp  bool   `xml:"expected_up,attr"`
		Maintenance bool   `xml:"maintenance,attr"`
		Standby     bool   `xml:"standby,attr"`
		OnFail      bool   `xml:"standby_onfail,attr"`
	} `xml:"nodes>node"`
	Resources xmlResources `xml:"resources"`
	Bans      []xmlBan     `xml:"bans>ban"`
	Failures  []Failure    `xml:"failures>failure"`
	history
	Attributes []struct {
		Name string `xml:"name,attr"`
		List []struct {
			Name  string `xml:"name,attr"`
			Value string `xml:"value,attr"`
		} `xml:"attribute"`
	} `xml:"node_attributes>node"`
	Status struct {
		Code    int    `xml:"code,attr"`
		Message string `xml:"message,attr"`
	} `xml:"status"`
}

// xmlResources is recursive, because clones, groups and bundles contain resources.
type xmlResources struct {
	ID        string         `xml:"id,attr"`
	Resources []xmlResource  `xml:"resource"`
	Clones    []xmlResources `xml:"clone"`
	Groups    []xmlResources `xml:"group"`
	Bundles   []xmlResources `xml:"bundle"`
	Replicas  []xmlResources `xml:"replica"`
}

// xmlResource is an instance of a primitive resource.
type xmlResource struct {
	ID       string `xml:"id,attr"`
	Agent    string `xml:"resource_agent,attr"`
	Role     string `xml:"role,attr"`
	Active   bool   `xml:"active,attr"`
	Orphaned bool   `xml:"orphaned,attr"`
	Failed   bool   `xml:"failed,attr"`
	Managed  bool   `xml:"managed,attr"`
	Nodes    []struct {
		Name string `xml:"name,attr"`
	} `xml:"node"`
}

// xmlBan is a location constraint with a negative score for a node.
type xmlBan struct {
	ID           string `xml:"id,attr"`
	Resource     string `xml:"resource,attr"` // the clone, also if the constraint names its resource
	Node         string `xml:"node,attr"`
	Score        int    `xml:"weight,attr"`
	PromotedOnly bool   `xml:"promoted-only,attr"`
}

// minusInfinity is the score with which a constraint forbids something (CRM_SCORE_INFINITY).
const minusInfinity = -1000000

// IsBanned reports whether a constraint forbids a resource on a node.
func (s *Status) IsBanned(resource, node string) bool {
	return slices.ContainsFunc(s.bans, func(b xmlBan) bool {
		return !b.PromotedOnly && b.Resource == resource && b.Node == node && b.Score <= minusInfinity
	})
}

// findPromotionBan returns the id of the constraint that forbids the promotion of a clone on a node,
// or "".
func findPromotionBan(bans []xmlBan, clone, node string) string {
	for _, b := range bans {
		if b.PromotedOnly && b.Resource == clone && b.Node == node && b.Score <= minusInfinity {
			return b.ID
		}
	}
	return ""
}

// ParseStatus parses the XML output of crm_mon (crm_mon-2.x.rng). It returns an error if the output
// reports one.
func ParseStatus(data []byte) (*Status, error) {
	var r xmlResult
	if err := xml.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("parse the output of crm_mon: %w", err)
	}
	if r.Status.Code != 0 {
		return nil, fmt.Errorf("crm_mon failed with status %d: %s", r.Status.Code, r.Status.Message)
	}
	s := &Status{
		HasDC: r.Summary.DC.Present, Quorate: r.Summary.DC.Present && r.Summary.DC.Quorum,
		Attributes: Attributes{}, Failures: unescapeReasons(r.Failures), bans: r.Bans, history: r.history,
	}
	for _, n := range r.Nodes {
		s.Nodes = append(s.Nodes, Node{
			Name: n.Name, Online: n.Online && !n.Pending, Unclean: n.Unclean, Lost: !n.Online && n.ExpectedUp,
			Maintenance: n.Maintenance, Standby: n.Standby || n.OnFail,
		})
	}
	for _, n := range r.Attributes {
		values := make(map[string]string, len(n.List))
		for _, a := range n.List {
			values[a.Name] = a.Value
		}
		s.Attributes[n.Name] = values
	}
	s.addResources(r.Resources, r.Bans)
	return s, nil
}

// addResources adds the active instances in rs, and those in its clones, groups and bundles.
func (s *Status) addResources(rs xmlResources, bans []xmlBan) {
	for _, r := range rs.Resources {
		id, _, _ := strings.Cut(r.ID, ":")
		if !r.Managed {
			s.Unmanaged = append(s.Unmanaged, id)
		}
		if !r.Active || r.Orphaned {
			continue
		}
		for _, n := range r.Nodes {
			s.Instances = append(s.Instances, Instance{
				Resource: id, Agent: r.Agent, Node: n.Name, Failed: r.Failed, Managed: r.Managed,
				// Pacemaker before 2.1 called this role "Master".
				Promoted: r.Role == "Promoted" || r.Role == "Master",
				Starting: r.Role == "Starting", Stopping: r.Role == "Stopping",
				PromotionBan: findPromotionBan(bans, rs.ID, n.Name),
			})
		}
	}
	for _, inner := range slices.Concat(rs.Clones, rs.Groups, rs.Bundles, rs.Replicas) {
		s.addResources(inner, bans)
	}
}
