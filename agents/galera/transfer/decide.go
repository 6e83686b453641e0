// Package transfer finds the connections with which a donor waits in vain for its joiner, and ends them.
//
// Galera connects to the joiner's port for IST while it holds the order of all write-sets, also for an SST
// (process_state_req in galera/src/replicator_str.cpp). It has no timeout for that, or for the handshake of TLS. The end of
// the joiner does not reach a donor through a closed port, so only the donor's own kernel can end the wait.
package transfer

import (
	"net/netip"
	"time"
)

const (
	// handshakeLimit is how long a joiner may need for its first bytes on the connection for IST. With socket.dynamic, a healthy
	// one can need 1.5 s.
	handshakeLimit = 2 * time.Second
	// stalledTimeouts are at least 3 s, because the kernel doubles its timeout from 200 ms.
	stalledTimeouts = 4
	// stalledProbes are at least 12 s. A joiner that answers them only has a slow disk, and a new transfer would take hours.
	stalledProbes = 6
)

// Connection is a connection of the local server, or of its SST script, to a port for state transfers on another node.
type Connection struct {
	Host  string // as in wsrep_cluster_address
	Peer  netip.AddrPort
	IsIST bool

	IsConnecting bool
	HasReceived  bool
	Silence      time.Duration // since the last data of the joiner, or since the connection was made
	Timeouts     int           // in a row, after which the joiner has not answered
	Probes       int           // in a row, of a window that the joiner keeps closed
}

// Donor is the effect of the local server on clients.
type Donor struct {
	IsLocked      bool // it commits nothing, and a lock or a state transfer is the cause
	HoldsUpWrites bool // clients of the cluster wait for it, and no other node takes them over
}

// IsStalled reports whether a connection has bytes to send, and the joiner accepts none.
func (c Connection) IsStalled() bool {
	return !c.IsIST && (c.Timeouts >= stalledTimeouts || c.Probes >= stalledProbes)
}

// MustEnd reports whether the transfer of a connection must be ended. One that has not begun loses nothing by that. One that
// has begun may have run for hours, so it may wait for its joiner as long as no client does.
func MustEnd(c Connection, d Donor) bool {
	switch {
	case c.IsConnecting && c.IsIST:
		return c.Timeouts > 0 || d.IsLocked
	case c.IsConnecting:
		return c.Timeouts > 1
	case c.IsIST: // after the handshake, a thread of its own sends, and waits for the end of an SST
		return !c.HasReceived && c.Silence >= handshakeLimit
	}
	return c.IsStalled() && d.HoldsUpWrites
}
