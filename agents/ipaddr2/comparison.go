package main

import (
	"context"
	"os"
	"strconv"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/internal/rules/equality"
	"holdfast/ocf"
)

const (
	comparisonTimeout = 8 * time.Second
	comparisonPoll    = 50 * time.Millisecond
)

// awaitComparison delays a planned move until holdfast-cluster.service has compared the nodes after the last DDL. A node that
// differs then has its attribute, and Pacemaker chooses the target anew. The node serves its clients meanwhile.
func (a *agent) awaitComparison(ctx context.Context, req *ocf.Request) {
	if _, err := os.Stat(a.comparedFile); err != nil || floating.IsForReading(req.Resource()) {
		return
	}
	ctx, cancel := limitWait(ctx, comparisonTimeout)
	defer cancel()
	isPlanned := func() bool {
		return a.server.CheckPrimary() == nil && a.cluster.CheckPlannedMove(ctx, req.Meta.OnNode(), req.Resource()) == nil
	}
	if !isPlanned() {
		return
	}
	begun, began := a.countStatements(ctx), time.Now()
	for checked := began; ; time.Sleep(comparisonPoll) {
		text, err := os.ReadFile(a.comparedFile)
		compared, _ := strconv.ParseInt(string(text), 10, 64) // the service replaces the file as a whole
		if err != nil || compared >= begun {
			break
		}
		isDue := time.Since(checked) > 10*comparisonPoll
		if ctx.Err() != nil || a.server.CheckPrimary() != nil || isDue && !isPlanned() {
			req.Log.Warn("moving before the nodes are compared after the last DDL")
			return
		} else if isDue {
			checked = time.Now()
		}
	}
	if waited := time.Since(began); waited > comparisonPoll {
		req.Log.Info("waited until the nodes were compared after the last DDL", "duration", waited.Round(time.Millisecond))
	}
}

// countStatements returns [equality.Pulse.Statements], or 0 if the server does not answer.
func (a *agent) countStatements(ctx context.Context) int64 {
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return 0
	}
	defer conn.Close()
	rows, _ := conn.Query("SHOW GLOBAL STATUS WHERE " + equality.StatementCounters) // then there are none
	var count int64
	for _, row := range rows {
		n, _ := strconv.ParseInt(row[1], 10, 64) // the server prints numbers
		count += n
	}
	return count
}
