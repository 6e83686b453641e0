package main

import (
	"context"
	"log/slog"
	"time"

	"holdfast/agents/internal/arbitrator"
	"holdfast/agents/internal/badlink"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

const (
	// statusTime is the timeout of Pacemaker's tools.
	statusTime = 30 * time.Second
	// pollInterval is the time until the next update if nothing changes or the last update failed.
	pollInterval = 10 * time.Second
	// statusPause is the time between a change of the CIB and the next update, so that several
	// changes cause only one.
	statusPause = 300 * time.Millisecond
	// handOverPoll is the time between two readings of settings that await the server. The node has no vote meanwhile, so it
	// is short. After handOverWait, the voter reads the cluster again.
	handOverPoll = 5 * time.Millisecond
	handOverWait = 2 * time.Second
)

// missingVoteMessage is the value of [nodestate.Arbitrator] if garbd has had enough time to join, but is
// not a member. No monitor can report this, because a node in standby has none.
const missingVoteMessage = nodestate.NoVote + "garbd cannot join the servers; " +
	"see journalctl -u holdfast-arbitrator on this node, and check that no firewall blocks port 4567"

// manager reads Pacemaker's status and writes node attributes.
type manager interface {
	Status(ctx context.Context) (*pacemaker.Status, error)
	Update(ctx context.Context, changes ...pacemaker.Change) error
}

// voter starts and stops garbd according to [decide]. While garbd may run, this node has the attribute
// [nodestate.Arbitrator].
type voter struct {
	settings  arbitrator.Settings
	pacemaker manager
	start     func(arbitrator.Settings) (*garbd, error)
	read      func() (arbitrator.Settings, error) // the present settings
	log       *slog.Logger

	isHandOver bool // the unit was started for a planned stop of the server
	hasFailed  bool // garbd has ended by itself, and has not joined since

	cluster clusterState
	since   time.Time // when cluster last changed
	garbd   *garbd    // nil if garbd does not run
	// missingSince is since when the cluster needs this node's vote, but does not have it; otherwise zero.
	missingSince time.Time
}

// run starts and stops garbd according to [decide]. A value on changed means that the CIB may have
// changed. When ctx ends, run stops garbd and returns the error of that, if any; after other errors
// it tries again.
//
// run does not delete the node attribute; the systemd unit does this after all processes have
// ended.
func (v *voter) run(ctx context.Context, changed <-chan struct{}) error {
	v.since, v.isHandOver = time.Now(), v.settings.AwaitsServer
	timer := time.NewTimer(0)
	for {
		select {
		case <-ctx.Done():
			return v.stopGarbd()
		case status := <-v.ended():
			// garbd ends, for example, if it has found no primary component for 30 s.
			v.log.Warn("garbd ended unexpectedly", "status", status)
			v.garbd, v.since, v.hasFailed = nil, time.Now(), true
		case <-changed:
			if !v.settings.AwaitsServer && !sleepContext(ctx, statusPause) { // the server may leave at any moment
				continue
			}
		case <-timer.C:
		}
		again, err := v.update(ctx)
		if err != nil && ctx.Err() == nil {
			v.log.Warn("could not manage the arbitrator garbd; next attempt in 10 s; if this message repeats, solve the problem that the field error describes", "running", v.garbd != nil, "error", err)
		}
		if again <= 0 || err != nil {
			again = pollInterval
		}
		timer.Reset(again)
	}
}

// update reads the cluster's state, and starts or stops garbd. If garbd has to start but the node
// does not have [nodestate.Arbitrator], update only sets the attribute, and the next call starts
// garbd. The attribute is deleted after garbd has ended. nextUpdate is the time until the next
// call is necessary, or 0 if it is necessary only after a change of the cluster.
func (v *voter) update(ctx context.Context) (nextUpdate time.Duration, err error) {
	if v.garbd != nil && badlink.Read() != "" { // first, because such a link can make each call to Pacemaker wait
		v.log.Info("leaving the Galera cluster, because the link of this node is bad")
		if err := v.stopGarbd(); err != nil {
			return 0, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	attribute, err := v.readCluster(ctx)
	if err != nil {
		return 0, err
	}
	running := v.garbd != nil
	run, nextUpdate := decide(v.cluster, running, time.Since(v.since))
	wanted := v.attributeValue(run)
	switch {
	case !run && running:
		v.log.Info("leaving the Galera cluster", "servers", v.cluster.servers, "unmanaged", v.cluster.unmanaged)
		if err := v.stopGarbd(); err != nil {
			return 0, err
		}
		return nextUpdate, v.setAttribute(ctx, wanted)
	case attribute != wanted:
		// Read the status again before garbd starts. A node that bootstraps after this change waits
		// for the arbitrator; one that bootstrapped before is in the new status.
		return time.Millisecond, v.setAttribute(ctx, wanted)
	case run && !running:
		if !v.awaitServer(ctx) {
			return time.Millisecond, nil
		}
		v.log.Info("joining the Galera cluster as an arbitrator", "servers", v.cluster.servers)
		v.garbd, err = v.start(v.settings)
	}
	return nextUpdate, err
}

// awaitServer reads the settings again, and reports whether the server of this node has given up its vote. It waits for at
// most handOverWait.
func (v *voter) awaitServer(ctx context.Context) bool {
	for begin := time.Now(); ; {
		if settings, err := v.read(); err == nil { // otherwise the last ones stay
			v.settings = settings
		}
		if !v.settings.AwaitsServer {
			return true
		}
		if time.Since(begin) > handOverWait || !sleepContext(ctx, handOverPoll) {
			return false
		}
	}
}

// attributeValue returns the value that [nodestate.Arbitrator] must have. run is whether garbd should run.
func (v *voter) attributeValue(run bool) string {
	switch {
	case !v.missingSince.IsZero() && time.Since(v.missingSince) > joinAfter+joinTimeout:
		return missingVoteMessage // also between two attempts to join
	case run:
		return "true"
	}
	return ""
}

// readCluster reads the cluster's state into v, and returns this node's value of
// [nodestate.Arbitrator].
func (v *voter) readCluster(ctx context.Context) (attribute string, err error) {
	status, err := v.pacemaker.Status(ctx)
	if err != nil {
		return "", err
	}
	hasVote := v.garbd != nil && v.garbd.synced.Load()
	v.hasFailed = v.hasFailed && !hasVote
	c := galeraState(status, v.settings.Resource, v.settings.Node)
	c.hasBadLink = badlink.Read() != ""
	if c.servers != v.cluster.servers || c.unmanaged != v.cluster.unmanaged || c.hasBadLink != v.cluster.hasBadLink {
		v.since = time.Now()
	}
	c.isPlanned = !v.hasFailed && (v.isHandOver || status.Node(v.settings.Node).Standby)
	if v.cluster = c; hasVote || v.settings.AwaitsServer || !c.needsVote() {
		v.missingSince = time.Time{}
	} else if v.missingSince.IsZero() {
		v.missingSince = time.Now()
	}
	return status.Attribute(v.settings.Node, nodestate.Arbitrator), nil
}

// setAttribute sets this node's attribute, or deletes it for "", and waits until the CIB has the
// change.
func (v *voter) setAttribute(ctx context.Context, value string) error {
	return v.pacemaker.Update(ctx, pacemaker.Change{Node: v.settings.Node, Name: nodestate.Arbitrator, Value: value})
}

// stopGarbd stops garbd and waits until it has ended. It does nothing if garbd does not run.
func (v *voter) stopGarbd() error {
	if v.garbd == nil {
		return nil
	}
	err := v.garbd.stop()
	if err == nil {
		v.garbd = nil
	}
	return err
}

// sleepContext waits for d. It returns false if ctx ended first.
func sleepContext(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// ended returns the channel that receives garbd's exit status, or nil if garbd does not run.
func (v *voter) ended() <-chan string {
	if v.garbd == nil {
		return nil
	}
	return v.garbd.ended
}
