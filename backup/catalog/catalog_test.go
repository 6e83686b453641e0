package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/gtid"
)

// day returns a time: day 1.5 is noon on the first day.
func day(n float64) time.Time {
	return time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration((n - 1) * 24 * float64(time.Hour)))
}

// daily returns a policy with a backup each day, a full one each week, and two chains to keep.
func daily() Policy {
	return Policy{Interval: 24 * time.Hour, ChainTime: 7 * 24 * time.Hour, KeepChains: 2, ReplayEvery: 1}
}

// store returns the catalog of a repository. Each word of text is a backup or an archive of binary logs. It begins
// with the day, as in "1full 2inc 2db1:5-9":
//
//	full, inc     a proven full or incremental backup of db2, at the GTID 1-1-N, where N is 100 times the day
//	full?         a backup that is not proven yet
//	full!         a backup whose proof has failed
//	full~         a backup that was made without binary logs
//	db1:5-9       binary logs of db1, from the GTID 1-1-5 to 1-1-9
//	full+, full-  a proven backup whose replay has passed, or failed
//	db1=logs      a fault of db1, of the kind after the equals sign
//
// An incremental backup continues the last proven backup, or the one after a slash, as in 3inc/1full. Everything is of the
// cluster c, or of the one after an at sign, as in 2full@d.
func store(t *testing.T, text string) Catalog {
	t.Helper()
	c := storeAt(t, text, day(1000))
	if len(c.Unreadable) > 0 {
		t.Fatal(c.Unreadable)
	}
	return c
}

// storeAt is store with the time at which the repository is read.
func storeAt(t *testing.T, text string, now time.Time) Catalog {
	t.Helper()
	var snapshots []Snapshot
	add := func(at time.Time, node string, tags []string) {
		snapshots = append(snapshots, Snapshot{ID: fmt.Sprintf("s%d", len(snapshots)), Time: at, Hostname: node, Tags: tags})
	}
	base := ""
	for word := range strings.FieldsSeq(text) {
		var n float64
		var rest string
		content, cluster, _ := strings.Cut(word, "@")
		cluster = cmp.Or(cluster, "c")
		if _, err := fmt.Sscanf(content, "%g%s", &n, &rest); err != nil {
			t.Fatalf("%q: %v", word, err)
		}
		if node, kind, ok := strings.Cut(rest, "="); ok {
			add(day(n), node, Fault{Kind: FaultKind(kind), Cluster: cluster, Time: day(n), Problem: "problem " + kind}.Tags())
			continue
		}
		if node, span, ok := strings.Cut(rest, ":"); ok {
			l := Logs{Cluster: cluster, Time: day(n), From: GTID{Domain: 1, Server: 1, Seqno: 0}, To: GTID{Domain: 1, Server: 1, Seqno: 0}}
			if _, err := fmt.Sscanf(span, "%d-%d", &l.From.Seqno, &l.To.Seqno); err != nil {
				t.Fatalf("%q: %v", word, err)
			}
			// Only the numbers matter here. Package history tests the seqnos, with files.
			add(day(n), node, slices.DeleteFunc(l.Tags(), func(tag string) bool { return strings.HasPrefix(tag, "last=") }))
			continue
		}
		b := Backup{
			ID: word, Begun: day(n), Cluster: cluster, Seqno: 7, GTID: GTID{Domain: 1, Server: 1, Seqno: uint64(100 * n)},
			LSN: "53", ServerStarted: 1000, Version: "10.11.19",
		}
		rest, named, _ := strings.Cut(rest, "/")
		if outcome := map[byte]Outcome{'+': Passed, '-': Failed}[rest[len(rest)-1]]; outcome != "" {
			add(day(n).Add(time.Hour), "db2", Replay{Outcome: outcome, From: base, Detail: "a, 5%2C"}.Tags(b.ID))
			rest = rest[:len(rest)-1]
		}
		rest, isWithoutLogs := strings.CutSuffix(rest, "~")
		if isWithoutLogs {
			b.GTID = GTID{}
		}
		kind := strings.TrimRight(rest, "?!")
		if kind == "inc" {
			b.Base = cmp.Or(named, base)
		}
		add(day(n), "db2", b.Tags())
		switch {
		case strings.HasSuffix(rest, "!"):
			add(day(n).Add(time.Minute), "db2", Proof{Problem: "app.t is damaged, or so"}.Tags(b.ID))
		case kind == rest:
			add(day(n).Add(time.Minute), "db2", Proof{Counted: 3, Tables: 4}.Tags(b.ID))
			base = b.ID
		}
	}
	return Read(snapshots, now)
}

