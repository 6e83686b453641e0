package equality

import (
	"maps"
	"slices"
	"time"
)

// The values of wsrep_ignore_apply_errors.
const (
	VoteOff = 7 // MariaDB's default
	VoteOn  = 3 // without the bit for all DDL
)

// Pulse is what a server of the primary component reports each second.
type Pulse struct {
	Version    string `json:"version"`
	IsSynced   bool   `json:"synced"`
	IsDonor    bool   `json:"donor,omitempty"` // or desynced
	View       int64  `json:"view"`            // wsrep_cluster_conf_id
	Ignores    int    `json:"ignores"`         // wsrep_ignore_apply_errors
	Statements int64  `json:"statements"`      // the DDL that has begun on the server, from clients and from other nodes
	Alters     int64  `json:"alters"`          // those of them that are ALTER TABLE, the only ones that compute values
	Replicated int64  `json:"replicated"`      // the write-sets of its own clients, also DDL
}

// Round has the pulses of one second. A node with an older release, or whose server is down, has none.
type Round struct {
	Time       time.Time
	Nodes      []string // all nodes of the cluster
	Holder     string   // of the floating IP for writing
	IsChanging bool     // a command of holdfast-cluster runs on some node
	Pulses     map[string]Pulse
}

// Comparable returns the nodes with the same MariaDB as a node; another release prints definitions otherwise. A donor can be
// locked for long, so it counts only if there is no other node to compare with.
func (r Round) Comparable(node string) []string {
	if synced := r.alike(node, false); len(synced) >= 2 {
		return synced
	}
	return r.alike(node, true)
}

