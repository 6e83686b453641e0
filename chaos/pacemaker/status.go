package pacemaker

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// Status has the needed parts of the output of crm_mon -1 --output-as=xml (xml/api/crm_mon-2.x.rng in Pacemaker).
type Status struct {
	Summary struct {
		Quorum struct {
			WithQuorum bool `xml:"with_quorum,attr"`
		} `xml:"current_dc"`
		Options struct {
			Maintenance bool `xml:"maintenance-mode,attr"`
		} `xml:"cluster_options"`
	} `xml:"summary"`
	Nodes []struct {
		Name        string `xml:"name,attr"`
		Online      bool   `xml:"online,attr"`
		Standby     bool   `xml:"standby,attr"`
		Maintenance bool   `xml:"maintenance,attr"`
		Pending     bool   `xml:"pending,attr"`
		Unclean     bool   `xml:"unclean,attr"`
	} `xml:"nodes>node"`
	Clones []struct {
		ID        string     `xml:"id,attr"`
		Resources []resource `xml:"resource"`
	} `xml:"resources>clone"`
	Grouped    []resource `xml:"resources>group>resource"`
	Resources  []resource `xml:"resources>resource"` // also those in Grouped
	Attributes []struct {
		Node string      `xml:"name,attr"`
		All  []attribute `xml:"attribute"`
	} `xml:"node_attributes>node"`
	Failures []struct {
		Node   string `xml:"node,attr"`
		Key    string `xml:"op_key,attr"`
		Reason string `xml:"exitreason,attr"`
	} `xml:"failures>failure"`
	Bans []struct {
		ID string `xml:"id,attr"`
	} `xml:"bans>ban"`
	Fencings []Fencing `xml:"fence_history>fence_event"`
	// ClockOffset is the time on the clock of the node that reported the status, minus the local time. The
	// caller of Parse may set it.
	ClockOffset time.Duration `xml:"-"`
}

// Fencing is one entry of the fencing history.
type Fencing struct {
	Target    string `xml:"target,attr"`
	Action    string `xml:"action,attr"`
	Result    string `xml:"status,attr"`
	Completed string `xml:"completed,attr"`
}

// LastFencings returns the local time of the last successful fencing (reboot or off) for each node that
// was fenced. Pacemaker 2.1.5 reports whole seconds, rounded down.
func (s Status) LastFencings() map[string]time.Time {
	last := map[string]time.Time{}
	for _, f := range s.Fencings {
		if f.Result != "success" || f.Action != "reboot" && f.Action != "off" {
			continue
		}
		// Versions that report fractions of a second write a space before the time zone.
		at, err := time.Parse("2006-01-02 15:04:05Z07:00", strings.Replace(f.Completed, " Z", "Z", 1))
		if err != nil {
			at, err = time.Parse("2006-01-02 15:04:05 -07:00", f.Completed)
		}
		at = at.Add(-s.ClockOffset)
		if err == nil && at.After(last[f.Target]) {
			last[f.Target] = at
		}
	}
	return last
}

// HasRemovedNode reports whether a node was fenced since a local time, or is offline and need not be fenced.
func (s Status) HasRemovedNode(since time.Time) bool {
	for _, at := range s.LastFencings() {
		if at.After(since.Add(-time.Second)) { // the time is rounded down
			return true
		}
	}
	for _, n := range s.Nodes {
		if !n.Online && !n.Unclean && !n.Pending {
			return s.Summary.Quorum.WithQuorum
		}
	}
	return false
}

type attribute struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type resource struct {
	ID      string `xml:"id,attr"`
	Agent   string `xml:"resource_agent,attr"`
	Role    string `xml:"role,attr"`
	Active  bool   `xml:"active,attr"`
	Failed  bool   `xml:"failed,attr"`
	Managed bool   `xml:"managed,attr"`
	Pending string `xml:"pending,attr"`
	Nodes   []struct {
		Name string `xml:"name,attr"`
	} `xml:"node"`
}

// Parse parses the output of crm_mon -1 --output-as=xml.
func Parse(text string) (Status, error) {
	var s Status
	if err := xml.Unmarshal([]byte(text), &s); err != nil {
		return Status{}, fmt.Errorf("parse the output of crm_mon: %w", err)
	}
	s.Resources = append(s.Resources, s.Grouped...)
	return s, nil
}

