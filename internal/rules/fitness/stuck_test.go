package fitness

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// spends returns the state of a server whose workers do nothing, apart from what change adds.
func spends(change func(e *Effort, elapsed time.Duration)) state {
	return func(o *Observation, elapsed time.Duration) {
		if o.Effort = (Effort{IsKnown: true, LastQuery: 7}); change != nil {
			change(&o.Effort, elapsed)
		}
	}
}

func TestStuckScenarios(t *testing.T) {
	const s, long = time.Second, 6 * time.Minute // longer than each limit
	at := func(level Level, cause Cause, position int64) Value {
		return Value{Level: level, Cause: cause, Since: begin, Position: position}
	}
	ahead, level, stuck := at(Usable, SchemaChange, 500), at(Usable, SchemaChange, 1), at(Unfit, Stuck, 1)
	alter := func(more ...state) state {
		return stalledBy(DDL, append([]state{isApplier, pauses(100), peers(ahead, level), spends(nil)}, more...)...)
	}
	const waits, ends = "good, usable lagging, usable schema-change", "good, usable lagging, usable schema-change, unfit stuck W R"
	receives := func(o *Observation, _ time.Duration) { o.IsReceiving = true }
	isDonor := func(pauses bool) state {
		return func(o *Observation, _ time.Duration) { o.IsDonor, o.RequestsPause = true, pauses }
	}
	joins := func(o *Observation, _ time.Duration) { o.IsSynced = false }
	for name, periods := range map[string][]period{
		"deadlocked appliers":        {{4 * s, alter(), waits}, {s, alter(), "usable schema-change, unfit stuck W R"}},
		"the other one is stuck too": {{5 * s, alter(peers(ahead, stuck)), ends}},
		"an ALTER that computes":     {{long, alter(spends(func(e *Effort, d time.Duration) { e.Ticks = uint64(d / s) })), waits}},
		"an ALTER that only writes":  {{long, alter(spends(func(e *Effort, d time.Duration) { e.IO = uint64(d / (3 * s)) })), waits}},
		"an ALTER in background threads that sometimes sleep": {
			{long, alter(spends(func(e *Effort, d time.Duration) { e.IsRunning = d%s != 0 })), waits},
		},
		"an ALTER that waits for a client": {{long, alter(spends(func(e *Effort, _ time.Duration) { e.WaitsForClient = true })), waits}},
		"the threads cannot be read":       {{long, alter(spends(func(e *Effort, _ time.Duration) { e.IsKnown = false })), waits}},
		"a donor or a read lock":           {{long, alter(isDesynced, isDonor(false)), "usable desynced, usable schema-change"}},
		"a donor whose transfer has ended": {
			{5 * s, alter(isDesynced, isDonor(true)), "usable desynced, usable schema-change, unfit stuck W R"},
		},
		"no node is ahead":                   {{long, alter(peers(level, level)), waits}},
		"only a stuck node is ahead":         {{long, alter(peers(at(Unfit, Stuck, 500), level)), waits}},
		"a peer without a position runs DDL": {{long, alter(peers(at(Usable, SchemaChange, 0), level)), waits}},
		"a peer without a position has caught up": {
			{12 * s, alter(peers(at(Usable, FlowControl, 0), level)), waits},
			{s, alter(peers(at(Usable, FlowControl, 0), level)), "usable schema-change, unfit stuck W R"},
		},
		"it goes on by itself": {{5 * s, alter(), ends}, {s, nil, "usable recovered R"}},
		"a joiner without an applier": {
			{5 * s, stalledBy(NoWork, joins, pauses(100), peers(ahead, level), spends(nil)), "unfit refusing W R, unfit stuck W R"},
		},
		"a joiner whose threads cannot be read":  {{long, stalledBy(NoWork, joins, pauses(100), peers(ahead, level)), "unfit refusing W R, unfit refusing W R restart"}},
		"a peer that shows nothing of its queue": {{long, alter(peers(at(Usable, NoConnection, 0), level)), waits}},
		"a joiner waits for its transfer":        {{long, stalledBy(NoWork, joins, receives, queue(500), peers(ahead, level), spends(nil)), "unfit refusing W R"}},
		"a lock on the way back to Synced": {
			{long, stalledBy(NoWork, isDesynced, pauses(100), peers(ahead, level), spends(nil)), "usable desynced, unfit locked W"},
		},
		"the node that waits names the cause": {
			{2 * s, stalledBy(DDL, isPaused, peers(stuck, stuck)), "good, usable flow-control"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := play(t, periods...)
			if isStuck := v.Cause == Stuck; v.MustLeave != isStuck || v.BlocksCommits() && v.Position != 1 {
				t.Errorf("the last verdict is %+v", v)
			}
		})
	}
}

