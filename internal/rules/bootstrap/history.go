package bootstrap

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// History is the permanent record of a node's data: the cluster to which they belong, and whether
// the cluster went on without them.
type History struct {
	UUID string // empty: no record
	// Bypassed: the cluster was bootstrapped without the data of this node, and the node has not
	// joined since. The cluster does not have the node's transactions after the seqno BypassedAt.
	Bypassed   bool
	BypassedAt int64
	// NeedsSST: the node is bypassed and must join with an SST, even if it has no transaction after
	// BypassedAt.
	NeedsSST bool
	// Joining: the server was started to join the cluster, but was not synced since. So the last
	// view in its data is not the last view of the node.
	Joining bool
}

// The marks of a record.
const (
	joining  = "joining"
	needsSST = ":sst"
)

// String returns the text that [ParseHistory] reads: UUID, UUID:joining or, for a bypassed node,
// UUID:SEQNO or UUID:SEQNO:sst. SEQNO is BypassedAt.
func (h History) String() string {
	switch {
	case h.Bypassed && h.NeedsSST:
		return h.UUID + ":" + strconv.FormatInt(h.BypassedAt, 10) + needsSST
	case h.Bypassed:
		return h.UUID + ":" + strconv.FormatInt(h.BypassedAt, 10)
	case h.Joining:
		return h.UUID + ":" + joining
	}
	return h.UUID
}

// ParseHistory reads a record. The empty text means that there is no record.
func ParseHistory(s string) (History, error) {
	if s == "" {
		return History{}, nil
	}
	uuid, rest, more := strings.Cut(s, ":")
	u, err := ParseUUID(uuid)
	if err != nil {
		return History{}, fmt.Errorf("history %q: %w", s, err)
	}
	if !more || rest == joining {
		return History{UUID: u, Joining: more}, nil
	}
	rest, sst := strings.CutSuffix(rest, needsSST)
	at, err := ParseSeqno(rest)
	if err != nil {
		return History{}, fmt.Errorf("history %q: %w", s, err)
	}
	return History{UUID: u, Bypassed: true, BypassedAt: at, NeedsSST: sst}, nil
}

// BypassRecords returns the permanent records, by node name, to write before winner bootstraps
// the cluster: one for the winner, one for each bypassed node, and one for each outdated record.
// bypassed are the nodes whose data the cluster goes on without; they can be online. Write the
// records in one update of the CIB. There are none if the winner has no data, because its cluster
// has no UUID yet.
//
// view is the last primary view in the data of a winner that an operator chose; otherwise the zero
// View. If the winner was alone in it, the operator may have started its server by hand while other
// nodes had later transactions. So the data of all nodes are the same only up to this view.
//
// If an IST cannot make the data of a bypassed node equal to those of the winner, NeedsSST is set
// in its record, so that the node joins with an SST. This is not necessary for a node with
// Denied, whose grastate.dat marks the data as incomplete: Galera itself requests an SST there.
func BypassRecords(nodes []Node, winner string, view View, bypassed []string) map[string]History {
	corrected := correctRecords(nodes)
	w, _ := findNode(corrected, winner)
	if !w.hasData() {
		return nil
	}
	uuid, at := w.Position.UUID, w.Position.Seqno // up to at, the data of all nodes are the same
	if w.wasBypassed(uuid) {
		at = min(at, w.History.BypassedAt)
	}
	if view.sameMembers(View{Members: []string{winner}}) {
		at = min(at, view.Seqno-1) // a view has a seqno of its own
	}
	records := map[string]History{}
	for i, n := range corrected {
		if n.History != nodes[i].History {
			records[n.Name] = n.History
		}
		if !slices.Contains(bypassed, n.Name) {
			continue
		}
		record := History{UUID: uuid, Bypassed: true, BypassedAt: at}
		if n.wasBypassed(uuid) {
			record.BypassedAt, record.NeedsSST = min(at, n.History.BypassedAt), n.History.NeedsSST
		}
		switch {
		case !n.hasForkedFrom(w):
		case n.hasWritesInView():
			record.BypassedAt = min(record.BypassedAt, n.View.Seqno-1)
		default: // an IST would skip the transaction that has the seqno of its view
			record.NeedsSST = true
		}
		record.NeedsSST = record.NeedsSST || w.mayHavePartOfDDL() && !n.Denied
		records[n.Name] = record
	}
	// The start hides gvwstate.dat, so only the mark still shows that the data lack the last view. But
	// denied data with the mark would count as the rest of a state transfer.
	lacksLastView := !w.Denied && max(w.View.Seqno, view.Seqno) > w.Position.Seqno
	records[winner] = History{UUID: uuid, Joining: !w.isViewCurrent(uuid) || lacksLastView}
	return records
}

