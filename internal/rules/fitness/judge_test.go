package fitness

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var (
	begin  = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	limits = Limits{RestartAfter: 5 * time.Minute, Release: true, MaxBacklog: 1 << 30}
)

// period is a time in which the server is in one state, and the verdicts that must follow each other in it.
type period struct {
	lasts time.Duration
	state func(o *Observation, elapsed time.Duration)
	want  string
}

// describe returns the parts of a verdict that have an effect.
func describe(v Verdict) string {
	text := "good"
	if v.Level != Good {
		text = fmt.Sprintf("%s %s", v.Level, v.Cause)
	}
	if v.MovesWriters {
		text += " W"
	}
	if v.MovesReaders {
		text += " R"
	}
	return text + map[Action]string{Release: " release", Engage: " engage", Restart: " restart", TakeOut: " take-out"}[v.Action]
}

// play observes a server four times a second. Unless a period changes it, the server commits, and its two peers are good.
// The memory passes through its text each time, as between two processes.
func play(t *testing.T, periods ...period) (last Verdict) {
	t.Helper()
	var m Memory
	now, committed := begin, int64(1)
	for i, p := range periods {
		var seen []string
		for elapsed := time.Duration(0); elapsed < p.lasts; elapsed += time.Second / 4 {
			o := Observation{
				At: now, LastWrite: now, IsSynced: true, Committed: committed + 10, Nodes: 3, Peers: []Peer{{Name: "db2"}, {Name: "db3"}},
			}
			if p.state != nil {
				p.state(&o, elapsed)
			}
			last, m = Judge(m, o, limits)
			var err error
			if m, err = ParseMemory(m.String()); err != nil {
				t.Fatal(err)
			}
			if text := describe(last); len(seen) == 0 || seen[len(seen)-1] != text {
				seen = append(seen, text)
			}
			now, committed = now.Add(time.Second/4), o.Committed
		}
		if got := strings.Join(seen, ", "); got != p.want {
			t.Errorf("period %d:\n got %s\nwant %s", i+1, got, p.want)
		}
	}
	return last
}

type state = func(*Observation, time.Duration)

// stalledBy returns the state of a server that commits nothing while it does some work.
func stalledBy(work Work, more ...state) state {
	return func(o *Observation, elapsed time.Duration) {
		o.Committed, o.LastWrite, o.Work = o.Committed-10, o.At.Add(-elapsed), work
		for _, change := range more {
			change(o, elapsed)
		}
	}
}

func isApplier(o *Observation, _ time.Duration)   { o.IsApplier = true }
func diskStalled(o *Observation, _ time.Duration) { o.IsDiskStalled = true }
func isDesynced(o *Observation, _ time.Duration)  { o.IsSynced, o.IsDesynced = false, true }
func isSilent(o *Observation, _ time.Duration)    { o.Answer = Silent }
func isFull(o *Observation, _ time.Duration)      { o.Answer = Refused }
func workUnknown(o *Observation, _ time.Duration) { o.IsWorkUnknown = true }
func isPaused(o *Observation, _ time.Duration)    { o.IsPaused = true }

func queue(n int64) state {
	return func(o *Observation, _ time.Duration) { o.Queued, o.Backlog = n, n<<10 }
}

// pauses returns the state of a server that pauses the cluster for a part of the time.
func pauses(percent time.Duration) state {
	return func(o *Observation, elapsed time.Duration) {
		o.Queued, o.IsPaused, o.RequestsPause, o.PausedFor = 450, true, true, elapsed*percent/100
	}
}

func peers(values ...Value) state {
	return func(o *Observation, _ time.Duration) {
		o.Peers = nil
		for i, v := range values {
			o.Peers = append(o.Peers, Peer{fmt.Sprint("db", i+2), v})
		}
	}
}

func all(states ...state) state {
	return func(o *Observation, elapsed time.Duration) {
		for _, s := range states {
			s(o, elapsed)
		}
	}
}

