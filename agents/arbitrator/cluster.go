package main

import (
	"context"
	"time"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker"
)

// galeraAgent is the only agent that this program supports. Other agents start the server outside
// of mariadb.service, so the arbitrator would not stop in time, and the server would find its port
// in use.
const galeraAgent = "ocf:holdfast:galera"

// galeraState returns on how many nodes except self the resource is promoted, and whether it is
// unmanaged on any node except self. A joining server does not count. The instance on a lost node
// counts until the node is fenced.
func galeraState(s *pacemaker.Status, resource, self string) clusterState {
	var c clusterState
	for _, i := range s.Instances {
		if i.Resource != resource || i.Agent != galeraAgent || i.Node == self {
			continue
		}
		if i.Promoted { // failed instances too: their server may still run
			c.servers++
		}
		c.unmanaged = c.unmanaged || !i.Managed
	}
	return c
}

// retryPause is the time before a new connection to the CIB manager.
const retryPause = time.Second

// watchCIB sends on changed whenever the CIB may have changed, and returns when ctx ends. changed
// needs a buffer of one: while it is full, watchCIB sends nothing.
func watchCIB(ctx context.Context, changed chan<- struct{}) {
	for ctx.Err() == nil {
		_ = pacemaker.New().Follow(ctx, func(*cib.Document) { // after any error, connect again; that reports a change
			select {
			case changed <- struct{}{}:
			default: // an earlier change is still waiting
			}
		})
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
}
