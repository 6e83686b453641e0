package fitness

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

const (
	// unexplainedLimit is how long commits may wait without a visible cause. They also wait while Galera excludes a
	// lost member, which is no fault of this node.
	unexplainedLimit = 10 * time.Second
	// alarmDelay is how long a problem that can end by itself lasts before pcs status shows it.
	alarmDelay = 5 * time.Second
	// LagLimit is the number of queued write-sets from which a desynced server reads old data. The queue of a synced
	// server is much shorter, because it can slow down the cluster.
	LagLimit = 1000
	// lastWriteLimit is the greatest age of a write that counts as the last one before a hang. A server with few writes
	// had simply nothing to write.
	lastWriteLimit = 5 * time.Second
)

// The reasons that programs and people know from earlier releases.
const (
	reasonNoAnswer     = "server does not answer in time"
	reasonNoConnection = "no free connection: clients use all of them"
	reasonDiskStalled  = "disk stalled: it does not answer"
	reasonLagging      = "lags behind the cluster"
)

// finding is a fitness with its texts.
type finding struct {
	Value
	reason string
	// remedy is the message for pcs status if an operator has to act.
	remedy      string
	servesReads bool // only for an unfit or recovered node
}

func usable(cause Cause, reason string) finding {
	return finding{Level: Usable, Cause: cause, reason: reason, servesReads: true}
}

func unfit(cause Cause, reason string) finding {
	return finding{Level: Unfit, Cause: cause, reason: reason}
}

func (f finding) from(begin time.Time) finding { f.Since = begin; return f }
func (f finding) with(remedy string) finding   { f.remedy = remedy; return f }
func (f finding) reading(serves bool) finding  { f.servesReads = serves; return f }

func (f finding) movesReaders() bool { return f.Level != Good && !f.servesReads }

// text returns the reason for people.
func (f finding) text() string {
	if f.IsStall() {
		return "writes wait since " + f.Since.UTC().Format(time.RFC3339) + " for " + f.reason
	}
	return f.reason
}

// alarm returns the message for pcs status: the remedy at once, and any other problem of clients after alarmDelay.
func (f finding) alarm(now time.Time) string {
	switch {
	case f.remedy != "" || !hasLasted(f.Since, now, alarmDelay):
		return f.remedy
	case f.IsStall():
		return f.text()
	case f.Cause == NoConnection:
		return "clients use all connections of the server; end some, or raise max_connections"
	case f.Level == Unfit:
		return "unfit since " + f.Since.UTC().Format(time.RFC3339) + ": " + f.reason
	}
	return ""
}

// slow returns the finding for a node that the others do not wait for. f is the finding without this fact.
func slow(f finding) finding {
	return unfit(Slow, "too slow: the other nodes go on without it until it has caught up").with(f.remedy).from(f.Since)
}

// find returns the worst problem of the node.
func (m *Memory) find(o Observation) finding {
	isHung := m.last.Cause == NoAnswer || m.last.Cause == DiskStalled
	switch {
	case o.Answer == Silent && (o.IsDiskStalled || m.last.Cause == DiskStalled), o.Answer == Refused && o.IsDiskStalled:
		return unfit(DiskStalled, reasonDiskStalled).from(hangBegin(o))
	case o.Answer == Silent:
		return unfit(NoAnswer, reasonNoAnswer).from(hangBegin(o))
	case o.FullOption != "":
		return unfit(DiskFull, "disk full: enlarge the disk of "+o.FullOption).
			with(fmt.Sprintf("the disk of %s is full, which can stop all writes; enlarge it, or delete files that are not MariaDB's", o.FullDirectory))
	case o.Answer != Prompt && isHung: // otherwise the floating IP would move back and forth if all servers are slow
		return m.last
	case o.Answer == Refused:
		return m.findWithoutConnection(o)
	case m.awaitsDiskRetry(o):
		return unfit(DiskFull, "disk was full: the server repeats its write within a minute")
	case m.isStuck(o):
		return m.stuckFinding()
	}
	var worst finding
	for _, f := range []finding{m.findRefusal(o), m.findWait(o), m.findLag(o)} {
		if rank(f) > rank(worst) {
			worst = f
		}
	}
	return worst.with(cmp.Or(worst.remedy, o.LoginProblem))
}

// rank orders findings by their effect on clients.
func rank(f finding) int {
	switch {
	case f.Level == Unfit:
		return 4
	case f.IsStall():
		return 3
	case f.movesReaders():
		return 2
	case f.Level == Usable:
		return 1
	}
	return 0
}

// hangBegin returns when a server stopped answering: at its last write if that was just before, or else now.
func hangBegin(o Observation) time.Time {
	if o.At.Sub(o.LastWrite) <= lastWriteLimit {
		return o.LastWrite
	}
	return o.At
}

// findWithoutConnection judges a server whose connections are all in use. Its clients may be working, and would fill
// the next server, too. But clients that wait for a commit also use up the connections.
func (m *Memory) findWithoutConnection(o Observation) finding {
	hasStopped := o.At.Sub(o.LastWrite) >= StallLimit
	switch {
	case m.last.BlocksCommits() && m.last.Cause != NonPrimary && (hasStopped || m.last.IsStall()):
		return m.last
	case o.IsDesynced && hasStopped && !o.LastWrite.IsZero():
		return locked(o).from(hangBegin(o))
	}
	return usable(NoConnection, reasonNoConnection)
}

