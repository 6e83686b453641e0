package mariadb

import (
	"errors"
	"net"
	"strings"
	"time"
)

// ErrBusy is the error of [Local] if all connections of the server are in use.
var ErrBusy = errors.New("no free connection")

// Status is the server's state in the Galera cluster.
type Status struct {
	ClusterStatus string // Primary, non-Primary, Disconnected; "": no wsrep
	State         int    // wsrep_local_state; 4 is Synced
	Comment       string // wsrep_local_state_comment
	NotReady      bool   // wsrep_ready is OFF: queries are refused
	// ReadOnly and Refusal are the assignments that end a refusal of writes, and of clients; "" if there is none.
	ReadOnly, Refusal string
	Committed         string        // the last transaction of the server
	Queued            int           // how many write-sets of the group wait to be processed
	History           string        // wsrep_cluster_state_uuid
	IsSending         bool          // write-sets of clients wait to be replicated
	IsPaused          bool          // by the flow control of any server
	RequestsPause     bool          // by its own flow control
	PausesSent        int64         // how often it has requested a pause
	PausedFor         time.Duration // the sum of all pauses
	HasActiveClients  bool          // another session runs a statement
	// Closed: Galera has no connection to a cluster. The status variable wsrep_evs_state is missing
	// then (gcs_core_get_status in gcs/src/gcs_core.cpp). ClusterStatus may still be non-Primary.
	Closed  bool
	Port    string // on which the server listens for clients
	Members string // the addresses for clients of all members, as host:port, separated by commas
	// Unknown: the server runs, but the agent cannot read its state, because the server refuses
	// each login and has written no status file. All fields but LoginProblem are empty.
	Unknown bool
	// LoginProblem is the message for the operator about a refused login or an invalid clustercheck
	// file; "" if there is none.
	LoginProblem   string
	IsLoginRefused bool // with each account of the agent, so the state is that of the status file
}

// The values of wsrep_cluster_status.
const (
	Primary      = "Primary"      // in the primary component, which accepts writes
	NonPrimary   = "non-Primary"  // connected, but not in the primary component
	Disconnected = "Disconnected" // connected to no cluster
)

// The values of wsrep_local_state (Galera's documentation, "Node State Changes").
const (
	StateJoining = 1
	StateDonor   = 2
	StateJoined  = 3
	StateSynced  = 4
	// StateInconsistent: the server could not apply a write-set as the others did, and has left the cluster.
	StateInconsistent = 5
)

// IsDisconnected reports whether the server is connected to no cluster.
func (st Status) IsDisconnected() bool {
	return st.ClusterStatus == Disconnected || st.Closed && st.ClusterStatus != Primary
}

// IsSyncedOrDonor reports whether the server has joined the primary component completely. Galera
// chooses only a synced server as donor (gcs_group_find_donor in gcs/src/gcs_group.cpp), possibly
// as soon as the server is synced. A desynced server (wsrep_desync) has the state of a donor. An
// unknown state counts as synced.
func (st Status) IsSyncedOrDonor() bool {
	return st.ClusterStatus == Primary && (st.State == StateSynced || st.State == StateDonor) || st.Unknown
}

// IsReceivingTransfer reports whether a joining server still receives a state transfer. Galera shows
// this in its comment (state2stats_str in galera/src/replicator_smm_stats.cpp). It is also true for a
// server that does not answer yet.
func (st Status) IsReceivingTransfer() bool {
	return st.Committed == "" || st.Comment == "Joining: receiving State Transfer"
}

// HasJoined reports whether the server is in the primary component and in the state Joined: it has
// received a state transfer, or was a donor, and still applies the transactions since then.
func (st Status) HasJoined() bool { return st.ClusterStatus == Primary && st.State == StateJoined }

// IsMember reports whether the server is in the primary component. An unknown state counts as such.
func (st Status) IsMember() bool { return st.ClusterStatus == Primary || st.Unknown }

// StateName returns the server's name for its state, or otherwise if the server gives none.
func (st Status) StateName(otherwise string) string {
	if st.Comment != "" {
		return st.Comment
	}
	return otherwise
}

// Servers returns the number of members with an address for clients, which an arbitrator lacks.
func (st Status) Servers() int {
	return len(strings.FieldsFunc(st.Members, func(r rune) bool { return r == ',' }))
}

// defaultPort is the port of a server without the option port.
const defaultPort = "3306"

// CommonPort returns the port on which most members of the cluster listen for clients; of several,
// the lowest one. It returns the port of this server (st.Port) if no address in st.Members has
// that port: then the addresses were set with wsrep_node_incoming_address, and may have other
// ports than the servers.
func (st Status) CommonPort() string {
	servers := map[string]int{}
	for address := range strings.SplitSeq(st.Members, ",") {
		_, port, err := net.SplitHostPort(address)
		switch {
		case err != nil: // an arbitrator has no address
		case port == "0": // no option file sets the port (wsrep_init_server in wsrep_mysqld.cc)
			servers[defaultPort]++
		default:
			servers[port]++
		}
	}
	if servers[st.Port] == 0 {
		return st.Port
	}
	common := st.Port
	for port, n := range servers {
		if n > servers[common] || n == servers[common] && port < common {
			common = port
		}
	}
	return common
}
