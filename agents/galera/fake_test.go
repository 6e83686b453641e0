package main

import (
	"bytes"
	"maps"
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/agents/galera/transfer"
	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// simulation is a cluster in memory: nodes with their data and servers, node attributes, and
// Galera's rules for starting and joining. Tests run actions of the agent on its nodes, and check
// the result.
type simulation struct {
	t     *testing.T
	nodes []*fakeNode

	attrs             pacemaker.Attributes // the transient attributes of the nodes
	permanent         pacemaker.Attributes // the permanent attributes of the nodes
	requested         []pacemaker.Change   // the changes that the agent requested without waiting for them
	requestsFail      bool                 // such requests fail
	noStatus          bool                 // crm_mon fails
	noUpdates         bool                 // transient attributes cannot be written
	delayed           []pacemaker.Change   // the changes that wait for Corosync
	delayedUntil      time.Time
	noRecords         bool // permanent attributes cannot be written
	noQuorum          bool
	properties        map[string]string
	closed            map[string]bool // ports, by "FROM TO PORT"
	membershipTimeout time.Duration   // of Corosync; negative: it does not answer
	floatingIP        string          // the node with the floating IP; "": the cluster has none
	cibReads          int             // how often the agent read the attributes of this node from the CIB
	duringUpdate      func()          // called while an update waits for the CIB; may be nil
	beforeStatus      func()          // called before each reading of the cluster's status; may be nil

	now         time.Time
	actionBegin time.Time // when the last action began
	output      string    // what the last action logged

	history          string     // the UUID that a new cluster gets
	lastAcknowledged int64      // the highest seqno of an acknowledged write
	bootstraps       int        // how often the agent bootstrapped a cluster
	noteDir          string     // if it is set, the servers have sessions for package shortwait
	hasArbitrator    bool       // an arbitrator on another machine votes
	view             wsrep.View // the last primary view
	ddls             int        // how many DDL statements were interrupted

	// callsUntilKill is the number of calls to other systems after which the agent is killed. 0: it is
	// not killed. -1: the running action was killed.
	callsUntilKill int
}

// killed is the panic that ends a killed agent.
type killed struct{}

// fakeNode is a node of the simulation: its state in Pacemaker, its server and its datadir.
type fakeNode struct {
	s    *simulation
	name string
	env  map[string]string // more environment variables for the agent

	// Pacemaker
	online          bool
	lost            bool   // not fenced, because fencing is disabled
	role            string // Stopped, Unpromoted or Promoted
	failed          bool   // Pacemaker has recorded a failure
	unmanaged       bool   // as in maintenance mode
	unprobed        bool   // the probe has not finished
	banned          bool   // Pacemaker does not start the resource here
	promotionBan    string // the constraint that forbids the promotion here
	demoted         int    // how often the agent ran demote
	statusMessage   string // the message in pcs status
	needsSuccess    bool   // Pacemaker needs a success of the monitor before OCF_DEGRADED
	failuresCleared int    // how often the agent cleared the failure from pcs status

	// The server and its unit
	running            bool
	primary            bool // in the primary component
	hung               bool // runs, but does not answer
	frozen             bool // stopped by a signal or the cgroup freezer
	stopping           bool // the unit is deactivating
	killedAfterLeave   bool // a stop takes too long, and the server is killed after it has left the cluster
	noUnit             bool // mariadb.service is not installed
	upgrade            bool // dpkg is installing the server's package
	hasDropIn          bool // the agent's drop-in is installed
	startOptions       service.StartOptions
	donors             []string      // the preferred donors of the last start
	configuredDonor    string        // wsrep_sst_donor in the configuration
	startError         string        // the server does not start, and logs this error
	result             string        // the unit's Result, as "success" or "signal"
	grace              time.Duration // the grace period of the last stop
	strayPID           int           // a server outside of the unit
	configError        string        // why the server's option files cannot be read
	socket             string        // on which the server listens
	cachedSocket       string        // the socket in the cached configuration
	hasArbitrator      bool          // an arbitrator votes for this node
	arbitratorStarts   int
	arbitratorSettings arbitrator.Settings // the last ones
	badLink            string              // why the node stays out

	shutdownDuration  time.Duration // after the server has left the cluster
	shutdownEnds      time.Time     // zero: no shutdown goes on
	ignoresSIGTERM    bool          // the server stays in the cluster until it is killed
	wasKilled         bool          // by the last stop
	restartFile       string        // sets Restart=
	backgroundActions []string      // that the agent has started

	// wsrep_provider_options in the option files, and in the cached configuration, which the arbitrator reads
	options, cachedOptions string

	// Answers to queries
	status             mariadb.Status  // of a member; the zero value: synced
	timeouts           int             // the number of queries that time out at once
	lostQueries        int             // the number of queries of a member that time out at their deadline
	refusedConnections int             // the number of queries that find no free connection
	nonPrimaryAnswers  int             // the number of queries that a member answers with non-Primary
	queryDurations     []time.Duration // of the next queries in a monitor
	leftWithStatus     string          // Galera has closed its connection, and the cluster status is this

	work           mariadb.Work
	cpuSeconds     int       // that the server has used
	isReleased     bool      // from flow control
	pausedSince    time.Time // when its flow control paused the cluster
	isOutvoted     bool      // until the server ends
	ignoresRelease bool      // it goes on pausing the cluster
	isDeadlocked   bool      // its appliers do nothing
	appliers       int       // wsrep_slave_threads
	cacheOverflow  int64
	hasLostVote    bool // in its log
	hasLostOnDDL   bool
	orderError     int // of its lost vote
	transfers      []transfer.Connection
	hasIOError     bool // in its log

	// Joining
	hasStartedWithOne bool // applier
	joinDuration      time.Duration
	joinStarted       time.Time // zero: the server is not joining
	joinDestroysData  bool      // a join fails, and leaves unreadable data
	istFails          bool      // the next IST ends after one transaction, and Galera closes its connection
	received          int64     // bytes of the state transfer after the first 123 MB
	dataChanged       time.Time // when the state transfer last wrote

	// The datadir
	innodb               bootstrap.Position // of the last transaction in the data
	grastate             string             // the content of grastate.dat; "": no file
	gvwstate             []string           // the members in gvwstate.dat
	hiddenGvwstate       []string           // the members in the renamed gvwstate.dat
	view                 wsrep.View         // the last primary view in the server's tables
	viewUnreadable       bool               // the run of the server that reads the view fails
	viewDuration         time.Duration      // of that run
	hasLateView          bool               // it has outlasted its action
	asideError           string             // why the data cannot be set aside
	asideData            bootstrap.Position // of the data that were set aside
	empty                bool               // no system tables
	databases            bool               // clients have created databases
	diverged             bool               // the data contain transactions that the cluster lacks
	interruptedDDL       int                // the last interrupted DDL statement that was executed in part
	preparedTransactions bool               // the recovery fails until they are rolled back
	mounted              bool               // the datadir is a mount point, and cannot be renamed
	otherData            []string           // directories outside of the datadir with a part of the data
	movedData            bootstrap.Position // of the data in the renamed datadir
	movedLogs            string             // the path of the binary logs that were moved with it
	prepared             map[string]bool    // the directories that the agent has prepared since it renamed the datadir
	missing              map[string]bool    // files and accounts that do not exist
	readOnly             map[string]bool    // directories that the server's user cannot write to
	writable             map[string]bool    // existing files there that the server's user can write to

	// The disk
	freeSpace         uint64 // in bytes
	binaryLogSpace    uint64 // free on the disk of the binary logs
	redoLogDir        string
	lastWrite         time.Time // to the redo log
	fileSystemStalled bool      // reads and writes of files block
	diskStalled       bool      // the server's blocked thread never continues
	noBlockedThreads  bool      // no thread of the server waits for the disk
	contextSwitches   uint64    // of the blocked thread

	// The recovery run, which reads the position from the data
	recoveries       int
	recoveryDuration time.Duration // after a crash
	rollbackDuration time.Duration // of prepared transactions
	recoveryEnds     time.Time     // the end of a run that outlasts its action
	recoverAs        string        // the log of the run; "": it contains the position

	// The agent
	stateFile        string // the saved state
	stateNotWritable bool
	locked           bool // another call of the agent has the lock
	truncatedChecks  int  // how often the agent searched for truncated files
	hasUnflushedSST  bool
	flushesSlowly    bool                 // the flush in the background does not end until the test runs its action
	reached          bootstrap.Position   // of SetReached
	journalEvents    map[string]time.Time // what the agent wrote to the journal
}

// newSimulation returns three online nodes without data. The resource is stopped on all of them.
func newSimulation(t *testing.T) *simulation {
	s := &simulation{t: t, attrs: pacemaker.Attributes{}, permanent: pacemaker.Attributes{}, now: time.Now(), history: historyA, lastAcknowledged: -1}
	s.properties, s.closed = map[string]string{}, map[string]bool{}
	for _, name := range []string{"db1", "db2", "db3"} {
		s.nodes = append(s.nodes, &fakeNode{
			s: s, name: name, online: true, freeSpace: 1 << 30, role: "Stopped", innodb: bootstrap.NoPosition(), env: map[string]string{}, socket: defaultSocket,
			redoLogDir: "/var/lib/mysql", binaryLogSpace: 1 << 30,
		})
		s.attrs[name], s.permanent[name] = map[string]string{}, map[string]string{}
	}
	return s
}

// defaultSocket is the server's socket on Debian.
const defaultSocket = "/run/mysqld/mysqld.sock"

const historyA = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"

func (s *simulation) node(name string) *fakeNode {
	for _, n := range s.nodes {
		if n.name == name {
			return n
		}
	}
	s.t.Fatalf("no node %s", name)
	return nil
}

// stopServerAt gives the node the data of a server that was stopped in order.
func (n *fakeNode) stopServerAt(history string, seqno int64, safe bool) {
	n.lastWrite = n.s.now
	n.innodb = bootstrap.Position{UUID: history, Seqno: seqno}
	n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: n.innodb, SafeToBootstrap: safe})
}

