package shortwait

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/system/sockdiag"
)

// listSilences returns, for each peer with an open connection from or to one of the ports, the time since its
// last data.
func listSilences(ctx context.Context, ports []uint16) (map[netip.Addr]time.Duration, error) {
	connections, err := sockdiag.List(ctx, ports)
	silences := map[netip.Addr]time.Duration{}
	for _, c := range connections {
		if other, ok := silences[c.Peer]; !ok || c.Silence < other {
			silences[c.Peer] = c.Silence
		}
	}
	return silences, err
}

// refusalTimeout limits isRefusing for one port.
const refusalTimeout = 100 * time.Millisecond

// isRefusing reports whether the machine of a peer answers, but no program listens on the ports. A dying process
// may close its listening socket last; the kernel then resets the connections that it has accepted meanwhile.
func isRefusing(ctx context.Context, peer netip.Addr, ports []uint16) bool {
	for _, port := range ports {
		dialer := net.Dialer{Deadline: time.Now().Add(refusalTimeout)}
		conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(peer, port).String())
		if err == nil {
			if err = conn.SetDeadline(dialer.Deadline); err == nil {
				_, err = conn.Read(make([]byte, 1))
			}
			_ = conn.Close()
		}
		if !errors.Is(err, unix.ECONNREFUSED) && !errors.Is(err, unix.ECONNRESET) {
			return false
		}
	}
	return true
}
