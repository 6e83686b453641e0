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

// StatementCounters is the condition for SHOW GLOBAL STATUS whose values add up to [Pulse.Statements].
const StatementCounters = `Variable_name RLIKE '^Com_(create|alter|drop|rename|grant|revoke|truncate|optimize)'
 AND Variable_name NOT LIKE '%temporary%'`

// ComparedFile has the [Pulse.Statements] of the holder at its last comparison. It exists only while a comparison follows
// further DDL, so a planned move can wait for that.
const ComparedFile = "/run/holdfast-cluster/compared"

// Pulse is what a server of the primary component reports each second.
type Pulse struct {
	Version    string `json:"version"`
	IsSynced   bool   `json:"synced"`
	IsDonor    bool   `json:"donor,omitempty"`    // or desynced
	IsAltering bool   `json:"altering,omitempty"` // it knows a job that changes a table on one node after another
	View       int64  `json:"view"`               // wsrep_cluster_conf_id
	Ignores    int    `json:"ignores"`            // wsrep_ignore_apply_errors
	Statements int64  `json:"statements"`         // the DDL that has begun on the server, from clients and from other nodes
	Alters     int64  `json:"alters"`             // those of them that are ALTER TABLE, the only ones that compute values
	Replicated int64  `json:"replicated"`         // the write-sets of its own clients, also DDL
}

// Round has the pulses of one second. A node with an older release, or whose server is down, has none.
type Round struct {
	Time       time.Time
	Nodes      []string // all nodes of the cluster
	Holder     string   // of the floating IP for writing
	IsChanging bool     // a command of holdfast-cluster runs on some node
	Differing  int      // the nodes that are known to differ
	Pulses     map[string]Pulse
}

func (r Round) any(is func(Pulse) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.Pulses)), is)
}

// IsAltering reports whether a job changes a table on one node after another.
func (r Round) IsAltering() bool { return r.any(func(p Pulse) bool { return p.IsAltering }) }

// allowsVote reports whether the majority would be right, and no vote would wait for a desynced node.
func (r Round) allowsVote(node string) bool {
	return r.IsComplete(node) && !r.IsAltering() && 2*r.Differing < len(r.Nodes)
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
	return found && r.any(func(p Pulse) bool { return p.Ignores != own.Ignores })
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
	held     time.Time // when the holder was last known
	synced   time.Time // when no node was last desynced
	isBehind bool      // the last comparison has left out a desynced node, so the baseline stays
}

// bridge fills in what is only late. A node that has left shows as a new view of the others.
func (h *History) bridge(r Round) Round {
	if r.Nodes != nil {
		h.heard[""] = r.Time
	} else if r.Time.Sub(h.heard[""]) < patience {
		r.Nodes, r.Differing = h.Last.Nodes, h.Last.Differing
	}
	if r.Holder != "" {
		h.held = r.Time
	} else if r.Time.Sub(h.held) < patience { // a planned move waits for the comparison
		r.Holder = h.Last.Holder
	}
	pulses := map[string]Pulse{}
	for node, p := range r.Pulses {
		pulses[node], h.heard[node] = p, r.Time
	}
	for node, last := range h.Last.Pulses {
		hasNewView := r.any(func(p Pulse) bool { return p.View != last.View })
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
		if found && p.Statements == last.Statements && p.View == last.View && p.IsSynced == last.IsSynced &&
			p.IsAltering == last.IsAltering {
			continue
		}
		if h.changed[node] = r.Time; h.pending.IsZero() {
			h.pending = r.Time
			if !h.isBehind { // a server does not read its counters at one moment, so the last round can already have the write-set
				h.baseline = h.before
			}
		}
	}
	if r.IsChanging && !h.pending.IsZero() { // a command can leave its work half done, and finishes it when it runs again
		h.baseline = Round{}
	}
	if !r.any(func(p Pulse) bool { return !p.IsSynced }) {
		h.synced = r.Time
	}
	h.before, h.Last = h.Last, r
}

