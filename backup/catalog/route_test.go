package catalog

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// to returns the target with this last transaction.
func to(number uint64) Target {
	return Target{To: Cursor{GTID: GTID{Domain: 1, Server: 1, Seqno: number}}}
}

func TestRoute(t *testing.T) {
	t.Parallel()
	const gap = "1full 2db1:0-150 3db1:160-400"
	for _, test := range []struct {
		name, store string
		target      Target
		want        string // or part of the error
	}{
		{"one node has all logs", "1full 2db1:0-200 2db2:0-190", to(150), "db1:100-150"},
		{"to the last transaction", "1full 2db1:0-200 2db2:0-190", Target{}, "db1:100-200"},
		{"no later transactions", "1full", Target{}, ""},
		{"to the position of the backup", "1full", to(100), ""},
		{"each node has only a part of the logs", "1full 2db1:0-150 3db2:140-260 4db3:250-400", to(390), "db1:100-150 db2:150-260 db3:260-390"},
		{"to a position before the backup", "1full 2db1:0-200", to(99), "choose an older backup"},
		{"another domain", "1full 2db1:0-200", Target{To: Cursor{GTID: GTID{Domain: 11, Server: 1, Seqno: 150}}}, "whose GTIDs begin with 1-"},
		{"not archived yet", "1full 2db1:0-150", to(390), "end at 1-1-150, before 1-1-390"},
		{"time that is not archived yet", "1full 2db1:0-150", Target{Before: day(3)}, "the store has the transactions until"},
		{"gap", gap, to(390), "gap after 1-1-150 (those of db1 begin anew after 1-1-160"},
		{"gap before the newest state", gap, Target{}, "the last safe point is: --backup 1full --before 1-1-151; "},
		{"last safe point", gap, to(150), "db1:100-150"},
		{"time before the gap", gap, Target{Before: day(1.5)}, "db1:100-150 db1:160-400"},
		{"time in the gap", gap, Target{Before: day(2.5)}, "--accept-loss"},
		{"skipped gap", gap, Target{SkipGaps: true}, "db1:100-150 db1:160-400"},
		{"gap that another node fills", gap + " 3db2:0-300", Target{}, "db2:100-300 db1:300-400"},
		{"logs were off", gap + " 2.5db1=logs", Target{}, "gap after 1-1-150 (on db1, problem logs)"},
		{"logs were off on all nodes, so that no number is missing", "1full 2db1:0-150 2.5db1=logs 3db1:150-400", Target{}, "gap after 1-1-150 (on db1"},
		{"logs were off on one node of an idle cluster", "1full 2db1:0-150 2.5db1=logs 2.6db2:0-150 3db1:150-400", Target{}, "db2:100-150 db1:150-400"},
		{"logs are off", "1full 2db1:0-150 2.5db1=logs", Target{}, "gap after 1-1-150 (on db1, problem logs)"},
		{"logs are off, and the gap is skipped", "1full 2db1:0-150 2.5db1=logs", Target{SkipGaps: true}, "db1:100-150"},
		{"logs are off on one node", "1full 2db1:0-150 2.5db1=logs 3db2:0-300", Target{}, "db2:100-300"},
		{"a failed archive is no gap", "1full 2db1:0-150 2.5db1=archive", Target{}, "db1:100-150"},
		{"backup while the logs are off", "0.5db1:0-50 0.99db2=logs 1full~", Target{}, "gap after the backup 1full~ (on db2"},
		{"cluster without logs", "1full~", Target{}, ""},
		{"vote, and a state transfer to the same number", "1full 2db1:0-150 2.001db1=vote 3db1:150-400", Target{}, "gap after 1-1-100 (on db1, problem vote)"},
		{"vote long after the archive", "1full 2db1:0-150 2.5db1=vote 3db1:150-400", Target{}, "db1:100-150 db1:150-400"},
		{"vote, and the logs of another node", "1full 2db1:0-151 2.001db1=vote 2db2:0-150", Target{}, "db2:100-150"},
	} {
		c := store(t, test.store)
		r, err := c.Route(c.Backups[0], test.target)
		var got []string
		for _, s := range r.Segments {
			got = append(got, fmt.Sprintf("%s:%d-%d", s.Logs.Node, s.From.GTID.Seqno, s.To.GTID.Seqno))
		}
		if err != nil && (test.want == "" || !strings.Contains(err.Error(), test.want)) || err == nil && strings.Join(got, " ") != test.want {
			t.Errorf("%s: %q, %v; want %q", test.name, got, err, test.want)
		}
	}
}

// TestChooseWithoutGTID: a backup from a node without binary logs must not hide an older one whose logs lead further.
func TestChooseWithoutGTID(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"1full 2full~ 3db1:0-300": "1full", "1full 1.5db1:0-150 2full~": "2full~"} {
		if b, err := store(t, text).Choose(time.Time{}, GTID{}); err != nil || b.ID != want {
			t.Errorf("%s: %s, %v; want %s", text, b.ID, err, want)
		}
	}
}