// findRefusal returns the setting or the state with which the server refuses clients.
func (m *Memory) findRefusal(o Observation) finding {
	switch {
	case o.Port != o.CommonPort:
		return unfit(OtherPort, "port "+o.Port+" instead of "+o.CommonPort).with(fmt.Sprintf(
			"port=%s, but the other servers have port=%s; set port=%s in the option files, then restart this server", o.Port, o.CommonPort, o.CommonPort))
	case o.IsLoginRefused:
		return m.findRefusedLogin(o)
	case o.Refusal != "":
		return unfit(Refusing, "refuses clients; run SET GLOBAL "+o.Refusal).
			with("a setting keeps clients from using the server; run: mariadb -e 'SET GLOBAL " + o.Refusal + "'")
	case o.IsNotReady:
		return unfit(Refusing, "not ready: refuses queries (wsrep_ready=OFF)")
	case !o.IsSynced && !o.IsDesynced && !o.IsUnknown:
		return unfit(Refusing, cmp.Or(o.State, "unknown state")+": not Synced")
	case o.ReadOnly != "":
		return unfit(ReadOnly, "read-only: refuses writes; run SET GLOBAL "+o.ReadOnly).reading(true).
			with("the server refuses writes; run: mariadb -e 'SET GLOBAL " + o.ReadOnly + "'")
	}
	return finding{}
}

// findRefusedLogin judges a server that refuses all accounts of the agent. Accounts are replicated: if the peers
// refuse them too, an operator has changed them. If a peer does not, this server has lost its accounts.
func (m *Memory) findRefusedLogin(o Observation) finding {
	accepting := o.countPeers(func(v Value) bool { return v.Cause != NoLogin && isFit(v) })
	if accepting > 0 && m.last.Cause == NoLogin && hasLasted(m.last.Since, o.At, peerDelay) {
		return unfit(NoLogin, "refuses logins that other nodes accept").
			with("the server refuses logins that other nodes accept; if it has lost its accounts, let it join with an SST")
	}
	if o.IsUnknown {
		return usable(NoLogin, "state unknown: "+o.LoginProblem)
	}
	return usable(NoLogin, "")
}

// findWait returns why the server has committed nothing for StallLimit, although it has something to commit.
func (m *Memory) findWait(o Observation) finding {
	if !hasLasted(m.still, o.At, StallLimit) {
		return finding{}
	}
	isSameWait := !m.still.After(m.observed)
	// A stalled disk shows only after it was watched for a while, so only a commit refutes it. A desynced server can go
	// without one for hours, while it builds an index.
	o.IsDiskStalled = o.IsDiskStalled || isSameWait && m.last.Cause == DiskStalled && !o.IsDesynced
	f := explainWait(o, o.At.Sub(m.still)).from(m.still)
	// The process list does not show a long statement in its last moments, and cannot always be read.
	wasWorking := m.last.Cause == SchemaChange || m.last.Cause == LongWriteSet
	if isSameWait && (wasWorking && (f.Level == Good || f.Cause == CommitsWait) || o.IsWorkUnknown && m.last.BlocksCommits()) {
		return m.last
	}
	return f
}

// explainWait returns the cause of a wait that has lasted for the given time.
func explainWait(o Observation, lasted time.Duration) finding {
	isLocal := o.Queued > 0 || o.IsApplier // Galera has delivered what waits
	switch {
	case o.IsPaused && !isLocal && o.countPeers(isStuckPeer) > 0: // statements that wait for their turn only look like work
		return usable(FlowControl, "the flow control of "+slowPeers(o))
	case o.Work == WaitingForLock:
		return locked(o)
	case o.Work == DDL:
		return usable(SchemaChange, "a schema change (DDL), which all nodes run")
	case o.Work == LargeTransaction:
		return usable(LongWriteSet, "a large transaction")
	case o.IsDiskStalled:
		return unfit(DiskStalled, reasonDiskStalled)
	case o.Work == Applying:
		return usable(LongWriteSet, "a large transaction, or a table without a primary key")
	case o.IsDesynced && isLocal:
		return locked(o)
	case o.IsPaused && !o.RequestsPause:
		return usable(FlowControl, "the flow control of "+slowPeers(o))
	case lasted < unexplainedLimit || o.IsWorkUnknown:
		return finding{}
	case o.IsSending && !isLocal:
		return usable(LongWriteSet, "the replication of a large transaction")
	}
	return unfit(CommitsWait, "commits wait; see SHOW PROCESSLIST")
}

func locked(o Observation) finding {
	return unfit(Locked, "locked: commits wait for a global read lock, a backup or a state transfer").reading(o.Queued < LagLimit)
}

// slowPeers names the peers that may have paused the cluster.
func slowPeers(o Observation) string {
	var names []string
	for _, p := range o.Peers {
		if !hasCaughtUp(p.Value) {
			names = append(names, p.Name)
		}
	}
	return cmp.Or(strings.Join(names, " and "), "another node")
}

// findLag returns why a server that commits is behind the others. Clients continue to read there, because each move
// interrupts them. If a desynced server is far behind, they leave it until it is synced.
func (m *Memory) findLag(o Observation) finding {
	switch {
	case o.IsDesynced && (o.Queued >= LagLimit || m.last.movesReaders() && (m.last.Cause == Lagging || m.last.Cause == Locked)):
		return usable(Lagging, reasonLagging).reading(false)
	case o.IsDesynced:
		return usable(Desynced, o.State+": may lag behind the cluster")
	case hasLasted(m.pausing, o.At, StallLimit/2):
		return usable(Lagging, reasonLagging+", and pauses its writes (flow control)")
	case hasLasted(m.marked, o.At, StallLimit), m.last.Cause == Lagging && o.Queued > shortQueue:
		return usable(Lagging, reasonLagging).from(m.marked)
	}
	return finding{}
}
