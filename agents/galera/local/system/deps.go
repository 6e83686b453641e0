package system

import (
	"context"
	"net/netip"
	"time"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/service"
	"holdfast/agents/galera/transfer"
	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/arbitrator"
	"holdfast/agents/internal/monitor"
	"holdfast/agents/internal/process"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/internal/system/ports"
)

// Deps are the systems that the agent uses.
type Deps struct {
	Server    Server
	Helper    Helper
	ServerLog ServerLog
	Watcher   Watcher
	Database  Database
	Appliers  Appliers
	Cluster   Cluster
	Network   Network
	Files     Files
	StateFile StateFile
	Host      Host
	Clock     Clock
	Journal   Journal

	// EndLockers is [mariadb.Local.EndLockers], or nil.
	EndLockers func(ctx context.Context, isAllowed func() bool) (users []string, err error)

	NoteDir string // for the note of package shortwait; "" is /run/holdfast
}

// Server is the MariaDB server as a process: mariadb.service. The unit and the server's
// configuration belong to the administrator; the agent only adds options.
type Server interface {
	// State returns the state of the unit. A unit that is masked or missing is no error.
	State(ctx context.Context) (service.UnitState, error)
	// Config returns the configuration of the running server, or the one that the server would
	// start with. If an option file has changed, this runs the server's program.
	Config(ctx context.Context, options service.Options) (mariadb.Config, error)
	// NextConfig returns the configuration that the server would start with, also while it runs. It caches nothing.
	NextConfig(ctx context.Context, options service.Options) (mariadb.Config, error)
	// CachedConfig returns the result of the last Config without its mount check; false if there is
	// none. It only reads a file in /run.
	CachedConfig() (mariadb.Config, bool)
	// Prepare installs the drop-in of mariadb.service, deletes the options of an earlier start, and
	// kills a helper run that still goes on (see IsHelperRunning). It returns an error if systemd
	// cannot start the unit, or if the unit does not pass the options to the server.
	Prepare(ctx context.Context, options service.Options) error
	// Start starts the unit once and returns when the server is ready. Meanwhile it calls onStatus
	// regularly with the server's status text. If onStatus returns an error, Start returns it, and
	// the server goes on starting. Prepare must have succeeded before.
	Start(ctx context.Context, options service.Options, start service.StartOptions, onStatus func(ctx context.Context, status string) error) error
	// FindRestartSetting returns the file that sets Restart= against the drop-in; "" if there is none.
	FindRestartSetting(ctx context.Context) string
	// Stop stops the unit and any other server in our datadir. It kills them after a grace period, or when
	// they do nothing any more. It returns when all processes have ended, unless o chooses otherwise.
	Stop(ctx context.Context, o service.StopOptions) (service.Stopped, error)
	// AwaitStop waits without a limit for the end of a server for which Stop has returned.
	AwaitStop(ctx context.Context, pid int) error
	// Activity returns a text that changes while a process computes or writes.
	Activity(pid int) string
	// BlockedThreads returns the threads of the server that wait for a disk.
	BlockedThreads() process.BlockedThreads
	// StrayPID returns the process of a server that uses our datadir outside of the unit; 0 if
	// there is none. Call it only while the unit is down.
	StrayPID(ctx context.Context) (int, error)
	// Release deletes the drop-in and the options. The returned function waits until systemd has
	// reloaded its configuration; it is never nil.
	Release(ctx context.Context) (wait func() error, err error)
	// FindListener returns one of the addresses (host:port) at which a program on that host accepts
	// connections; "" if there is none. It takes at most a second.
	FindListener(ctx context.Context, addresses []string) string
	// LacksArbitrator reports whether an arbitrator could run on this node but does not: garbd is
	// installed, and the arbitrator's unit is not active.
	LacksArbitrator(ctx context.Context) bool
	// StartArbitrator requests the start of an arbitrator, which votes for this node until the
	// server starts. The server must have left the cluster, unless the settings await it.
	StartArbitrator(ctx context.Context, settings arbitrator.Settings) error
}

// Helper runs the server's program on the data while the server is down.
type Helper interface {
	// RecoverPosition runs the server with --wsrep-recover and returns its log. After a crash this
	// may take longer than ctx lasts: then the run goes on, and the error is
	// service.ErrStillRunning. The next call after its end returns its log, unless the data have
	// changed since.
	RecoverPosition(ctx context.Context, options service.Options) (string, error)
	// IsHelperRunning reports whether a run of RecoverPosition, LastView or CreateDatabase still
	// goes on after its call has ended.
	IsHelperRunning(ctx context.Context) (bool, error)
	// LastView reads the last primary view from the server's tables, with a server that has no
	// network. It returns wsrep.ErrNoView if there is none. The server must be down.
	//
	// After a crash call RecoverPosition first: without Galera the server may roll back
	// transactions that the cluster has committed.
	LastView(ctx context.Context, options service.Options) (wsrep.View, error)
	// HasLateView reports whether a run of LastView has ended after its call, so that the next call returns its result.
	HasLateView(ctx context.Context, options service.Options) bool
	// CreateDatabase creates the system tables in an empty datadir.
	CreateDatabase(ctx context.Context, options service.Options) error
}

