package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/agents/takeover/share"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/pacemaker"
)

// fakeNode is db2 with its server, its agent and its Pacemaker, around the real event loop. It needs a bubble of synctest.
type fakeNode struct {
	t       *testing.T
	server  admission.Server
	boot    time.Time
	service *service

	mu         sync.Mutex
	hang       chan struct{} // the loop waits for it; nil while it runs
	isKilled   bool
	isStopped  bool   // the receiver of the views stands still too
	backlog    []view // in the socket
	pid        int
	ended      map[int]chan struct{}
	members    []string // as in gvwstate.dat
	isReady    bool
	address    decide.Address
	renewed    time.Time // the lease
	cib        placement
	follower   chan placement
	actions    []string // of the agent, without renewals, and the opened gates
	attributes []string // the changes, as NAME=VALUE
}

// vip has the inner address, so that the service sends nothing to the network.
var vip = floating.Resource{ID: "vip", IP: writerport.Inner(false), IsEarly: true, Parameters: map[string]string{"early_takeover": "true"}}

// newFakeNode returns db2 in a calm cluster, in which it is the holder or the successor.
func newFakeNode(t *testing.T, holder string) *fakeNode {
	n := &fakeNode{t: t, server: admission.Server{Directory: t.TempDir()}, boot: time.Now(), ended: map[int]chan struct{}{}}
	if err := n.server.SetSocket(filepath.Join(n.server.Directory, "no-socket")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.pass(tick) }) // the service saves its state when it ends
	n.moveTo("db1")
	n.startService()
	n.launch()
	n.moveTo(holder)
	n.pass(2 * tick)
	n.actions, n.attributes = nil, nil
	return n
}

func (n *fakeNode) startService() {
	n.service = newService(n, n.server.Directory)
	n.service.isReady = func(context.Context) bool {
		defer n.lock()()
		return n.isReady
	}
	go n.service.run(n.t.Context())
}

func (n *fakeNode) lock() (unlock func()) {
	n.mu.Lock()
	return n.mu.Unlock
}

func (n *fakeNode) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// change lets something happen, and the service react.
func (n *fakeNode) change(do func()) {
	unlock := n.lock()
	do()
	unlock()
	n.pass(10 * time.Millisecond)
}

// suspend stops the event loop for longer than delayLimit. With isStopped, the views stay in the socket.
func (n *fakeNode) suspend(isStopped bool) {
	n.change(func() { n.hang, n.isStopped = make(chan struct{}), isStopped })
	n.pass(10 * time.Second)
}

func (n *fakeNode) resume() {
	n.change(func() {
		close(n.hang)
		n.hang, n.isStopped = nil, false
	})
}

// restart kills a suspended service as systemd does, and starts it again.
func (n *fakeNode) restart() {
	n.change(func() { n.isKilled = true })
	n.resume()
	n.change(func() { n.isKilled = false })
	n.startService()
	n.pass(10 * time.Millisecond)
}

// gate notes when the server may commit again.
type gate struct{ *fakeNode }

func (g gate) Close() error {
	defer g.lock()()
	g.actions = append(g.actions, "gate")
	return nil
}

// notify reports a view.
func (n *fakeNode) notify(primary string, members ...string) {
	var list []string
	for _, name := range members {
		list = append(list, name+"/"+name+"/192.0.2.1:0")
	}
	index := slices.Index(members, "db2")
	args := []string{"--primary", primary, "--index", fmt.Sprint(index), "--members", strings.Join(list, ",")}
	v := view{PID: n.pid, Time: n.now(), Args: args}
	n.change(func() {
		if primary == "yes" && index >= 0 {
			n.members, v.gate = members, gate{n}
		}
		if n.isStopped {
			n.backlog = append(n.backlog, v)
		} else {
			n.service.views.add(v)
		}
	})
}

func (n *fakeNode) isolate()  { n.notify("no", "db2") }
func (n *fakeNode) join()     { n.notify("yes", "db1", "db2", "db3") }
func (n *fakeNode) missView() { n.notify("yes", "db1", "db3") }
func (n *fakeNode) loseDB1()  { n.notify("yes", "db2", "db3") }
func (n *fakeNode) kill()     { n.change(func() { close(n.ended[n.pid]) }) }

func (n *fakeNode) launch() {
	n.change(func() {
		n.pid++
		n.ended[n.pid] = make(chan struct{})
	})
	n.isolate()
	n.join()
}

// announceLease is the frame of a node that replaces db2.
func (n *fakeNode) announceLease() {
	n.change(func() { n.service.clients.Leases <- share.Lease{IP: vip.IP, Holder: "db2"} })
}

