package fitness

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var tolerant = Limits{RestartAfter: time.Minute, ToleratedPause: 5 * time.Second}

// exclusionState changes an observation. Unchanged, the CIB is current, and no peer is primary.
type exclusionState func(e *Exclusion, elapsed time.Duration)

func primaryPeer(e *Exclusion, _ time.Duration) { e.Peers = []Peer{{Name: "db2"}} }

// staleCIB is an outage of the network: the CIB still shows the time before it.
func staleCIB(e *Exclusion, _ time.Duration) { e.Published, e.Peers = Value{}, []Peer{{Name: "db2"}} }

// during is first until the time end, and then next.
func during(end time.Duration, first, next exclusionState) exclusionState {
	return func(e *Exclusion, elapsed time.Duration) {
		if elapsed < end {
			first(e, elapsed)
		} else {
			next(e, elapsed)
		}
	}
}

// playExclusion observes a non-primary server four times a second, until lasts or an action. It returns each change of
// the verdict with its time. The memory passes through its text each time, as between two processes.
func playExclusion(t *testing.T, m Memory, lasts time.Duration, state exclusionState) (string, Memory) {
	t.Helper()
	var changes []string
	var v Verdict
	previous := ""
	for elapsed := time.Duration(0); elapsed < lasts && v.Action == NoAction; elapsed += time.Second / 4 {
		e := Exclusion{At: begin.Add(elapsed), Published: v.Value}
		state(&e, elapsed)
		if !m.NeedsCluster(e, tolerant) {
			e.Peers, e.Ended, e.LacksQuorum = nil, "", false
		}
		v, m = JudgeExclusion(m, e, tolerant)
		if want := (Value{Level: Unfit, Cause: NonPrimary, Since: begin}); v.Value != want || m.IsCalm() {
			t.Fatalf("after %v: %v, calm %t; want %v", elapsed, v.Value, m.IsCalm(), want)
		}
		text := map[bool]string{true: "stays", false: "moves"}[v.KeepsPlacement] + map[Action]string{Restart: " restart", Elect: " elect"}[v.Action]
		if v.Alarm != "" {
			text += " alarm"
		}
		if v.MovesWriters == v.KeepsPlacement || v.MovesReaders == v.KeepsPlacement {
			t.Fatalf("after %v: %+v", elapsed, v)
		}
		if text != previous {
			changes, previous = append(changes, fmt.Sprint(elapsed, " ", text)), text
		}
		var err error
		if m, err = ParseMemory(m.String()); err != nil {
			t.Fatal(err)
		}
	}
	return strings.Join(changes, ", "), m
}

func TestExclusion(t *testing.T) {
	noPeer := func(*Exclusion, time.Duration) {}
	ended := func(e *Exclusion, _ time.Duration) { e.Ended = "db2" }
	returning := func(edit func(*Exclusion)) exclusionState {
		return func(e *Exclusion, elapsed time.Duration) {
			primaryPeer(e, elapsed)
			e.IsReturning, e.Committed = true, elapsed.Milliseconds()
			edit(e)
		}
	}
	const waits, restarts = "0s stays, 1.25s moves, 10s moves alarm", "0s stays, 1.25s moves, 10s moves alarm, 1m0s moves restart alarm"
	for name, c := range map[string]struct {
		state exclusionState
		want  string
	}{
		"all are non-primary":         {noPeer, "0s stays, 10s stays elect alarm"},
		"a member has ended":          {ended, "0s stays, 1s stays elect"},
		"a member ends later":         {during(3*time.Second, noPeer, ended), "0s stays, 3s stays elect"},
		"the peers are primary":       {primaryPeer, restarts},
		"the primary peers end":       {during(20*time.Second, primaryPeer, noPeer), waits + ", 30s moves elect alarm"},
		"a primary peer is killed":    {during(20*time.Second, primaryPeer, ended), waits + ", 21s moves elect alarm"},
		"a short outage of the peers": {during(20*time.Second, primaryPeer, during(29*time.Second, noPeer, primaryPeer)), restarts},
		"the peers notice it later":   {during(time.Second, primaryPeer, noPeer), "0s stays, 10s stays elect alarm"},
		"an outage that never heals":  {during(5*time.Second, staleCIB, noPeer), "0s stays, 10s stays elect alarm"},
		"only this node was cut off":  {during(5*time.Second, staleCIB, primaryPeer), "0s stays, 6s moves, 10s moves alarm, 1m0s moves restart alarm"},
		"the CIB never changes":       {staleCIB, "0s stays, 10s stays alarm, 1m0s stays restart alarm"},
		"a long IST":                  {returning(func(e *Exclusion) { e.IsReceiving = true }), waits},
		"a long queue after the IST":  {returning(func(e *Exclusion) { e.Queued = 5000 }), waits},
		"a long write-set in the IST": {returning(func(e *Exclusion) { e.Committed, e.IsApplying = 0, true }), waits},
		"an IST that hangs":           {returning(func(e *Exclusion) { e.Committed, e.IsReceiving = 0, true }), restarts},
		"caught up, but never synced": {returning(func(*Exclusion) {}), restarts},
		"the only peer hangs": {func(e *Exclusion, _ time.Duration) {
			e.Peers = []Peer{{"db2", Value{Level: Unfit, Cause: NoAnswer}}}
		}, "0s stays, 10s stays elect alarm"},
		"Pacemaker has no quorum": {func(e *Exclusion, _ time.Duration) {
			e.LacksQuorum, e.Ended = true, "db2"
		}, "0s stays, 10s stays alarm, 1m0s stays restart alarm"},
		"the CIB shows an earlier exclusion": {func(e *Exclusion, elapsed time.Duration) {
			primaryPeer(e, elapsed)
			e.Published = Value{Level: Unfit, Cause: NonPrimary, Since: begin.Add(-time.Minute)}
		}, "0s stays, 10s stays alarm, 1m0s stays restart alarm"},
	} {
		if got, _ := playExclusion(t, Memory{}, 3*time.Minute, c.state); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// Only a node that was non-primary alone is the last choice afterwards. Otherwise the addresses for reading would move
// when the hold time ends on one node before the others.
func TestReturnAfterExclusion(t *testing.T) {
	for want, state := range map[string]exclusionState{"good": staleCIB, "usable recovered R": primaryPeer} {
		_, m := playExclusion(t, Memory{}, 4*time.Second, state)
		now := begin.Add(4 * time.Second)
		v, m := Judge(m, Observation{At: now, LastWrite: now, IsSynced: true, Nodes: 3}, tolerant)
		if describe(v) != want || m.IsExcluded() {
			t.Errorf("%s, excluded %t; want %s", describe(v), m.IsExcluded(), want)
		}
	}
}