// crashServerAt gives the node the data of a server that crashed.
func (n *fakeNode) crashServerAt(history string, seqno int64) {
	n.lastWrite = n.s.now
	n.innodb = bootstrap.Position{UUID: history, Seqno: seqno}
	n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: history, Seqno: -1}})
}

// crashServersAt calls crashServerAt for all nodes.
func (s *simulation) crashServersAt(history string, seqno int64) {
	for _, n := range s.nodes {
		n.crashServerAt(history, seqno)
	}
}

// savedState returns the state that the agent saved on the node.
func (n *fakeNode) savedState() phase.State {
	saved, err := phase.ParseState(n.stateFile)
	if err != nil {
		n.s.t.Fatal(err)
	}
	return saved
}

func (n *fakeNode) writeGrastate(state wsrep.Grastate) { n.grastate = string(state.Format()) }

// killServer ends the server like kill -9.
func (n *fakeNode) killServer() {
	n.running, n.primary, n.hung, n.joinStarted = false, false, false, time.Time{}
	n.isOutvoted = false
}

// reboot ends all processes on the node, and deletes its files in /run and its transient attributes.
func (n *fakeNode) reboot() {
	n.killServer()
	n.stateFile, n.cachedSocket, n.hasDropIn, n.s.attrs[n.name] = "", "", false, map[string]string{}
	n.role, n.hasArbitrator = "Stopped", false
}

