package verdict

import (
	"net/netip"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
)

// Facts are what one node has observed of the cluster.
type Facts struct {
	Now      time.Time
	Observer string

	// IsPacemakerSilent: there are no other facts.
	IsPacemakerSilent bool
	// IsCorosyncSilent: Pacemaker still answers, but with the state from before, and no other node can report.
	IsCorosyncSilent bool
	CorosyncSilence  time.Duration // 0 if it is unknown
	LinkProblem      string        // from the AliveFile of the observer

	HasDC, IsQuorate bool
	IsFencingEnabled bool
	IsUnmanaged      bool   // the servers, or the floating IP for writing
	Disabled         string // one of these resources, if an administrator has stopped it
	Change           Change
	BackupNode       string // that has the lock of holdfast-backup in the CIB

	Nodes          []NodeFacts
	FloatingIPs    []AddressFacts
	Backup         *backupstatus.Status // the newest of all nodes; nil without holdfast-backup
	ExpectsBackups bool                 // the operator has not declined them
	Problems       []string             // further warnings, each with its remedy
}

// NodeFacts are the state of a node in Pacemaker, and its report.
type NodeFacts struct {
	Name                  string
	Role                  Role
	IsOnline              bool
	HasServer, IsPromoted bool
	IsWorkedOn            bool // it is in standby or maintenance, or a running action changes it
	Fitness               fitness.Value
	Reason                string           // for the fitness
	Failure               string           // the last one of its server, in parentheses after a blank; or ""
	Exhausted             []string         // the resources whose failcount keeps them off this node
	Device                *findings.Device // nil if the cluster has none
	HasFailedFencing      bool             // the last attempt to fence this node
	LinkProblem           string
	Difference            equality.Record
	Outvoted              string  // the recent DDL for which the node was outvoted, as a sentence
	Report                *Report // nil if there is no recent one
}

// Role is the state of a node in Pacemaker.
type Role string

// The roles.
const (
	Promoted    Role = "promoted"
	Starting    Role = "starting"
	Stopped     Role = "stopped"
	Standby     Role = "standby"
	Maintenance Role = "maintenance"
	Offline     Role = "offline"
	Unclean     Role = "unclean" // it must be fenced
)

// AddressFacts are the state of a floating IP in Pacemaker, and the result of a connection to it.
type AddressFacts struct {
	Resource     string
	Address      netip.Addr
	IsForWriting bool
	Port         int    // the writer port, if clients cannot connect to Address; otherwise 0
	Started      string // the node on which Pacemaker has started it
	Successor    string // as computed in advance
	Wait         *AddressWait
	Banned       []string // nodes
	Failure      string   // as in NodeFacts
	Refusal      string   // why a connection has failed; only for writing
	IsFull       bool     // the server has refused it for lack of connections
}

// entrance names where clients connect.
func (a AddressFacts) entrance() string {
	if a.Port != 0 {
		return "port " + strconv.Itoa(a.Port)
	}
	return a.Address.String()
}

// AddressWait describes a floating IP that Pacemaker has started on a node, but that the node has not added yet.
type AddressWait struct {
	Node       string `json:"node"`
	LastHolder string `json:"last_holder,omitempty"` // "" if the node waits for its own server
	Reason     string `json:"reason"`
	Remedy     string `json:"remedy"`
}

// String completes a sentence that begins with the floating IP.
func (w AddressWait) String() string { return "waits on " + w.Node + ", because " + w.Reason }

// Report is what a node has read from its own server and kernel. It does not depend on Pacemaker.
type Report struct {
	Server           *Server
	ServerError      string       // why Server is nil
	IsServerSilent   bool         // it is down or hangs; a refused login is no proof of that
	Addresses        []netip.Addr // on its interfaces; nil if the node could not read them
	IsTakeoverSilent bool
	CertificateEnd   time.Time
	Disks            []findings.Disk
	FullDirectories  []string // of those that the cluster software needs
	Restore          Restore
}

// Server is the state of a running server.
type Server struct {
	State                          string // wsrep_local_state_comment
	IsPrimary, IsReady, IsReadOnly bool
	Seqno, Queue                   int64
	Members                        []string // the servers and arbitrators of its last primary view
}

// Outage returns why the server of a node can serve no client at all, or "". It needs no other node, so the answers to
// load balancers follow it within milliseconds.
func (r Report) Outage() string {
	const outside = "the server is not a synced member of the primary component"
	switch {
	case r.IsServerSilent:
		return r.ServerError
	case r.Server == nil, r.Server.IsPrimary && r.Server.IsReady:
		return ""
	case r.Server.State == "":
		return outside
	}
	return outside + " (" + r.Server.State + ")"
}

// Holds reports whether the node has a floating IP on an interface, from Pacemaker or from a lease.
func (r Report) Holds(address netip.Addr) bool {
	return slices.Contains(r.Addresses, address.Unmap().WithZone(""))
}

// AliveFile is written by holdfast-takeover.service every second. systemd deletes it when the service ends. Its line is
// the problem of a link, if there is one, because such a link can keep each attribute from reaching the CIB.
const AliveFile = "/run/holdfast-takeover/alive"

// IsTakeoverSilent reports whether the service hangs, from the time of [AliveFile]; zero if there is none. A lease would
// have ended by then.
func IsTakeoverSilent(touched, now time.Time) bool {
	return !touched.IsZero() && now.Sub(touched) > 3*time.Second
}