func TestScenarios(t *testing.T) {
	const s, long = time.Second, 6 * time.Minute // longer than each limit
	good, ddl := Value{}, Value{Level: Usable, Cause: SchemaChange, Since: begin}
	recovered, locked := Value{Level: Usable, Cause: Recovered, Since: begin}, Value{Level: Unfit, Cause: Locked, Since: begin}
	waiting, applying, noLogin := Value{Level: Usable, Cause: FlowControl, Since: begin}, Value{Level: Usable, Cause: LongWriteSet, Since: begin}, Value{Level: Usable, Cause: NoLogin, Since: begin}
	readOnly := func(o *Observation, _ time.Duration) { o.ReadOnly = "read_only=0" }
	refusesLogin := func(o *Observation, _ time.Duration) { o.IsLoginRefused = true }
	for name, periods := range map[string][]period{
		"an idle server": {{long, stalledBy(NoWork), "good"}},
		"a lock moves the writers, restarts nothing, and is followed by the hold time": {
			{long, stalledBy(WaitingForLock, isDesynced), "usable desynced, unfit locked W"},
			{time.Minute, nil, "usable recovered, good"},
		},
		"readers do not return during a stall in the hold time": {
			{5 * s, stalledBy(Committing, diskStalled), "good, unfit disk-stalled W R"},
			{2 * s, nil, "usable recovered R"},
			{5 * s, stalledBy(DDL), "usable recovered R, usable schema-change R"},
			{time.Minute, nil, "usable recovered R, good"},
		},
		"a lock without clients":           {{5 * s, stalledBy(NoWork, isDesynced, queue(40)), "usable desynced, unfit locked W"}},
		"a lock on an idle cluster":        {{long, stalledBy(NoWork, isDesynced), "usable desynced"}},
		"a lock whose clients fill up all": {{long, stalledBy(NoWork, isDesynced, isFull), "usable no-connection, unfit locked W"}},
		"read-only":                        {{long, readOnly, "unfit read-only W"}},
		"no free connection":               {{long, stalledBy(NoWork, isFull), "usable no-connection"}},
		"accounts lost on this node":       {{long, all(refusesLogin, peers(good, noLogin)), "usable no-login, unfit no-login W R"}},
		"accounts changed on all nodes": {
			{2 * s, refusesLogin, "usable no-login"}, {long, all(refusesLogin, peers(noLogin, noLogin)), "usable no-login"},
		},
		"a stalled disk is released before its queue is full": {
			{3 * s, stalledBy(Committing, diskStalled, queue(40)), "good, unfit disk-stalled W R release, unfit disk-stalled W R"},
			{s, queue(3), "usable recovered R engage, usable recovered R"},
		},
		"a stalled disk is not released without a fit majority": {
			{3 * s, stalledBy(Committing, diskStalled, queue(40), peers(good, locked)), "good, unfit disk-stalled W R"},
		},
		"a stalled disk, until a commit": {
			{2 * s, stalledBy(Committing, diskStalled), "good, unfit disk-stalled W R"},
			{s, stalledBy(Committing), "unfit disk-stalled W R"},
			{time.Minute, nil, "usable recovered R, good"},
		},
		"a hiccup does not go back to a node that had one": {
			{5 * s / 2, stalledBy(Committing, diskStalled, peers(recovered, recovered)), "good, unfit disk-stalled R"},
			{2 * s, stalledBy(Committing, diskStalled, peers(recovered, recovered)), "unfit disk-stalled R, unfit disk-stalled W R"},
		},
		"a hang is restarted last": {
			{299 * s, stalledBy(NoWork, isSilent), "unfit no-answer W R"},
			{3 * s, func(o *Observation, _ time.Duration) { o.Answer, o.LastWrite = Silent, begin }, "unfit no-answer W R, unfit no-answer W R restart"},
		},
		"a silent server that writes":   {{long, isSilent, "unfit no-answer W R"}},
		"a hang without a fit peer":     {{long, stalledBy(NoWork, isSilent, peers(locked, locked)), "unfit no-answer W R"}},
		"a hang after a long read_only": {{long, stalledBy(NoWork, readOnly), "unfit read-only W"}, {time.Minute, stalledBy(NoWork, isSilent), "unfit no-answer W R"}},
		"the exclusion of a member":     {{8 * s, stalledBy(Committing), "good"}},
		"a wait without a visible cause": {
			{6 * time.Minute, stalledBy(Committing), "good, unfit commits-wait W R, unfit commits-wait W R restart"},
		},
		"an ALTER on all nodes, with a busy disk": {
			{2 * s, stalledBy(DDL, isApplier), "good, usable schema-change"},
			{long, stalledBy(DDL, isApplier, diskStalled, pauses(100), peers(ddl, ddl)), "usable schema-change"},
			{2 * s, stalledBy(DDL, isApplier, isFull), "usable schema-change"},
			{s, nil, "good"},
		},
		"an ALTER whose end the process list does not show": {
			{20 * s, stalledBy(DDL, isApplier), "good, usable schema-change"}, {s, stalledBy(Finishing, isApplier), "usable schema-change"},
		},
		"a stall whose clients leave no connection for the process list": {
			{2 * s, stalledBy(DDL, isApplier), "good, usable schema-change"},
			{long, stalledBy(NoWork, workUnknown, peers(ddl, ddl)), "usable schema-change"},
		},
		"an agent that may not read the process list": {{long, stalledBy(NoWork, workUnknown, queue(50)), "good, usable lagging"}},
		"a large commit on a disk that stays stalled": {
			{time.Minute, stalledBy(LargeTransaction, diskStalled), "good, usable write-set, unfit slow W R"},
		},
		"an ALTER that the peers have finished long ago": {
			{time.Minute, stalledBy(DDL, isApplier), "good, usable schema-change, unfit slow W R"},
		},
		"a table without a primary key, on its origin": {
			{long, stalledBy(Committing, isPaused, peers(applying, applying)), "good, usable flow-control"},
		},
		"a table without a primary key, on another node": {
			{2 * s, stalledBy(Applying, isApplier, pauses(100)), "good, usable lagging, usable write-set"},
			{long, stalledBy(Applying, isApplier, pauses(100), peers(waiting, applying)), "usable write-set"},
		},
		"a large commit of a client": {{long, stalledBy(LargeTransaction), "good, usable write-set"}},
		"a slow node": {
			{5 * s / 4, all(pauses(95), peers(waiting, good)), "good, usable lagging, unfit slow W R release"},
			{long, queue(5000), "unfit slow W R"},
			{time.Minute, queue(3), "usable recovered R engage, usable recovered R, good"},
		},
		"a node that is a little slower than the writers": {{time.Minute, pauses(60), "good, usable lagging"}},
		"a slow node beside an arbitrator":                {{long, all(pauses(100), peers(waiting)), "good, usable lagging"}},
		"a slow node of five, with two fit peers": {
			{long, all(pauses(100), peers(good, good, locked), func(o *Observation, _ time.Duration) { o.Nodes = 5 }), "good, usable lagging"},
		},
		"a node that cannot be released": {
			{32 * s, pauses(100), "good, usable lagging, unfit slow W R release, unfit slow W R take-out"},
		},
		"a silent node that pauses its peers": {
			{32 * s, stalledBy(NoWork, isSilent, peers(waiting, good)), "unfit no-answer W R, unfit no-answer W R take-out"},
		},
		"a backlog beyond the limit": {
			{5 * s / 4, pauses(100), "good, usable lagging, unfit slow W R release"}, {s, queue(2 << 20), "unfit slow W R take-out"},
		},
		"a backlog beyond the limit, after the loss of a peer": {
			{5 * s / 4, pauses(100), "good, usable lagging, unfit slow W R release"},
			{s, all(queue(2<<20), peers(good)), "unfit slow W R engage, unfit slow W R"},
		},
		"a slow node is bound while the fit majority is gone": {
			{5 * s / 4, pauses(100), "good, usable lagging, unfit slow W R release"},
			{s, all(queue(5000), peers(good, locked)), "unfit slow W R engage, unfit slow W R"},
			{long, all(pauses(100), peers(good, locked)), "unfit slow W R"},
			{s / 4, func(o *Observation, _ time.Duration) { pauses(100)(o, 2*long) }, "unfit slow W R release"},
		},
		"a slow node is bound as soon as Galera has lost a peer": {
			{5 * s / 4, pauses(100), "good, usable lagging, unfit slow W R release"},
			{s, all(queue(5000), func(o *Observation, _ time.Duration) { o.Servers = 2 }), "unfit slow W R engage, unfit slow W R"},
		},
		"a slow node without a free connection is bound too": {
			{5 * s / 4, pauses(100), "good, usable lagging, unfit slow W R release"},
			{s / 4, all(queue(5000), isFull, peers(good)), "unfit slow W R engage"},
		},
		"a desynced node with a backlog is left alone": {{long, all(isDesynced, queue(2<<20)), "usable lagging R"}},
	} {
		t.Run(name, func(t *testing.T) { play(t, periods...) })
	}
}

