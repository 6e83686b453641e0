package main

import (
	"net/netip"
	"slices"

	"holdfast/internal/system/sockdiag"
)

// connectedStates omits the sockets that listen or are in the state TIME-WAIT.
const connectedStates = sockdiag.AllStates &^ (1<<sockdiag.Listen | 1<<sockdiag.TimeWait)

// Connections returns the TCP connections of ip on this node that neither side has closed.
func (netlinkKernel) Connections(ip netip.Addr) ([]connection, error) {
	open, err := sockdiag.Find(sockdiag.Filter{States: connectedStates &^ (1<<sockdiag.FinWait2 | 1<<sockdiag.CloseWait), Local: &ip})
	return connectionsOf(open), err
}

// EndConnections ends the selected TCP connections of ip on this node and returns them. After an error
// with one connection it continues with the others.
func (netlinkKernel) EndConnections(ip netip.Addr, isSelected func(connection) bool) ([]connection, error) {
	all, err := sockdiag.Find(sockdiag.Filter{States: connectedStates, Local: &ip})
	if err != nil {
		return nil, err
	}
	ended, err := sockdiag.End(slices.DeleteFunc(all, func(s sockdiag.Entry) bool {
		// Without an inode, the server has closed the socket. In this state, the client has confirmed that, and needs no reset.
		return !isSelected(connection{server: s.Local, client: s.Peer}) || s.State == sockdiag.FinWait2 && s.Inode == 0
	}))
	return connectionsOf(ended), err
}

func connectionsOf(sockets []sockdiag.Entry) (connections []connection) {
	for _, s := range sockets {
		connections = append(connections, connection{server: s.Local, client: s.Peer})
	}
	return connections
}
