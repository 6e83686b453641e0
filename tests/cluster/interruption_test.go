//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"
)

// interruption is how long a change or a failure interrupted the clients. The test compares it with a
// reference: a planned move, or the same failure while all nodes are in service.
type interruption struct {
	duration      time.Duration
	reference     time.Duration
	referenceName string
}

func (i interruption) String() string {
	return fmt.Sprintf("interruption %.2f s, %s %.2f s", i.duration.Seconds(), i.referenceName, i.reference.Seconds())
}

// maxInterruption returns the longest accepted interruption of the client. reference is the interruption by a planned
// move, or by the same failure while all nodes are in service. The limit leaves time for a busy machine, which can delay
// any write. A failover exceeds the limit if it waited for Corosync to lose a node, for the start of a server, or for a
// fence device that does not answer at once.
func maxInterruption(reference time.Duration) time.Duration { return 2*reference + time.Second }

// The longest interruptions that can serve as a reference. With a longer one, maxInterruption would accept almost anything.
const (
	maxPlannedMove   = 2 * time.Second
	maxSingleFailure = 10 * time.Second
)

// compareInterruption fails the test if an interruption is longer than maxInterruption. It keeps the longest one of
// the case for the summary of the tests. when is the start of the message.
func (f *fixture) compareInterruption(t *testing.T, when string, i interruption) {
	t.Helper()
	t.Logf("%s: %v", when, i)
	if i.duration > f.interruption.duration {
		f.interruption = i
	}
	if limit := maxInterruption(i.reference); i.duration > limit {
		t.Errorf("%s: clients were interrupted for %v, want at most %v", when, i.duration, limit)
	}
}

// summarize returns the summary of all writes since begin.
func (c *backgroundClient) summarize(begin time.Time) (ledgerSummary, error) {
	ledger, err := os.Open(c.ledger)
	if err != nil {
		return ledgerSummary{}, err
	}
	defer ledger.Close()
	return summarizeLedger(ledger, c.ledgerTime(begin), c.ledgerTime(time.Now()))
}

// ledgerTime converts a result of time.Now to the time in the ledger. chaos reads the wall clock once and
// then adds the monotonic clock, so the two times differ after a step of the wall clock.
func (c *backgroundClient) ledgerTime(now time.Time) time.Time {
	return c.started.Add(now.Sub(c.started))
}

// measurePlannedMove moves the floating IP to another node and back, and stores how long this
// interrupts the client. checkInterruption compares other interruptions with this time.
func (f *fixture) measurePlannedMove(t *testing.T) {
	t.Helper()
	holder, others := f.holder(t)
	begin := time.Now()
	var summary ledgerSummary
	for _, node := range []string{others[0], holder} {
		f.moveFloatingIPTo(t, node)
		waitUntil(t, f.timeout, "a write of the client on "+node, func(context.Context) (string, bool) {
			var err error
			summary, err = f.client.summarize(begin)
			return fmt.Sprint(summary, err), err == nil && len(summary.holders) > 0 && summary.holders[len(summary.holders)-1] == node
		})
	}
	if summary.interruption > maxPlannedMove {
		t.Errorf("a planned move interrupted clients for %v, want at most %v", summary.interruption, maxPlannedMove)
	}
	f.client.plannedMove = summary.interruption
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
}

// checkInterruption fails the test if the client was interrupted since begin for much longer than
// by a planned move (see maxInterruption), or if the floating IP has moved more than maxMoves times.
// when is the start of the message.
func (f *fixture) checkInterruption(t *testing.T, when string, begin time.Time, maxMoves int) {
	t.Helper()
	f.checkInterruptionAgainst(t, when, begin, maxMoves, f.client.plannedMove, "planned move")
}

// checkInterruptionAgainst is checkInterruption with another reference than a planned move.
func (f *fixture) checkInterruptionAgainst(t *testing.T, when string, begin time.Time, maxMoves int, reference time.Duration, referenceName string) {
	t.Helper()
	summary, err := f.client.summarize(begin)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: the longest interruption began at %s", when, summary.begin.Format("15:04:05.000"))
	f.compareInterruption(t, when, interruption{summary.interruption, reference, referenceName})
	if len(summary.holders) > maxMoves+1 {
		t.Errorf("%s: the floating IP was on %v, want at most %d moves", when, summary.holders, maxMoves)
	}
}

// measureFailure causes a failure of a node, and returns how long the client was interrupted.
// witness is another node, on which the service must continue.
func (f *fixture) measureFailure(t *testing.T, failure failure, node, witness string) time.Duration {
	t.Helper()
	begin := time.Now()
	failure.run(t, f, node)
	f.waitFaultInStatus(t, witness, node)
	f.waitService(t, witness, "after the failure of "+node)
	back := time.Now()
	waitUntil(t, f.timeout, "a write of the client after the failure of "+node, func(context.Context) (string, bool) {
		summary, err := f.client.summarize(back)
		return fmt.Sprint(summary, err), err == nil && len(summary.holders) > 0
	})
	summary, err := f.client.summarize(begin)
	if err != nil {
		t.Fatal(err)
	}
	return summary.interruption
}

// measureSingleFailure returns how long a failure interrupts the client while all other nodes are
// in service. With onHolder, the node with the floating IP fails, otherwise another one. Each
// failure is measured only once, for all cases. The node must recover by itself, or when its cable
// is plugged in.
func (f *fixture) measureSingleFailure(t *testing.T, failure failure, onHolder bool) time.Duration {
	t.Helper()
	key := fmt.Sprint(failure.name, onHolder)
	if measured, ok := f.singleFailures[key]; ok {
		return measured
	}
	node, others := f.holder(t)
	witness := others[0]
	if !onHolder {
		node, witness = witness, node
	}
	f.singleFailures[key] = f.measureFailureAndRecover(t, failure, node, witness)
	return f.singleFailures[key]
}

// measureFailureAndRecover is measureFailure, and returns when the cluster is healthy again.
func (f *fixture) measureFailureAndRecover(t *testing.T, failure failure, node, witness string) time.Duration {
	t.Helper()
	interruption := f.measureFailure(t, failure, node, witness)
	if interruption > maxSingleFailure {
		t.Errorf("the failure of %s interrupted clients for %v, want at most %v", node, interruption, maxSingleFailure)
	}
	plugInCable(t, f, node)
	f.waitHealthy(t, witness)
	f.waitSynced(t)
	f.run(t, witness, "pcs", "resource", "cleanup") // reset the failcounts
	f.waitHealthy(t, witness)
	return interruption
}