func TestPauseOfTheMachineProvesNothing(t *testing.T) {
	var m Memory
	for _, elapsed := range []time.Duration{0, time.Second, time.Hour, 2 * time.Hour} {
		o := Observation{At: begin.Add(elapsed), IsSynced: true, Committed: 1, Queued: 9, Peers: []Peer{{Level: Usable, Position: 9}}}
		spends(nil)(&o, 0)
		var v Verdict
		if v, m = Judge(m, o, limits); v.Cause == Stuck {
			t.Fatalf("stuck after %v", elapsed)
		}
	}
}

func TestValueWithPositionAndClaim(t *testing.T) {
	for _, want := range []Value{
		{Level: Usable, Cause: FlowControl, Since: begin, Position: 7},
		{Level: Unfit, Cause: Stuck, Since: begin, Claimed: begin.Add(time.Second)},
	} {
		if got, err := Parse(want.String()); got != want || err != nil {
			t.Errorf("%q is read as %+v, %v", want, got, err)
		}
	}
}

func TestTakeTurn(t *testing.T) {
	type check struct {
		after      time.Duration
		db2        Role
		view, want string // the members; the step, or a part of the reason
		change     func(*Turn)
	}
	claimed := func(t *Turn) { t.Claim, t.Own.Claimed = begin, begin }
	calm := check{0, Member, "1 2 3", "claim", nil}
	for name, checks := range map[string][]check{
		"all are members":             {calm, {0, Member, "1 2 3", "leave or kill", claimed}},
		"the claim is not in the CIB": {{0, Member, "1 2 3", "attributes", func(t *Turn) { t.Claim, t.Own.Claimed = begin, begin.Add(-time.Second) }}},
		"a rival goes first":          {{0, Member, "1 2 3", "after db2", func(t *Turn) { claimed(t); t.Others[1].Claimed = begin }}},
		"a rival has to withdraw":     {{0, Member, "1 2 3", "after db4", func(t *Turn) { claimed(t); t.Others[1].Name, t.Others[1].Claimed = "db4", begin }}},
		"the first one returns": {
			calm, {0, Member, "1 3", "all online nodes", nil}, {0, Changing, "1 3", "db2 is stable", nil}, {0, Away, "1 3", "db2 has a vote", nil},
			{0, Joiner, "1 3", "a vote", nil}, {0, Joiner, "1 new 3", "leave", claimed},
		},
		"the view still has the killed one": {calm, {0, Joiner, "1 2 3", "db2 has a vote", nil}},
		"an arbitrator counts later":        {{0, Away, "1 arb 3", "db2 has a vote", nil}, {arbitratorDelay, Away, "1 arb 3", "leave", claimed}},
		"a server replaces the arbitrator":  {{0, Away, "1 arb 3", "vote", nil}, {time.Minute, Joiner, "1 arb 3", "db2 has a vote", nil}},
		"no arbitrator comes":               {{0, Away, "1 3", "vote", nil}, {time.Minute, Away, "1 3", "online", nil}, {limits.RestartAfter, Away, "1 3", "leave", claimed}},
		"the join began earlier":            {{time.Hour, Joiner, "1 2 3", "may be the donor", nil}},
		"it was chosen as the donor":        {calm, {0, Joiner, "1 new 3", "may be the donor", func(t *Turn) { t.RequestsPause = false }}},
		"a peer hangs":                      {{0, Member, "1 2 3", "db2 is stable", func(t *Turn) { t.Others[1].Cause = NoAnswer }}},
		"it is unmanaged":                   {{0, Member, "1 2 3", "manages", func(t *Turn) { t.Own.Role = Changing }}},
		"there is no view":                  {{time.Hour, Member, "", "gvwstate.dat", nil}},
		"two votes are left": {
			{0, Member, "1 3", "leave", func(t *Turn) { claimed(t); t.Others = t.Others[:1] }},
			{time.Minute, Member, "1 3", "could cost the quorum", func(t *Turn) { t.Others = t.Others[:1] }},
		},
	} {
		m := Memory{last: unfit(Stuck, "").from(begin), standstill: standstill{position: 1}}
		for i, c := range checks {
			turn := Turn{
				At: begin.Add(c.after), Own: Voter{Name: "db3", Role: Member}, Others: []Voter{{Name: "db1", Role: Member}, {Name: "db2", Role: c.db2}},
				Nodes: 3, View: strings.Fields(c.view), RequestsPause: true,
			}
			if c.change != nil {
				c.change(&turn)
			}
			step, reason, next := TakeTurn(m, turn, limits)
			if got := map[Step]string{Claim: "claim", Leave: "leave", LeaveOrKill: "leave or kill"}[step]; got != c.want && (got != "" || !strings.Contains(reason, c.want)) {
				t.Errorf("%s, check %d: %q, want %q", name, i+1, cmp.Or(got, reason), c.want)
			}
			var err error
			if m, err = ParseMemory(next.String()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestMustYieldJoin(t *testing.T) {
	stuck, waits := Peer{Level: Unfit, Cause: Stuck, Since: begin}, Peer{Level: Usable, Cause: FlowControl}
	leaves := stuck
	leaves.Claimed = begin
	for name, x := range map[string]struct {
		began, now time.Duration
		peers      []Peer
		want       bool
	}{
		"writes wait":               {-time.Hour, yieldAfter, []Peer{stuck, waits}, true},
		"the peer may still leave":  {-time.Hour, yieldMargin, []Peer{stuck, waits}, false},
		"the peer leaves right now": {-time.Hour, yieldAfter, []Peer{leaves, waits}, false},
		"writes go on":              {-time.Hour, time.Hour, []Peer{stuck, {}}, false},
		"the next join":             {yieldAfter, time.Hour, []Peer{stuck, waits}, false},
	} {
		if got := MustYieldJoin(begin.Add(x.began), begin.Add(x.now), x.peers); got != x.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// Four of five servers are stuck. Their claims reach the CIB late, and each of them reads an older version of it.
func TestOnlyOneServerGetsTheTurn(t *testing.T) {
	names := []string{"db1", "db2", "db3", "db4", "db5"}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var first [5]time.Time
		versions, read, claims, leaver := [][5]time.Time{first}, [5]int{}, first, -1
		var sent [5][]time.Time
		for i := 1; i < 600; i++ {
			node, now := 1+random.IntN(4), begin.Add(time.Duration(i)*time.Millisecond)
			if len(sent[node]) > 0 && random.IntN(2) == 0 {
				next := versions[len(versions)-1]
				next[node], sent[node] = sent[node][0], sent[node][1:]
				versions = append(versions, next)
				continue
			}
			read[node] += random.IntN(len(versions) - read[node])
			var voters []Voter
			for other, claim := range versions[read[node]] {
				voters = append(voters, Voter{names[other], Member, Value{Claimed: claim}})
			}
			turn := Turn{At: now, Own: voters[node], Others: slices.Delete(slices.Clone(voters), node, node+1), Nodes: 5, View: names, Claim: claims[node]}
			switch step, _, _ := TakeTurn(Memory{}, turn, limits); {
			case node == leaver:
			case step >= Leave && leaver >= 0:
				t.Fatalf("seed %d: %s and %s leave", seed, names[leaver], names[node])
			case step >= Leave:
				leaver = node
			case step == Claim:
				claims[node], sent[node] = now, append(sent[node], now)
			case !claims[node].IsZero() && (step == Wait || random.IntN(20) == 0): // the latter: its check has ended
				claims[node], sent[node] = time.Time{}, append(sent[node], time.Time{})
			}
		}
		if leaver < 0 {
			t.Errorf("seed %d: no server leaves", seed)
		}
	}
}

func TestServerSleepsAfterFullDisk(t *testing.T) {
	ahead := Value{Level: Usable, Cause: FlowControl, Since: begin, Position: 500}
	sleeps := stalledBy(Finishing, isApplier, queue(100), peers(ahead, ahead), spends(nil))
	isDiskFull := func(o *Observation, _ time.Duration) { o.FullOption, o.FullDirectory = "log_bin", "/logs" }
	const unfit = "unfit disk-full W R"
	full, wait := period{20 * time.Second, all(sleeps, isDiskFull), unfit}, period{65 * time.Second, sleeps, unfit}
	play(t, full, wait, period{time.Second, nil, "usable recovered R"})
	if v := play(t, full, wait, period{15 * time.Second, sleeps, unfit + ", unfit commits-wait W R, unfit stuck W R"}); !v.MustLeave {
		t.Errorf("a server that does not go on has the verdict %+v", v)
	}
}
