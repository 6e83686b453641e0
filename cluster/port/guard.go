package port

import (
	"cmp"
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
	var contact writerport.Contact
	var until, heldSince time.Time // the second is zero without a hold
	var lapse writerport.Lapse
	var hasSeenPeer bool
	var lastProblem string
	for pause := time.Duration(0); ; {
		if err := clock.Sleep(ctx, pause); err != nil {
			g.logHold(heldSince)
			return
		}
		report, now := server.last.Load(), time.Now()
		if !hasSeenPeer { // the agent has just admitted the clients
			contact.NoteProof(now)
		}
		contact.NoteProof(report.provenAt)
		links, err := listLinks(ctx, report.port)
		if err == nil {
			contact.NoteLinks(links, report.Group, now)
		}
		if !now.Before(until) { // the kernel may have begun a hold, even if the contact is back by now
			heldSince, lapse = cmp.Or(heldSince, now), writerport.NewLapse(links, now)
		}
		// Without a link, the kernel cannot list them, or the peers use another port. That must not stop all clients.
		var rules writerport.Hold
		if hasSeenPeer = hasSeenPeer || len(links) > 0; hasSeenPeer {
			rules = writerport.Hold{Server: address, GaleraPort: report.port, Group: report.Group}
		}
		until = contact.Until(report.Group)
		isHeld := rules.IsNeeded() && !now.Before(until)
		isOver := !heldSince.IsZero() && !isHeld && (!rules.IsNeeded() || lapse.IsOver(links, report.Group, report.provenAt))
		tableErr := g.table.apply(ctx, writerport.HoldTable, rules.Rules())
		if tableErr == nil && rules.IsNeeded() && (isHeld || isOver) {
			err = errors.Join(err, hold(isHeld))
		}
		if isOver {
			g.logHold(heldSince)
			heldSince = time.Time{}
		}
		if pause = min(writerport.LongestSilence(report.Keepalive)/3, writerport.HoldTime/2); !isHeld {
			pause = min(pause, time.Until(until))
		}
		if !heldSince.IsZero() {
			server.requestProof()
		}
		if tableErr != nil {
			err, pause = tableErr, refusalPause
		}
		if err != nil && err.Error() != lastProblem && ctx.Err() == nil {
			lastProblem = err.Error()
			fmt.Fprintf(g.Log, "could not protect the clients of the floating IP from old reads: %v\n", err)
		}
	}
}

// logHold leaves out short holds, of which a busy server has many. It does not wait, because the journal may wait for a disk.
func (g *Guard) logHold(since time.Time) {
	if held := time.Since(since); !since.IsZero() && held > writerport.HoldTime/2 {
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
