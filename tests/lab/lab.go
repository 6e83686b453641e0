package lab

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"holdfast/tests/lab/image"
	"holdfast/tests/lab/labd"
)

// The lab's network is a /24. Clients run at the address Outside, where the power switch also
// listens.
const (
	Outside       = "192.168.205.1"
	FloatingIP    = "192.168.205.70"
	Prefix        = 24
	PowerPort     = 8443
	PowerUser     = "power"
	PowerPassword = "switch"
)

// In a routed lab, each of these addresses is a subnet of its own, as in some clouds. So the addresses are the same in all
// labs, but no frame passes from one node to another, or to a client.
const (
	routedNetwork = "192.168.205.0/24"
	routedPrefix  = 32
	routerAddress = "192.168.205.254"
	// WriterPort leads to the server of a node while that node is the holder. A routed lab has no floating IP.
	WriterPort = "3316"
)

// Names of files in the state directory.
const (
	daemonFile = "labd.json" // the daemonRecord of the running lab
	keptFile   = "kept.json" // the daemonRecord of an ended lab whose nodes' disks are kept
)

// Errors that callers may handle.
var (
	ErrUp   = errors.New("a lab is running")
	ErrDown = errors.New("no lab is running")
)

// Node is a machine of the lab.
type Node struct {
	Name    string
	Address string
}

// Nodes returns the nodes that every lab has.
func Nodes() []Node {
	return []Node{{"db1", "192.168.205.71"}, {"db2", "192.168.205.72"}, {"db3", "192.168.205.73"}}
}

// NodeNames returns the names of the three nodes that every lab has.
func NodeNames() []string {
	var names []string
	for _, n := range Nodes() {
		names = append(names, n.Name)
	}
	return names
}

// Spare returns a fourth node. It has no machine until a test calls [Lab.CreateMachine].
func Spare() Node { return Node{"db4", "192.168.205.74"} }

// Options are the options of [Start].
type Options struct {
	State    string    // directory for the nodes' disks and logs, on a local file system; created if missing
	CacheDir string    // directory for node images; default image.CacheDir
	Suite    string    // Debian suite of the nodes, one of image.Suites; default $SUITE, or image.DefaultSuite
	Debs     []string  // Debian packages to install on every node
	Progress io.Writer // gets a line for each step; may be nil
	Replace  bool      // end a lab that is running in State, instead of returning ErrUp
	DiskSize int64     // of the data disk of each new node in bytes; default 3 GiB
	Memory   int64     // the limit of each node in bytes, from which holdfast-cluster sizes its server; default 2 GiB
	// Kept is a state directory in which Lab.Keep has left nodes, or "". If they have the image and
	// packages of these options, they are booted. If Kept is not State, it is left as it is, and
	// copies of the nodes are booted.
	Kept          string
	DieWithParent bool // end the lab when this process ends, even by SIGKILL
	// Routed puts a router between the nodes. Their cluster gets ADDRESS=none.
	Routed bool
	// Delay is the time that the router adds to a packet between two nodes, and to a round trip of a client.
	Delay time.Duration
	// Virtual has the names of the nodes that are virtual machines with Debian 13, instead of containers. They cannot be kept.
	Virtual []string
}

// Lab is a running lab.
type Lab struct {
	state    string
	pid      int // of the lab daemon, in the PID namespace of this process
	progress io.Writer
	control  *controlClient
	router   *labd.RouterConfig // nil unless the lab is routed
}

// BecomeDaemon runs the lab daemon and then exits, if [Start] has started this process for that.
// Otherwise it does nothing. Programs that use Start must call it first in main or TestMain.
func BecomeDaemon() {
	if os.Args[0] == labd.Name {
		os.Exit(labd.Main())
	}
}

// Exit statuses of the programs that use [Main].
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2
)

// Main is the main function of a program that uses Start. It calls BecomeDaemon, then run, and
// exits with the status that run returns. The context of run ends with SIGINT or SIGTERM.
func Main(run func(ctx context.Context, args []string) int) {
	BecomeDaemon()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:]))
}

