package observe

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"holdfast/cib"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker/ipc"
	"holdfast/internal/system/qb"
)

// connection is a connection to a daemon of Pacemaker or Corosync.
type connection interface {
	Send(ctx context.Context, message []byte) error
	Receive(ctx context.Context) ([]byte, error)
	Event(ctx context.Context) (qb.Event, error)
}

var _ connection = (*qb.Conn)(nil)

// cibCopy is a copy of the CIB. It outlives connections, so that changes during a gap can be found.
type cibCopy struct {
	copy            *cib.Document
	previousFacts   []cib.Fact  // facts of the copy before the gap
	previousVersion cib.Version // version of the copy before the gap
}

// follow keeps the copy current until ctx ends or the connection is lost, and returns the reason.
// It sends all changes to s as observations. If a patchset is missing, or the copy differs from
// Pacemaker's CIB, it reports a gap, reads the CIB again, and sends the differences.
func (d *cibCopy) follow(ctx context.Context, s *source, c connection) error {
	d.free()
	return ipc.FollowCIB(ctx, c, func(u ipc.Update) {
		if p := u.Patch; p != nil {
			s.send(ctx, u.At, cibPatch{version: p.Target, client: p.Client, user: p.User, changes: u.Changes})
			return
		}
		s.reportConnected(ctx)
		s.send(ctx, u.At, d.replace(u.Document))
		debug.FreeOSMemory() // parsing needs several times the memory of the copy
	}, func(gap error) {
		s.reportDisconnected(ctx, gap)
		d.free()
	})
}

// free keeps only the facts of the copy before the next one is read, because a CIB can be large.
func (d *cibCopy) free() {
	if d.copy != nil {
		d.previousFacts, d.previousVersion, d.copy = d.copy.ReportedFacts(), d.copy.Version(), nil
	}
}

// replace takes a new copy, and returns its facts. After a gap it only returns the differences from the copy before the
// gap, unless the CIB now belongs to another cluster.
func (d *cibCopy) replace(document *cib.Document) cibSnapshot {
	read := cibSnapshot{version: document.Version(), isOtherCluster: isOtherCluster(d.previousVersion, d.previousFacts, document)}
	if d.previousFacts == nil || read.isOtherCluster {
		read.facts, read.state = document.Facts(), document.State()
	} else {
		read.changes = document.ChangesFrom(d.previousFacts)
	}
	d.copy, d.previousFacts = document, nil
	return read
}

// followFencer reads the fencing history and sends it as an observation: at the beginning, and after
// every event, until the connection is lost. The event for the start of a fencing operation has no
// content, so only the history shows it.
func followFencer(ctx context.Context, s *source, c connection) error {
	f, err := withTimeout(ctx, func(ctx context.Context) (*ipc.Fencer, error) { return ipc.OpenFencer(ctx, c) })
	if err != nil {
		return err
	}
	for e := (ipc.FencingEvent{Received: time.Now()}); ; {
		history, err := withTimeout(ctx, f.History)
		if err != nil {
			return err
		}
		s.reportConnected(ctx)
		s.send(ctx, e.Received, fencingUpdate{ended: e.Ended, status: e.Status, reason: e.Reason, history: history})
		if e, err = f.Next(ctx); err != nil {
			return err
		}
	}
}

// followQuorum sends Corosync's settings and then every change of membership and quorum, until the
// connection is lost. The settings have the names of the nodes; membership events only have their
// IDs. It logs a warning if Corosync has no node with the name node.
func followQuorum(ctx context.Context, s *source, c *qb.Conn, node string) error {
	settings, err := corosync.ReadSettings(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(settings.Nodes, func(n corosync.Node) bool { return n.Name == node }) {
		s.log.Warn("Corosync has no node with this name: set --node to the name of this node in the cluster", "name", node, "nodes", settings.Nodes)
	}
	q, err := withTimeout(ctx, func(ctx context.Context) (*corosync.Quorum, error) { return corosync.FollowQuorum(ctx, c) })
	if err != nil {
		return err
	}
	s.reportConnected(ctx)
	s.send(ctx, time.Now(), settings)
	for {
		e, err := q.Next(ctx)
		if err != nil {
			return fmt.Errorf("receive changes of the quorum from Corosync: %w", err)
		}
		s.send(ctx, e.Received, e)
	}
}

// withTimeout calls request with a context that ends after requestTimeout.
func withTimeout[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return request(ctx)
}
