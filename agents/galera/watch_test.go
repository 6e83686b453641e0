package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"holdfast/ocf"
)

// watch returns the events of the server on the node. deps has no database: a monitor that waits for
// events must not hold a connection, because clients may use all others.
func (n *fakeNode) watch(t *testing.T) (serverEvents, error) {
	t.Helper()
	a := &agent{newDeps: func(set settings) deps {
		server := &fakeServer{n.s, n}
		return deps{server: server, watcher: server, files: &fakeFiles{n.s, n, set.redoLogDir}, clock: &fakeClock{n.s, n}}
	}}
	req := &ocf.Request{Action: "monitor", Instance: "galera", Meta: ocf.NewMeta(func(string) string { return "" }), Log: &ocf.Log{}}
	req.Params, _ = ocf.ParseValues(parameters(), func(string) string { return "" })
	events, err := a.watchServer(t.Context(), req)
	server, _ := events.(serverEvents)
	return server, err
}

func TestServerEvents(t *testing.T) {
	for _, test := range []struct {
		name  string
		event func(n *fakeNode)
		want  error
	}{
		{"the server is killed", (*fakeNode).killServer, errServerEnded},
		{"the server begins to stop", func(n *fakeNode) { n.stopping = true }, errServerEnded},
		{"the server is frozen", func(n *fakeNode) { n.frozen = true }, nil},
		{"the disk stalls", func(n *fakeNode) { n.diskStalled = true }, nil},
		{"no event until the next regular check", func(*fakeNode) {}, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			n := newSimulation(t).node("db1")
			n.startServerByHand()
			events, err := n.watch(t)
			if err != nil {
				t.Fatal(err)
			}
			test.event(n)
			begin := n.s.now
			if err := events.Wait(t.Context()); !errors.Is(err, test.want) {
				t.Errorf("got the error %v, want %v", err, test.want)
			}
			if waited := n.s.now.Sub(begin); (n.frozen || n.diskStalled) && waited > 2*stateInterval || waited > checkInterval {
				t.Errorf("returned after %v", waited)
			}
			expired, cancel := context.WithTimeout(t.Context(), 0)
			defer cancel()
			if err := events.Wait(expired); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got the error %v at the deadline", err)
			}
		})
	}
}

// TestWatchWithoutServer: if no server runs, the monitor must not wait for events.
func TestWatchWithoutServer(t *testing.T) {
	if _, err := newSimulation(t).node("db1").watch(t); !errors.Is(err, errServerEnded) {
		t.Errorf("got the error %v", err)
	}
}

// unreachableCIB is a cluster whose CIB refuses each connection.
type unreachableCIB struct {
	Cluster
	attempts int
}

func (u *unreachableCIB) KeepStatus(context.Context, string, string) error {
	u.attempts++
	return errors.New("connection refused")
}

// TestKeepStatusConnectsAgain: a monitor waits for a minute, which is too long without promotion scores.
func TestKeepStatusConnectsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), checkInterval*5/2)
		defer cancel()
		cluster := &unreachableCIB{}
		(&call{deps: deps{cluster: cluster}}).keepStatus(ctx)
		if cluster.attempts != 3 {
			t.Errorf("connected %d times, want 3", cluster.attempts)
		}
	})
}