func TestMessageOfStall(t *testing.T) {
	v := play(t,
		period{time.Second, nil, "good"},
		period{2 * time.Second, stalledBy(DDL, isApplier), "good, usable schema-change"},
		period{5 * time.Second, stalledBy(Committing, isPaused, peers(Value{}, Value{Level: Usable, Cause: Lagging, Since: begin})), "usable flow-control"})
	const want = "writes wait since 2027-01-04T12:00:01Z for the flow control of db3"
	if v.Reason != want || v.Alarm != want || !v.BlocksCommits() {
		t.Errorf("got %+v, want %q as reason and alarm", v, want)
	}
}

// The agent observes the server only once a second, but records need the beginning of a wait.
func TestStallOfDesyncedServerHoldsUpNoPeer(t *testing.T) {
	for _, desynced := range []bool{false, true} {
		o := Observation{At: time.Unix(1000, 0), IsSynced: !desynced, IsDesynced: desynced, Work: DDL, Committed: 7}
		_, m := Judge(Memory{}, o, Limits{})
		o.At = o.At.Add(2 * StallLimit)
		v, _ := Judge(m, o, Limits{})
		read, err := Parse(v.String())
		if err != nil || !read.IsStall() || read.HoldsUpPeers() == desynced || read.Position != 7 || !read.Claimed.IsZero() {
			t.Errorf("desynced %t: %q is read as %#v, %v", desynced, v.Value, read, err)
		}
	}
}

