package history

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/shortfall"
	"holdfast/internal/rules/gtid"
	"holdfast/internal/system/binlog"
)

// Result describes the joined transactions.
type Result struct {
	Files []string // binary logs with exactly these transactions
	Count int64
	// Last is the last transaction, which is that of the backup if there is no later one.
	Last binlog.Transaction
	// End is the place after Last in the logs of its node; zero if Count is 0.
	End binlog.Place
	// Next is the transaction before which a target has ended the result; zero if there is none.
	Next binlog.Transaction
	// Until is the time whose newest state the store has.
	Until time.Time

	origins   []origin
	next      string                // describes Next
	holes     uint64                // numbers that the logs of several nodes lack
	unchecked uint64                // numbers that one log lacks, without another log for that time
	borrowed  map[string]int64      // transactions that fill holes, by their node
	gaps      []catalog.Gap         // that were skipped
	remarks   []string              // about archives that were not used
	doubts    []shortfall.Shortfall // about archives that were used
	isOld     bool                  // an archive is from an earlier release
}

// WithoutLogs returns the result before the first transaction of a route.
func WithoutLogs(base catalog.Backup, route catalog.Route) Result {
	return Result{Last: binlog.Transaction{GTID: base.GTID}, Until: route.Until, gaps: route.Gaps, isOld: route.IsOld, borrowed: map[string]int64{}}
}

// add counts a transaction that was written.
func (r *Result) add(c candidate, isBorrowed bool) {
	if r.Last, r.Count = c.Transaction, r.Count+1; isBorrowed {
		r.borrowed[c.source.logs.Node]++
	}
}

// count counts the numbers that are missing between a number and the next transaction, up to a limit.
func (r *Result) count(after uint64, next candidate, limit uint64) {
	if gtid.IsMark(next.GTID.Seqno) {
		return
	}
	end := max(after, min(next.position.Number-1, limit))
	checked := min(end, max(after, next.checkedUpTo))
	r.holes, r.unchecked = r.holes+checked-after, r.unchecked+end-checked
}

// stopBefore records the first transaction that is not restored, so that the operator sees whether it is the intended one.
func (r *Result) stopBefore(ctx context.Context, c candidate) error {
	text, err := c.source.reader.Describe(ctx, c.Transaction)
	r.Next = c.Transaction
	r.next = fmt.Sprintf("%s in the logs of %s: %s", c.Transaction, c.source.logs.Node, text)
	return err
}

// NodeAt returns the node from whose logs the transaction at an offset of a file is.
func (r Result) NodeAt(path string, offset int64) (node string) {
	for _, o := range r.origins {
		if o.path == path && o.offset <= offset {
			node = o.node
		}
	}
	return node
}

// Notes returns what an operator should know about the result, a sentence each.
func (r Result) Notes() []string {
	notes := slices.Clone(r.remarks)
	if r.isOld {
		notes = append(notes, "note: "+catalog.EarlierRelease)
	}
	for _, node := range slices.Sorted(maps.Keys(r.borrowed)) {
		notes = append(notes, fmt.Sprintf("took %s from the binary logs of %s, because those of another node have a hole there", catalog.FormatCount(r.borrowed[node], "transaction"), node))
	}
	if r.holes > 0 {
		notes = append(notes, describeHoles(r.holes)+", as is usual after failed statements")
	}
	if r.next != "" {
		notes = append(notes, "stopping before "+r.next)
	}
	return notes
}

// Shortfalls returns why the joined transactions may not be those of the cluster.
func (r Result) Shortfalls() []shortfall.Shortfall {
	found := slices.Clone(r.doubts)
	if r.unchecked > 0 {
		found = append(found, shortfall.Shortfall{
			Problem: describeHoles(r.unchecked) + ", and the store has the logs of only one node for that time: " +
				"either statements have failed, or that node has written with sql_log_bin=0",
			Remedy: archiveRemedy,
		})
	}
	for _, g := range r.gaps {
		found = append(found, shortfall.Shortfall{
			Problem: fmt.Sprintf("the restored data lack the transactions in a gap after %s (%s)", catalog.FormatTime(g.Since), g.Cause), Remedy: archiveRemedy,
		})
	}
	return found
}

// archiveRemedy is the remedy if the logs of one node are not enough.
const archiveRemedy = "run \"holdfast-backup logs\" on another node, and repeat this command"

// describeHoles returns the begin of a sentence about missing numbers.
func describeHoles(n uint64) string {
	if n == 1 {
		return "1 GTID is in no binary log"
	}
	return fmt.Sprintf("%d GTIDs are in no binary log", n)
}
