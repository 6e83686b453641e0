package alter

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

const (
	attemptPause = 3 * time.Second
	// shortQueue is Galera's default limit for flow control. A node with a shorter queue has caught up.
	shortQueue = 16
	// catchUpPatience ends the wait of a node that is slower than the writers. Flow control then helps it.
	catchUpPatience = 5 * time.Minute
	// inspectionTime keeps a server that is locked from delaying the next order.
	inspectionTime = 5 * time.Second
)

// worker follows the order on one node.
type worker struct {
	*Service
	settings settings
	order    schemachange.Order
	ordered  time.Time // when the holder last reported

	memory
	build *build
	// After a build that has applied nothing: the shortest queue so far, and when it was reached.
	shortest      int64
	shortestSince time.Time
}

// memory is what a worker knows of one job, besides what it can read from the server.
type memory struct {
	job         string
	part        schemachange.Part
	hasRoom     bool // for the whole job
	hasRebuilt  bool
	hasCopied   bool
	attempts    int
	nextAttempt time.Time
}

func (w *worker) step(ctx context.Context, r Round) error {
	// A new holder needs some seconds for its first order.
	if order := r.order(); order != nil {
		w.order, w.ordered = *order, time.Now()
	} else if w.build == nil || time.Since(w.ordered) > patience {
		w.order = schemachange.Order{}
	}
	isHolder, j := r.Holder == w.Name, w.order.Job
	if b := w.build; b != nil && (b.job.ID != j.ID || w.order.Builder != w.Name || b.isOnHolder != isHolder) {
		b.cancel()
	}
	w.collect()
	if j.ID != "" && w.job != j.ID && w.build == nil { // a failover leaves a gap between two orders for one job
		w.memory = memory{job: j.ID}
	}
	w.hasCopied = w.hasCopied && isHolder // the next holder begins the copy again
	defer func() { w.report(func(p *schemachange.Pulse) { p.Part = w.part }) }()
	own, isMember := r.Members[w.Name]
	if w.followCatchUp(own, isHolder); j.ID == "" && !w.order.IsOneApplier && len(w.settings.changed) == 0 && w.build == nil {
		w.part = schemachange.Part{Failure: w.part.Failure}
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, inspectionTime)
	defer cancel()
	err := w.Server.withSession(limited, func(conn *mariadb.Conn) error {
		if err := w.applySettings(limited, conn, own); err != nil || j.ID == "" || !isMember || j.ID != w.job {
			return err
		}
		if err := w.inspect(limited, conn, j, own); err != nil || !w.isDue(j, own) {
			return err
		}
		b := &build{job: j, isOnHolder: isHolder, isSuccessor: func() bool { return w.lastRound().Successor == w.Name }}
		if err := w.settings.apply(limited, conn, w.wantedSettings(b, own)); err != nil {
			return err
		}
		w.build = b
		b.start(ctx, w.Server)
		return nil
	})
	if w.part.Activity, w.part.IsCopying = "", false; w.build != nil {
		w.part.Activity, w.part.IsCopying = w.build.activity()
	} else if !w.shortestSince.IsZero() {
		w.part.Activity = "catches up"
	}
	if errors.Is(err, mariadb.ErrNoServer) { // the verdict shows that
		return nil
	}
	return err
}

func (w *worker) isDue(j schemachange.Job, own Member) bool {
	return w.order.Builder == w.Name && j.State == schemachange.Working && own.IsSynced && w.build == nil && w.shortestSince.IsZero() &&
		!w.part.IsBuilt && w.part.Failure.Number == 0 && time.Now().After(w.nextAttempt)
}

// collect notes the result of a build that has ended.
func (w *worker) collect() {
	b := w.build
	if b == nil || !b.hasEnded() {
		return
	}
	if w.build = nil; !b.isOnHolder {
		w.shortest, w.shortestSince = -1, time.Now()
	}
	switch err := b.err; {
	case err == nil:
		w.hasRebuilt, w.hasCopied = b.job.Kind == schemachange.Rebuild, b.job.Kind == schemachange.CopyTable
	case errors.Is(err, context.Canceled):
	// A rebuild repeats the changes of its clients in their order, and can find a duplicate that a later change removes.
	case w.attempts+1 < mostAttempts(b.job) && (isPassing(err) || mariadb.Number(err) == duplicateRow):
		w.attempts, w.nextAttempt = w.attempts+1, time.Now().Add(attemptPause)
		w.Say(fmt.Sprintf("the schema change of %s begins again on this node: %v", b.job.Table, err))
	default:
		w.part.Failure = newFailure(b.job, w.Name, err)
	}
}

// mostAttempts limits the builds that other statements end, or that wait too long for a lock. The tool of a copy waits by itself.
func mostAttempts(j schemachange.Job) int {
	if j.IsLocal() {
		return 10
	}
	return 3
}

// followCatchUp ends the time in which a node stays desynced after its build. Its backlog would otherwise slow down all writes.
func (w *worker) followCatchUp(own Member, isHolder bool) {
	switch {
	case w.shortestSince.IsZero():
	case isHolder, w.shortest >= 0 && own.Queue < shortQueue, time.Since(w.shortestSince) > catchUpPatience:
		w.shortestSince = time.Time{}
	case w.shortest < 0 || own.Queue < w.shortest:
		w.shortest, w.shortestSince = own.Queue, time.Now()
	}
}

func (w *worker) wantedSettings(b *build, own Member) map[string]string {
	const largestRowLog = "1099511627776" // only the disk limits the changes during a build
	wanted := map[string]string{}
	// A long queue can still have the statement.
	if _, isLimited := w.settings.changed[appliersVariable]; w.order.IsOneApplier || isLimited && own.Queue >= shortQueue {
		wanted[appliersVariable] = "1"
	}
	switch isBuilding := b != nil && b.job.IsLocal(); {
	case isBuilding && b.isOnHolder:
		wanted[rowLogVariable] = largestRowLog
	case isBuilding, !w.shortestSince.IsZero():
		wanted[desyncVariable] = "1"
	}
	return wanted
}

func (w *worker) applySettings(ctx context.Context, conn *mariadb.Conn, own Member) error {
	if w.build == nil && w.settings.areForBuild() { // the server goes on with the statement of a service that has crashed
		if err := killBuilds(ctx, conn); err != nil {
			return err
		}
	}
	if err := w.settings.apply(ctx, conn, w.wantedSettings(w.build, own)); err != nil {
		return err
	}
	if w.part.Appliers = 0; !w.order.IsOneApplier {
		return nil
	}
	count, err := readStatus(ctx, conn, "wsrep_applier_thread_count")
	w.part.Appliers, _ = strconv.Atoi(count) // then the node has not followed yet
	return err
}

// stop leaves the server as it was before the job.
func (w *worker) stop(ctx context.Context) {
	if w.build != nil {
		w.build.cancel()
		select {
		case <-w.build.ended:
		case <-ctx.Done():
		}
	}
	if len(w.settings.changed) > 0 {
		// After a failure, the next start of the service does this.
		_ = w.Server.withSession(ctx, func(conn *mariadb.Conn) error { return w.settings.apply(ctx, conn, nil) })
	}
}
