package judge_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/chaos/judge"
	"holdfast/chaos/result"
)

type operations = []judge.Operation

// answered returns an operation that starts at a time in milliseconds, and is acknowledged 5 ms later.
func answered(node string, at time.Duration, value uint64) judge.Operation {
	return judge.Operation{Node: node, Started: at * ms, Done: (at + 5) * ms, Value: value, IsAcknowledged: true}
}

// abandoned returns an operation without an answer, whose row was found. With the node "", it has no row.
func abandoned(node string, at time.Duration, value uint64) judge.Operation {
	return judge.Operation{Node: node, Started: at * ms, Done: (at + 20) * ms, Value: value}
}

// readsOf returns a read every 50 ms from one time to another.
func readsOf(node string, from, to time.Duration, value uint64) operations {
	var all operations
	for at := from; at <= to; at += 50 {
		all = append(all, answered(node, at, value))
	}
	return all
}

func TestApplication(t *testing.T) {
	takeover := operations{answered("db1", 0, 1), answered("db2", 1000, 2)}
	for name, test := range map[string]struct {
		writes, reads, turns operations
		want                 []string // kind and node
		late                 int
	}{
		"nothing happened": {},
		"a move": {
			writes: takeover, reads: operations{answered("db1", 50, 1), answered("db2", 900, 1), answered("db2", 1050, 2)},
			turns: operations{answered("db1", 0, 1), answered("db2", 1000, 2)},
		},
		"a read during a write":               {writes: takeover, reads: operations{answered("db2", 1003, 1)}},
		"a read that is answered late":        {writes: takeover, reads: operations{{Node: "db1", Started: 900 * ms, Done: 5000 * ms, Value: 1, IsAcknowledged: true}}},
		"a read that fails":                   {writes: takeover, reads: operations{abandoned("", 2000, 0)}},
		"a read lacks an unknown write":       {writes: operations{answered("db1", 0, 1), abandoned("db1", 50, 2)}, reads: readsOf("db1", 100, 200, 1)},
		"a read has an unknown write":         {writes: operations{answered("db1", 0, 1), abandoned("", 50, 0)}, reads: readsOf("db1", 100, 200, 2)},
		"the node of the write lacks it":      {writes: takeover, reads: operations{answered("db2", 2000, 1)}, want: []string{"old-read db2"}},
		"a new holder lags":                   {writes: operations{answered("db1", 0, 1), answered("db1", 50, 2)}, reads: readsOf("db2", 500, 600, 1), want: []string{"old-read db2"}},
		"a new holder lacks even the counter": {writes: takeover[:1], reads: readsOf("db2", 500, 500, 0), want: []string{"old-read db2"}},
		"an earlier holder lags when the floating IP returns": {
			writes: append(takeover[:2:2], answered("db2", 1050, 3)), reads: readsOf("db1", 2000, 2000, 2), want: []string{"old-read db1"},
		},
		"a paused holder wakes up":         {writes: takeover, reads: readsOf("db1", 2000, 2100, 1), want: []string{"old-read db1"}},
		"a holder answers without a pause": {writes: takeover, reads: readsOf("db1", 50, 1100, 1), want: []string{"old-read db1"}},

		"a slow write commits on the holder": {writes: operations{abandoned("db1", 0, 2), answered("db1", 50, 1)}, late: 1},
		"a slow write is killed":             {writes: operations{abandoned("", 0, 0), answered("db2", 1000, 1)}},
		"a slow write commits before a move": {writes: operations{abandoned("db1", 0, 1), answered("db2", 1000, 2)}},
		"a slow write commits after a move":  {writes: operations{abandoned("db1", 0, 2), answered("db2", 1000, 1)}, want: []string{"late-write db1"}},
		"it commits after a move and back": {
			writes: operations{abandoned("db1", 0, 3), answered("db2", 1000, 1), answered("db1", 2000, 2)}, want: []string{"late-write db1"},
		},
		"a slow write of the new holder":          {writes: operations{answered("db1", 0, 1), abandoned("db2", 1000, 3), answered("db2", 1050, 2)}, late: 1},
		"a write connects after a move":           {writes: operations{{Node: "db2", Done: 250 * ms, Value: 2}, answered("db1", 10, 1)}},
		"the later write has an unknown result":   {writes: operations{abandoned("db1", 0, 2), abandoned("db2", 1000, 1)}},
		"a turn of the old holder is rolled back": {turns: operations{abandoned("", 0, 0), answered("db2", 1000, 1)}},
		"a turn commits without an answer":        {turns: operations{abandoned("db1", 0, 1), answered("db2", 1000, 2)}},
		"two holders commit":                      {turns: operations{answered("db1", 0, 1), answered("db2", 1, 1)}, want: []string{"two-lock-holders db2"}},
		"one of them gets no answer":              {turns: operations{abandoned("db1", 0, 1), answered("db2", 1000, 1)}, want: []string{"two-lock-holders db2"}},
	} {
		t.Run(name, func(t *testing.T) {
			for range 2 { // in both orders
				counts, violations := judge.CheckApplication(judge.History{Writes: test.writes, Reads: test.reads, Turns: test.turns}, 0)
				var got []string
				for _, v := range violations {
					got = append(got, v.Kind+" "+v.Node)
				}
				if !slices.Equal(got, test.want) || counts.LateWrites != test.late {
					t.Errorf("got %v and %+v, want %v and %d late writes", violations, counts, test.want, test.late)
				}
				test.writes, test.reads = slices.Clone(test.writes), slices.Clone(test.reads)
				slices.Reverse(test.writes)
				slices.Reverse(test.reads)
			}
		})
	}
}

func TestApplicationReport(t *testing.T) {
	counts, violations := judge.CheckApplication(judge.History{
		Writes: operations{answered("db1", 0, 1), answered("db1", 50, 2), abandoned("", 100, 0)},
		Reads:  readsOf("db2", 555, 655, 1), Turns: operations{answered("db1", 0, 1)},
	}, 500*ms)
	want := []result.Violation{{Kind: judge.OldRead, Node: "db2", At: 60,
		Detail: "db2 returned the value 1, although db1 had acknowledged the value 2 500ms before the read started. This is the first of 3 such reads on db2."}}
	if diff := cmp.Diff(want, violations); diff != "" || counts != (result.Application{Writes: 2, Reads: 3, Turns: 1}) {
		t.Errorf("counts %+v, violations (-want +got):\n%s", counts, diff)
	}
}