// moveTo lets Pacemaker start the address on a node. The connection of a suspended service keeps the first change.
func (n *fakeNode) moveTo(holder string) {
	var nodes []string
	for _, name := range []string{"db1", "db2", "db3"} {
		action := map[bool]string{true: "start 0", false: "stop 0"}[name == holder]
		nodes = append(nodes, nodeState(name, "online", "holdfast-member="+name+" vip-takeover=1", action))
	}
	n.change(func() {
		n.cib = placementOf(parseCIB(n.t, "", nodes...).State(), "db2", vip)
		if n.withdraw(decide.Absent); holder == "db2" {
			n.admit(decide.Started)
		}
		select {
		case n.follower <- n.cib:
		default:
		}
	})
}

func (n *fakeNode) admit(address decide.Address) {
	n.address = address
	if err := n.server.MarkAdmitted(vip.ID, n.now()); err != nil {
		n.t.Error(err)
	}
}

// withdraw removes the address, and kills the sessions.
func (n *fakeNode) withdraw(address decide.Address) {
	n.address = address
	if err := os.RemoveAll(filepath.Join(n.server.Directory, "server.writer")); err != nil {
		n.t.Error(err)
	}
}

// check compares what has happened since the last check, and the state of the address.
func (n *fakeNode) check(actions string, address decide.Address) {
	n.t.Helper()
	got, _, _ := n.observeAddress(vip)
	defer n.lock()()
	if text := strings.Join(slices.Compact(n.actions), " "); text != actions || got != address {
		n.t.Errorf("the actions are %q, and the address has the state %d; want %q and %d", text, got, actions, address)
	}
	n.actions = nil
}

func (n *fakeNode) now() lease.Moment { return lease.Moment(time.Since(n.boot)) }

func (n *fakeNode) awaitViews() {
	defer n.lock()()
	for _, v := range n.backlog {
		n.service.views.add(v)
	}
	n.backlog = nil
}

func (n *fakeNode) readView(int) (wsrep.Gvwstate, error) {
	defer n.lock()()
	return wsrep.Gvwstate{Members: n.members}, nil
}

func (n *fakeNode) watchEnd(pid int) <-chan struct{} {
	defer n.lock()()
	return n.ended[pid]
}

func (n *fakeNode) followCIB(_ context.Context, _ placement, placements chan placement) {
	time.Sleep(time.Millisecond)
	defer n.lock()()
	n.follower = placements
	placements <- n.cib
}

func (n *fakeNode) simulate(_ context.Context, p placement) forecasts {
	holder := p.holder(vip.ID).Node
	forecast := map[bool]decide.Forecast{true: decide.Here, false: decide.Elsewhere}[holder == "db1"]
	return forecasts{holders: map[string]string{vip.ID: holder}, byResource: map[string]decide.Forecast{vip.ID: forecast}}
}

func (n *fakeNode) setAttribute(_ context.Context, c pacemaker.Change) error {
	defer n.lock()()
	n.attributes = append(n.attributes, c.Name+"="+c.Value)
	return nil
}

func (n *fakeNode) observeAddress(floating.Resource) (decide.Address, *net.Interface, error) {
	defer n.lock()()
	if n.address == decide.Leased && time.Since(n.renewed) > lease.Lifetime {
		n.address = decide.Absent
	}
	if n.address == decide.Started || n.address == decide.Leased {
		return n.address, &net.Interface{}, nil
	}
	return n.address, nil, nil
}

func (n *fakeNode) runAgent(_ context.Context, action string, _ floating.Resource, _ string) (string, error) {
	time.Sleep(time.Millisecond)
	defer n.lock()()
	if action != lease.TakeAction || n.address != decide.Leased {
		n.actions = append(n.actions, action)
	}
	switch action {
	case lease.TakeAction:
		n.renewed = time.Now()
		n.admit(decide.Leased)
	case lease.RestoreAction:
		n.admit(decide.Started)
	case lease.ReleaseAction:
		n.withdraw(decide.Released)
	case lease.EndAction:
		n.withdraw(decide.Absent)
	}
	return "", nil
}

func (*fakeNode) defend(context.Context, *net.Interface, netip.Addr) {}
func (*fakeNode) record(string, map[string]string)                   {}

// markAlive is where the loop stands still.
func (n *fakeNode) markAlive(string) {
	unlock := n.lock()
	hang := n.hang
	if unlock(); hang == nil {
		return
	}
	<-hang
	defer n.lock()()
	if n.isKilled {
		runtime.Goexit()
	}
}
