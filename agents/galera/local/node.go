// Package local is this node during one action, with what several phases do to it. The packages below it are its parts.
package local

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/health"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// Node is this node during one action.
type Node struct {
	*system.Call
	Saved     *phase.File
	CIB       *resource.Client
	Scheduler *resource.Scheduler
	Data      *datadir.Reader
	Health    *health.Publisher

	// UnreachableDonors are the members that do not reach the ports of this node for a state transfer.
	UnreachableDonors []string
	applierError      int // for which parallel appliers have probably lost the vote; 0: they have not
}

// NewNode returns the node with the state that the previous action has saved.
func NewNode(c *system.Call, memory *health.Memory) *Node {
	n := &Node{Call: c, Saved: phase.Open(c), CIB: &resource.Client{Call: c}}
	n.Scheduler = &resource.Scheduler{CIB: n.CIB}
	n.Data = &datadir.Reader{Call: c, Saved: n.Saved, Scheduler: n.Scheduler}
	n.Health = &health.Publisher{Call: c, Saved: n.Saved, CIB: n.CIB, Memory: memory}
	return n
}

// Result is what a monitor has found, if the resource has not failed.
type Result struct {
	Code      ocf.Code
	Reason    string // the message for pcs status; "" if an operator has nothing to do
	IsPending bool   // the fitness may change within moments
}

// The time for an orderly stop of a server that could not join. It has written nothing of its own,
// so killing it loses nothing. A server that does not answer yet may be waiting for a primary
// component, and then ignores SIGTERM.
const (
	JoinerGracePeriod       = 10 * time.Second
	SilentJoinerGracePeriod = 500 * time.Millisecond
)

// LongestJoinPause limits the pause after a join that the donor has ended. Each attempt can delay the writes for a moment.
const LongestJoinPause = 2 * time.Minute

// ErrUpgrade means that dpkg is installing the server's package. Its scripts stop mariadb.service
// up to three times and change datadir (preinst and postinst of mariadb-server), so a server that
// starts meanwhile fails repeatedly.
var ErrUpgrade = errors.New("dpkg is installing mariadb-server; the server starts afterwards. If dpkg hangs, kill it and run: dpkg --configure -a")

// errStopping means that the process of the last server has not ended yet.
var errStopping = errors.New("the last server is still shutting down; the node joins the cluster afterwards")

// IsTemporary reports whether the problem ends without an operator: an upgrade of the server's
// package, a shutdown, or a run that reads the data.
func IsTemporary(err error) bool {
	return errors.Is(err, ErrUpgrade) || errors.Is(err, errStopping) || errors.Is(err, datadir.ErrRecovering) || errors.Is(err, datadir.ErrReadingView)
}

// IsJoining reports whether the server is joining while no action waits for it. A demote then only
// follows the deleted score, and must not stop the server.
func (n *Node) IsJoining(ctx context.Context) bool {
	if n.Saved.Phase != phase.Joining {
		return false
	}
	unit, err := n.Server.State(ctx)
	return err == nil && !unit.IsDown()
}

// IsApplying reports whether an applier runs a DDL statement or changes rows.
func (n *Node) IsApplying(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, system.AnswerTimeout)
	defer cancel()
	work, _ := n.Database.Work(ctx) // after an error, the other signs of progress count
	return work.IsApplier && work.Kind >= fitness.Applying
}

// IsStopping reports whether a server still runs although its demote or stop has returned. In doubt it does.
func (n *Node) IsStopping(ctx context.Context) bool {
	pid, err := strconv.Atoi(n.Saved.StoppingPID)
	if err != nil {
		return false
	}
	unit, err := n.Server.State(ctx)
	return err != nil || unit.IsStopping(pid)
}

// RequireStopped returns errStopping while the last server shuts down. Afterwards, it deletes what has shown this.
func (n *Node) RequireStopped(ctx context.Context) error {
	switch {
	case n.Saved.StoppingPID == "":
		return nil
	case n.IsStopping(ctx):
		return errStopping
	}
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	if err := n.CIB.Update(ctx, n.CIB.Own().Deletions(nodestate.Stopping)...); err != nil {
		return err
	}
	return n.Saved.Update(func(s *phase.State) { s.StoppingPID = "" })
}

// ShutdownWait is how long actions wait for the end of a server that has left the cluster, if Pacemaker has no other work.
// A small database needs less. So "pcs node standby --wait" normally returns after the end of the process.
const ShutdownWait = 10 * time.Second

// DeleteAttributes deletes the transient attributes of the resource on this node: the promotion score, the report,
// the fitness, and the choices of an operator. It sets nodestate.Stopping if the process of the server still runs.
func (n *Node) DeleteAttributes(ctx context.Context) error {
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	own := n.CIB.Own()
	stopping := own.Change(nodestate.Stopping, nodestate.Flag(n.Saved.StoppingPID != ""))
	changes := slices.Concat([]pacemaker.Change{stopping}, own.ReportDeletions(), own.FitnessChanges(fitness.Verdict{}), []pacemaker.Change{own.Score("")})
	if err := n.CIB.Update(ctx, changes...); err != nil {
		return err
	}
	n.CIB.SetCached(pacemaker.Attributes{n.Name: {stopping.Name: stopping.Value}}) // saves the next reading: a failover waits for the action
	return nil
}

// restartError returns the error with which Pacemaker restarts a server, if the verdict requires this. The stop then
// kills the server. The monitor does not, because it also runs while the resource is unmanaged.
func (n *Node) restartError(v fitness.Verdict) error {
	if v.Action != fitness.Restart && v.Action != fitness.TakeOut {
		return nil
	}
	n.markForKill()
	if v.Action == fitness.TakeOut {
		return ocf.Errorf(ocf.ErrGeneric, "the server holds up the other nodes, or its backlog exceeds max_backlog (%s); it joins again after a restart", v.Cause)
	}
	return ocf.Errorf(ocf.ErrGeneric, "the server hangs: it has not advanced for %v (restart_after): %s", n.Limits.RestartAfter, v.Reason)
}

// markForKill lets the next stop kill the server at once.
func (n *Node) markForKill() {
	if err := n.Saved.Update(func(s *phase.State) { s.GivenUp = n.Clock.Now() }); err != nil {
		n.Log.Warn("could not save the agent's state file; the stop of the server may take long", "error", err)
	}
}
