//go:build slow

package main

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"holdfast/cluster/port"
	"holdfast/cluster/port/porttest"
	"holdfast/internal/rules/writerport"
)

// No other node can reset these clients, and one that waits for an answer sends nothing.
func TestClientsOfTheWriterPortAreReset(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	inner := writerport.Inner(false)
	wanted := port.Wanted{Port: writerport.Port{Number: writerport.Default, Target: inner}, ServerPort: 3306, Inner: inner}
	if err := new(port.Keeper).Apply(t.Context(), wanted); err != nil {
		t.Fatal(err)
	}
	n.Run("ip address add " + inner.String() + "/32 dev holdfast0")
	var waiting, servers []net.Conn
	var ended []connection
	for _, isFromNode := range []bool{false, true} {
		client, server := n.Connect(isFromNode, netip.AddrPortFrom(porttest.Node(false), writerport.Default))
		waiting, servers = append(waiting, client), append(servers, server)
		from := netip.MustParseAddrPort(server.RemoteAddr().String())
		ended = append(ended, connection{Server: netip.AddrPortFrom(inner, 3306), Client: from})
	}
	n.Run("ip address delete " + inner.String() + "/32 dev holdfast0")
	for _, server := range servers {
		if tcp, isTCP := server.(*net.TCPConn); isTCP {
			_, _ = tcp.SetLinger(0), tcp.Close() // as the agent ends it; the reset cannot leave the node
		}
	}
	if err := resetClients(writerport.Bridge, ended); err != nil {
		t.Fatal(err)
	}
	for _, client := range waiting {
		if _, err := client.Read([]byte{0}); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s gets %v, want a reset", client.LocalAddr(), err)
		}
	}
}
