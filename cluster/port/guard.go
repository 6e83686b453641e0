package port

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/google/nftables"

	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/sockdiag"
)

// holdTime ends a hold if the service hangs or is killed, because the clients must not depend on it.
const holdTime = time.Second

// Guard makes the clients of the writer port wait while this node has the floating IP, and a successor may serve. Without that, they
// would read old data until the server notices that it is cut off.
type Guard struct {
	Log io.Writer

	guarded Wanted
	stop    func() // nil unless the guard runs
}

// Update starts or stops the guard.
func (g *Guard) Update(ctx context.Context, w Wanted) {
	if !w.Port.IsOpen() || !hasAddress(w.Port.Target) {
		w = Wanted{}
	}
	if w == g.guarded {
		return
	}
	g.Stop()
	if w.Port.IsOpen() {
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		server := &serverWatch{socket: w.Socket, wake: make(chan struct{}, 1)}
		go server.run(ctx) // it can hang with the server
		running.Go(func() { g.run(ctx, w.Port, server) })
		g.guarded, g.stop = w, func() { cancel(); running.Wait() }
	}
}

// Stop ends the guard.
func (g *Guard) Stop() {
	if g.stop != nil {
		g.stop()
	}
	g.guarded, g.stop = Wanted{}, nil
}

// hasAddress is true after an error, because a guard too many does no harm.
func hasAddress(ip netip.Addr) bool {
	addresses, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, isIP := a.(*net.IPNet)
		return isIP && network.IP.Equal(ip.AsSlice())
	})
}

func (g *Guard) run(ctx context.Context, p writerport.Port, server *serverWatch) {
	var contact writerport.Contact
	var heldSince time.Time // zero without a hold
	var lastProblem string
	for pause := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			if !heldSince.IsZero() && !hasAddress(p.Target) { // if only the service ends, the hold lasts until the next one runs
				_ = hold(p, false) // it also ends by itself
				g.logHold(heldSince)
			}
			return
		case <-time.After(pause):
		}
		report := server.last.Load()
		if pause = 10 * time.Millisecond; report == nil {
			continue
		}
		contact.NoteProof(report.provenAt)
		now := time.Now()
		links, err := listLinks(ctx, report.port)
		if err == nil {
			contact.NoteLinks(links, report.Group, now)
		} else if errors.Is(err, sockdiag.ErrUnsupported) { // that must not stop all clients
			contact.NoteProof(now)
		}
		until := contact.Until(report.Group)
		pause = min(writerport.LongestSilence(report.Keepalive)/3, holdTime/2)
		switch {
		case !now.Before(until):
			heldSince, err = cmp.Or(heldSince, now), errors.Join(err, hold(p, true))
			server.requestProof()
		case !heldSince.IsZero():
			err = errors.Join(err, hold(p, false))
			if now.Sub(heldSince) > holdTime/2 { // a busy server has many short ones
				go g.logHold(heldSince) // the journal may wait for a disk
			}
			heldSince = time.Time{}
			fallthrough
		default:
			pause = min(pause, time.Until(until))
		}
		if err != nil && err.Error() != lastProblem && ctx.Err() == nil {
			lastProblem = err.Error()
			fmt.Fprintf(g.Log, "could not protect the clients of the writer port from old reads: %v\n", err)
		}
	}
}

func (g *Guard) logHold(since time.Time) {
	fmt.Fprintf(g.Log, "the clients of the writer port have waited for %.1f s, "+
		"because the peers did not acknowledge the data of the server\n",
		time.Since(since).Seconds())
}

func listLinks(ctx context.Context, galeraPort uint16) ([]writerport.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	connections, err := sockdiag.List(ctx, []uint16{galeraPort})
	links := make([]writerport.Link, len(connections))
	for i, c := range connections {
		links[i] = writerport.Link{
			ID: c.Cookie, Peer: c.Peer, Idle: max(c.SinceSent, c.SinceAcknowledged),
			Acknowledged: c.Acknowledged, IsDelivered: c.IsDelivered,
		}
	}
	return links, err
}

// hold begins, renews or ends a hold. It does not run nft, whose start takes tens of milliseconds.
func hold(p writerport.Port, isHeld bool) error {
	set := &nftables.Set{
		Table: &nftables.Table{Family: nftables.TableFamilyINet, Name: writerport.Table}, Name: writerport.HeldSet, HasTimeout: true,
	}
	var kernel nftables.Conn
	kernel.FlushSet(set) // older kernels do not renew an element that exists
	if isHeld {
		number := binary.BigEndian.AppendUint16(nil, uint16(p.Number)) //nolint:gosec // a port has 16 bits
		if err := kernel.SetAddElements(set, []nftables.SetElement{{Key: number, Timeout: holdTime}}); err != nil {
			return err
		}
	}
	return kernel.Flush()
}
