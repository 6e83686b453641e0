// Package ports tests whether the nodes reach each other's TCP ports. holdfast-cluster.service makes the connections, and
// the questions travel over Corosync.
//
// Only a joining server listens on the ports of a state transfer, and it accepts the first connection as its donor's. So these
// ports are tested only while a listener of this package occupies them. A refused connection alone proves nothing, because
// a firewall can send the same answer as a machine without a listener.
package ports

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/system/corosync/ask"
)

// The default ports of Galera.
const (
	Replication = 4567
	IST         = 4568
	SST         = 4444
)

const (
	group ask.Group = "holdfast-ports"
	// dialTimeout lets the kernel repeat one lost packet, which it does after a second.
	dialTimeout = 1300 * time.Millisecond
	// testTime limits the connections of a test. No node connects after it, because the port may belong to a server again.
	testTime = 4 * time.Second
	// prepareTime limits the wait for the listeners. Each node first reads the state of its server.
	prepareTime = 10 * time.Second
)

// Target is a port of a node.
type Target struct {
	Node    string `json:"node"`
	Address string `json:"address"`
	Port    int    `json:"port"`
}

// IsForTransfer reports whether the port has no listener in normal operation.
func (t Target) IsForTransfer() bool { return t.Port == IST || t.Port == SST }

// Outcome is the result of one connection.
type Outcome struct {
	From string `json:"from"`
	Target
	IsOpen bool `json:"open"`
}

// Problem returns the message for a port of a node that the nodes in from do not reach, with the remedy.
func Problem(from, node string, port int) string {
	return fmt.Sprintf("TCP port %d of %s is closed for %s; open it in the firewalls", port, node, from)
}

// question has one of Listen, Connect and Release. Nodes of different releases read it, so fields are only added.
type question struct {
	Test    string    `json:"test"`
	Until   time.Time `json:"until"`
	Listen  []Target  `json:"listen,omitempty"`
	Connect []Target  `json:"connect,omitempty"`
	Release bool      `json:"release,omitempty"`
}

// Result is what the nodes have answered. A node without the service of this release is missing in it.
type Result struct {
	Listening []Target  `json:"listening,omitempty"`
	Occupied  []Target  `json:"occupied,omitempty"` // by another program
	Outcomes  []Outcome `json:"outcomes,omitempty"`
}

// asker returns the answers of the nodes to a question.
type asker func(ctx context.Context, question string) [][]byte

// overCorosync returns the asker of all nodes but one, which may be "".
func overCorosync(except string) asker {
	return func(ctx context.Context, question string) [][]byte {
		answers, _ := group.Ask(ctx, except, question, nil) // a port without an outcome counts as not tested
		return answers
	}
}

func (a asker) collect(ctx context.Context, q question) Result {
	ctx, cancel := context.WithDeadline(ctx, q.Until)
	defer cancel()
	text, _ := json.Marshal(q) // it has only plain values
	var all Result
	for _, answer := range a(ctx, string(text)) {
		if r := (Result{}); json.Unmarshal(answer, &r) == nil {
			all.Listening, all.Occupied = append(all.Listening, r.Listening...), append(all.Occupied, r.Occupied...)
			all.Outcomes = append(all.Outcomes, r.Outcomes...)
		}
	}
	return all
}

// TestAll lets each node connect to the targets on the other nodes.
func TestAll(ctx context.Context, targets []Target) Result {
	return overCorosync("").testAll(ctx, targets)
}

func (a asker) testAll(ctx context.Context, targets []Target) Result {
	id := rand.Text()
	r := a.collect(ctx, question{Test: id, Until: time.Now().Add(prepareTime), Listen: targets})
	targets = slices.DeleteFunc(slices.Clone(targets),
		func(t Target) bool { return t.IsForTransfer() && !slices.Contains(r.Listening, t) })
	r.Outcomes = a.collect(ctx, question{Test: id, Until: time.Now().Add(testTime), Connect: targets}).Outcomes
	a.collect(ctx, question{Test: id, Until: time.Now().Add(testTime), Release: true})
	return r
}

// TestOwn lets the other nodes connect to ports of this node, whose server must be down. It omits a port that is in use.
func TestOwn(ctx context.Context, node string, targets []Target) []Outcome {
	return overCorosync(node).testOwn(ctx, targets)
}

func (a asker) testOwn(ctx context.Context, targets []Target) []Outcome {
	q := question{Until: time.Now().Add(testTime)}
	for _, t := range targets {
		if listener, err := listen(t.Port); err == nil {
			defer listener.Close()
			q.Connect = append(q.Connect, t)
		}
	}
	return a.collect(ctx, q).Outcomes
}
