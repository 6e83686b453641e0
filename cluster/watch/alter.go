package watch

import (
	"context"
	"fmt"
	"io"
	"strings"

	"holdfast/cluster/alter"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/status"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/pacemaker"
	"holdfast/internal/system/vote"
)

// startAlter starts the work on the jobs that change tables. The result waits for its end, which leaves the server as it was.
func (w *watcher) startAlter(ctx context.Context) (wait func()) {
	socket := func() string { return w.pacemaker.details().socket }
	w.alter = alter.NewService(w.Node, socket, w.whyNoBuild, func(message string) { fmt.Fprintln(w.log, message) })
	go host.Repeat(ctx, io.Discard, func() error { return w.alter.Serve(ctx) }) // the verdict shows a failure
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.alter.Run(ctx)
	}()
	return func() { <-ended }
}

func (w *watcher) whyNoBuild() string {
	switch {
	case w.Observe().IsLocked(state.BackupLockFile):
		return "a backup runs"
	case w.Stat(vote.File).Exists && w.alter.IsAltering(): // a node that applies nothing would hold up a vote
		return "the vote on DDL has not ended"
	}
	return ""
}

func newAlterRound(r status.Reading, v verdict.Verdict) alter.Round {
	round := alter.Round{Time: r.Now, Count: len(v.Nodes), Members: map[string]alter.Member{}}
	if own := r.Reports[r.Node].Server; own != nil {
		round.HasJobs = own.HasJobs
	}
	for _, ip := range v.FloatingIPs {
		if round.Holder == "" && !strings.HasPrefix(ip.Resource, pacemaker.ReaderPrefix) {
			round.Holder, round.Successor = ip.Holder, ip.Successor
		}
	}
	for _, n := range v.Nodes {
		if n.Vote != verdict.ByServer {
			continue
		}
		m := alter.Member{IsStaying: n.Role == verdict.Promoted || n.Role == verdict.Maintenance}
		if report := r.Reports[n.Name]; report.Server != nil {
			if m.Reported, m.IsSynced, m.Queue = r.Now, report.Server.IsSynced(), report.Server.Queue; report.Alter != nil {
				m.Pulse = *report.Alter
			}
		}
		round.Members[n.Name] = m
	}
	return round
}
