package waiting

import (
	"context"
	"slices"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
)

// dependentsStartTime is how long the resources that depend on a promoted peer, like the floating
// IP, may take to start.
const dependentsStartTime = time.Second

// joinRequestInterval separates the requests of nodes whose monitors run at the same moment.
const joinRequestInterval = 500 * time.Millisecond

// donorQuietTime is how long a node may wait for a donor before pcs status shows it.
const donorQuietTime = 2 * time.Minute

// headStart is the time in which a node with data can take the free donor. Its monitor runs every three seconds.
const headStart = 10 * time.Second

// joinInTurn returns next, a Join, when it is the turn of this node and a donor is free; otherwise Wait.
func joinInTurn(ctx context.Context, n *local.Node, next Next) (Next, error) {
	s, reason, err := awaitTurn(ctx, n)
	if s == nil {
		return Next{Reason: reason}, err
	}
	if isFree, reason := findDonor(s, n.Saved.Age()); !isFree {
		return Next{Reason: reason}, nil
	}
	if mustJoinLater(s) {
		switch paused := n.Clock.Now().Sub(n.Saved.NextJoin); {
		case paused > n.Saved.Age(): // the pause begins, once in each phase
			return Next{}, n.Saved.Update(func(state *phase.State) { state.NextJoin = n.Clock.Now() })
		case paused >= 0 && paused < headStart:
			return Next{}, nil
		}
	}
	if next, err = admitJoin(ctx, n, next); next.Step != Join {
		return next, err
	}
	n.Health.ClearReason(ctx)
	n.Health.ShowJoining(ctx, "joining: the server starts") // at once, so that other waiting nodes see it
	return next, nil
}

// mustJoinLater reports whether this node needs an SST, and another waiting node may not. An SST can take hours, and if a joiner
// fails beside a single server, that server loses the majority.
func mustJoinLater(s *resource.Status) bool {
	waitsWithData := func(name string) bool {
		report, _ := s.Report(name) // an invalid report has no position
		_, isStarted := s.InstanceOn(name)
		return isStarted && report.Position.IsKnown()
	}
	return !waitsWithData(s.Own.Node) && slices.ContainsFunc(s.Listed, waitsWithData)
}

// findDonor reports whether this node, which has waited for age, may use a donor now. reason is for pcs status.
func findDonor(s *resource.Status, age time.Duration) (isFree bool, reason string) {
	if instance, _ := s.InstanceOn(s.Own.Node); !instance.Managed || s.Node(s.Own.Node).Standby {
		return false, ""
	}
	switch joiners := s.JoiningPeers(); {
	case len(joiners) == 0 || len(joiners) < len(s.Own.Peers(s.Attributes)):
		return true, ""
	case age >= donorQuietTime:
		return false, "waiting for a free donor: " + joiners[0] + " joins first"
	}
	return false, ""
}

// RequestPromotion sets the promotion score of this node when it is its turn, so that promote lets its server join the
// cluster. peer, a member of the cluster, and own are only for the log. reason is for pcs status.
func RequestPromotion(ctx context.Context, n *local.Node, peer string, own datadir.Report) (reason string, err error) {
	if s, reason, err := awaitTurn(ctx, n); s == nil {
		return reason, err
	}
	n.Log.Info("the cluster is running; requesting the promotion of this node, so that its server joins", "peer", peer, "position", own.Position)
	return "", n.CIB.Update(ctx, n.CIB.Own().Score(nodestate.PromotionScore))
}

// awaitTurn waits for a second or more, and returns the status of the cluster if the server may join then; otherwise nil,
// and the next monitor tries again. It may not if Pacemaker is about to promote another node: if two servers join a
// single one at once, each may take the connections of the other for a partition, in which the single server has no
// majority (gcomm, about 1 s). ban is the message for pcs status if a constraint forbids the promotion.
func awaitTurn(ctx context.Context, n *local.Node) (s *resource.Status, ban string, err error) {
	for _, isFirst := range []bool{true, false} {
		if s, err = n.CIB.Status(ctx); err != nil {
			return nil, "", err
		}
		if ban = s.PromotionBanReason(n.Name); ban != "" || s.Own.HasScore(s.Attributes) {
			return nil, ban, nil
		}
		// A join pauses the writes, so the resources that depend on the peer start first.
		if turn := dependentsStartTime + time.Duration(slices.Index(s.Listed, n.Name))*joinRequestInterval; isFirst {
			if err := n.Clock.Sleep(ctx, turn); err != nil {
				return nil, "", err
			}
		}
	}
	if _, hasPeer := s.PrimaryPeer(); !hasPeer || s.IsPeerAwaitingPromotion() {
		return nil, "", nil
	}
	return s, "", nil
}
