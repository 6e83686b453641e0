package judge

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"holdfast/chaos/result"
)

// Operation is a write of the counter, a read of the counter, or a turn with the lock.
type Operation struct {
	ID             uint64
	Started, Done  time.Duration // Done is the time of the answer, or when the client closed the connection
	IsAcknowledged bool
	// Node is the node that executed the operation. It is empty unless the answer or a row shows an effect.
	Node string
	// Value is the value of the counter or the number of the turn. Each write raises the counter by one, so the values
	// of the writes are the order in which they took effect.
	Value uint64
}

// History has the operations of package application, in any order.
type History struct {
	Writes, Reads, Turns []Operation
}

// CheckApplication returns the counts of a history, and at most one violation for each kind and node. injected is the
// time of the fault.
func CheckApplication(h History, injected time.Duration) (result.Application, []result.Violation) {
	writes, reads, turns := effective(h.Writes), effective(h.Reads), effective(h.Turns)
	counts := result.Application{Writes: len(writes), Reads: len(reads), Turns: len(turns)}
	var late []finding
	late, counts.LateWrites = findLateWrites(writes)
	return counts, slices.Concat(
		summarize(OldRead, "reads", findOldReads(reads, writes), injected),
		summarize(LateWrite, "writes", late, injected),
		summarize(TwoLockHolders, "transactions", findSharedTurns(turns), injected),
	)
}

// effective returns the operations that are known to have been executed, sorted by Done.
func effective(all []Operation) []Operation {
	known := slices.DeleteFunc(slices.Clone(all), func(op Operation) bool { return op.Node == "" })
	slices.SortStableFunc(known, byDone)
	return known
}

func byDone(a, b Operation) int  { return cmp.Compare(a.Done, b.Done) }
func byValue(a, b Operation) int { return cmp.Compare(a.Value, b.Value) }

// finding is an operation that violates a rule.
type finding struct {
	Operation
	detail string
}

// summarize returns a violation with the first finding of each node. plural names the operations.
func summarize(kind, plural string, all []finding, injected time.Duration) []result.Violation {
	slices.SortStableFunc(all, func(a, b finding) int { return byDone(a.Operation, b.Operation) })
	count := map[string]int{}
	var first []finding
	for _, f := range all {
		if count[f.Node]++; count[f.Node] == 1 {
			first = append(first, f)
		}
	}
	var violations []result.Violation
	for _, f := range first {
		if n := count[f.Node]; n > 1 {
			f.detail += fmt.Sprintf(" This is the first of %d such %s on %s.", n, plural, f.Node)
		}
		violations = append(violations, result.Violation{Kind: kind, Node: f.Node, At: result.Of(f.Done - injected), Detail: f.detail})
	}
	return violations
}

// findOldReads returns the reads that lack a write that was acknowledged before they started.
func findOldReads(reads, writes []Operation) (old []finding) {
	var rising []Operation // acknowledged writes, sorted by Done and by Value
	for _, w := range writes {
		if w.IsAcknowledged && (len(rising) == 0 || w.Value > rising[len(rising)-1].Value) {
			rising = append(rising, w)
		}
	}
	for _, r := range reads {
		next := sort.Search(len(rising), func(i int) bool { return rising[i].Value > r.Value })
		if next == len(rising) || rising[next].Done >= r.Started {
			continue
		}
		missed := rising[next]
		old = append(old, finding{r, fmt.Sprintf("%s returned the value %d, although %s had acknowledged the value %d %v before the read started.",
			r.Node, r.Value, missed.Node, missed.Value, (r.Started - missed.Done).Round(100*time.Microsecond))})
	}
	return old
}

// findLateWrites returns the writes that took effect after a later write that another node acknowledged. A write is
// later if it started after the client had closed the connection of the first one. If only the same node acknowledged
// later writes, the write is only counted: a single server behaves like that, too.
func findLateWrites(writes []Operation) (late []finding, onSameNode int) {
	var latest []Operation // for each node, the acknowledged write that started last
	for _, w := range slices.SortedStableFunc(slices.Values(writes), byValue) {
		isLater := func(v Operation) bool { return v.Started > w.Done }
		if i := slices.IndexFunc(latest, func(v Operation) bool { return isLater(v) && v.Node != w.Node }); i >= 0 && !w.IsAcknowledged {
			v := latest[i]
			late = append(late, finding{Operation{Node: w.Node, Done: v.Done}, fmt.Sprintf(
				"%s committed a write of a closed connection after a write that started %v later, and that %s acknowledged.",
				w.Node, (v.Started - w.Started).Round(time.Millisecond), v.Node)})
		} else if !w.IsAcknowledged && slices.ContainsFunc(latest, isLater) {
			onSameNode++
		}
		if !w.IsAcknowledged {
			continue
		}
		if i := slices.IndexFunc(latest, func(v Operation) bool { return v.Node == w.Node }); i < 0 {
			latest = append(latest, w)
		} else if w.Started > latest[i].Started {
			latest[i] = w
		}
	}
	return late, onSameNode
}

// findSharedTurns returns the committed turns that have the number of an earlier one. Each holder of the lock reads the
// last number and commits the next, so a number repeats only if the lock has not protected these two steps.
func findSharedTurns(turns []Operation) []finding {
	var shared []finding
	first := map[uint64]Operation{}
	for _, t := range turns {
		other, isTaken := first[t.Value]
		if !isTaken {
			first[t.Value] = t
			continue
		}
		shared = append(shared, finding{t, fmt.Sprintf("Transactions on %s and %s locked the same row, and both inserted the number %d.", other.Node, t.Node, t.Value)})
	}
	return shared
}