func TestRead(t *testing.T) {
	t.Parallel()
	want := Backup{
		ID: "b", Node: "db2", Begun: day(1.5).Local(), Time: day(2), Size: 4711, Cluster: "c", Seqno: 12, GTID: GTID{Domain: 1, Server: 1, Seqno: 9}, LSN: "53679",
		ServerStarted: 1700000000, Version: "10.11.19", snapshots: []string{"1", "2"},
		Proof: Proof{Time: day(3), Counted: 5, Tables: 6, Problem: "one; two"},
	}
	proof := Proof{Counted: 5, Tables: 6, Problem: "one, two"}
	c := Read([]Snapshot{
		{ID: "0", Time: day(1), Tags: []string{"home"}},
		{ID: "2", Time: day(3), Hostname: "db1", Tags: proof.Tags("b")},
		{ID: "1", Time: day(2), Hostname: "db2", Tags: want.Tags()},
		{ID: "3", Time: day(3), Hostname: "db1", Tags: proof.Tags("deleted")},
	}, day(4))
	if len(c.Backups) != 1 || fmt.Sprint(c.Backups[0]) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", c.Backups, want)
	}
	if got := c.Expired(Policy{KeepChains: 1}, day(4)); !slices.Equal(got, []string{"3"}) {
		t.Errorf("expired %v, want only the proof without a backup", got)
	}
	if c := Read([]Snapshot{{ID: "x", Tags: []string{"holdfast=logs", "to=latest"}}}, day(4)); len(c.Unreadable) != 1 || len(c.Logs) > 0 {
		t.Errorf("logs without a position: %+v", c)
	}
}

func TestNext(t *testing.T) {
	t.Parallel()
	source := Source{Node: "db2", Version: "10.11.19", Started: 1000}
	restarted, elsewhere := source, source
	restarted.Started, elsewhere.Node = 2000, "db3"
	for _, test := range []struct {
		name, store string
		now         float64
		source      Source
		want        Action
		backup      string
	}{
		{"empty store", "", 1, source, Full, ""},
		{"not due", "1full", 1.9, source, Wait, ""},
		{"due", "1full", 2, source, Incremental, "1full"},
		{"due in ten minutes, with an hourly timer", "1full", 1.993, source, Incremental, "1full"},
		{"the chain has two backups", "1full 2inc", 3, source, Incremental, "2inc"},
		{"a week later", "1full 2inc 7inc", 8, source, Full, ""},
		{"after a restart of the server", "1full", 2, restarted, Full, ""},
		{"on another node", "1full", 2, elsewhere, Full, ""},
		{"not due, but the cluster was restored", "1full@old", 1.1, source, Full, ""},
		{"another cluster uses the store", "1full 1.5full@d", 2, source, Incremental, "1full"},
		{"killed before the proof, and not due", "1full 2inc?", 2.1, elsewhere, Prove, "2inc?"},
		{"killed before the proof, and due", "1full 2inc?", 4, source, Full, ""},
		{"failed proof", "1full 2inc!", 2.1, source, Full, ""},
		{"failed proof, and not due", "1full 1.5inc!", 1.6, source, Wait, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			got := store(t, test.store).Of("c").Next(test.source, daily(), day(test.now))
			if got.Action != test.want || got.Backup.ID != test.backup || got.Reason == "" {
				t.Errorf("%+v, want action %d of %q", got, test.want, test.backup)
			}
		})
	}
}

// TestNextAfterUpgrade: an hour after a backup, an upgrade of MariaDB has ended. Only a run with --now makes a backup, which
// must be a full one.
func TestNextAfterUpgrade(t *testing.T) {
	t.Parallel()
	c, source := store(t, "1full"), Source{Node: "db2", Version: "11.8.3", Started: 2000}
	if next := c.Next(source, daily(), day(1.04)); next.Action != Wait {
		t.Errorf("without --now: %+v, want no backup", next)
	}
	if next := c.NextCopy(source, daily(), day(1.04)); next.Action != Full {
		t.Errorf("with --now: %+v, want a full backup", next)
	}
}

func TestObstacle(t *testing.T) {
	t.Parallel()
	all := []Node{{"db1", true, true, false}, {"db2", true, false, false}, {"db3", true, false, false}}
	without2 := []Node{{"db1", true, true, false}, {"db2", false, false, false}, {"db3", true, false, false}}
	alone := []Node{{"db1", true, true, false}, {"db2", false, false, false}, {"db3", false, false, false}}
	for _, test := range []struct {
		name, store string
		now         float64
		nodes       []Node
		want        string // the nodes that make the backup
	}{
		{"first backup", "", 1, all, "db2 db3"},
		{"the node of the last backup is preferred", "1full", 2, all, "db2"},
		{"the preferred node has no server", "1full", 2, without2, "db3"},
		{"overdue: each node without the floating IP", "1full", 2.1, all, "db2 db3"},
		{"no proven backup, so no preferred node", "1full?", 2, all, "db2 db3"},
		{"only the node with the floating IP", "1full", 9, alone, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var got []string
			for _, n := range test.nodes {
				if store(t, test.store).Obstacle(test.nodes, n.Name, false, daily(), day(test.now)) == "" {
					got = append(got, n.Name)
				}
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("made by %q, want %q", got, test.want)
			}
		})
	}
	for _, n := range all {
		if got := store(t, "1full").Obstacle(all, n.Name, true, daily(), day(1)); (got != "") != n.HasAddress {
			t.Errorf("an operator asks %+v for a backup: %q", n, got)
		}
	}
	if got := (Catalog{}).Obstacle(all, "db9", true, daily(), day(1)); got == "" {
		t.Error("a node outside of the cluster makes a backup")
	}
}

