package slo_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/slo"
)

func TestCompareBudget(t *testing.T) {
	const budget = 10 * time.Minute
	for _, test := range []struct {
		name   string
		usage  slo.Usage
		want   slo.Outcome
		reason string
	}{
		{"the whole budget was used", slo.Usage{Used: budget, Measured: 30 * day}, slo.Met, "Interruptions used 10m0s of the error budget of 10m0s."},
		{"more than the budget was used", slo.Usage{Used: budget + 1, Measured: 30 * day}, slo.Breached, "more than the error budget of 10m0s"},
		{"nothing was measured", slo.Usage{Unmeasured: time.Hour}, slo.Unknown, "Nothing was measured."},
		{"the service is interrupted", slo.Usage{Used: time.Minute, Measured: time.Hour, Ongoing: true}, slo.Unknown, "had not recovered"},
		{"the unmeasured time can hide a breach", slo.Usage{Used: time.Minute, Measured: time.Hour, Unmeasured: budget}, slo.Unknown, "10m0s were not measured"},
		{"the unmeasured time is too short for a breach", slo.Usage{Measured: time.Hour, Unmeasured: budget}, slo.Met, "also covers the 10m0s that were not measured"},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.usage.Budget = budget
			if got, reason := slo.CompareBudget(test.usage); got != test.want || !strings.Contains(reason, test.reason) {
				t.Errorf("got %s: %s; want %s: %s", got, reason, test.want, test.reason)
			}
		})
	}
}
