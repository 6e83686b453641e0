package main

import (
	"context"
	"log"
	"maps"
	"strconv"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// resendInterval is the time after which a change that is not in the CIB is sent again. None arrives there while Corosync waits
// for a node.
const resendInterval = 2 * time.Second

// publisher keeps the attributes of this node up to date. It never waits for the CIB.
type publisher struct {
	system system
	wanted map[string]string // by name; "" for an attribute that must not exist
	sent   time.Time
}

// publish sends the attributes that have changed, or that Pacemaker has lost. server is the name of the server in Galera's
// views, or "". The score of a resource that is not in scores any more is deleted.
func (b *publisher) publish(ctx context.Context, p placement, server, linkProblem string, scores map[string]int) {
	if p.isLost || p.Own == "" {
		return
	}
	wanted := map[string]string{}
	for name := range maps.Keys(b.wanted) {
		wanted[name] = ""
	}
	wanted[nodestate.Member], wanted[nodestate.Link] = server, linkProblem
	for resource, score := range scores {
		if wanted[nodestate.Name(resource, nodestate.Takeover)] = ""; score > 0 {
			wanted[nodestate.Name(resource, nodestate.Takeover)] = strconv.Itoa(score)
		}
	}
	isResendDue := time.Since(b.sent) >= resendInterval
	for name, value := range wanted {
		if value != b.wanted[name] || isResendDue && value != p.Values(name)[p.Own] {
			b.sent = time.Now()
			if err := b.system.setAttribute(ctx, pacemaker.Change{Node: p.Own, Name: name, Value: value}); err != nil {
				log.Printf("could not publish %s: %v", name, err)
			}
		}
	}
	b.wanted = wanted
}
