package alter

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/rules/schemachange"
)

// Round is the cluster in one second.
type Round struct {
	Time      time.Time
	Count     int               // of all nodes; 0 if the state of the cluster is unknown
	Holder    string            // of the floating IP for writing
	Successor string            // it takes the floating IP over at once if the holder fails; or ""
	Members   map[string]Member // the nodes whose servers are in the primary component
	HasJobs   bool              // the table of this node has rows
}

// Member is a node whose server is in the primary component.
type Member struct {
	Reported  time.Time // zero without a pulse
	IsStaying bool      // Pacemaker has promoted the server, and is not stopping it
	IsSynced  bool
	Queue     int64
	schemachange.Pulse
}

// patience is how long an old report stands for one that is late, as on a busy machine. Giving up earlier would end a build of hours.
const patience = 10 * time.Second

// after fills in what is only late, from the round before.
func (r Round) after(last Round) Round {
	if r.Count == 0 || r.Holder == "" {
		if r.Time.Sub(last.Time) < patience {
			last.HasJobs = r.HasJobs
			return last
		}
		return r
	}
	r.Members = maps.Clone(r.Members)
	for name, m := range r.Members {
		if old := last.Members[name]; m.Reported.IsZero() && r.Time.Sub(old.Reported) < patience {
			old.IsStaying = m.IsStaying
			r.Members[name] = old
		}
	}
	return r
}

// order returns what the holder asks for, or nil.
func (r Round) order() *schemachange.Order { return r.Members[r.Holder].Order }

// names returns the members in the order in which they build. The holder is last, because only its build costs the clients anything.
func (r Round) names() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Members)), func(name string) bool { return name == r.Holder })
	return append(names, r.Holder)
}

// find returns the first member for which a condition holds, or "".
func (r Round) find(is func(name string, m Member) bool) string {
	for _, name := range r.names() {
		if is(name, r.Members[name]) {
			return name
		}
	}
	return ""
}
