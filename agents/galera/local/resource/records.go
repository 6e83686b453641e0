package resource

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Records are the permanent attributes of all nodes. internal/rules/bootstrap/DESIGN.md explains what depends on them.
type Records struct {
	Own       nodestate.Of // the resource on this node
	Permanent pacemaker.Attributes
}

// History returns the record of a node's data. It returns the zero History if there is none, or if it is not valid.
func (r Records) History(node string) bootstrap.History {
	h, _ := bootstrap.ParseHistory(r.Own.On(node).Value(r.Permanent, nodestate.History)) // an election logs the error
	return h
}

// ClusterUUID returns the recorded UUID of the cluster of peer. If the peer has no record yet, that of this node counts.
// It returns "" if there is none.
func (r Records) ClusterUUID(peer string) string {
	return cmp.Or(r.History(peer).UUID, r.History(r.Own.Node).UUID)
}

// LostVote returns when the other nodes outvoted this one; "" if they did not, or if its data are set aside.
func (r Records) LostVote() string { return r.Own.Value(r.Permanent, nodestate.Inconsistent) }

// AfterBootstrap returns the records which show that the cluster was bootstrapped without the nodes that are
// not promoted now. The data of these absent nodes do not show the bootstrap. Without the record,
// the absent nodes could bootstrap the cluster from their old data while this node is down.
//
// uuid is that of the cluster. If the record of this node does not name it, an operator may have
// created a new cluster. Then the records of this node and of the absent nodes get the uuid, in one
// update of the CIB: with the former records, the absent nodes could bootstrap the former cluster.
// Otherwise, and with the uuid "", the record of this node stays until the promotion: a bypassed node
// can have joined with transactions that the cluster lacks.
func (r Records) AfterBootstrap(s *Status, uuid string) map[string]bootstrap.History {
	records := map[string]bootstrap.History{}
	isNewCluster := uuid != "" && r.History(r.Own.Node).UUID != uuid
	if isNewCluster {
		records[r.Own.Node] = bootstrap.History{UUID: uuid}
	}
	for _, name := range s.Listed {
		former := r.History(name)
		if name == r.Own.Node || former.UUID == "" || s.IsPrimary(name) {
			continue
		}
		record := former
		if isNewCluster && former.UUID != uuid {
			record = bootstrap.History{UUID: uuid, Bypassed: former.Bypassed} // the data of a bypassed node must be kept
		}
		record.Joining = !record.Bypassed
		if record != former {
			records[name] = record
		}
	}
	return records
}

// Transient returns an attribute that operators set, if it is transient. Only then does it count: their choice is for one
// election, and a permanent attribute would still be there years later. values may come from crm_mon, which does not
// distinguish permanent attributes. Therefore, the result is "" if the value is the same as the permanent one.
func (r Records) Transient(values pacemaker.Attributes, node, name string) string {
	if value := r.Own.On(node).Value(values, name); value != r.Own.On(node).Value(r.Permanent, name) {
		return value
	}
	return ""
}

// IsChosen reports whether an operator chose the node to bootstrap.
func (r Records) IsChosen(s *Status, node string) bool {
	return r.Transient(s.Attributes, node, nodestate.Bootstrap) == nodestate.Chosen
}

// Choice returns the first node that an operator chose to bootstrap; "" if there is none.
func (r Records) Choice(s *Status) string {
	for _, name := range s.Listed {
		if r.IsChosen(s, name) {
			return name
		}
	}
	return ""
}

// IsIgnored reports whether an operator gave up the data of the node, by setting nodestate.Ignore on
// another node. The agent deletes the attribute when the server of that other node is promoted or
// stopped, because it counts for one election.
func (r Records) IsIgnored(s *Status, node string) bool {
	return slices.ContainsFunc(s.Listed, func(carrier string) bool {
		return carrier != node && slices.Contains(strings.Split(r.Transient(s.Attributes, carrier, nodestate.Ignore), ","), node)
	})
}

// ElectionDeletions returns the changes that delete the operators' attributes and the
// result of an election on all nodes, because they count for one election only.
func (r Records) ElectionDeletions(values pacemaker.Attributes) []pacemaker.Change {
	var changes []pacemaker.Change
	for _, node := range slices.Sorted(maps.Keys(values)) {
		for _, name := range []string{nodestate.Bootstrap, nodestate.Ignore} {
			if r.Transient(values, node, name) != "" {
				changes = append(changes, r.Own.On(node).Change(name, ""))
			}
		}
	}
	return changes
}

// MistakeReason returns the message for pcs status if an operator has set an attribute for an election permanently on
// this node; else "".
func (r Records) MistakeReason() string {
	for _, name := range []string{nodestate.Bootstrap, nodestate.Ignore} {
		if r.Own.Value(r.Permanent, name) != "" {
			return fmt.Sprintf("the permanent attribute %s has no effect; to delete it, run: crm_attribute -N %s -n %[1]s -D", r.Own.Name(name), r.Own.Node)
		}
	}
	return ""
}
