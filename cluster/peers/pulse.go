package peers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/system/corosync"
	"holdfast/internal/system/corosync/ask"
)

// Echo reports whether Corosync delivers a message before ctx ends. It does not while it hangs, or waits for a lost node.
func Echo(ctx context.Context) bool {
	g, err := corosync.JoinGroup(ctx, "holdfast-echo")
	if err != nil {
		return false
	}
	defer g.Close()
	id := rand.Text()
	for err = g.Send(ctx, []byte(id)); err == nil; {
		var e corosync.GroupEvent
		if e, err = g.Next(ctx); string(e.Payload) == id {
			return true
		}
	}
	return false
}

// pulseLifetime lets a busy node miss one pulse.
const pulseLifetime = 2500 * time.Millisecond

// Pulses exchanges one short message a second with the other nodes. Create it with [NewPulses].
type Pulses struct {
	outbox  chan ask.Message
	arrived chan struct{}

	mu      sync.Mutex
	members []corosync.Member
	last    map[corosync.Member]pulse
}

type pulse struct {
	ask.Message
	received time.Time
}

// NewPulses returns Pulses that need [Pulses.Run].
func NewPulses() *Pulses {
	return &Pulses{outbox: make(chan ask.Message, 1), arrived: make(chan struct{}, 1), last: map[corosync.Member]pulse{}}
}

// Run sends and receives until ctx ends, or Corosync fails.
func (p *Pulses) Run(ctx context.Context) error {
	joining, cancel := context.WithTimeout(ctx, ask.SendTimeout)
	defer cancel()
	g, err := corosync.JoinGroup(joining, "holdfast-pulse")
	if err != nil {
		return err
	}
	defer g.Close()
	var sender sync.WaitGroup
	defer sender.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	sender.Go(func() {
		for ctx.Err() == nil {
			select {
			case m := <-p.outbox:
				if err := ask.Send(ctx, g, m); err != nil {
					stop(err)
				}
			case <-ctx.Done():
			}
		}
	})
	for {
		e, err := g.Next(ctx)
		if err != nil {
			return errors.Join(err, context.Cause(ctx))
		}
		p.receive(e)
	}
}

func (p *Pulses) receive(e corosync.GroupEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := (ask.Message{}); e.Members != nil {
		p.members = e.Members
		maps.DeleteFunc(p.last, func(m corosync.Member, _ pulse) bool { return !slices.Contains(e.Members, m) })
	} else if json.Unmarshal(e.Payload, &m) == nil {
		p.last[e.Sender] = pulse{m, time.Now()}
	}
	select {
	case p.arrived <- struct{}{}:
	default:
	}
}

// Round is the result of [Pulses.Exchange].
type Round struct {
	Pulses     [][]byte // the recent ones, also the own; none without an echo
	HasEcho    bool     // Corosync has delivered the own pulse
	IsComplete bool     // each node whose service runs has a pulse
}

// Exchange sends the pulse of this node, as JSON. It waits for its echo, and for a pulse of each node after since, at most
// until ctx ends.
func (p *Pulses) Exchange(ctx context.Context, own []byte, since time.Time) Round {
	m := ask.Message{ID: rand.Text(), Answer: own}
	select {
	case <-p.outbox: // it is too old by now
	default:
	}
	p.outbox <- m
	for ctx.Err() == nil && !p.round(m.ID, since).IsComplete {
		select {
		case <-p.arrived:
		case <-ctx.Done():
		}
	}
	return p.round(m.ID, time.Now().Add(-pulseLifetime))
}

func (p *Pulses) round(id string, since time.Time) Round {
	p.mu.Lock()
	defer p.mu.Unlock()
	var r Round
	for _, last := range p.last {
		if last.received.After(since) {
			r.Pulses, r.HasEcho = append(r.Pulses, last.Answer), r.HasEcho || last.ID == id
		}
	}
	if !r.HasEcho {
		return Round{}
	}
	r.IsComplete = len(r.Pulses) >= len(p.members)
	return r
}
