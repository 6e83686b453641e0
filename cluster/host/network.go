package host

import (
	"context"
	"net"
	"net/netip"

	"holdfast/cluster/peers"
)

// IsCorosyncSilent implements [state.Source].
func (Machine) IsCorosyncSilent() bool {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	return !peers.Echo(ctx)
}

// Addresses implements [state.Source]. With lvs_support, a floating IP is on the loopback interface of the nodes that do
// not serve it.
func (Machine) Addresses() []netip.Addr {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil
	}
	all := []netip.Addr{}
	for _, i := range interfaces {
		if i.Flags&net.FlagLoopback != 0 {
			continue
		}
		addresses, err := i.Addrs()
		if err != nil {
			return nil
		}
		for _, a := range addresses {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, prefix.Addr())
			}
		}
	}
	return all
}
