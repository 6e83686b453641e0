package watch

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"holdfast/cluster/status"
)

// knockInterval is the time between two knocks while one node reports that it serves. The holder shares each new
// connection with the other nodes, so a knock has a cost; and only a firewall is left to find then.
const knockInterval = 5 * time.Second

// knocker tests whether the floating IP accepts connections.
type knocker struct {
	holder   string // at the last knock
	answered time.Time
}

// servingHolder returns the node that reports an address and a ready server, or "".
func servingHolder(r status.Reading, address string) string {
	ip, _ := netip.ParseAddr(address) // the caller has formatted it
	holder := ""
	for node, report := range r.Reports {
		if slices.Contains(report.Addresses, ip) && report.Server != nil && report.Server.IsReady && !r.IsCorosyncSilent {
			holder = node
		}
	}
	return holder
}

// knock returns the error of a connection. holder is the result of servingHolder.
func (k *knocker) knock(ctx context.Context, address string, port int, holder string) error {
	if holder != "" && holder == k.holder && time.Since(k.answered) < knockInterval {
		return nil
	}
	*k = knocker{}
	// The last packet of the handshake is delayed, and replaced by a reset, as in the checks of HAProxy. So the server never
	// sees the connection. It would log each one as aborted, and could block this node.
	dialer := net.Dialer{Timeout: knockWait, KeepAlive: -1, Control: func(_, _ string, raw syscall.RawConn) error {
		var err error
		controlErr := raw.Control(func(fd uintptr) {
			err = errors.Join(syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 0),
				syscall.SetsockoptLinger(int(fd), syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1}))
		})
		return errors.Join(controlErr, err)
	}}
	dialer.SetMultipathTCP(false)
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	conn.Close()
	*k = knocker{holder, time.Now()}
	return nil
}

// isTimeout reports whether nothing has answered a knock, not even with a refusal.
func isTimeout(err error) bool { return err != nil && !errors.Is(err, syscall.ECONNREFUSED) }
