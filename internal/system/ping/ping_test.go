package ping

import (
	"errors"
	"net/netip"
	"os"
	"testing"
	"time"

	"holdfast/internal/rules/link"
)

func TestLoopback(t *testing.T) {
	for _, text := range []string{"127.0.0.1", "::1"} {
		t.Run(text, func(t *testing.T) {
			own := netip.MustParseAddr(text)
			if _, err := MTU(own); err != nil {
				t.Fatal(err)
			}
			c, err := Open(own)
			if errors.Is(err, os.ErrPermission) {
				t.Fatalf("%v; run the test as root", err)
			} else if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.SendRound(own, Rounds-1, []byte("odd"), 1501)
			_ = c.SetReadDeadline(time.Now().Add(time.Minute))
			for hasMessage, hasLarge := false, false; !hasMessage || !hasLarge; {
				p, err := c.Receive()
				if err != nil || p.From != own {
					t.Fatalf("received %+v, %v", p, err)
				}
				hasMessage, hasLarge = hasMessage || string(p.Message) == "odd", hasLarge || p.IsLarge && p.Round == Rounds-1
			}
			if q, size, err := Test(own, 9000); q != link.Good || size != 9000 || err != nil {
				t.Errorf("the quality is %v with %d bytes: %v", q, size, err)
			}
		})
	}
}
