package cluster

import (
	"testing"
	"time"

	"holdfast/internal/rules/movesignal"
)

func TestJudge(t *testing.T) {
	at := func(seconds float64) time.Time {
		return time.Unix(1000, 0).Add(time.Duration(seconds * float64(time.Second)))
	}
	const serving, other = "holdfast serving a", "holdfast serving b"
	// The connection has logged in at 0, and is lost at 100.
	for name, test := range map[string]struct {
		signal movesignal.Signal
		evidence
		now      float64
		expected Fate
	}{
		"no check yet":             {serving, evidence{node: "a", signal: serving, checkedAt: at(99)}, 200, Undecided},
		"the same node":            {serving, evidence{node: "a", signal: serving, checkedAt: at(101), largeAt: at(100)}, 101, Ended},
		"another node":             {serving, evidence{node: "b", signal: serving}, 100, Failed},
		"a signal, another node":   {serving, evidence{node: "b", leftNode: "a", signal: serving}, 100, Moved},
		"a move begins":            {serving, evidence{node: "a", signal: movesignal.Leaving}, 100, Moved},
		"a move has ended":         {serving, evidence{node: "a", signal: other}, 100, Moved},
		"a login during a move":    {movesignal.Leaving, evidence{node: "a", signal: other}, 100, Moved},
		"an upgrade of the node":   {"", evidence{node: "a", signal: serving, checkedAt: at(101)}, 101, Ended},
		"a restart":                {"", evidence{node: "a", startedBy: at(50)}, 100, Failed},
		"an earlier restart":       {"", evidence{node: "a", startedBy: at(-1), checkedAt: at(101)}, 101, Ended},
		"the address was silent":   {"", evidence{node: "a", signAt: at(99.5)}, 100, Failed},
		"a silence long ago":       {"", evidence{node: "a", signAt: at(90), checkedAt: at(101)}, 101, Ended},
		"a large pool, no signal":  {"", evidence{node: "a", checkedAt: at(101), largeAt: at(99)}, 105, Undecided},
		"no move for a large pool": {"", evidence{node: "a", checkedAt: at(101), largeAt: at(107)}, 108, Ended},
	} {
		if got := test.judge(origin{Node: "a", signal: test.signal, loggedInAt: at(0)}, at(100), at(test.now)); got != test.expected {
			t.Errorf("%s: got the fate %d, expected %d", name, got, test.expected)
		}
	}
}

func TestWhichObservationsAreSignsOfAFailure(t *testing.T) {
	now, last := time.Unix(1000, 0), observation{started: 7, membership: "3"}
	for name, test := range map[string]struct {
		signal movesignal.Signal
		observation
		expected Fate
	}{
		"the same":                       {"", last, Ended},
		"a restart":                      {"", observation{started: 9, uptime: 2 * time.Second, membership: "3"}, Failed},
		"not primary":                    {movesignal.Serving(), observation{started: 7, membership: "3", isOutside: true}, Failed},
		"other members":                  {movesignal.Serving(), observation{started: 7, membership: "4"}, Ended},
		"other members without a signal": {"", observation{started: 7, membership: "4"}, Failed},
	} {
		e := evidence{signal: test.signal, checkedAt: now}
		e.note(last, test.observation, now)
		lost := origin{signal: test.signal, loggedInAt: now.Add(-time.Hour)}
		if got := e.judge(lost, now.Add(-time.Millisecond), now); got != test.expected {
			t.Errorf("%s: got the fate %d, expected %d", name, got, test.expected)
		}
	}
}
