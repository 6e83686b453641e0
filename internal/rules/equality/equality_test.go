package equality

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// timeline gives a history a round each second.
type timeline struct {
	History
	round Round
}

func newTimeline() *timeline {
	p := Pulse{Version: "10.11", IsSynced: true, View: 3, Ignores: VoteOff}
	l := &timeline{round: Round{Time: time.Unix(1e9, 0), Nodes: []string{"a", "b", "c"}, Pulses: map[string]Pulse{"a": p, "b": p, "c": p}}}
	l.pass(5)
	l.Compared(l.Clone())
	return l
}

func (l *timeline) pass(seconds int) {
	for range seconds {
		l.round.Time, l.round.Pulses = l.round.Time.Add(time.Second), maps.Clone(l.round.Pulses)
		l.Add(l.round)
	}
	l.round.Pulses = maps.Clone(l.round.Pulses)
}

func (l *timeline) change(nodes string, do func(*Pulse)) {
	for node := range strings.SplitSeq(nodes, "") {
		p := l.round.Pulses[node]
		do(&p)
		l.round.Pulses[node] = p
	}
}

func begin(p *Pulse)     { p.Statements++ }
func replicate(p *Pulse) { p.Replicated++ }

func TestVoteBeginsOnlyInAQuietAndCompleteCluster(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*timeline)
		want   bool
	}{
		"idle":             {func(*timeline) {}, true},
		"temporary tables": {func(l *timeline) { l.change("a", begin) }, true},
		"DDL":              {func(l *timeline) { l.change("abc", begin) }, false},
		"older release":    {func(l *timeline) { delete(l.round.Pulses, "c") }, false},
		"other MariaDB":    {func(l *timeline) { l.change("c", func(p *Pulse) { p.Version = "11.8" }) }, false},
		"donor":            {func(l *timeline) { l.change("c", func(p *Pulse) { p.IsSynced = false }) }, false},
		"own setting":      {func(l *timeline) { l.change("c", func(p *Pulse) { p.Ignores = 0 }) }, false},
		"change":           {func(l *timeline) { l.round.IsChanging = true }, false},
		"alter":            {func(l *timeline) { l.change("c", func(p *Pulse) { p.IsAltering = true }) }, false},
		"one differs":      {func(l *timeline) { l.round.Differing = 1 }, true},
		"most differ":      {func(l *timeline) { l.round.Differing = 2 }, false},
		"two nodes":        {func(l *timeline) { delete(l.round.Pulses, "c"); l.round.Nodes = l.round.Nodes[:2] }, false},
	} {
		l := newTimeline()
		for range 12 {
			c.change(l)
			l.pass(1)
		}
		if got := l.CanBeginVote("a"); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestComparisonFollowsASeriesOfStatements(t *testing.T) {
	l := newTimeline()
	var due []int
	for second := range 4000 {
		if second < 15 {
			l.change("abc", begin)
		}
		if l.pass(1); l.IsComparisonDue() {
			due = append(due, second)
			l.Compared(l.Clone())
		}
	}
	if want := []int{10, 15, 3615}; !reflect.DeepEqual(due, want) {
		t.Errorf("compared in the seconds %v, want %v", due, want)
	}
}

func (l *timeline) origin(differing string) string {
	origin, hasOwn := l.Origin(l.round.Pulses, "a", strings.Split(differing, ""))
	return origin + map[bool]string{true: "+"}[hasOwn]
}

func TestOrigin(t *testing.T) {
	for name, c := range map[string]struct {
		began, wrote, differing, want string
		isVoting, isChanging          bool
	}{
		"the holder":              {began: "abc", wrote: "a", want: "a"},
		"another node":            {began: "abc", wrote: "b", want: "b"},
		"two writers, no vote":    {began: "abc", wrote: "ab", differing: "b"},
		"the odd writer":          {began: "abc", wrote: "ab", differing: "b", isVoting: true, want: "b"},
		"the odd reference":       {began: "abc", wrote: "ab", differing: "bc", isVoting: true, want: "a"},
		"the odd one is idle":     {began: "abc", wrote: "ab", differing: "c", isVoting: true},
		"a local statement":       {began: "c", wrote: "a"},
		"also a local one":        {began: "abcb", wrote: "a"},
		"local on both others":    {began: "abcbc", wrote: "a"},
		"also a temporary table":  {began: "abca", wrote: "a", want: "a+"},
		"local on all the same":   {began: "abc"},
		"a command has run there": {began: "abc", wrote: "a", isChanging: true},
	} {
		l := newTimeline()
		if c.isVoting {
			l.change("abc", func(p *Pulse) { p.Ignores = VoteOn })
			l.pass(2)
		}
		l.change(c.began, begin)
		l.change(c.wrote, replicate)
		l.round.IsChanging = c.isChanging
		if l.pass(2); l.origin(c.differing) != c.want {
			t.Errorf("%s: %q, want %q", name, l.origin(c.differing), c.want)
		}
		if delete(l.round.Pulses, "c"); l.origin(c.differing) != "" {
			t.Errorf("%s has an origin, although a node is lost", name)
		}
	}
}

func TestDesyncedNode(t *testing.T) {
	l := newTimeline()
	l.change("abc", func(p *Pulse) { p.Ignores = VoteOn })
	if l.pass(5); l.MustEndVote("a") {
		t.Error("the vote ends in a healthy cluster")
	}
	l.change("c", func(p *Pulse) { p.IsSynced, p.IsDonor = false, true })
	if l.pass(2); !l.MustEndVote("a") || !reflect.DeepEqual(l.DesyncedWithoutDDL(), []string{"c"}) {
		t.Errorf("the vote ends: %v, without a wait for %v", l.MustEndVote("a"), l.DesyncedWithoutDDL())
	}
	l.change("ab", begin)
	l.change("a", replicate)
	if l.pass(9); l.DesyncedWithoutDDL() != nil {
		t.Error("c need not catch up, although it has DDL in its backlog")
	}
	l.Compared(l.Clone())
	l.pass(9)
	l.change("c", func(p *Pulse) { p.IsSynced, p.IsDonor = true, false; begin(p) })
	if l.pass(2); l.origin("c") != "a" {
		t.Errorf("after c has caught up, the origin is %q, want a", l.origin("c"))
	}
}

func TestRecord(t *testing.T) {
	var objects []Object
	for i := range 30 {
		objects = append(objects, Object{Table, "shop", fmt.Sprint("t", i)})
	}
	r := ParseRecord(NewRecord("a", append(objects, Object{Rows, "shop", "z\n"})).Format())
	if got, want := r.Describe("b"), `b differs from a in the rows of shop."z\n", the table shop.t0, the table shop.t1 and 28 more`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	records := map[string]Record{"a": ParseRecord("by hand")}
	if got := Reference("a", []string{"a", "b"}, records) + Reference("a", []string{"a"}, records); got != "ba" {
		t.Errorf("the references are %s, want b and a", got)
	}
}

func TestFindBallot(t *testing.T) {
	line := func(node, result string) string {
		return "2027-01-09 10:23:11 0 [Note] WSREP: Member 1(" + node + ") initiates vote on 50bc7206-0c16:14,81fd5165:  " + result + "\n"
	}
	const failure = "2027-01-09 10:23:35 8 [ERROR] Slave SQL: Error 'No' on query. Default database: 'app'. Query: 'ALTER TABLE v ADD x INT'," +
		" Internal MariaDB error code: 4119\n"
	for log, want := range map[string]Ballot{
		line("a", "Error_code: 1227;") + line("b", "Success"):                     {14, "a", []int{1227}, ""},
		failure + line("b", "Error_code: 4119;") + line("c", "Error_code: 4119;"): {14, "", nil, "ALTER TABLE v ADD x INT"},
		failure + line("a", "Error_code: 1050;") + line("b", "Error_code: 1050;"): {},
		line("b", "Error_code: 1062;") + line("a", "Success"):                     {}, // rows
		"": {},
	} {
		if got, found := FindBallot(log, []string{"b", "c"}); found != (want.Seqno != 0) || found && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v; want %+v", log, got, found, want)
		}
	}
}

