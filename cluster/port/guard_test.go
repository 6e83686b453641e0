//go:build slow

package port

import (
	"errors"
	"net/netip"
	"os"
	"testing"
	"time"

	"holdfast/cluster/port/porttest"
	"holdfast/internal/rules/writerport"
)

func TestHeldClientsWait(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	inner := writerport.Inner(false)
	p := writerport.Port{Number: writerport.Default, Target: inner}
	if err := new(Keeper).Apply(t.Context(), Wanted{Port: p, ServerPort: 3306, Inner: inner}); err != nil {
		t.Fatal(err)
	}
	if hasAddress(inner) {
		t.Error("a node without the inner address would be guarded")
	}
	n.Run("ip address add " + inner.String() + "/32 dev holdfast0")
	if !hasAddress(inner) {
		t.Error("the holder would not be guarded")
	}
	for _, isFromNode := range []bool{false, true} {
		client, server := n.Connect(isFromNode, netip.AddrPortFrom(porttest.Node(false), writerport.Default))
		began := time.Now()
		err := hold(p, true)
		if err == nil {
			_, err = client.Write([]byte{1})
		}
		if err != nil {
			t.Fatal(err)
		}
		_ = server.SetDeadline(time.Now().Add(100 * time.Millisecond))
		if _, err := server.Read([]byte{0}); !errors.Is(err, os.ErrDeadlineExceeded) && time.Since(began) < holdTime {
			t.Fatalf("during a hold, the server reads with the error %v; want no data", err)
		}
		if isFromNode { // the other hold ends by itself
			if err := hold(p, false); err != nil {
				t.Fatal(err)
			}
			n.Run("! nft list set inet holdfast-writer held | grep -q elements")
		}
		_ = server.SetDeadline(time.Now().Add(porttest.Patience))
		if _, err := server.Read([]byte{0}); err != nil {
			t.Fatalf("after a hold, the request does not arrive: %v", err)
		}
	}
}
