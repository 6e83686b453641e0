package peers

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/system/corosync"
	"holdfast/internal/system/corosync/ask"
)

// TestExchange plays Corosync for two nodes, one second after another.
func TestExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, own, peer := NewPulses(), corosync.Member{Node: 1}, corosync.Member{Node: 2}
		p.receive(corosync.GroupEvent{Members: []corosync.Member{own, peer}})
		deliver := func(sender corosync.Member, m ask.Message) {
			payload, _ := json.Marshal(m)
			p.receive(corosync.GroupEvent{Sender: sender, Payload: payload})
		}
		echo := func() { deliver(own, <-p.outbox) }
		both := func() { echo(); deliver(peer, ask.Message{ID: "other", Answer: []byte("2")}) }
		for _, step := range []struct {
			name                string
			corosync            func()
			pulses              int
			hasEcho, isComplete bool
		}{
			{"both send", both, 2, true, true},
			{"Corosync stands still", func() {}, 0, false, false},
			{"only an old pulse returns", func() { deliver(own, ask.Message{ID: "old"}) }, 0, false, false},
			{"both send again", both, 2, true, true},
			{"the peer misses one", echo, 2, true, true},
			{"the peer hangs", echo, 1, true, false},
			{"the peer has left", func() { p.receive(corosync.GroupEvent{Members: []corosync.Member{own}}); echo() }, 1, true, true},
		} {
			begin := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 600*time.Millisecond)
			time.AfterFunc(time.Millisecond, step.corosync)
			if r := p.Exchange(ctx, []byte("1"), begin); len(r.Pulses) != step.pulses || r.HasEcho != step.hasEcho || r.IsComplete != step.isComplete {
				t.Errorf("%s: %+v", step.name, r)
			}
			cancel()
			time.Sleep(time.Second - time.Since(begin))
		}
	})
}