// TestWrongClock: a node made a backup while its clock was more than two years ahead.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	c := storeAt(t, "1full 900full 900db1:0-500", day(2))
	source := Source{Node: "db2", Version: "10.11.19", Started: 1000}
	if next := c.Next(source, daily(), day(2)); next.Action != Incremental || next.Backup.ID != "1full" {
		t.Errorf("the next run: %+v, want an incremental backup after 1full", next)
	}
	if s := c.Status(daily(), day(2)); s.Newest != "1full" || !s.RecoverableUntil.IsZero() {
		t.Errorf("status %+v, want that of 1full", s)
	}
	if expired := c.Expired(Policy{KeepChains: 1}, day(2)); !slices.Equal(expired, []string{"s2", "s3"}) {
		t.Errorf("expired %v, want only the backup with the wrong time", expired)
	}
	if b, err := c.Choose(day(0.5), GTID{}); err == nil {
		t.Errorf("chose %s, whose time is wrong", b.ID)
	}
}

func TestBrokenChainsAreNotProven(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"1full 2inc/9full":         "needs the backup 9full",
		"1full 2full! 3inc/2full!": "continues 2full!, which cannot be used",
	} {
		c := store(t, text)
		if last := c.Backups[len(c.Backups)-1]; last.IsProven() || !strings.Contains(last.Proof.Problem, want) {
			t.Errorf("%s: %+v, want a problem: %s", text, last.Proof, want)
		}
		if b, err := c.Choose(time.Time{}, GTID{}); b.ID != "1full" {
			t.Errorf("%s: chose %q, %v", text, b.ID, err)
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	c := store(t, "1full 2inc 3inc? 4full! 4db1:0-400")
	for _, test := range []struct {
		before time.Time
		gtid   GTID
		want   string
	}{
		{time.Time{}, GTID{}, "2inc"},
		{day(9), GTID{}, "2inc"},
		{day(2), GTID{}, "1full"},
		{time.Time{}, GTID{Domain: 1, Server: 1, Seqno: 200}, "1full"},
		{time.Time{}, GTID{Domain: 1, Server: 1, Seqno: 201}, "2inc"},
		{day(1), GTID{}, ""},
	} {
		if b, err := c.Choose(test.before, test.gtid); b.ID != test.want || (err == nil) != (test.want != "") {
			t.Errorf("before %v %v: %q, %v; want %q", test.before, test.gtid, b.ID, err, test.want)
		}
	}
	chain, err := c.Chain(c.Backups[1])
	if err != nil || len(chain) != 2 || chain[0].ID != "1full" {
		t.Errorf("the chain of 2inc is %v, %v", chain, err)
	}
	c.Backups = c.Backups[1:]
	if _, err := c.Chain(c.Backups[0]); err == nil || !strings.Contains(err.Error(), "1full") {
		t.Errorf("a chain without its full backup: %v", err)
	}
}

func TestStatus(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		store, want string
		now         float64
	}{
		{"", "no proven backup", 1},
		{"1full?", "no proven backup", 1},
		{"1full", "", 2.9},
		{"1full 2full?", "", 2.9},
		{"1full 2full! 3full!", "too old: 3 days", 4.1},
	} {
		if got := store(t, test.store).Status(daily(), day(test.now)).Finding(day(test.now)); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: %q, want %q", test.store, got, test.want)
		}
	}
	for text, want := range map[string]time.Time{
		"1full": {},
		"1full 2db1:0-150 3db3:140-260 4db3:300-400": day(3),
		"1full 2db1:0-100 3db1:0-100":                day(3), // nothing was written
	} {
		s := store(t, text).Status(daily(), day(2))
		if !s.RecoverableUntil.Equal(want) || s.Chains != 1 {
			t.Errorf("%s: %+v; want one chain that can be continued until %v", text, s, want)
		}
		if s.NewestCounted != 3 || s.NewestTables != 4 {
			t.Errorf("%s: the proof has counted %d of %d tables, want 3 of 4", text, s.NewestCounted, s.NewestTables)
		}
	}
}

func TestGTID(t *testing.T) {
	t.Parallel()
	if g, err := gtid.Find("11-1-7,1-1-4711", 1); err != nil || g.String() != "1-1-4711" || g.Before().String() != "1-1-4710" {
		t.Errorf("%v, %v", g, err)
	}
	if g, err := gtid.Find("", 1); err != nil || !g.IsZero() {
		t.Errorf("empty list: %v, %v", g, err)
	}
	for _, text := range []string{"", "1-1", "1-1-x", "1-1-1-1", "4294967296-1-1"} {
		if _, err := gtid.Parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