func TestBeginOfWait(t *testing.T) {
	o := Observation{At: begin, LastWrite: begin, IsSynced: true, Committed: 5}
	_, m := Judge(Memory{}, o, limits)
	stalled := begin.Add(300 * time.Millisecond)
	o.At, o.LastWrite, o.Committed, o.Work, o.WorkAge = begin.Add(time.Second), stalled, 9, WaitingForLock, time.Hour
	v, m := Judge(m, o, limits)
	if v.Level != Good || !v.IsPending {
		t.Errorf("after 0.7 s: %+v, want a pending verdict", v)
	}
	o.At = stalled.Add(StallLimit)
	if v, _ = Judge(m, o, limits); v.Value != (Value{Level: Unfit, Cause: Locked, Since: stalled, Position: o.Committed}) {
		t.Errorf("got %v, want a lock since %v", v.Value, stalled)
	}
}

func TestValueText(t *testing.T) {
	want := Value{Level: Unfit, Cause: Locked, Since: begin.Add(120 * time.Millisecond)}
	const text = "unfit locked 2027-01-04T12:00:00.120Z"
	for _, s := range []string{text, text + " of a later release"} {
		if got, err := Parse(s); err != nil || got != want || got.String() != text {
			t.Errorf("%q: got %v, %v", s, got, err)
		}
	}
	for _, s := range []string{"unfit", "unfit locked yesterday", "fine locked 2027-01-04T12:00:00Z"} {
		if got, err := Parse(s); err == nil {
			t.Errorf("%q is accepted as %v", s, got)
		}
	}
}

// A slow node is released a second after the agent has seen its first pause, so the agent must not see it late.
func TestBeginningLagIsWatchedClosely(t *testing.T) {
	var m Memory
	for second := range 10 {
		at := begin.Add(time.Duration(second) * time.Second)
		var v Verdict
		v, m = Judge(m, Observation{At: at, LastWrite: at, IsSynced: true, Committed: int64(5 * second), Queued: int64(100 + second)}, limits)
		if want := second >= 1 && second < 5; v.IsPending != want {
			t.Errorf("after %d s: %+v, want pending to be %v", second, v, want)
		}
	}
}

// A released server hangs after the fit majority is gone, so each attempt to engage its flow control fails.
func TestReleasedServerThatHangsIsRestarted(t *testing.T) {
	m := Memory{IsReleased: true}
	for elapsed := time.Duration(0); elapsed <= limits.RestartAfter; elapsed += time.Minute {
		var v Verdict
		v, m = Judge(m, Observation{At: begin.Add(elapsed), Answer: Silent, LastWrite: begin, Nodes: 3, Peers: []Peer{{Name: "db2"}}}, limits)
		switch isDue := elapsed == limits.RestartAfter; {
		case isDue && (v.Action != Restart || !m.IsReleased), !isDue && v.Action != Engage:
			t.Fatalf("after %v: %s, released %v", elapsed, describe(v), m.IsReleased)
		}
		m.IsReleased = true // as the monitor does after the failure
	}
}
