package health

import "time"

// State is what a load balancer should do with a node.
type State string

// The states.
const (
	Unknown State = "unknown" // do what it did before: this program has just started
	Down    State = "down"    // end the connections to the node
	Drain   State = "drain"   // open no new connections to the node
	Ready   State = "ready"   // use the node
)

// Answer is the answer to a health check.
type Answer struct {
	State  State
	Reason string // why the state is not Ready
}

// AgentCheck returns the answer in the words of HAProxy's agent check; "" if the state is Unknown. A
// node that was drained or down stays so in HAProxy until the words "up ready".
func (a Answer) AgentCheck() string {
	switch a.State {
	case Down:
		return "down #" + a.Reason + "\n"
	case Drain:
		return "drain\n"
	case Ready:
		return "up ready\n"
	case Unknown:
	}
	return ""
}

const (
	// settled is the age from which every load balancer has received an answer.
	settled = time.Second
	// startDelay is the time that this program gets to read the state of the node.
	startDelay = 2 * time.Second
	// pollDelay is short, because an HAProxy that has just started uses no node before its answer.
	pollDelay = 200 * time.Millisecond
)

// Delay returns for how long an answer of this age is held back, unless it changes. So a load balancer receives a
// change at once, and need not ask all the time. A young answer is not held back, because a load balancer may have
// missed the change between two checks. isFloatingIP is true for an answer of [Node.AnswerFor]. Otherwise, only Ready is
// held back, because by default a load balancer uses every node when it starts.
func (a Answer) Delay(age time.Duration, isFloatingIP bool) time.Duration {
	switch {
	case a.State == Unknown:
		return startDelay
	case age >= settled && (a.State == Ready || isFloatingIP):
		return pollDelay
	}
	return 0
}
