package writerport

import (
	"net/netip"
	"testing"
	"time"
)

const ms = time.Millisecond

// peerState returns the link to a peer at a time after the start; false if there is none.
type peerState func(at time.Duration) (Link, bool)

// busy always has data on their way, and idle has none.
func busy(at time.Duration) (Link, bool) { return Link{Acknowledged: uint64(at/ms) + 1}, true }
func idle(at time.Duration) (Link, bool) {
	sent := uint64(at/(100*ms)) + 1
	return Link{Idle: at % (100 * ms), Acknowledged: sent, Written: sent}, true
}

// during replaces a busy link from the first second for a time.
func during(length time.Duration, fault peerState) peerState {
	return func(at time.Duration) (Link, bool) {
		if at > time.Second && at < time.Second+length {
			return fault(at - time.Second)
		}
		return busy(at)
	}
}

func cut(since time.Duration) (Link, bool) { return Link{Idle: since, Acknowledged: 1001}, true }
func mute(time.Duration) (Link, bool)      { return Link{Acknowledged: 1001}, true }
func closed(time.Duration) (Link, bool)    { return Link{}, false }
func hung(since time.Duration) (Link, bool) {
	return Link{Idle: since, Acknowledged: 1001, Written: 1001}, true
}

func TestContact(t *testing.T) {
	const never, lasting = 0, time.Hour
	lost := during(lasting, cut)
	for name, c := range map[string]struct {
		peers       []peerState
		proof       time.Duration // when a causal read succeeds
		from, until time.Duration // the clients wait
	}{
		"a healthy cluster":           {peers: []peerState{busy, idle}},
		"a node by itself":            {},
		"one peer of two is lost":     {peers: []peerState{idle, lost}},
		"the only peer is lost":       {peers: []peerState{lost}},
		"two peers of three are lost": {peers: []peerState{busy, lost, lost}},
		"two peers of four are lost":  {peers: []peerState{busy, idle, lost, lost}},

		"three peers of four are lost": {peers: []peerState{busy, lost, lost, lost}, from: 1200 * ms},
		"the node is cut off":          {peers: []peerState{lost, lost}, from: 1200 * ms},
		"the node can only receive":    {peers: []peerState{during(lasting, mute), during(lasting, mute)}, from: 1200 * ms},
		"the connections are reset":    {peers: []peerState{during(lasting, closed), during(lasting, closed)}, from: 1200 * ms},
		"the server hangs":             {peers: []peerState{during(lasting, hung), during(lasting, hung)}, from: 1200 * ms},

		"the same link goes on":  {peers: []peerState{during(900*ms, cut), lost}, from: 1200 * ms, until: 1900 * ms},
		"a peer connects again":  {peers: []peerState{during(600*ms, closed), lost}, from: 1200 * ms},
		"a causal read succeeds": {peers: []peerState{during(600*ms, closed), lost}, proof: 2000 * ms, from: 1200 * ms, until: 2000 * ms},
	} {
		start, group := time.Unix(1e9, 0), Group{Members: len(c.peers) + 1, Keepalive: 100 * ms}
		var contact Contact
		contact.NoteProof(start)
		var from, until time.Duration
		for at := time.Duration(0); at < 3*time.Second; at += 50 * ms {
			var links []Link
			for i, peer := range c.peers {
				if l, exists := peer(at); exists {
					l.ID, l.Peer = uint64(i), netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})
					links = append(links, l)
				}
			}
			now := start.Add(at)
			if at == c.proof {
				contact.NoteProof(now)
			}
			contact.NoteLinks(links, group, now)
			switch isHeld := !now.Before(contact.Until(group)); {
			case isHeld && until != never:
				t.Fatalf("%s: the clients wait again at %v", name, at)
			case isHeld && from == never:
				from = at
			case !isHeld && from != never && until == never:
				until = at
			}
		}
		if from != c.from || until != c.until {
			t.Errorf("%s: the clients wait from %v until %v, want from %v until %v", name, from, until, c.from, c.until)
		}
	}
}

// After a pause, the peer has acknowledged the last data, and the contact looks new. The hold must last until later data arrive.
func TestGuardAfterPause(t *testing.T) {
	start, group := time.Unix(1e9, 0), Group{Members: 3, Keepalive: 100 * ms}
	var guard Guard
	for _, step := range []struct {
		at                    time.Duration
		acknowledged, written uint64
		idle                  time.Duration
		want                  Order
	}{
		{at: 0, acknowledged: 10, written: 10, want: Order{NeedsProof: true}},
		{at: 50 * ms, acknowledged: 20, written: 30, want: Order{IsOver: true, Waited: 50 * ms}},
		{at: 100 * ms, acknowledged: 20, written: 30},
		{at: 3000 * ms, acknowledged: 30, written: 30, want: Order{NeedsProof: true}},
		{at: 3300 * ms, acknowledged: 30, written: 40, idle: 300 * ms, want: Order{IsHeld: true, NeedsProof: true, Waited: 300 * ms}},
		{at: 3350 * ms, acknowledged: 50, written: 50, want: Order{NeedsProof: true, Waited: 350 * ms}},
		{at: 3400 * ms, acknowledged: 60, written: 60, want: Order{IsOver: true, Waited: 400 * ms}},
	} {
		link := Link{ID: 1, Acknowledged: step.acknowledged, Written: step.written, Idle: step.idle}
		got := guard.Next(Reading{Group: group, At: start.Add(step.at), Links: []Link{link}})
		if step.want.Table, step.want.Pause = (Hold{Group: group}), got.Pause; got != step.want {
			t.Errorf("at %v, the order is %+v, want %+v", step.at, got, step.want)
		}
	}
}

func TestLapseEndsOnlyWithNewEvidence(t *testing.T) {
	began, peer := time.Unix(1000, 0), netip.MustParseAddr("192.0.2.2")
	lapse := NewLapse([]Link{{ID: 1, Peer: peer, Acknowledged: 100, Written: 130}}, began)
	for name, test := range map[string]struct {
		link     Link
		members  int
		provenAt time.Time
		want     bool
	}{
		"data from before the pause": {Link{ID: 1, Acknowledged: 130}, 3, began.Add(-ms), false},
		"later data":                 {Link{ID: 1, Acknowledged: 131}, 3, time.Time{}, true},
		"one peer of four":           {Link{ID: 1, Acknowledged: 131}, 5, time.Time{}, false},
		"a later connection":         {Link{ID: 2, Acknowledged: 500}, 3, time.Time{}, false},
		"a later causal read":        {Link{ID: 2, Acknowledged: 500}, 3, began.Add(ms), true},
	} {
		if got := lapse.IsOver([]Link{test.link}, Group{Members: test.members}, test.provenAt); got != test.want {
			t.Errorf("%s: the lapse is over: %v, want %v", name, got, test.want)
		}
	}
}
