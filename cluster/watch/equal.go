package watch

import (
	"context"
	"fmt"
	"io"

	"holdfast/cluster/equal"
	"holdfast/cluster/host"
	"holdfast/cluster/status"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/vote"
)

// startEqual starts what keeps the nodes equal. It lives on the pulses, so it costs an idle node no query and no message.
func (w *watcher) startEqual(ctx context.Context) {
	node := &equal.Node{
		Socket:   func() string { return w.pacemaker.details().socket },
		NoteFile: vote.File, NotifyCommand: "/usr/lib/holdfast/notify", ReadLog: equal.ReadServerLog,
	}
	w.equal = equal.NewService(w.Node, node, equal.NewCluster(w.Node, node, func(message string) { fmt.Fprintln(w.log, message) }))
	go host.Repeat(ctx, io.Discard, func() error { return node.Serve(ctx, w.Node) }) // the verdict shows a failure
	go w.equal.Run(ctx)
}

func newRound(r status.Reading) equality.Round {
	round := equality.Round{Time: r.Now, Pulses: map[string]equality.Pulse{}}
	if !r.IsPacemakerSilent && !r.IsCorosyncSilent {
		round.Nodes, round.Holder = r.Cluster.NodeNames(), r.Holder()
		for _, node := range round.Nodes {
			if r.Cluster.Attribute(node, nodestate.Differs) != "" {
				round.Differing++
			}
		}
	}
	for node, report := range r.Reports {
		if round.IsChanging = round.IsChanging || report.IsChanging; report.Equality != nil {
			round.Pulses[node] = *report.Equality
		}
	}
	return round
}
