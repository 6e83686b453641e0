package ports

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Responder is the part of one node in the tests.
type Responder struct {
	Node string
	// IsMember reports whether the server of the node is a synced member, so that it awaits no state transfer.
	IsMember func() bool

	mu        sync.Mutex
	listeners map[int]net.Listener
	tests     []string // that need the listeners
}

// Serve answers until ctx ends or Corosync stops.
func (r *Responder) Serve(ctx context.Context) error { return group.Serve(ctx, r.Node, r.answer) }

func (r *Responder) answer(text string) []byte {
	var q question
	var result Result
	switch err := json.Unmarshal([]byte(text), &q); {
	case err != nil:
	case q.Release:
		r.release(q.Test)
	case time.Until(q.Until) < dialTimeout: // Corosync has delayed the question
	case q.Listen != nil:
		result = r.listen(q)
	default:
		result.Outcomes = Connect(r.Node, q.Connect)
	}
	answer, _ := json.Marshal(result) // it has only plain values
	return answer
}

func (r *Responder) listen(q question) (result Result) {
	own := slices.DeleteFunc(q.Listen, func(t Target) bool { return t.Node != r.Node || !t.IsForTransfer() })
	if len(own) == 0 || !r.IsMember() {
		return Result{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listeners == nil {
		r.listeners = map[int]net.Listener{}
	}
	r.tests = append(r.tests, q.Test)
	time.AfterFunc(prepareTime+testTime+time.Second, func() { r.release(q.Test) }) // the asker may be killed
	for _, t := range own {
		if r.listeners[t.Port] == nil {
			listener, err := listen(t.Port)
			if err != nil {
				result.Occupied = append(result.Occupied, t)
				continue
			}
			r.listeners[t.Port] = listener
		}
		result.Listening = append(result.Listening, t)
	}
	return result
}

// release closes the listeners, unless another test still needs them.
func (r *Responder) release(test string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tests = slices.DeleteFunc(r.tests, func(other string) bool { return other == test }); len(r.tests) == 0 {
		for listener := range maps.Values(r.listeners) {
			_ = listener.Close()
		}
		r.listeners = nil
	}
}

// listen occupies a port. The kernel completes the handshakes, so nothing accepts or reads a connection.
func listen(port int) (net.Listener, error) { return net.Listen("tcp", ":"+strconv.Itoa(port)) }

// Connect connects from this node to the targets on other nodes, all at once. They must not await a state transfer.
func Connect(node string, targets []Target) []Outcome {
	var outcomes []Outcome
	for _, t := range targets {
		if t.Node != node {
			outcomes = append(outcomes, Outcome{From: node, Target: t})
		}
	}
	var dials sync.WaitGroup
	for i, o := range outcomes {
		dials.Go(func() {
			conn, err := net.DialTimeout("tcp", net.JoinHostPort(o.Address, strconv.Itoa(o.Port)), dialTimeout)
			if _, isUnresolved := errors.AsType[*net.DNSError](err); isUnresolved { // that says nothing about the port
				outcomes[i] = Outcome{}
			} else if err == nil {
				outcomes[i].IsOpen = true
				_ = conn.Close()
			}
		})
	}
	dials.Wait()
	return slices.DeleteFunc(outcomes, func(o Outcome) bool { return o == Outcome{} })
}
