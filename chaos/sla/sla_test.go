package sla_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/internal/rules/slo"
)

const day = 24 * time.Hour

// interruption returns an interruption of the given length.
func interruption(from, length time.Duration) sla.Interruption {
	return sla.Interruption{From: from, To: from + length}
}

func terms(t *testing.T, objective string, window, longest time.Duration) sla.Terms {
	t.Helper()
	var o slo.Objective
	if objective != "" {
		var err error
		if o, err = slo.ParseObjective(objective); err != nil {
			t.Fatal(err)
		}
	}
	return sla.Terms{Objective: o, Window: window, MaxInterruption: longest}
}

func TestEvaluate(t *testing.T) {
	const minute, hour = time.Minute, time.Hour
	open := sla.Interruption{From: 10 * hour, To: 10*hour + 2*time.Second, Open: true}
	tests := []struct {
		name      string
		objective string
		longest   time.Duration
		observed  sla.Observation
		outcome   slo.Outcome
		used      time.Duration
		reason    string
	}{{
		name: "no interruption in a whole window", objective: "99.95%",
		observed: sla.Observation{Length: 30 * day},
		outcome:  slo.Met, reason: "Interruptions used 0s of the error budget of 21m36s.",
	}, {
		name: "only one hour of the window was observed", objective: "99.95%",
		observed: sla.Observation{Length: hour, Interruptions: []sla.Interruption{interruption(minute, 3*time.Second)}},
		outcome:  slo.Unknown, used: 3 * time.Second, reason: "719h0m0s were not measured",
	}, {
		name: "the faults of a campaign fit into the budget", objective: "99.95%",
		observed: sla.Observation{Length: hour, Interruptions: []sla.Interruption{interruption(minute, 3*time.Second)}, IsCampaign: true},
		outcome:  slo.Met, used: 3 * time.Second, reason: "only the faults of this run",
	}, {
		name: "interruptions of exactly the budget", objective: "99.95%",
		observed: sla.Observation{Length: 30 * day, Interruptions: []sla.Interruption{interruption(day, 21*minute+36*time.Second)}},
		outcome:  slo.Met, used: 21*minute + 36*time.Second,
	}, {
		name: "the budget is used up within an hour", objective: "99.95%",
		observed: sla.Observation{Length: hour, Interruptions: []sla.Interruption{interruption(0, 22*minute)}},
		outcome:  slo.Breached, used: 22 * minute, reason: "Interruptions took 22m0s, more than the error budget of 21m36s",
	}, {
		name: "a breach may be in the unmeasured time", objective: "99.95%",
		observed: sla.Observation{Length: 30 * day, Unmeasured: 22 * minute},
		outcome:  slo.Unknown, reason: "22m0s were not measured",
	}, {
		name: "the unmeasured time is too short for a breach", objective: "99.95%",
		observed: sla.Observation{Length: 30 * day, Unmeasured: minute},
		outcome:  slo.Met,
	}, {
		name: "an open interruption", objective: "99.95%", longest: 5 * time.Second,
		observed: sla.Observation{Length: 10*hour + 2*time.Second, Interruptions: []sla.Interruption{open}},
		outcome:  slo.Unknown, used: 2 * time.Second, reason: "had not recovered",
	}, {
		name: "an open interruption that is already too long", longest: time.Second,
		observed: sla.Observation{Length: 10*hour + 2*time.Second, Interruptions: []sla.Interruption{open}},
		outcome:  slo.Breached, reason: "took 2s; the allowed maximum is 1s",
	}, {
		name: "two windows: the worse one counts", objective: "99.95%",
		observed: sla.Observation{Length: 60 * day, Interruptions: []sla.Interruption{
			interruption(day, 20*minute), interruption(40*day, 15*minute)}},
		outcome: slo.Met, used: 20 * minute,
	}, {
		name: "interruptions in two months, but in one window", objective: "99.95%",
		observed: sla.Observation{Length: 60 * day, Interruptions: []sla.Interruption{
			interruption(40*day, 12*minute), interruption(20*day, 12*minute)}},
		outcome: slo.Breached, used: 24 * minute,
	}, {
		name: "overlapping interruptions", objective: "99.95%",
		observed: sla.Observation{Length: 30 * day, Interruptions: []sla.Interruption{
			interruption(day, 15*minute), interruption(day+5*minute, 5*minute), interruption(day+10*minute, 10*minute)}},
		outcome: slo.Met, used: 20 * minute,
	}, {
		name: "exactly the maximum interruption", longest: 2 * time.Second,
		observed: sla.Observation{Length: hour, Interruptions: []sla.Interruption{interruption(0, 2*time.Second)}},
		outcome:  slo.Met, reason: "took 2s; the allowed maximum is 2s",
	}, {
		name: "within the budget, but one interruption was too long", objective: "99.95%", longest: 2 * time.Second,
		observed: sla.Observation{Length: hour, Interruptions: []sla.Interruption{interruption(0, 2001*time.Millisecond)}},
		outcome:  slo.Breached, used: 2001 * time.Millisecond, reason: "took 2.001s; the allowed maximum is 2s",
	}, {
		name: "a too long interruption may be in the unmeasured time", longest: 2 * time.Second,
		observed: sla.Observation{Length: hour, Unmeasured: 3 * time.Second},
		outcome:  slo.Unknown, reason: "an interruption may have been longer than the allowed maximum of 2s",
	}, {
		name: "nothing was measured", objective: "99.95%", longest: 2 * time.Second,
		observed: sla.Observation{Length: hour, Unmeasured: hour},
		outcome:  slo.Unknown, reason: "Nothing was measured.",
	}, {
		name: "an objective of 100%", objective: "100%",
		observed: sla.Observation{Length: 30 * day, Interruptions: []sla.Interruption{interruption(0, time.Millisecond)}},
		outcome:  slo.Breached, used: time.Millisecond,
	}, {
		name: "neither an objective nor a maximum", observed: sla.Observation{Length: hour},
		outcome: slo.Unknown, reason: "Neither --objective nor",
	}}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			v := sla.Evaluate(terms(t, test.objective, 30*day, test.longest), test.observed)
			if v.Outcome != test.outcome || v.Used != test.used {
				t.Errorf("got %s, used %v; want %s, %v (%v)", v.Outcome, v.Used, test.outcome, test.used, v.Reasons)
			}
			if reasons := strings.Join(v.Reasons, " "); !strings.Contains(reasons, test.reason) {
				t.Errorf("reasons %q do not contain %q", reasons, test.reason)
			}
		})
	}
}