// ServerLog is the log of the last server.
type ServerLog interface {
	// StartError returns the first error in the server's log since its start; "" if there is none.
	StartError(ctx context.Context) string
	// HasLoggedLostVote reports whether the last server has logged that the other nodes outvoted it.
	HasLoggedLostVote(ctx context.Context) bool
	// HasLoggedLostVoteOnDDL reports whether they did so for DDL, and not because its rows were different.
	HasLoggedLostVoteOnDDL(ctx context.Context) bool
	// OrderErrorOfLostVote returns the error on which they voted, if a wrong order of write-sets can cause it; otherwise 0.
	OrderErrorOfLostVote(ctx context.Context) int
	// HasLoggedIOError reports whether the server has logged that it could not apply a write-set because of its disk.
	HasLoggedIOError(ctx context.Context) bool
}

// Database is the connection to the local server.
type Database interface {
	monitor.Database
	// HasLeftCluster reports whether a server that has begun its shutdown can commit nothing any more.
	HasLeftCluster(ctx context.Context, datadir string, isViewSaved bool) bool
	// LastView returns the running server's last primary view.
	LastView(ctx context.Context) (wsrep.View, error)
}

// Appliers are the threads of the local server that apply write-sets; see [monitor.Appliers].
type Appliers interface {
	Effort(ctx context.Context, committed, lastQuery int64) (fitness.Effort, error)
	Appliers(ctx context.Context) (int, error)
	SetAppliers(ctx context.Context, count int) error
	// Leave lets the server leave the cluster in order, although its appliers hang.
	Leave(ctx context.Context) error
}

// Network has the TCP connections between the nodes; see [transfer.Network].
type Network interface {
	TestOwn(ctx context.Context, node string, targets []ports.Target) []ports.Outcome
	Connect(node string, targets []ports.Target) []ports.Outcome
	Transfers(ctx context.Context, peers []ports.Target) ([]transfer.Connection, error)
	End(peer netip.AddrPort) error
}

// Cluster is Pacemaker.
type Cluster interface {
	LocalNode(ctx context.Context) (string, error)
	Status(ctx context.Context) (*pacemaker.Status, error)
	// Update changes transient node attributes and waits until the changes are in the CIB.
	Update(ctx context.Context, changes ...pacemaker.Change) error
	// Request requests the change of a transient attribute and does not wait for it.
	Request(ctx context.Context, change pacemaker.Change) error
	// KeepStatus restores the transient attributes of all nodes whenever Pacemaker has lost the promotion
	// score of this one, and prepares a running instance for a reload. It returns when ctx ends, or after
	// an error.
	KeepStatus(ctx context.Context, node, resource string) error
	// Triggers returns a text for each fact to which Pacemaker reacts with a failover or a move. It runs no tool.
	Triggers(ctx context.Context, node, resource string) ([]string, error)
	// Stopped returns the nodes on which Pacemaker has stopped the resource, or found it stopped.
	Stopped(ctx context.Context, resource string) ([]string, error)
	// Attributes returns the attributes in the CIB by node and name. It runs no tool.
	Attributes(ctx context.Context) (transient, permanent pacemaker.Attributes, err error)
	// Permanent returns the permanent attributes by node and name, also those of offline nodes.
	Permanent(ctx context.Context) (pacemaker.Attributes, error)
	// SetPermanent writes permanent attributes in one update of the CIB. It deletes none, also
	// not for an empty Value.
	SetPermanent(ctx context.Context, changes ...pacemaker.Change) error
	DeletePermanent(ctx context.Context, node, name string) error
	// Property returns a cluster property, or "". It runs no tool.
	Property(ctx context.Context, name string) (string, error)
	SetProperty(ctx context.Context, name, value string) error
	// ClearFailure deletes the last failed action of a resource on a node from pcs status, and
	// resets the failcount.
	ClearFailure(ctx context.Context, node, resource string) error
	// MustReportSuccess reports whether a recurring monitor must leave OCF_DEGRADED to its next run.
	MustReportSuccess(ctx context.Context, node, instance string, interval time.Duration) bool
}

