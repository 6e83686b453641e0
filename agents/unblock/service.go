package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"holdfast/cib"
	"holdfast/internal/base/stall"
	"holdfast/internal/base/watchdog"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker"
)

const (
	// recheckInterval is the time between two observations while there is a wait, or no DC.
	recheckInterval = 250 * time.Millisecond
	// pingTimeout limits the wait for the controller of a node, which may not run yet.
	pingTimeout    = 500 * time.Millisecond
	requestTimeout = 10 * time.Second
	// fileTimeout limits the read of the saved CIB.
	fileTimeout = 2 * time.Second
	// delayLimit is the time between two steps after which a wait may have ended and begun again.
	delayLimit = 2 * time.Second
)

// snapshot is one version of the CIB.
type snapshot struct {
	state   cib.State
	version cib.Version
}

// service works on one connection to Pacemaker.
type service struct {
	log     *slog.Logger
	cluster *pacemaker.Cluster
	node    string
	members []corosync.Node // read while there is no DC
	saved   cib.Version     // of the file, when it was last read
	file    stall.Reader[[]byte]
	pace    pace
	// readCIB returns the present CIB, and endWait ends a wait. Tests replace them.
	readCIB func(context.Context) (cib.State, error)
	endWait func(context.Context, observation, wait) error
	stepped time.Time // the end of the last step
}

// serve ends the waits of this node until ctx ends or Pacemaker stops. It always returns an error.
func serve(ctx context.Context, log *slog.Logger, progress *watchdog.Watchdog) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := service{log: log, cluster: pacemaker.New(), pace: pace{}}
	s.readCIB, s.endWait = s.cluster.CIB, s.end
	changes := make(chan snapshot, 1)
	go func() {
		cancel(s.cluster.Follow(ctx, func(d *cib.Document) {
			select {
			case <-changes: // only the newest version counts
			default:
			}
			changes <- snapshot{d.State(), d.Version()}
		}))
	}()
	var last snapshot
	var recheck <-chan time.Time
	for {
		progress.Progress()
		select {
		case <-progress.Due():
			continue
		case <-ctx.Done():
			return context.Cause(ctx)
		case last = <-changes:
		case <-recheck:
		}
		if recheck = nil; !s.step(ctx, last) {
			recheck = time.After(recheckInterval)
		}
	}
}

// step ends the waits that are due. isSettled is true if only a change of the CIB can begin another one.
func (s *service) step(ctx context.Context, c snapshot) (isSettled bool) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if time.Since(s.stepped) > delayLimit {
		s.pace.restart()
	}
	defer func() { s.stepped = time.Now() }()
	if s.node == "" {
		var err error
		if s.node, err = s.cluster.LocalNode(ctx); err != nil {
			return false // the controller starts after the CIB manager
		}
	}
	o := observation{State: c.state, node: s.node, isUnsaved: s.isUnsaved(c.version)}
	if c.state.Cluster.DC == "" {
		o.controllers = s.pingControllers(ctx)
	}
	if len(maps.Clone(s.pace).due(findWaits(o), time.Now())) > 0 { // after a delay, the changes arrive late, and one by one
		var err error
		if o.State, err = s.readCIB(ctx); err != nil {
			return false
		}
	}
	waits := findWaits(o)
	for _, w := range s.pace.due(waits, time.Now()) {
		s.log.Info(w.String())
		if err := s.endWait(ctx, o, w); err != nil {
			s.log.Warn("could not end the wait; trying again while it lasts", "error", err)
		}
	}
	return !slices.ContainsFunc(waits, func(w wait) bool { return !w.isInterrupted }) && c.state.Cluster.DC != ""
}

// isUnsaved reports whether the file of the CIB has an older configuration than the present one.
func (s *service) isUnsaved(present cib.Version) bool {
	if s.saved.Compare(present.Configuration()) >= 0 {
		return false
	}
	read := func() ([]byte, error) { return os.ReadFile(pacemaker.SavedCIBFile) }
	text, _ := s.file.Read(pacemaker.SavedCIBFile, fileTimeout, read) // a missing file is not saved either
	if d, err := cib.Parse(text); err == nil {
		s.saved = d.Version().Configuration()
	}
	return s.saved.Compare(present.Configuration()) < 0
}

// pingControllers returns all nodes of Corosync's configuration. It asks none after the first that is not pending.
func (s *service) pingControllers(ctx context.Context) []controller {
	if s.members == nil {
		settings, _ := corosync.ReadSettings(ctx) // without nodes there is no election; the next step tries again
		s.members = settings.Nodes
	}
	var controllers []controller
	isPending := true
	for _, member := range s.members {
		if isPending = isPending && member.Name != ""; isPending {
			limited, cancel := context.WithTimeout(ctx, pingTimeout)
			isPending = pacemaker.AwaitsDC(limited, member.Name)
			cancel()
		}
		controllers = append(controllers, controller{member.Name, isPending})
	}
	return controllers
}

func (s *service) end(ctx context.Context, o observation, w wait) error {
	switch w.kind {
	case election:
		own := slices.IndexFunc(s.members, func(n corosync.Node) bool { return n.Name == s.node })
		return pacemaker.StartElection(ctx, s.members[own].ID)
	case ban:
		return s.cluster.ClearFailure(ctx, s.node, w.resource)
	case lostCancel:
		failure, _ := o.History(s.node, w.resource).Entry("last_failure_0")
		return pacemaker.ConfirmCancel(ctx, failure)
	case unsaved:
		return pacemaker.SaveCIB(ctx, s.cluster, s.node)
	}
	return fmt.Errorf("unknown wait %d", w.kind)
}