func (r Round) alike(node string, withDonors bool) (nodes []string) {
	counts := func(p Pulse) bool { return p.IsSynced || withDonors && p.IsDonor }
	for _, name := range slices.Sorted(maps.Keys(r.Pulses)) {
		if p, own := r.Pulses[name], r.Pulses[node]; counts(p) && counts(own) && p.Version == own.Version && p.View == own.View {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

// IsComplete reports whether all nodes are synced and comparable, and are enough for a majority that outvotes one of them.
func (r Round) IsComplete(node string) bool {
	return len(r.Nodes) >= 3 && slices.Equal(r.alike(node, false), slices.Sorted(slices.Values(r.Nodes)))
}

// IsMixed reports whether a server would vote otherwise than that of a node, on DDL that fails everywhere.
func (r Round) IsMixed(node string) bool {
	own, found := r.Pulses[node]
	return found && slices.ContainsFunc(slices.Collect(maps.Values(r.Pulses)), func(p Pulse) bool { return p.Ignores != own.Ignores })
}

const (
	// quietTime must pass without DDL before the vote begins, because the servers do not switch at one position.
	quietTime = 3 * time.Second
	// longestWait is the time after which the nodes are compared although DDL goes on.
	longestWait = 10 * time.Second
	// patience is how long the last pulse of a node stands for one that is late, as on a busy machine.
	patience = 10 * time.Second
	// slowRound is the time after which the nodes are compared without a reason.
	slowRound = time.Hour
)

// History follows the rounds, and decides when to act.
type History struct {
	Last Round

	before   Round                // the round before Last
	baseline Round                // before the first DDL that has not been compared
	changed  map[string]time.Time // when each node last began DDL, or a view
	heard    map[string]time.Time // when each node last had a pulse; under "", when the nodes were last known
	pending  time.Time            // since when a comparison is needed; zero if none is
	compared time.Time
}

// bridge fills in what is only late. A node that has left shows as a new view of the others.
func (h *History) bridge(r Round) Round {
	if r.Nodes != nil {
		h.heard[""] = r.Time
	} else if r.Time.Sub(h.heard[""]) < patience {
		r.Nodes, r.Holder = h.Last.Nodes, h.Last.Holder
	}
	pulses := map[string]Pulse{}
	for node, p := range r.Pulses {
		pulses[node], h.heard[node] = p, r.Time
	}
	for node, last := range h.Last.Pulses {
		hasNewView := slices.ContainsFunc(slices.Collect(maps.Values(r.Pulses)), func(p Pulse) bool { return p.View != last.View })
		if _, found := pulses[node]; !found && !hasNewView && r.Time.Sub(h.heard[node]) < patience {
			pulses[node] = last
		}
	}
	r.Pulses = pulses
	return r
}

// Add takes the next round, whose nodes are nil if Pacemaker has not answered.
func (h *History) Add(r Round) {
	if h.changed == nil {
		h.changed, h.heard = map[string]time.Time{}, map[string]time.Time{}
	}
	r = h.bridge(r)
	for node, p := range r.Pulses {
		last, found := h.Last.Pulses[node]
		if found && p.Statements == last.Statements && p.View == last.View && p.IsSynced == last.IsSynced {
			continue
		}
		if h.changed[node] = r.Time; h.pending.IsZero() {
			// A server does not read its counters at one moment, so the last round can already have the write-set.
			h.pending, h.baseline = r.Time, h.before
		}
	}
	h.before, h.Last = h.Last, r
}

// CanBeginVote reports whether the holder, which is the node, should switch the vote on.
func (h *History) CanBeginVote(node string) bool {
	r := h.Last
	// Replicated DDL begins on each node. The others may run statements of their own, as for temporary tables.
	isQuiet := slices.ContainsFunc(r.Nodes, func(name string) bool { return r.Time.Sub(h.changed[name]) >= quietTime })
	return r.IsComplete(node) && !r.IsChanging && isQuiet && r.Pulses[node].Ignores == VoteOff && !r.IsMixed(node)
}

// IsComparisonDue reports whether the nodes should be compared now. A series of statements is compared once, at its end.
func (h *History) IsComparisonDue() bool {
	r := h.Last
	switch {
	case r.IsChanging: // convert, for instance, changes one node after another
		return false
	case h.pending.IsZero():
		return r.Time.Sub(h.compared) >= slowRound
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(h.changed)), r.Time.Equal) || r.Time.Sub(h.pending) >= longestWait
}

// Origin returns the node that has answered all DDL since the last comparison, or "" if that is not certain. now has the
// counters after the comparison.
//
// No log names this node. But DDL is a write-set of the node that answers it, so the node is known if no other one has
// replicated anything. If any statement has run on only some nodes, as with wsrep_on=OFF, it may be the cause instead.
func (h *History) Origin(now map[string]Pulse) string {
	var writers []string
	var begun []int64
	for node, p := range now {
		old, found := h.baseline.Pulses[node]
		if !found || p.Statements <= old.Statements || p.Replicated < old.Replicated {
			return ""
		}
		if begun = append(begun, p.Statements-old.Statements); p.Replicated > old.Replicated {
			writers = append(writers, node)
		}
	}
	// A server that has left, or is not compared, may be the origin as well.
	if h.pending.IsZero() || len(writers) != 1 || len(now) != len(h.baseline.Pulses) || len(slices.Compact(begun)) != 1 {
		return ""
	}
	return writers[0]
}

// MayHaveAltered reports whether a node may have run ALTER TABLE since the last comparison. now is its pulse afterwards.
func (h *History) MayHaveAltered(node string, now Pulse) bool {
	old, found := h.baseline.Pulses[node]
	return !found || old.Alters != now.Alters
}

// Compared records that all which the rounds up to a time have shown is compared.
func (h *History) Compared(upTo time.Time) {
	h.compared = upTo
	if !slices.ContainsFunc(slices.Collect(maps.Values(h.changed)), upTo.Before) {
		h.pending = time.Time{}
	}
}

// Forget makes the next comparison due, and its origin unknown. It is for a node that leaves the comparisons to another one.
func (h *History) Forget() { h.pending, h.baseline = h.Last.Time, Round{} }

// Clone returns a copy that later rounds do not change.
func (h *History) Clone() *History {
	c := *h
	c.changed, c.heard = maps.Clone(h.changed), maps.Clone(h.heard)
	return &c
}