// Files are Galera's files in datadir, and the agent's files in /run. A method with a context
// returns when the context ends, because a failed disk may never answer.
type Files interface {
	monitor.Disk
	// Grastate reads grastate.dat. The error is fs.ErrNotExist if there is none.
	Grastate(ctx context.Context) ([]byte, error)
	// SetSafeToBootstrap replaces grastate.dat with the given state and safe_to_bootstrap: 1.
	SetSafeToBootstrap(context.Context, wsrep.Grastate) error
	// DeleteTruncated deletes files that a crash or a full disk has truncated, if they are empty of
	// data and prevent the start of the server. It returns their names.
	DeleteTruncated(ctx context.Context) ([]string, error)
	// Gvwstate reads gvwstate.dat. It returns the zero value if there is none, as after an orderly
	// stop and with pc.recovery=no.
	Gvwstate(ctx context.Context) (wsrep.Gvwstate, error)
	// HideGvwstate renames gvwstate.dat. Otherwise joining servers could restore the primary
	// component of their last view by themselves.
	HideGvwstate(ctx context.Context) error
	// RestoreGvwstate gives gvwstate.dat its name back.
	RestoreGvwstate(ctx context.Context) error
	// DeleteGrastate deletes grastate.dat, so that Galera requests an SST.
	DeleteGrastate(ctx context.Context) error
	// MoveDatadir renames datadir, creates an empty one, and returns the new name of the old one. It
	// also moves the binary logs, whose path without the numbers is binaryLog. It returns an error if a
	// part of the data is in the directories otherData.
	MoveDatadir(ctx context.Context, binaryLog string, otherData []string) (string, error)
	// SetAside moves the data into a directory that an SST does not delete, and returns it.
	SetAside(ctx context.Context, a files.Aside) (string, error)
	// HasSystemTables reports whether datadir contains the system tables.
	HasSystemTables() bool
	// ProtectCopies moves the copies of SetAside to where an SST with the present method does not delete them.
	ProtectCopies(ctx context.Context, a files.Aside) error
	// IsFlushed reports whether Flush has ended since the last SST.
	IsFlushed(ctx context.Context) bool
	// Flush writes the changed files of datadir and of the other directories to the disk.
	Flush(others []string) error
	// Reached returns the position of the last SetReached, which outlasts a reboot and the volume of datadir.
	Reached(ctx context.Context) bootstrap.Position
	SetReached(ctx context.Context, p bootstrap.Position) error
	// HasLostSST reports whether a power cut has emptied the files of an SST.
	HasLostSST(ctx context.Context) bool
	// HasDatabases reports whether datadir contains databases other than the server's own.
	HasDatabases(ctx context.Context) (bool, error)
	// DataState returns the size of datadir and the time of its last change, without the write-sets
	// that a joining server buffers.
	DataState(ctx context.Context) (files.DataState, error)
}

// StateFile is the agent's file in /run.
type StateFile interface {
	// LoadState returns the text of the last SaveState; "" if there is none. A reboot deletes it.
	LoadState() (string, error)
	// SaveState replaces the saved state.
	SaveState(text string) error
	// Lock locks this node against other calls of the agent until this process ends.
	// isLockedByOther is true if another call has the lock.
	Lock() (isLockedByOther bool, err error)
}

// Host answers questions about the files and accounts of this machine.
type Host interface {
	Executable(path string) bool
	RegularFile(path string) bool
	Directory(path string) bool
	User(name string) bool
	Group(name string) bool
	// PrepareDirectory creates a missing directory for the user. It returns an error if the user
	// certainly cannot write to an existing one.
	PrepareDirectory(path, user, group string) error
	// MayWriteFile reports whether path is a regular file to which the user may be able to write.
	MayWriteFile(path, user string) bool
	// PublishSocket stores the path of the server's socket for the programs that move floating IPs.
	PublishSocket(socket string) error
	// Closure returns what a server must not do until its node has the floating IP; nil if no such address follows the servers.
	Closure(ctx context.Context) *admission.Closure
	// MembershipTimeout returns the time after which the running Corosync loses a silent node.
	MembershipTimeout(ctx context.Context) (time.Duration, error)
	// NotifyService returns when holdfast-takeover.service has set whether the server's new sessions wait.
	NotifyService() error
	// StartAction runs an action of this agent in the background, with the same parameters.
	StartAction(action string) error
	// BadLink returns why this node must stay out of Galera because of its link; "" if it may join.
	BadLink() string
	// IsServerUpgrading reports whether dpkg is installing the server's package.
	IsServerUpgrading(ctx context.Context) bool
}

// Journal is systemd's journal.
type Journal interface {
	// Report writes an entry about a failure of the server: the event and its time.
	Report(ctx context.Context, event string, at time.Time) error
}

// Clock is the time. Tests replace it.
type Clock interface {
	monitor.Clock
	// Sleep waits for d. It returns early with an error when ctx ends.
	Sleep(ctx context.Context, d time.Duration) error
}

// Watcher finds out whether the server has ended or is frozen. Its calls need little CPU time.
type Watcher interface {
	// AwaitEnd waits for the end of the server, but at most for limit. It returns true if the server has
	// ended or begins to stop, or if its state is unknown.
	AwaitEnd(limit time.Duration) bool
	// FrozenPID returns the server's process ID if a signal or the cgroup freezer has stopped the
	// server, else 0.
	FrozenPID() int
	Close() error
}

// The actions that the agent or systemd runs. Pacemaker does not use them.
const (
	// MoveFloatingIPsAction runs before systemd stops the server; see [service.Options]. The agent itself stops the server
	// with a signal.
	MoveFloatingIPsAction = "move-floating-ips"
	// FinishStopAction waits in the background for the end of a server that has left the cluster.
	FinishStopAction = "finish-stop"
	// FlushAction writes the files of an SST to the disk, which can take longer than Pacemaker may wait.
	FlushAction = "flush-data"
)