// correctRecords returns the nodes with correct records, if an operator has restored an older CIB: if a
// stored view after BypassedAt contains a bypassed node, the node has joined again. It counts as joining,
// because the view does not show whether it was synced. A view that was not stored proves nothing: its
// seqno is unknown, and it can come from a gvwstate.dat from before the record.
func correctRecords(nodes []Node) []Node {
	corrected := slices.Clone(nodes)
	for i, n := range nodes {
		hasJoined := slices.ContainsFunc(nodes, func(other Node) bool {
			return n.wasBypassed(other.Position.UUID) && other.isViewCurrent(other.Position.UUID) &&
				other.hasStoredView() && other.View.Seqno > n.History.BypassedAt && other.View.contains(n.Name)
		})
		if hasJoined {
			corrected[i].History = History{UUID: n.History.UUID, Joining: true}
		}
	}
	return corrected
}

// Conflict returns the reason why the node must not join the cluster with its data; "" if it may.
// uuid is that of the cluster. Galera itself compares only the UUIDs, and keeps transactions that
// the cluster went on without.
func (n Node) Conflict(uuid string) string {
	switch {
	case n.hasStandaloneData():
		return "has databases that were never in this cluster"
	case !n.hasData():
		return ""
	case n.Position.UUID != uuid:
		return "has data of another cluster (" + n.Position.UUID[:8] + ")"
	case n.wasBypassed(uuid) && n.Position.Seqno > n.History.BypassedAt:
		return fmt.Sprintf("has transactions %d to %d, which the cluster lacks",
			n.History.BypassedAt+1, n.Position.Seqno)
	}
	return ""
}

// hasForkedFrom reports whether the node was alone in its last view, and the other node has transactions from after the
// beginning of this view. No cluster continues such a view without the node, unless a bootstrap has changed its record. So
// an operator has started one of the servers by hand, and their transactions with the same seqnos differ.
func (n Node) hasForkedFrom(other Node) bool {
	uuid := n.Position.UUID
	if n.Name == other.Name || !other.hasCompleteData() || other.Position.UUID != uuid || other.wasBypassed(uuid) ||
		!n.isViewCurrent(uuid) || !n.hasStoredView() || !n.View.sameMembers(View{Members: []string{n.Name}}) {
		return false
	}
	// A power cut has deleted the later view from the data of n. One that a joiner has not stored can be from before its mark.
	if other.View.contains(n.Name) && other.View.Seqno > n.View.Seqno && (!other.History.Joining || other.hasStoredView()) {
		return false
	}
	// A view at the position of the node can be that of safe_to_bootstrap, which the agent also writes before a bootstrap.
	return other.Position.Seqno >= n.View.Seqno && max(n.Position.Seqno, other.Position.Seqno) > n.View.Seqno
}

// hasWritesInView reports whether the data have transactions from after the beginning of their last view.
func (n Node) hasWritesInView() bool { return n.Position.Seqno > n.View.Seqno }

// LoneRecords returns the permanent records to write for a running server that the agent has not started, if it is the
// only server of its view. An operator may have bootstrapped it while other nodes had later transactions, so they count
// as bypassed before that view, unless their reports show that they have none. uuid is that of the cluster.
func LoneRecords(nodes []Node, uuid string, view View) map[string]History {
	records := map[string]History{}
	for _, n := range nodes {
		isBehind := n.Reported && (n.Position.UUID != uuid || n.Position.Seqno < view.Seqno) || n.History.Joining && (n.Denied || n.Unreadable) ||
			n.History.Bypassed && n.History.BypassedAt < view.Seqno
		if len(view.Members) == 1 && !view.contains(n.Name) && n.History.UUID == uuid && !isBehind {
			records[n.Name] = History{UUID: uuid, Bypassed: true, BypassedAt: view.Seqno - 1, NeedsSST: n.History.NeedsSST}
		}
	}
	return records
}

// mayHavePartOfDDL reports whether the data may differ from those of another node at the same
// position: one of them has a part of a DDL statement that is in no transaction, so an IST would not
// transfer it.
func (n Node) mayHavePartOfDDL() bool { return n.Denied || n.History.NeedsSST }

// wasBypassed reports whether the cluster with this UUID went on without the data of the node.
func (n Node) wasBypassed(uuid string) bool { return n.History.Bypassed && n.History.UUID == uuid }

// isViewCurrent reports whether the last view in the data can be the last view of the node.
func (n Node) isViewCurrent(uuid string) bool { return !n.wasBypassed(uuid) && !n.History.Joining }
