//go:build slow

package port

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"holdfast/cluster/port/porttest"
	"holdfast/internal/rules/writerport"
)

// holder is a node with the table of the guard, a client, and a peer.
type holder struct {
	*porttest.Network
	client, server net.Conn
	toPeer         net.Conn
}

func startHolder(t *testing.T, n *porttest.Network, isIPv6 bool, keepalive time.Duration) holder {
	t.Helper()
	const galeraPort = 4567
	ip := porttest.Node(isIPv6)
	h := holder{Network: n}
	h.client, h.server = n.Connect(false, netip.AddrPortFrom(ip, 3306))
	galera, err := new(net.ListenConfig).Listen(t.Context(), "tcp", fmt.Sprintf(":%d", galeraPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { galera.Close() })
	peer, err := n.Dial(false, netip.AddrPortFrom(ip, galeraPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	if h.toPeer, err = galera.Accept(); err != nil {
		t.Fatal(err)
	}
	group := writerport.Group{Members: 3, Keepalive: keepalive}
	rules := writerport.Hold{Server: netip.AddrPortFrom(ip, 3306), GaleraPort: galeraPort, Group: group}.Rules()
	if err := new(table).apply(t.Context(), writerport.HoldTable, rules); err != nil {
		t.Fatal(err)
	}
	return h
}

// checkWaits checks that the request of the client does not arrive, unless this machine is so slow that a hold has ended since began.
func (h holder) checkWaits(t *testing.T, began time.Time) {
	t.Helper()
	_ = h.server.SetDeadline(time.Now().Add(450 * time.Millisecond)) // TCP repeats the request within that time
	if _, err := h.server.Read([]byte{0}); !errors.Is(err, os.ErrDeadlineExceeded) && time.Since(began) < writerport.HoldTime {
		t.Fatalf("during a hold, the server reads with the error %v; want no data", err)
	}
}

func (h holder) checkArrives(t *testing.T) {
	t.Helper()
	_ = h.server.SetDeadline(time.Now().Add(porttest.Patience))
	if _, err := h.server.Read([]byte{0}); err != nil {
		t.Fatalf("after a hold, the request does not arrive: %v", err)
	}
}

func send(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := conn.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
}

func TestHeldClientsWait(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	h := startHolder(t, n, true, time.Minute)
	n.Exchange(h.client, h.server)
	for _, isEnded := range []bool{false, true} { // the first hold ends by itself
		began := time.Now()
		if err := hold(true); err != nil {
			t.Fatal(err)
		}
		send(t, h.client)
		h.checkWaits(t, began)
		if isEnded {
			if err := hold(false); err != nil {
				t.Fatal(err)
			}
			n.Run("! nft list set inet holdfast-hold held | grep -q elements")
		}
		h.checkArrives(t)
	}
}

// No guard runs in this test, as in the first moment after a pause of the machine.
func TestClientsOfPausedServerWait(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	const keepalive = 100 * time.Millisecond
	h := startHolder(t, n, false, keepalive)
	time.Sleep(3 * keepalive)
	send(t, h.client)
	h.checkWaits(t, time.Now())

	woke := time.Now()
	go func() {
		for range time.Tick(keepalive / 10) {
			_, _ = h.toPeer.Write([]byte{1}) // it fails at the end of the test
		}
	}()
	h.checkWaits(t, woke)
	h.checkArrives(t)
}

func TestOldRulesOfTheGuardAreRemoved(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	startHolder(t, n, false, time.Minute)
	server := Guarded{Address: netip.AddrPortFrom(porttest.Node(false), 3306), Socket: t.TempDir() + "/socket"}
	guard := Guard{Log: io.Discard}
	if err := guard.Update(t.Context(), server); err != nil {
		t.Fatal(err)
	}
	n.Run(`test -z "$(nft list tables)"`)
}