// Promoted returns the sorted names of the nodes with a promoted instance of any clone. Failed
// instances do not count.
func (s Status) Promoted() []string {
	var nodes []string
	for _, c := range s.Clones {
		for _, r := range c.Resources {
			if (r.Role == "Promoted" || r.Role == "Master") && r.Active && !r.Failed {
				for _, n := range r.Nodes {
					nodes = append(nodes, n.Name)
				}
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// NotPromoted returns those of the given nodes that are not in Promoted.
func (s Status) NotPromoted(nodes []string) []string {
	promoted := s.Promoted()
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(promoted, n) })
}

// Running returns the nodes on which a primitive is started and not failed. It returns nil for a
// clone.
func (s Status) Running(id string) []string {
	var nodes []string
	for _, r := range s.Resources {
		if r.ID == id && r.Active && !r.Failed && r.Role == "Started" {
			for _, n := range r.Nodes {
				nodes = append(nodes, n.Name)
			}
		}
	}
	return nodes
}

// Online returns the sorted names of the online nodes.
func (s Status) Online() []string {
	var nodes []string
	for _, n := range s.Nodes {
		if n.Online {
			nodes = append(nodes, n.Name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Reasons returns the exit reasons of the failed actions on a node. A reason may be empty.
func (s Status) Reasons(node string) []string {
	var reasons []string
	for _, f := range s.Failures {
		if f.Node == node {
			reasons = append(reasons, f.Reason)
		}
	}
	return reasons
}

// Unclean returns the reasons why the cluster is not healthy, or nil. The server must be promoted
// on all given nodes. Address is the id of the floating IP's resource.
func (s Status) Unclean(nodes []string, address string) []string {
	var why []string
	for _, n := range s.NotPromoted(nodes) {
		why = append(why, "galera is not promoted on "+n)
	}
	for _, n := range s.Nodes {
		switch {
		case !n.Online:
			why = append(why, n.Name+" is not online")
		case n.Standby:
			why = append(why, n.Name+" is on standby")
		case n.Maintenance:
			why = append(why, n.Name+" is in maintenance")
		case n.Pending || n.Unclean:
			why = append(why, n.Name+" is pending or unclean")
		}
	}
	why = append(why, s.uncleanResources(address)...)
	why = append(why, s.PendingActions()...)
	why = append(why, s.FailedActions()...)
	for _, b := range s.Bans {
		// Only constraints of pcs resource move and ban start with "cli-".
		if strings.HasPrefix(b.ID, "cli-") {
			why = append(why, fmt.Sprintf("the constraint %s is left over from a move or a ban", b.ID))
		}
	}
	if s.Summary.Options.Maintenance {
		why = append(why, "the cluster is in maintenance mode")
	}
	return why
}

// FailedActions describes the failed actions in Pacemaker's history.
func (s Status) FailedActions() []string {
	var failed []string
	for _, f := range s.Failures {
		failed = append(failed, fmt.Sprintf("%s failed on %s (%s)", f.Key, f.Node, f.Reason))
	}
	return failed
}

// PendingActions describes the actions on resources that have begun and not ended. An early takeover of a floating IP
// ends when Pacemaker has started the resource.
func (s Status) PendingActions() []string {
	var pending []string
	for _, n := range s.Attributes {
		for _, a := range n.All {
			if id, found := nodestate.ResourceOf(a.Name, nodestate.Takeover); found && a.Value == strconv.Itoa(nodestate.LeaseScore) {
				pending = append(pending, id+": "+n.Node+" has a lease")
			}
		}
	}
	for _, r := range s.allResources() {
		if r.Pending != "" {
			pending = append(pending, r.ID+": "+strings.ToLower(r.Pending))
		}
	}
	return pending
}

// Recovered returns the nodes that were unfit less than [fitness.HoldTime] ago.
func (s Status) Recovered() []string {
	var nodes []string
	for _, n := range s.Attributes {
		if slices.ContainsFunc(n.All, func(a attribute) bool {
			value, err := fitness.Parse(a.Value)
			return nodestate.Is(a.Name, nodestate.Fitness) && err == nil && value.Cause == fitness.Recovered
		}) {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// allResources returns the primitive resources and the instances of all clones.
func (s Status) allResources() []resource {
	all := slices.Clone(s.Resources)
	for _, c := range s.Clones {
		all = append(all, c.Resources...)
	}
	return all
}

// uncleanResources returns the reasons why resources are not healthy, for example because the
// resource address does not exist.
func (s Status) uncleanResources(address string) []string {
	var why []string
	found := false
	for _, r := range s.allResources() {
		found = found || r.ID == address
		switch {
		case !r.Managed:
			why = append(why, r.ID+" is not managed")
		case r.Failed:
			why = append(why, r.ID+" has failed")
		case !r.Active:
			why = append(why, r.ID+" is not running")
		}
	}
	if !found {
		why = append(why, fmt.Sprintf("the resource %q does not exist: correct --address-resource", address))
	}
	return why
}

// Holder returns the node on which the resource runs. It returns "" if the resource runs on no node
// or on several.
func (s Status) Holder(id string) string {
	for _, r := range s.Resources {
		if r.ID == id && r.Active && len(r.Nodes) == 1 {
			return r.Nodes[0].Name
		}
	}
	return ""
}