// CanBeginVote reports whether the holder, which is the node, should switch the vote on.
func (h *History) CanBeginVote(node string) bool {
	r := h.Last
	return r.allowsVote(node) && !r.IsChanging && h.IsQuiet(quietTime) && r.Pulses[node].Ignores == VoteOff && !r.IsMixed(node)
}

// MustEndVote reports whether the holder, which is the node, should switch the vote off. It needs an answer from each node.
func (h *History) MustEndVote(node string) bool {
	r := h.Last
	return r.Pulses[node].Ignores == VoteOn && len(r.Pulses) == len(r.Nodes) && !r.allowsVote(node)
}

// IsQuiet reports whether no DDL was replicated for a time. That begins on each synced node. The others may run statements
// of their own, as for temporary tables.
func (h *History) IsQuiet(d time.Duration) bool {
	r := h.Last
	return slices.ContainsFunc(r.Nodes, func(node string) bool { return r.Pulses[node].IsSynced && r.Time.Sub(h.changed[node]) >= d })
}

// DesyncedWithoutDDL returns the desynced nodes if their backlog has no DDL. Such a node may be locked, and need not catch up.
func (h *History) DesyncedWithoutDDL() []string {
	if !h.IsQuiet(h.Last.Time.Sub(h.synced) + time.Second) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Last.Nodes), func(node string) bool { return h.Last.Pulses[node].IsSynced })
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
// counters after the comparison, in which some nodes differ from a reference. hasOwn means that the origin has also run
// statements that the others have not: for temporary tables, or with wsrep_on=OFF.
//
// No log names this node. But DDL is a write-set of the node that answers it, so the node is known if no other one has
// replicated anything. Among several writers it is the odd one, because all appliers make the same mistake; unless the vote was
// off, for then an applier can have failed. A statement that has run on only some other node may be the cause instead.
func (h *History) Origin(now map[string]Pulse, reference string, differing []string) (origin string, hasOwn bool) {
	var writers []string
	begun, hasVoted := map[string]int64{}, true
	for node, old := range h.baseline.Pulses {
		p, isCompared := now[node]
		if !isCompared { // it may have answered as well, unless it is only desynced
			if p = h.Last.Pulses[node]; !p.IsDonor || p.Replicated != old.Replicated {
				return "", false
			}
			continue
		}
		if p.Statements <= old.Statements || p.Replicated < old.Replicated {
			return "", false
		}
		if begun[node] = p.Statements - old.Statements; p.Replicated > old.Replicated {
			writers = append(writers, node)
		}
		hasVoted = hasVoted && old.Ignores == VoteOn && p.Ignores == VoteOn
	}
	switch {
	case h.pending.IsZero(), len(begun) != len(now):
	case len(writers) == 1:
		origin = writers[0]
	case hasVoted && len(differing) == 1:
		origin = differing[0]
	case hasVoted && len(differing) == len(now)-1:
		origin = reference
	}
	own := begun[origin]
	delete(begun, origin)
	others := slices.Compact(slices.Collect(maps.Values(begun)))
	if !slices.Contains(writers, origin) || len(others) != 1 || own < others[0] {
		return "", false
	}
	return origin, own > others[0]
}

// KnowsBegin reports whether the node has led since before the DDL that is not compared, and no command has run meanwhile.
func (h *History) KnowsBegin() bool { return h.baseline.Pulses != nil }

// MayHaveAltered reports whether a node may have run ALTER TABLE since the last comparison. now is its pulse afterwards.
func (h *History) MayHaveAltered(node string, now Pulse) bool {
	old, found := h.baseline.Pulses[node]
	return !found || old.Alters != now.Alters
}

// Compared records that all is compared which a clone has shown.
func (h *History) Compared(clone *History) {
	r := clone.Last
	h.compared, h.pending = r.Time, time.Time{}
	h.isBehind = len(r.Pulses) == len(r.Nodes) && len(h.baseline.Pulses) == len(r.Nodes) && r.any(func(p Pulse) bool { return p.IsDonor })
	if !slices.ContainsFunc(slices.Collect(maps.Values(h.changed)), r.Time.Before) {
		return
	}
	if h.pending = r.Time; !h.isBehind {
		h.baseline = clone.before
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
