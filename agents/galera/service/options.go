package service

import (
	"holdfast/agents/internal/admission"
	"holdfast/internal/system/mariadb"
)

// Options holds the server options that come from the parameters of the resource. They are the same
// at each start.
type Options struct {
	// Binary is the program for runs that only read the configuration or the data. User and Group
	// run it if the unit names none.
	Binary, User, Group string

	Config     string // the only option file; "": the default files
	Address    string // wsrep_cluster_address
	StatusFile string // wsrep_status_file
	Args       []string
	// IgnoredDirectories are names in datadir that are no databases.
	IgnoredDirectories []string
	Log                string // the server's log file; "": the journal
	// BeforeStop is the command that systemd runs before it stops the server; nil: none. Its first word is a
	// path.
	BeforeStop []string
}

// StartOptions holds the server options of a single start.
type StartOptions struct {
	NewCluster bool   // bootstrap the cluster
	Position   string // for --wsrep-start-position; "": grastate.dat has it
	// Donors are the servers that Galera should prefer for the state transfer, by their wsrep_node_name.
	Donors []string
	// OneApplier overrides wsrep_slave_threads.
	OneApplier bool
	// Closure is what the server must not do without the floating IP; nil if no such address follows the servers.
	Closure *admission.Closure
	// Own has the values of the operator for these options.
	Own mariadb.Config
}