// runAction runs one action of the agent on a node, as Pacemaker does.
func (s *simulation) runAction(node, action string, env ...string) (ocf.Code, string) {
	n := s.node(node)
	vars := map[string]string{
		"OCF_RESKEY_wsrep_cluster_address": "gcomm://db1,db2,db3",
		"OCF_RESKEY_CRM_meta_on_node":      node,
		"OCF_RESKEY_CRM_meta_promoted_max": "3",
		"OCF_RESKEY_CRM_meta_timeout":      "60000",
		"OCF_RESKEY_CRM_meta_interval":     "10000",
		"OCF_RESOURCE_INSTANCE":            "galera",
	}
	maps.Copy(vars, n.env)
	for _, e := range env {
		k, v, _ := strings.Cut(e, "=")
		vars[k] = v
	}
	s.actionBegin = s.now
	var stderr bytes.Buffer
	a := agentDefinition(&agent{newDeps: func(set system.Settings) system.Deps {
		server, files := &fakeServer{s, n}, &fakeFiles{s, n, set.RedoLogDir}
		return system.Deps{
			Server: server, Helper: server, ServerLog: server, Watcher: server, Database: s.database(n, set.Socket), Appliers: fakeAppliers{n}, NoteDir: s.noteDir,
			Cluster: &fakeCluster{s, n}, Files: files, StateFile: files, Host: &fakeHost{n}, Clock: &fakeClock{s, n}, Journal: fakeJournal{n},
			Network: fakeNetwork{n},
		}
	}})
	if action == "demote" {
		n.demoted++
	}
	code := ocf.Run(s.t.Context(), a, ocf.Env{
		Args: []string{action}, Getenv: func(k string) string { return vars[k] }, Stdout: &stderr, Stderr: &stderr,
	})
	s.output = stderr.String()
	_, reason, _ := strings.Cut(s.output, "ocf-exit-reason:")
	reason, _, _ = strings.Cut(reason, "\n")
	if s.callsUntilKill < 0 {
		s.callsUntilKill = 0 // this action was killed; the next one is not
	}
	if code == ocf.Degraded || code == ocf.DegradedPromoted { // Pacemaker treats the instance as healthy, and shows the reason
		n.statusMessage = reason
		code = map[ocf.Code]ocf.Code{ocf.Degraded: ocf.Success, ocf.DegradedPromoted: ocf.RunningPromoted}[code]
	}
	if testing.Verbose() {
		s.t.Logf("%s %s -> %s\n%s", node, action, code, stderr.String())
	}
	return code, reason
}

// countCall is called for each call of the agent to another system. It kills the agent after
// callsUntilKill calls.
func (s *simulation) countCall() {
	if s.callsUntilKill > 0 {
		if s.callsUntilKill--; s.callsUntilKill == 0 {
			s.callsUntilKill = -1
			panic(killed{})
		}
	}
}

func names(nodes []*fakeNode) []string {
	list := make([]string, 0, len(nodes))
	for _, n := range nodes {
		list = append(list, n.name)
	}
	return list
}
