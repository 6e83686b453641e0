package cluster

import (
	"testing"
	"time"

	"holdfast/internal/rules/movesignal"
)

func atMillisecond(n int) time.Time {
	return time.Unix(1000, 0).Add(time.Duration(n) * time.Millisecond)
}

func inContact(definitions int64) observation {
	return observation{
		isOperational: true, weight: 3, suspectTimeout: 500 * time.Millisecond, conflicts: Conflicts{Definitions: definitions},
	}
}

func TestWhatReplacesACausalRead(t *testing.T) {
	with := func(change func(*observation)) func(int) observation {
		o := inContact(8)
		change(&o)
		return func(int) observation { return o }
	}
	// The last causal read began at 0, after 7 DDL statements. The status is read from 100 on.
	for name, test := range map[string]struct {
		status              func(at int) observation
		step, end, expected int
	}{
		"no reason to wait":     {func(int) observation { return inContact(7) }, 50, 1550, 200},
		"a wait without a loss": {func(int) observation { return inContact(7) }, 50, 1600, 1700},
		"a node that pauses":    {func(int) observation { return inContact(7) }, 600, 9000, 200},
		"a change of members in between": {func(at int) observation {
			o := inContact(7)
			o.isOperational = at != 1000
			return o
		}, 50, 2500, 200},
		"DDL":                        {with(func(*observation) {}), 50, 150, 250},
		"DDL while peers are silent": {with(func(o *observation) { o.isOperational = false }), 50, 9000, 200},
		"DDL on a node alone":        {with(func(o *observation) { o.weight = 0 }), 50, 9000, 200},
		"DDL on an unready node":     {with(func(o *observation) { o.isOutside = true }), 50, 9000, 200},
	} {
		var l lease
		l.noteCausalRead(atMillisecond(0), ddlCount{7, true})
		for at := 100; at <= test.end; at += test.step {
			l.noteStatus(test.status(at), atMillisecond(at))
		}
		if got := l.until.Sub(atMillisecond(0)).Milliseconds(); got != int64(test.expected) {
			t.Errorf("%s: the lease ends at %d, expected %d", name, got, test.expected)
		}
	}
}

func TestOnlyACountBeforeTheCausalReadShowsNewDDL(t *testing.T) {
	for before, explainsWait := range map[ddlCount]bool{{7, true}: true, {8, true}: false, {}: false} {
		l := lease{counted: ddlCount{8, true}}
		l.noteCausalRead(atMillisecond(0), before)
		if l.noteStatus(inContact(8), atMillisecond(500)); l.until.After(atMillisecond(500)) != explainsWait {
			t.Errorf("after the count %v, the lease ends at %v", before, l.until)
		}
	}
}

func TestAWriterThatWorksStays(t *testing.T) {
	var l lease
	l.noteCausalRead(atMillisecond(0), ddlCount{})
	for name, test := range map[string]struct {
		evidence
		now    int
		yields bool
	}{
		"it works":            {evidence{}, 199, false},
		"an earlier refusal":  {evidence{signAt: atMillisecond(-1)}, 50, false},
		"its lease has ended": {evidence{}, 200, true},
		"its port is closed":  {evidence{signAt: atMillisecond(10)}, 50, true},
		"it signals its move": {evidence{signal: movesignal.Leaving}, 50, true},
	} {
		if got := l.yields(test.evidence, atMillisecond(test.now)); got != test.yields {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestParseSuspectTimeout(t *testing.T) {
	for value, expected := range map[string]time.Duration{
		"PT0.500S": 500 * time.Millisecond, "PT1M5S": 65 * time.Second, "": 5 * time.Second,
	} {
		if got := parseSuspectTimeout("evs.send_window = 4; evs.suspect_timeout = " + value + "; evs.version = 1"); got != expected {
			t.Errorf("%s: got %s", value, got)
		}
	}
}