func TestDefinedObject(t *testing.T) {
	for statement, want := range map[string]string{
		"CREATE DEFINER=`root`@`view` TRIGGER x BEFORE INSERT ON t FOR EACH ROW DO 1": "the trigger app.x false",
		"ALTER ALGORITHM=UNDEFINED DEFINER=`a`@`%` SQL SECURITY DEFINER VIEW `o`.`v`": "the view o.v true",
		"CREATE DEFINER=`a`@`%` PROCEDURE p() CREATE VIEW v AS SELECT 1":              "",
		"DROP VIEW v": "",
	} {
		if o, canReplace, found := DefinedObject(statement, "app"); found != (want != "") || found && fmt.Sprint(o, canReplace) != want {
			t.Errorf("%s: %v %v %v, want %s", statement, o, canReplace, found, want)
		}
	}
}

func TestLatePulsesKeepTheOrigin(t *testing.T) {
	l := newTimeline()
	l.Add(Round{Time: l.round.Time, Pulses: map[string]Pulse{"a": l.round.Pulses["a"]}})
	l.change("abc", begin)
	l.change("a", replicate)
	if l.pass(1); l.origin("") != "a" {
		t.Errorf("the origin is %q, want a", l.origin(""))
	}
}

func TestHasRefused(t *testing.T) {
	const log = "15 [Warning] WSREP: Ignoring error 'Access denied' on query. Default database: 'app'. Query: 'create definer=root@localhost\n" +
		"trigger tr before insert on t for each row set @a=1', Error_code: 1227\n" +
		"15 [Warning] WSREP: Ignoring error 'Disk full' on query. Default database: 'app'. Query: 'create view v as select 1', Error_code: 1021\n"
	if !HasRefused(log, Object{Trigger, "app", "tr"}) || HasRefused(log, Object{View, "app", "v"}) || HasRefused(log, Object{Trigger, "o", "tr"}) {
		t.Error("only the trigger app.tr was refused")
	}
}

func TestAttributesAreASCII(t *testing.T) {
	record := NewRecord("db1", []Object{{Kind: Table, Database: "größe", Name: "a\uffff😀"}})
	for _, text := range []string{record.Format(), FormatNotice(time.Now(), record.Describe("db2"))} {
		if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("%q is not printable ASCII", text)
		}
	}
	if got := ParseRecord(record.Format()); !slices.Equal(got.Objects, record.Objects) {
		t.Errorf("got %v, want %v", got, record)
	}
}

func TestLastFailure(t *testing.T) {
	const failure = " [Warning] WSREP: Ignoring error 'Duplicate column name 'id'' on query. Default database: 'a'.\n"
	log := "2027-01-09  8:41:04 6" + failure + "2027-01-09  9:41:06 1357" + failure + "2027-01-09  9:41:10 0 [Note] WSREP: Synced\n"
	if got, want := LastFailure(log), time.Date(2027, 1, 9, 9, 41, 6, 0, time.Local); !got.Equal(want) || !LastFailure("").IsZero() {
		t.Errorf("got %v, want %v", got, want)
	}
}
