// Package state has what holdfast-cluster reads of a node and its cluster, as typed values. A [Source] does the I/O.
package state

import (
	"io/fs"
	"net/netip"
	"strings"
	"sync"
	"time"

	"holdfast/internal/rules/gtid"
	"holdfast/internal/rules/link"
	"holdfast/internal/system/ports"
)

// Source gives access to a machine, and changes nothing on it. Its methods can be called concurrently.
type Source interface {
	Now() time.Time
	Run(Command) Result
	// RunQuery returns the rows of all statements, with "" for NULL. After the timeout, the error is [ErrSilent].
	RunQuery(Query) ([][]string, error)
	// Stat follows symbolic links.
	Stat(path string) File
	// Read returns "" for a file that cannot be read.
	Read(path string) string
	Glob(pattern string) []string
	HasProgram(name string) bool
	IsLocked(path string) bool
	// IsFull reports whether the file system of a directory has no room for small files.
	IsFull(directory string) bool
	// LogInAsOwner logs in with the driver of the agents, as the OS user that owns a socket, and returns its name. The error
	// is [ErrOSUser] or a [QueryError].
	LogInAsOwner(socket string, timeout time.Duration) (user string, err error)
	// Connect opens a TCP connection, and returns up to size bytes that the server sends by itself.
	Connect(address string, port, size int) (string, error)
	// TestLink tests the link to an address with small packets, and with the largest that TCP uses.
	TestLink(address string) (q link.Quality, size int, err error)
	// TestPorts lets each node connect to the targets on the other nodes.
	TestPorts(targets []ports.Target) ports.Result
	// FindTransaction returns the last transaction with a seqno in the binary logs, up to the given one; zero if there is none.
	FindTransaction(logs LogFiles, seqno int64) (gtid.Position, error)
	// SampleTables returns a checksum of the first rows of some tables, by their quoted names, and whether more tables follow.
	// It omits the first skip names, and the tables that are not replicated, have no key, or cannot be read at once.
	SampleTables(skip, count int) (sums map[string]string, hasMore bool, err error)
	// SampleColumns returns a checksum of each column in the first rows of such a table.
	SampleColumns(table string) (map[string]string, error)
	// Ask returns the answers of the other nodes whose holdfast-cluster.service runs, each a [Report] as JSON.
	Ask(question string) [][]byte
	// IsCorosyncSilent reports whether Corosync fails to deliver a message of this node.
	IsCorosyncSilent() bool
	// Addresses returns those of the interfaces, except for the loopback interface; nil after an error.
	Addresses() []netip.Addr
}

// Command is a run of a program.
type Command struct {
	Args    []string
	Env     []string // in addition to the environment of this program
	Dir     string
	Stdin   string
	Timeout time.Duration // 0 is a default that suits a quick command
}

// Query is a session on the server of this machine.
type Query struct {
	Statements string
	// OwnerOf is the socket of the server, to log in as its OS user; "": the login is that of root's option files.
	OwnerOf string
	Timeout time.Duration
}

// NoLimit is the timeout of a command that takes hours with a large database, or must not be interrupted.
const NoLimit = 7 * 24 * time.Hour

// Result is the outcome of a command.
type Result struct {
	Stdout, Stderr string
	Status         int // the exit status, TimedOut, or -1 if the program did not start or was killed
}

// TimedOut is the status of a command that has exceeded its timeout.
const TimedOut = -2

// OK reports whether the command has succeeded.
func (r Result) OK() bool { return r.Status == 0 }

// Tail returns the last lines of the output.
func (r Result) Tail(count int) string {
	lines := strings.Split(strings.TrimSpace(r.Stdout+r.Stderr), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}

// File describes a file. If it does not exist, only Path is set.
type File struct {
	Path              string // without symbolic links
	Exists            bool
	Mode              fs.FileMode
	UID, GID          int
	Size              int64
	Modified, Changed time.Time // mtime and ctime
}

// Observation is the state for one decision. It reads each value when it is first needed, and only once.
type Observation struct {
	Source
	Node   string // the name of this machine
	IsRoot bool
	values sync.Map
}

func once[T any](o *Observation, key string, read func() T) T {
	value, _ := o.values.LoadOrStore(key, sync.OnceValue(read))
	return value.(func() T)() //nolint:errcheck // each key has one type
}

// Output runs a command that changes nothing.
func (o *Observation) Output(args ...string) Result {
	return once(o, strings.Join(args, "\x00"), func() Result { return o.Run(Command{Args: args}) })
}

// Exists reports whether a file exists.
func (o *Observation) Exists(path string) bool { return o.Stat(path).Exists }

// Together calls the functions concurrently, so that the values that they read cost the time of only one.
func Together(reads ...func()) {
	var group sync.WaitGroup
	for _, read := range reads {
		group.Go(read)
	}
	group.Wait()
}
