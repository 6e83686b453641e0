// Package link judges the network between the nodes by echo requests, and decides whether a node must stay out of
// Galera because of its link. It does no I/O. DESIGN.md has the reasons.
package link

import (
	"slices"
	"time"
)

const (
	// TestInterval is the time between two rounds while a link is tested. A round is a small and a large request.
	TestInterval = 50 * time.Millisecond
	// AnswerTime is the age from which a request without an answer counts as lost.
	AnswerTime = 200 * time.Millisecond
	// TestRounds is the number of rounds that count. A bad link has passed when it has lost nothing in them.
	TestRounds = 100
	// recentRounds is the number of rounds that show a silent peer, or that all large packets are lost.
	recentRounds = 10
	// lossyGaps is the number of gaps among the answers from which a link loses packets. An outage is only one.
	lossyGaps = 5
)

// Quality is what a link does with packets.
type Quality int

// The qualities.
const (
	Silent     Quality = iota // the peer is down or cut off, a firewall drops the requests, or the test has just begun
	Good                      // it may have lost a few
	LosesLarge                // small packets pass, and no large one
	LosesSome
)

// IsBad reports whether the peer answers, but not reliably. Galera copes with a silent peer.
func (q Quality) IsBad() bool { return q == LosesLarge || q == LosesSome }

// Result is the state of a link.
type Result struct {
	Quality Quality
	// IsProven: the link is good, and has lost nothing in a test of the last second.
	IsProven bool
	// NeedsTest: more rounds may soon change the quality.
	NeedsTest bool
}

type round struct {
	number       uint16
	sent         time.Time
	small, large bool // answered
}

// Meter has the last rounds of one link. The zero value has none.
type Meter struct {
	rounds []round
	fault  Quality // Silent if the link has passed since the last one
}

// Sent notes a round.
func (m *Meter) Sent(number uint16, at time.Time) {
	const pending = int(AnswerTime / TestInterval)
	m.rounds = append(m.rounds[max(0, len(m.rounds)-TestRounds-pending):], round{number: number, sent: at})
}

// Answered notes an answer, also a late one.
func (m *Meter) Answered(number uint16, isLarge bool) {
	for at, r := range slices.Backward(m.rounds) {
		if r.number == number {
			m.rounds[at].small, m.rounds[at].large = r.small || !isLarge, r.large || isLarge
			return
		}
	}
}

// Judge returns the state of the link.
func (m *Meter) Judge(now time.Time) Result {
	rounds := m.rounds
	for len(rounds) > 0 && now.Sub(rounds[len(rounds)-1].sent) < AnswerTime {
		rounds = rounds[:len(rounds)-1]
	}
	if len(rounds) < recentRounds {
		return Result{NeedsTest: true}
	}
	recent := rounds[len(rounds)-recentRounds:]
	small, large, _ := count(recent)
	_, _, gaps := count(rounds)
	switch {
	case small+large == 0:
		return Result{}
	case large == 0 && small >= recentRounds/3:
		m.fault = LosesLarge
	case gaps >= lossyGaps && m.fault == Silent:
		m.fault = LosesSome
	case gaps == 0:
		m.fault = Silent
	}
	if m.fault != Silent {
		return Result{Quality: m.fault, NeedsTest: true}
	}
	isProven := gaps <= 1 && small+large == 2*recentRounds && now.Sub(recent[0].sent) <= time.Second+AnswerTime
	return Result{Quality: Good, IsProven: isProven, NeedsTest: gaps > 0}
}

// count returns the answers to small and to large requests, and the number of series of lost requests.
func count(rounds []round) (small, large, gaps int) {
	wasAnswered := true
	add := func(isAnswered bool, answers *int) {
		if isAnswered {
			*answers++
		} else if wasAnswered {
			gaps++
		}
		wasAnswered = isAnswered
	}
	for _, r := range rounds {
		add(r.small, &small)
		add(r.large, &large)
	}
	return small, large, gaps
}
