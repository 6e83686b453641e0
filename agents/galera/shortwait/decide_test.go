package shortwait

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

func TestDecide(t *testing.T) {
	lowered := Decision{Timeout: 200 * ms, Hold: 140 * ms}
	for _, test := range []struct {
		name   string
		change func(*Observation)
		want   Decision
	}{
		{"one of three has died", func(*Observation) {}, lowered},
		{"one of five has died", func(o *Observation) { o.Members, o.Silences = 5, []time.Duration{0, ms, 40 * ms} }, lowered},
		{"the connection has just closed", func(o *Observation) { o.SinceClose = 4 * ms }, Decision{Delay: 146 * ms}},
		{"a late decision has a larger margin", func(o *Observation) { o.SinceClose = 230 * ms }, Decision{Timeout: 280 * ms, Hold: 140 * ms}},
		{"the usual timeout expires soon", func(o *Observation) { o.SinceClose = 400 * ms }, Decision{}},
		{"a live peer has been silent", func(o *Observation) { o.Silences[0] = 91 * ms }, Decision{Delay: 5 * ms}},
		{"a second peer hangs", func(o *Observation) { o.SinceClose, o.Silences[0] = 400*ms, 400*ms }, Decision{}},
		{"one of two has died", func(o *Observation) { o.Members, o.Silences = 2, nil }, Decision{}},
		{"one of three has left the view", func(o *Observation) { o.Members = 2 }, Decision{}},
		{"one of five has left the view", func(o *Observation) { o.Members, o.Silences = 4, []time.Duration{0, 0, 0} }, Decision{}},
		{"the peer has connected again", func(o *Observation) { o.Silences = []time.Duration{0, 0} }, Decision{}},
		{"two of three have died", func(o *Observation) { o.Silences = nil }, Decision{}},
		{"two of five have died", func(o *Observation) { o.Members, o.Silences = 5, []time.Duration{0, 0} }, Decision{}},
		{"a death shortly after another", func(o *Observation) { o.SinceLowered = 900 * ms }, Decision{}},
		{"the members change", func(o *Observation) { o.IsOperational = false }, Decision{}},
		{"non-primary", func(o *Observation) { o.IsPrimary = false }, Decision{}},
		{"no gvwstate.dat", func(o *Observation) { o.Members = 0 }, Decision{}},
		{"an operator has set a short timeout", func(o *Observation) { o.Suspect = 200 * ms }, Decision{}},
		{"an operator has set a long timeout", func(o *Observation) { o.Suspect = 5000 * ms }, Decision{Delay: 1300 * ms}},
		{"an operator has set rare keepalives", func(o *Observation) { o.Keepalive = 160 * ms }, Decision{Delay: 120 * ms}},
	} {
		o := Observation{
			Suspect: 500 * ms, Keepalive: 100 * ms, Check: 50 * ms, IsPrimary: true, IsOperational: true,
			Members: 3, Silences: []time.Duration{20 * ms}, SinceClose: 150 * ms, SinceLowered: time.Hour,
		}
		test.change(&o)
		if got := Decide(o); got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
}

// TestDecideRandomly follows the decisions for any timers while all live peers stay silent. They must end. A
// lowered timeout must expire for the dead peer at the first check, and for no live peer at any check.
func TestDecideRandomly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	between := func(low, high time.Duration) time.Duration {
		return low + time.Duration(random.Int64N(int64(high-low)+1))
	}
	lowered := 0
	for range 20000 {
		o := Observation{IsPrimary: true, IsOperational: true, Members: 1 + random.IntN(5), SinceLowered: time.Hour,
			Suspect: between(300*ms, 5000*ms)}
		o.Keepalive, o.Check, o.SinceClose = between(100*ms, o.Suspect/3), between(ms, o.Suspect/2), between(0, o.Suspect)
		for range random.IntN(o.Members) {
			o.Silences = append(o.Silences, between(0, 2*o.Keepalive))
		}
		d := Decide(o)
		for ; d.Delay > 0; d = Decide(o) {
			if o.SinceClose += d.Delay; o.SinceClose > 2*o.Suspect {
				t.Fatalf("%+v: the delays do not end", o)
			}
			for i := range o.Silences {
				o.Silences[i] += d.Delay
			}
		}
		if d.Timeout == 0 {
			continue
		}
		lowered++
		lastCheck := d.Hold.Truncate(o.Check)
		if 2*(len(o.Silences)+1) <= o.Members || d.Timeout >= o.Suspect || d.Timeout <= o.Keepalive ||
			lastCheck == 0 || o.SinceClose+o.Check < d.Timeout || slices.Max(o.Silences)+lastCheck >= d.Timeout {
			t.Fatalf("%+v: got %+v", o, d)
		}
	}
	if lowered < 100 {
		t.Errorf("only %d cases lowered the timeout", lowered)
	}
}