func TestAvailabilityIgnoresUnmeasured(t *testing.T) {
	v := sla.Evaluate(terms(t, "99.95%", 30*day, 0), sla.Observation{
		Length: 110 * time.Second, Unmeasured: 10 * time.Second,
		Interruptions: []sla.Interruption{interruption(0, time.Second)},
	})
	if math.Abs(v.Availability-0.99) > 1e-12 {
		t.Errorf("got %v, want 0.99", v.Availability)
	}
	got := v.Result()
	if got.Objective != "99.95%" || got.Window != "30d" || got.Used != 1000 || got.Left != got.Budget-1000 || got.Verdict != "unknown" {
		t.Errorf("as a result: %+v", *got)
	}
}

func TestAffordableCount(t *testing.T) {
	if got := sla.AffordableCount(21*time.Minute+36*time.Second, 2*time.Second); got != 648 {
		t.Errorf("got %d, want 648", got)
	}
	if got := sla.AffordableCount(time.Minute, 0); got != -1 {
		t.Errorf("for a length of 0, got %d", got)
	}
}

func TestBreaches(t *testing.T) {
	writer := result.Client{Kind: sla.WriterKind, Interruption: 2100}
	tests := []struct {
		name    string
		fault   result.Fault
		longest result.Milliseconds
		want    string
	}{
		{"no breach", result.Fault{Clients: []result.Client{writer}}, 2100, ""},
		{"too long", result.Fault{Clients: []result.Client{writer}}, 2000, "max-interruption"},
		{"no recovery", result.Fault{Clients: []result.Client{{Kind: sla.WriterKind, Interruption: 9000, Open: true}}}, 0, "open"},
		{"an interruption of another client", result.Fault{Clients: []result.Client{{Kind: "persistent", Open: true}}}, 1, ""},
		{"lost without a violation", result.Fault{Lost: 2}, 0, "lost"},
		{"lost writes are one breach", result.Fault{Lost: 2, Violations: []result.Violation{{Kind: "lost"}, {Kind: "two-primaries"}}}, 0, "lost two-primaries"},
	}
	for _, test := range tests {
		var kinds []string
		for _, b := range sla.Breaches(test.fault, test.longest) {
			kinds = append(kinds, b.Kind)
		}
		if got := strings.Join(kinds, " "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
