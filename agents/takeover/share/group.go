package share

import (
	"bytes"
	"context"
	"slices"
	"time"

	"holdfast/agents/internal/clients"
	"holdfast/internal/system/corosync"
)

// The first byte of a message in the group. Nodes of different releases exchange them, so a node ignores other values.
const (
	peerMessage     = 'p' // the hardware address at which the sender receives frames
	addMessage      = 'a' // records of connections
	roundEndMessage = 'e' // the sender has the floating IP, and has sent all its connections
)

const (
	// batchDelay is how long new connections wait for the group. Each message makes Corosync pass its token dozens of times.
	batchDelay = 500 * time.Millisecond
	// A round is due after roundInterval, or after roundAfter new connections.
	roundInterval = time.Minute
	roundAfter    = 5000
	// roundPause is the shortest time between two rounds, for each connection of the first. It limits their share of the CPU.
	roundPause = 100 * time.Microsecond
	// resetTime is how long a new holder ends no round, so that announce finds the clients of the last one in the list.
	resetTime = 30 * time.Second
	// maxRecords is the number of connections in one message.
	maxRecords = 1000
	// groupTimeout is longer than a change of Corosync's membership.
	groupTimeout = time.Minute
)

// group is a process group of Corosync.
type group interface {
	Send(ctx context.Context, payload []byte) error
	Next(ctx context.Context) (corosync.GroupEvent, error)
}

// member is this node in the group of a floating IP.
type member struct {
	*address
	group  group
	events chan corosync.GroupEvent

	hasNewMembers bool
	sinceRound    int // the number of new connections
	nextRound     time.Time
	wasHolder     bool      // in the last round
	keepUntil     time.Time // no round ends before
}

// runGroup takes part in the group of the floating IP, until ctx ends or Corosync fails.
func (a *address) runGroup(ctx context.Context) error {
	joining, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	g, err := corosync.JoinGroup(joining, "holdfast-clients-"+a.ip.String())
	if err != nil {
		return err
	}
	defer g.Close()
	return a.exchangeConnections(ctx, g)
}

func (a *address) exchangeConnections(ctx context.Context, g group) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	m := &member{address: a, group: g, events: make(chan corosync.GroupEvent)}
	go func() { cancel(m.receive(ctx)) }()
	rounds := time.NewTicker(roundInterval)
	defer rounds.Stop()
	var batch []clients.Connection
	var batchDue <-chan time.Time
	for {
		var err error
		isRoundDue := false
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case e := <-m.events:
			m.apply(e)
		case c := <-a.opened:
			if batch = append(batch, c); batchDue == nil {
				batchDue = time.After(batchDelay)
			}
		case <-batchDue:
			err = m.sendConnections(ctx, batch)
			m.sinceRound += len(batch)
			batch, batchDue = nil, nil
			if wait := time.Until(m.nextRound); m.sinceRound >= roundAfter {
				rounds.Reset(max(wait, time.Nanosecond))
			}
		case <-rounds.C:
			isRoundDue = true
		}
		for ; err == nil && (isRoundDue || m.hasNewMembers); isRoundDue = false {
			err = m.sendRound(ctx)
			rounds.Reset(roundInterval)
		}
		if err != nil {
			return err
		}
	}
}

// receive passes the events of the group on, until it fails or ctx ends.
func (m *member) receive(ctx context.Context) error {
	for {
		e, err := m.group.Next(ctx)
		if err != nil {
			return err
		}
		select {
		case m.events <- e:
		case <-ctx.Done():
			return nil
		}
	}
}

// apply acts on an event, also on a message of this node.
func (m *member) apply(e corosync.GroupEvent) {
	if len(e.Payload) == 0 {
		m.hasNewMembers = m.hasNewMembers || len(e.Members) > 0
		return
	}
	switch kind, body := e.Payload[0], e.Payload[1:]; {
	case kind == peerMessage && len(body) == len(hardwareAddr{}):
		m.addPeer(hardwareAddr(body))
	case kind == addMessage || kind == roundEndMessage:
		m.add(body, kind == roundEndMessage)
	}
}

// sendRound sends the hardware address of this node. If the node has the floating IP, it also sends all connections.
// Otherwise it sends its list to new members: one of them may be the next holder.
func (m *member) sendRound(ctx context.Context) error {
	hasNewMembers := m.hasNewMembers
	m.hasNewMembers, m.sinceRound = false, 0
	link, isHolder, err := findLink(m.ip, m.nic)
	if err != nil {
		return err
	}
	if !m.wasHolder || hasNewMembers { // the floating IP can also leave and return between two rounds
		m.keepUntil = time.Now().Add(m.resetTime)
	}
	m.wasHolder = isHolder
	m.setLink(link)
	if err := m.send(ctx, peerMessage, link.HardwareAddr); err != nil || !isHolder && !hasNewMembers {
		return err
	}
	if !isHolder {
		listed, err := m.list.Read()
		m.report(err)
		slices.Reverse(listed) // the youngest is added last
		return m.sendConnections(ctx, listed)
	}
	open, err := clients.Open(m.ip)
	if err != nil {
		return err
	}
	m.nextRound = time.Now().Add(max(time.Second, time.Duration(len(open))*roundPause))
	if err := m.sendConnections(ctx, open); err != nil || time.Now().Before(m.keepUntil) {
		return err
	}
	return m.send(ctx, roundEndMessage, nil)
}

func (m *member) sendConnections(ctx context.Context, all []clients.Connection) error {
	for part := range slices.Chunk(all, maxRecords) {
		var records []byte
		for _, c := range part {
			records = c.Append(records)
		}
		if err := m.send(ctx, addMessage, records); err != nil {
			return err
		}
	}
	return nil
}

// send returns when Corosync has delivered the message. So a long list never fills Corosync's queue, which Pacemaker needs too.
func (m *member) send(ctx context.Context, kind byte, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	message := append([]byte{kind}, body...)
	if err := m.group.Send(ctx, message); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case e := <-m.events:
			if m.apply(e); bytes.Equal(e.Payload, message) {
				return nil
			}
		}
	}
}
