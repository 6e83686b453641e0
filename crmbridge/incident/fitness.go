package incident

import (
	"cmp"
	"fmt"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// blockingValue parses a value of the fitness attribute, and reports whether the verdict would be that clients cannot commit if
// the node had the floating IP. A joiner does not count, because it has no clients yet. An invalid value counts as that of a good node.
func blockingValue(text string) (v fitness.Value, isBlocking bool) {
	v, err := fitness.Parse(text)
	isFull := v.Cause == fitness.DiskFull || v.Cause == fitness.NoConnection
	return v, err == nil && (v.BlocksCommits() && v.Cause != fitness.Joining || isFull)
}

// isFitness reports whether the event is a change of a fitness attribute.
func (e Event) isFitness() bool {
	return e.Kind == AttributeChanged && nodestate.Is(e.Change.Name, nodestate.Fitness)
}

// blockedDatabase returns the galera resource whose agent reports that commits are blocked on its node, or
// that they no longer are. For all other events, and other changes of the fitness, it returns "".
func (c *cluster) blockedDatabase(e Event) string {
	_, was := blockingValue(e.Change.Before)
	_, is := blockingValue(e.Change.Value)
	if !was && !is {
		return ""
	}
	return c.databaseOfAttribute(e, nodestate.Fitness)
}

// isBlocked reports whether the agent of a server reports that commits wait or fail.
func (c *cluster) isBlocked(server instance) bool {
	_, isBlocking := blockingValue(c.fitness[server])
	return isBlocking
}

// isBlockedSince reports whether commits are blocked on a node on which they were not in the state before, or
// where the floating IP is.
func (c *cluster) isBlockedSince(before *cluster) bool {
	for i := range c.fitness {
		if c.isBlocked(i) && (!before.isBlocked(i) || c.hasAddress() && !c.isUp()) {
			return true
		}
	}
	return false
}

// fitnessCause returns the cause that a new value of the fitness attribute reports.
func fitnessCause(text string) CauseKind {
	switch v, isBlocking := blockingValue(text); {
	case !isBlocking:
		return ClusterDecision
	case v.IsStall():
		return ClusterStalled
	case v.Cause == fitness.Inconsistent:
		return DatabaseInconsistent
	}
	return DatabaseUnfit
}

// newCause returns the cause that an event reports. Flow control names no node, because the node that reports it only waits.
func newCause(r eventCause) Cause {
	c := Cause{Kind: r.kind, Node: r.event.Node, Resource: r.resource, Evidence: []Evidence{newEvidence(r.event)}}
	if v, isBlocking := blockingValue(r.event.Change.Value); r.event.isFitness() && isBlocking {
		c.Reason = v.Cause
	}
	if c.Reason == fitness.FlowControl {
		c.Node = ""
	}
	return c
}

// Stall returns the cause of the kind ClusterStalled, which need not be the main cause; false if there is none.
func (r Record) Stall() (Cause, bool) {
	for _, c := range r.causes() {
		if c.Kind == ClusterStalled {
			return c, true
		}
	}
	return Cause{}, false
}

// DescribeStall names what the writes waited for in a stall, for example "a schema change on db2".
func (c Cause) DescribeStall() string {
	text := cmp.Or(map[fitness.Cause]string{
		fitness.SchemaChange: "a schema change", fitness.LongWriteSet: "a large transaction", fitness.FlowControl: "flow control",
	}[c.Reason], string(c.Reason))
	if c.Node != "" {
		text += " on " + c.Node
	}
	return text
}

// fitnessFacts returns the facts of an event for which blockedDatabase returns a resource.
func fitnessFacts(e Event) []Fact {
	v, isBlocking := blockingValue(e.Change.Value)
	before, wasBlocking := blockingValue(e.Change.Before)
	commits := newFact(e)
	commits.Subject, commits.Yes, commits.Stalls = SubjectCommits, !isBlocking, v.HoldsUpPeers()
	// A wait keeps its beginning when its cause changes, so that time does not show since when the other nodes wait.
	hasOwnTime := isBlocking && !wasBlocking || v.Cause == fitness.Recovered
	// Other values have the time of their own cause. A time in the future or long ago is from a wrong clock.
	if delay := e.At.Wall.Sub(v.Since); hasOwnTime && delay > 0 && delay <= maxReaction {
		commits.Since = v.Since
	}
	if v.Cause != fitness.Recovered {
		return []Fact{commits}
	}
	// This also ends a hang that was too short for the attribute that moves the floating IP.
	server := commits.atSince()
	server.Subject = SubjectServer
	if before.Level == fitness.Usable { // the server recovered before this wait
		commits.Since = time.Time{}
	}
	return []Fact{commits, server}
}

// commitTimelines returns the facts about SubjectCommits for each node, each at the time of the change. The order
// of the reports stays, because an estimated beginning can be earlier than the report of the previous end.
func (r factLog) commitTimelines() map[string]timeline {
	nodes := map[string]timeline{}
	for _, f := range r.bySubject[SubjectCommits] {
		t := nodes[f.Node]
		if f = f.atSince(); len(t) > 0 && !f.At.IsZero() {
			f.At = laterTime(f.At, t[len(t)-1].At.Add(time.Nanosecond))
		}
		nodes[f.Node] = append(t, f)
	}
	return nodes
}

// describeFitness describes a changed fitness attribute.
func describeFitness(e Event) string {
	reports := "the agent on " + e.Node + " reports that "
	switch v, err := fitness.Parse(e.Change.Value); {
	case err != nil:
		return fmt.Sprintf("the agent on %s reports the unknown fitness %q", e.Node, e.Change.Value)
	case v.Level == fitness.Good:
		return reports + "its server has no problem"
	case v.IsDesynced:
		return reports + fmt.Sprintf("writes wait on its desynced server (%s)", v.Cause)
	case v.IsStall():
		return reports + fmt.Sprintf("writes wait in the whole cluster (%s)", v.Cause)
	case v.Cause == fitness.Inconsistent:
		return reports + "the data of its server differed, and that the other nodes outvoted it"
	case v.Cause == fitness.Recovered:
		return reports + "its server has recovered"
	default:
		return reports + fmt.Sprintf("its server is %s (%s)", v.Level, v.Cause)
	}
}
