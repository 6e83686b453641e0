package labd

import "time"

// Name is os.Args[0] of the lab daemon. By this name, a program recognises that it was started as
// the daemon.
const Name = "holdfast-labd"

// Names of files in the state directory.
const (
	SocketFile   = "control.sock"
	NodesDir     = "nodes"
	LogsDir      = "logs"
	PowerLogFile = "power.log" // in LogsDir
)

// File descriptors that the lab daemon inherits from the process that starts it.
const (
	fdReady = 3 // the lab daemon writes "ok" or an error to it, once
	fdState = 4 // the state directory; only the lab daemon holds its lock
	fdImage = 5 // the image; a shared lock marks it as used
)

// Config is the configuration that the lab daemon reads from its standard input.
type Config struct {
	ID    string // part of the name of the lab's cgroup
	State string // absolute path of the state directory
	Image string // absolute path of the image's tree
	Nodes []NodeConfig
	Spare []NodeConfig // nodes without a machine at the start of the lab
	// Virtual has the names of the nodes that are virtual machines, and VirtualImage is their tree.
	Virtual      []string
	VirtualImage string
	Switch       SwitchConfig
	Router       *RouterConfig // nil if all nodes share one segment
	// DiskSize is the size of a new data disk in bytes; 0 for defaultDiskSize.
	DiskSize int64
	// Memory is the limit of each node in bytes; 0 for defaultMemory.
	Memory int64
	// DieWithParent ends the lab when standard input ends. The kernel closes it if the parent is
	// killed.
	DieWithParent bool
}

// NodeConfig is the name and address of a node.
type NodeConfig struct {
	Name    string
	Address string // IPv4, without prefix
}

// SwitchConfig is the configuration of the power switch. It listens at the address of the bridge.
type SwitchConfig struct {
	Address        string // IPv4, without prefix
	Prefix         int    // of the lab's network
	Port           int
	User, Password string
}

// RouterConfig is the configuration of the router between the subnets of the nodes and that of the clients.
type RouterConfig struct {
	Address string        // IPv4, without prefix; the same in each subnet
	Network string        // with prefix; it contains all subnets
	Delay   time.Duration // of a packet between two nodes; between a node and a client, it is half as long
}

// Cable is whether a node's network cable is plugged in.
type Cable string

// The states of a cable.
const (
	CableIn  Cable = "in"
	CableOut Cable = "out"
)

// Status is the answer to a status request on the control socket.
type Status struct {
	Nodes []NodeStatus `json:"nodes"`
}

// NodeStatus is one node's state as seen from outside the node.
type NodeStatus struct {
	Name    string    `json:"name"`
	Address string    `json:"address"`
	Power   string    `json:"power"` // a power.State
	Cable   Cable     `json:"cable"`
	Init    int       `json:"init"`    // PID of the node's init in the lab daemon's PID namespace, 0 without power
	Since   time.Time `json:"since"`   // time of the last change of the power state
	Frozen  bool      `json:"frozen"`  // all of the node's processes are stopped
	Crashed bool      `json:"crashed"` // all of the node's processes are dead, and power is on
	Cgroup  string    `json:"cgroup"`  // of the node's processes, below /sys/fs/cgroup in the lab daemon
	Virtual bool      `json:"virtual"` // Init is QEMU
}