// Start boots a lab and returns when all nodes have booted and have opts.Debs installed. It does
// not create a cluster. After an error, or if ctx ends, it removes everything except the logs in
// the state directory. If a lab is running there, it returns ErrUp, or with opts.Replace ends that
// lab first.
func Start(ctx context.Context, opts Options) (*Lab, error) {
	if os.Args[0] == labd.Name {
		return nil, errors.New("lab.Start was called in the lab daemon; call lab.BecomeDaemon first in main")
	}
	if opts.Progress == nil {
		opts.Progress = io.Discard
	}
	opts.Progress = &lockedWriter{to: opts.Progress}
	if opts.CacheDir == "" {
		opts.CacheDir = image.CacheDir
	}
	if opts.Delay < 0 || opts.Delay > 0 && !opts.Routed {
		return nil, fmt.Errorf("the delay %v is not possible; give a positive delay, and only to a routed lab", opts.Delay)
	}
	opts.Suite = cmp.Or(opts.Suite, os.Getenv("SUITE"), image.DefaultSuite)
	if err := errors.Join(image.CheckSuite(opts.Suite), CheckHost()); err != nil {
		return nil, err
	}
	for _, deb := range opts.Debs {
		if _, err := os.Stat(deb); err != nil {
			return nil, fmt.Errorf("find the package to install: %w", err)
		}
	}
	state, err := lockState(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	tree, err := image.Ensure(ctx, opts.CacheDir, image.NodeRecipe(opts.Suite), opts.Progress)
	if err != nil {
		return nil, err
	}
	hash, err := hashNodes(tree, opts.Debs)
	if err != nil {
		return nil, err
	}
	if opts.Routed { // the disks have the routes of the nodes
		hash += "-routed"
	}
	kept, err := prepareDisks(ctx, state.Name(), opts.Kept, hash)
	if err != nil {
		return nil, err
	}
	if kept {
		opts.Debs = nil // the kept nodes have them
	}
	l, err := start(ctx, opts, state, tree, hash)
	if err != nil {
		return nil, errors.Join(err, RemoveLeftovers(context.WithoutCancel(ctx), state.Name()))
	}
	state.Close() // from now on only the lab daemon holds the lock, which shows that it runs
	if err := l.bootAndInstall(ctx, opts.Debs); err != nil {
		down, cancel := context.WithTimeout(context.WithoutCancel(ctx), downTimeout)
		defer cancel()
		return nil, errors.Join(err, l.Down(down))
	}
	return l, nil
}

// start starts the lab daemon in the locked state directory and returns when the init of each node
// runs. tree is the directory of the node image. hash is the result of hashNodes, which is saved
// for a later start with Options.Kept.
func start(ctx context.Context, opts Options, state *os.File, tree, hash string) (*Lab, error) {
	started := time.Now()
	used, err := image.MarkUsed(tree)
	if err != nil {
		return nil, err
	}
	defer used.Close()
	log, err := os.OpenFile(filepath.Join(state.Name(), labd.LogsDir, "labd.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open the log of the lab daemon: %w", err)
	}
	defer log.Close()
	config := labd.Config{
		ID: labID(state.Name()), State: state.Name(), Image: tree, DiskSize: opts.DiskSize, Memory: opts.Memory, DieWithParent: opts.DieWithParent,
		Switch: labd.SwitchConfig{Address: Outside, Prefix: Prefix, Port: PowerPort, User: PowerUser, Password: PowerPassword},
	}
	if len(opts.Virtual) > 0 {
		config.Virtual, config.DiskSize = opts.Virtual, labd.VirtualDiskSize
		if config.VirtualImage, err = image.Ensure(ctx, opts.CacheDir, image.VirtualRecipe(), opts.Progress); err != nil {
			return nil, err
		}
	}
	if opts.Routed {
		config.Switch.Prefix = routedPrefix
		config.Router = &labd.RouterConfig{Address: routerAddress, Network: routedNetwork, Delay: opts.Delay}
	}
	for _, n := range Nodes() {
		config.Nodes = append(config.Nodes, labd.NodeConfig(n))
	}
	config.Spare = []labd.NodeConfig{labd.NodeConfig(Spare())}
	process, err := labd.Start(ctx, config, state, used, log)
	if err != nil {
		return nil, fmt.Errorf("start the lab: %w", err)
	}
	record := daemonRecord{PID: process.PID(), NodesHash: hash, Router: config.Router}
	content, err := json.Marshal(record)
	if err == nil {
		err = os.WriteFile(filepath.Join(state.Name(), daemonFile), content, 0o644)
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("save the process ID of the lab daemon: %w", err), process.Kill())
		<-process.Exited()
		return nil, err
	}
	fmt.Fprintf(opts.Progress, "power is on (%.1f s)\n", time.Since(started).Seconds())
	return newLab(state.Name(), record, opts.Progress), nil
}

// daemonRecord is the content of daemonFile and keptFile.
type daemonRecord struct {
	PID       int                `json:"pid"`
	NodesHash string             `json:"nodes_hash"` // see hashNodes
	Router    *labd.RouterConfig `json:"router,omitempty"`
}

// Open returns the lab that is running in a state directory, or ErrDown if there is none. A lab
// that is still starting is another error.
func Open(state string) (*Lab, error) {
	state, err := filepath.Abs(state)
	if err != nil {
		return nil, fmt.Errorf("find the state directory: %w", err)
	}
	dir, err := os.Open(state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s", ErrDown, state)
	}
	if err != nil {
		return nil, fmt.Errorf("open the state directory: %w", err)
	}
	defer dir.Close()
	// The lab daemon holds the lock, so the process ID in the record is still its own.
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); err == nil {
		return nil, fmt.Errorf("%w in %s", ErrDown, state)
	}
	record, err := readDaemonRecord(filepath.Join(state, daemonFile))
	if err != nil {
		return nil, fmt.Errorf("the lab in %s is still starting: %w", state, err)
	}
	return newLab(state, record, io.Discard), nil
}

// readDaemonRecord reads the record of a lab daemon from a file. It does not check whether the
// process still runs.
func readDaemonRecord(path string) (daemonRecord, error) {
	var record daemonRecord
	content, err := os.ReadFile(path)
	if err != nil {
		return record, fmt.Errorf("read the saved process ID of the lab daemon: %w", err)
	}
	if err := json.Unmarshal(content, &record); err != nil {
		return record, fmt.Errorf("read the process ID of the lab daemon from %s: %w", path, err)
	}
	return record, nil
}

// newLab returns a Lab for the lab daemon that runs in a state directory. It does not connect to
// it.
func newLab(state string, record daemonRecord, progress io.Writer) *Lab {
	return &Lab{state: state, pid: record.PID, progress: progress, control: newControlClient(state), router: record.Router}
}

// State returns the state directory of the lab. The logs are in State()/logs.
func (l *Lab) State() string { return l.state }

// PID returns the process ID of the lab daemon. When this process ends, the lab ends.
func (l *Lab) PID() int { return l.pid }

// IsRouted reports whether the lab was started with [Options.Routed].
func (l *Lab) IsRouted() bool { return l.router != nil }

// Delay returns the [Options.Delay] of the lab.
func (l *Lab) Delay() time.Duration {
	if l.router == nil {
		return 0
	}
	return l.router.Delay
}

// labID returns an ID that is different for each state directory.
func labID(state string) string {
	sum := sha256.Sum256([]byte(state))
	return hex.EncodeToString(sum[:])[:8]
}
