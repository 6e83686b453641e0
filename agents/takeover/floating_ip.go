package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lan"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
)

// floatingIP carries out the decisions about one resource.
type floatingIP struct {
	floating.Resource
	system      system
	directory   string
	memory      decide.Memory
	renewed     time.Time
	stopDefence context.CancelFunc // nil without a lease
	// added is closed when the last action that adds the address has ended; nil before the first. That action waits for the
	// server, so the event loop must go on: the server may wait for it with the next view.
	added      chan struct{}
	replaced   time.Time // when a successor last announced that it takes the address from this node
	wasRunning bool      // Pacemaker ran the resource here when this node was last in contact with the others
}

// isAdding reports whether an action still adds the address.
func (f *floatingIP) isAdding() bool {
	select {
	case <-f.added:
		return false
	default:
		return f.added != nil
	}
}

// awaitAdded returns when no action adds the address.
func (f *floatingIP) awaitAdded() {
	if f.added != nil {
		<-f.added
	}
}

// renewalInterval is the shortest time between two renewals of a lease.
const renewalInterval = tick / 2

// replacedTime is how long an announced lease counts. By then, the server has found that it is excluded.
const replacedTime = 2 * time.Second

func (f *floatingIP) isReplaced() bool { return time.Since(f.replaced) < replacedTime }

// answerTimeout is the time in which another machine with the address answers.
const answerTimeout = 300 * time.Millisecond

// decision is an action, and what it was decided from.
type decision struct {
	decide.Observation
	action decide.Action
	link   *net.Interface // nil if the node does not have the address
}

// decide observes the address and decides. o has all other facts. It only logs errors, because the next step tries again.
func (f *floatingIP) decide(o decide.Observation) decision {
	if o.IsCurrent {
		f.wasRunning = o.IsRunning
	}
	o.IsRunning = o.IsRunning || f.wasRunning // the others do not see a stop without quorum
	d := decision{Observation: o}
	var err error
	if d.Address, d.link, err = f.system.observeAddress(f.Resource); err != nil {
		log.Printf("could not check the floating IP %s: %v", f.IP, err)
		return decision{}
	}
	d.action, f.memory = decide.Next(d.Observation, f.memory)
	return d
}

// act carries a decision out.
func (f *floatingIP) act(ctx context.Context, d decision) {
	o, action, address, link := d.Observation, d.action, d.Address, d.link
	if isDefended := action == decide.Lease && address == decide.Leased && f.IP.Is4(); isDefended && f.stopDefence == nil {
		var defence context.Context
		defence, f.stopDefence = context.WithCancel(ctx)
		go f.system.defend(defence, link, f.IP)
	} else if !isDefended && f.stopDefence != nil {
		f.stopDefence()
		f.stopDefence = nil
	}
	switch action {
	case decide.None:
	case decide.Lease:
		if address != decide.Leased {
			f.run(ctx, lease.TakeAction, o, "lease-taken", "took %s over, because Galera has excluded "+o.Holder.Node)
		} else if time.Since(f.renewed) >= renewalInterval {
			f.run(ctx, lease.TakeAction, o, "", "")
		}
	case decide.EndLease:
		f.run(ctx, lease.EndAction, o, "lease-ended", "ended the lease of %s")
	case decide.Release:
		f.run(ctx, lease.ReleaseAction, o, "address-released", "gave %s up, because the server is not in the primary component")
	case decide.Restore, decide.Reclaim:
		if address == decide.Waiting {
			f.run(ctx, lease.RestoreAction, o, "", "")
		} else if action == decide.Restore || !lan.IsAnswered(ctx, f.IP, answerTimeout) {
			f.run(ctx, lease.RestoreAction, o, "address-restored", "added %s again, because no other node has taken it over")
		}
	case decide.Wait:
		_ = os.Chtimes(lease.ReleaseFile(f.directory, f.ID), time.Time{}, time.Now()) // Pacemaker may have stopped the resource
	}
}

// removeAddresses carries out the decisions that add no address, at the same time.
func removeAddresses(ctx context.Context, decisions map[*floatingIP]decision) {
	var removals sync.WaitGroup
	for f, d := range decisions {
		if !d.action.Adds() {
			removals.Go(func() { f.act(ctx, d) })
		}
	}
	removals.Wait()
}

// run runs an action of the agent. If it succeeds, the event goes to the journal, where crmbridge reads it. The
// text for people has the address in place of %s. Without an event, only errors are logged.
func (f *floatingIP) run(ctx context.Context, action string, o decide.Observation, event, text string) {
	f.renewed = time.Now()
	messages, err := f.system.runAgent(ctx, action, f.Resource, o.Node)
	if err != nil {
		log.Printf("the action %s of %s failed (%v): %s", action, f.ID, err, messages)
		return
	}
	if event == "" {
		if action == lease.RestoreAction && messages != "" {
			go log.Printf("%s: %s", f.ID, messages)
		}
		return
	}
	fields := map[string]string{
		"SYSLOG_IDENTIFIER": "holdfast-takeover", "HOLDFAST_EVENT": event, "HOLDFAST_RESOURCE": f.ID, "HOLDFAST_ADDRESS": f.IP.String(),
	}
	if action == lease.TakeAction {
		fields["HOLDFAST_HOLDER"] = o.Holder.Node
	}
	go func() { // journald may wait for a stalled disk
		f.system.record(fmt.Sprintf(text, f.IP), fields)
		if messages != "" {
			log.Printf("%s: %s", f.ID, messages)
		}
	}()
}
