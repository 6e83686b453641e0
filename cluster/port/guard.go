package port

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"holdfast/internal/base/clock"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/sockdiag"
)

// Guarded is the server at the floating IP. The zero value is none.
type Guarded struct {
	Address netip.AddrPort
	Socket  string
}

// Guard makes the clients wait while this node has the floating IP, and a successor may serve. Without that, they would read old
// data until the server notices that it is cut off.
type Guard struct {
	Log io.Writer

	guarded Guarded
	table   table  // belongs to run while that runs
	stop    func() // nil unless the guard runs
}

// Update starts or stops the guard.
func (g *Guard) Update(ctx context.Context, server Guarded) error {
	if !server.Address.IsValid() || !hasAddress(server.Address.Addr()) {
		server = Guarded{}
	}
	if g.stop != nil && server != g.guarded {
		g.stop()
		g.stop = nil
	}
	g.guarded = server
	if g.stop != nil {
		return nil
	}
	err := g.table.apply(ctx, writerport.HoldTable, writerport.Hold{}.Rules()) // a saved ruleset can also bring back old rules
	if server.Address.IsValid() {
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		watch := &serverWatch{socket: server.Socket, log: g.Log, wake: make(chan struct{}, 1), first: make(chan struct{})}
		go watch.run(ctx) // it can hang with the server
		running.Go(func() { g.run(ctx, server.Address, watch) })
		g.stop = func() { cancel(); running.Wait() }
	}
	return err
}

// hasAddress is true after an error, because a guard too many does no harm.
func hasAddress(ip netip.Addr) bool {
	addresses, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, isIP := a.(*net.IPNet)
		return isIP && network.IP.Equal(ip.AsSlice())
	})
}

func (g *Guard) run(ctx context.Context, address netip.AddrPort, server *serverWatch) {
	select {
	case <-ctx.Done():
		return
	case <-server.first:
	}
	var decisions writerport.Guard
	var order writerport.Order
	var lastProblem string
	for next := time.Now(); ; {
		if err := clock.Sleep(ctx, time.Until(next)); err != nil {
			if !order.IsOver {
				g.logHold(order.Waited)
			}
			return
		}
		r := *server.last.Load()
		r.Server, r.At = address, time.Now()
		var err error
		r.Links, err = listLinks(ctx, r.GaleraPort)
		r.HasFailed = err != nil
		order = decisions.Next(r)
		next = r.At.Add(order.Pause)
		if tableErr := g.table.apply(ctx, writerport.HoldTable, order.Table.Rules()); tableErr != nil {
			err, next = tableErr, time.Now().Add(refusalPause)
		} else if order.Table.IsNeeded() && (order.IsHeld || order.IsOver) {
			err = errors.Join(err, hold(order.IsHeld))
		}
		if order.IsOver {
			g.logHold(order.Waited)
		}
		if order.NeedsProof {
			server.requestProof()
		}
		if err != nil && err.Error() != lastProblem && ctx.Err() == nil {
			lastProblem = err.Error()
			fmt.Fprintf(g.Log, "could not protect the clients of the floating IP from old reads: %v\n", err)
		}
	}
}

// logHold leaves out short holds, of which a busy server has many. It does not wait, because the journal may wait for a disk.
func (g *Guard) logHold(held time.Duration) {
	if held > writerport.HoldTime/2 {
		go fmt.Fprintf(g.Log, "the clients of the floating IP have waited for %.1f s, "+
			"because the peers did not acknowledge the data of the server\n", held.Seconds())
	}
}

func listLinks(ctx context.Context, galeraPort uint16) ([]writerport.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	connections, err := sockdiag.List(ctx, []uint16{galeraPort})
	links := make([]writerport.Link, len(connections))
	for i, c := range connections {
		links[i] = writerport.Link{
			ID: c.Cookie, Peer: c.Peer, Idle: max(c.SinceSent, c.SinceAcknowledged),
			Acknowledged: c.Acknowledged, Written: c.Written,
		}
	}
	return links, err
}

// hold begins, renews or ends a hold. It does not run nft, whose start takes tens of milliseconds.
func hold(isHeld bool) error {
	set := &nftables.Set{
		Table: &nftables.Table{Family: nftables.TableFamilyINet, Name: writerport.HoldTable}, Name: writerport.HeldSet,
	}
	var kernel nftables.Conn
	kernel.FlushSet(set) // older kernels do not renew an element that exists
	if isHeld {
		if err := kernel.SetAddElements(set, []nftables.SetElement{{Key: []byte{unix.IPPROTO_TCP}}}); err != nil {
			return err
		}
	}
	return kernel.Flush()
}
