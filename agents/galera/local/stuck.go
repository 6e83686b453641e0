package local

import (
	"context"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

const (
	// claimTimeout is how long one check keeps its claim. A rival withdraws within moments.
	claimTimeout = 3 * time.Second
	// leaveTimeout limits the wait for a server that was told to leave the cluster. It normally needs a tenth of a second.
	leaveTimeout = 5 * time.Second
	// turnQuietTime is how long a stuck server waits before pcs status shows why. Each new message costs a transition.
	turnQuietTime = 20 * time.Second
)

// Act carries out what a verdict requires of the server, whose status is st. It returns the message for pcs status, or
// the error with which Pacemaker restarts the server.
func (n *Node) Act(ctx context.Context, v fitness.Verdict, st mariadb.Status) (alarm string, err error) {
	if err := n.endBlockedTransfer(ctx, v, st); err != nil {
		n.Log.Warn("could not check or end the state transfer of this donor; the next monitor tries again", "error", err)
	}
	n.LimitAppliers(ctx, st, v.SeesStuckNode)
	if err := n.restartError(v); err != nil || v.Cause != fitness.Stuck {
		return v.Alarm, err
	}
	mustRestart := st.Closed || !n.Saved.GivenUp.IsZero() // an earlier check has had the turn
	obstacle := "it restarts when a node that works is ahead of it"
	if v.MustLeave && !mustRestart {
		mustRestart, obstacle = n.leaveInTurn(ctx, v, st)
	}
	switch {
	case mustRestart:
	case system.Elapsed(n.Clock, v.Since) < turnQuietTime:
		return n.Saved.DegradedReason, nil
	default:
		return "the server is stuck; " + obstacle, nil
	}
	n.markForKill()
	return "", ocf.Errorf(ocf.ErrGeneric, "%s", v.Reason)
}

// leaveInTurn lets a stuck server leave the cluster if it is its turn. Otherwise it returns why not.
func (n *Node) leaveInTurn(ctx context.Context, v fitness.Verdict, st mariadb.Status) (mustRestart bool, obstacle string) {
	claimed := v
	defer func() {
		if !mustRestart && !claimed.Claimed.IsZero() {
			n.Health.Show(ctx, v)
		}
	}()
	for begin := n.Clock.Now(); system.Elapsed(n.Clock, begin) < claimTimeout || obstacle == ""; {
		t, err := n.observeTurn(ctx)
		if err != nil {
			n.Log.Warn("could not read the votes of the other nodes; the next monitor tries again", "error", err)
			return false, "it restarts when Pacemaker answers"
		}
		t.RequestsPause, t.Claim = st.RequestsPause, claimed.Claimed
		var step fitness.Step
		memory := n.Health.Monitor().Memory
		step, obstacle, *memory = fitness.TakeTurn(*memory, t, n.Limits)
		n.Health.SaveMemory()
		switch step {
		case fitness.Wait:
			return false, obstacle
		case fitness.Claim:
			claimed.Claimed = t.At
			n.Health.Show(ctx, claimed)
		case fitness.Hold:
			if n.Clock.Sleep(ctx, system.PollInterval) != nil {
				return false, obstacle
			}
		case fitness.Leave, fitness.LeaveOrKill:
			return n.leave(ctx) || step == fitness.LeaveOrKill, "it does not leave the cluster in order"
		}
	}
	return false, obstacle
}

// observeTurn reads the nodes, and then Galera's view. So the view shows each server that has left before its claim ended.
func (n *Node) observeTurn(ctx context.Context) (fitness.Turn, error) {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return fitness.Turn{}, err
	}
	view, err := n.Files.Gvwstate(ctx)
	own, others := s.Voters()
	return fitness.Turn{At: n.Clock.Now(), Own: own, Others: others, Nodes: len(s.Listed), View: view.Members}, err
}

// leave lets the server leave the cluster in order, and reports whether it has. Galera then deletes gvwstate.dat.
func (n *Node) leave(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	begin := n.Clock.Now()
	limited, cancelStatement := context.WithTimeout(ctx, system.AnswerTimeout/2)
	defer cancelStatement()
	if err := n.Appliers.Leave(limited); err != nil {
		n.Log.Warn("the stuck server may not leave the cluster in order", "error", err)
	}
	for {
		if view, err := n.Files.Gvwstate(ctx); err == nil && len(view.Members) == 0 {
			return true
		}
		if system.Elapsed(n.Clock, begin) >= leaveTimeout || n.Clock.Sleep(ctx, system.PollInterval) != nil {
			return false
		}
	}
}
