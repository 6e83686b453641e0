package main

import (
	"slices"

	"holdfast/tests/lab"
)

// repetition is one injection of a fault.
type repetition struct {
	fault   string
	variant lab.Variant
	number  int // from 1
}

// defaultFaults returns the names of the usual failures. The hung server comes last, because the heartbeat agents
// need new resources after it.
func defaultFaults() []string {
	return []string{"address-deleted", "database-kill", "power-cut", "database-hang"}
}

// allVariants returns Holdfast, which a new cluster has, keepalived, and the heartbeat agents with two configurations.
func allVariants() []lab.Variant {
	return []lab.Variant{lab.Holdfast, keepalived, lab.HeartbeatTuned, lab.HeartbeatDefault}
}

// newPlan returns all repetitions in their order. In each round, every variant gets every fault
// once, if it applies. Every second round has the reverse order of variants, so
// a variant at the end of a round is also the first of the next, and need not be set up again.
func newPlan(faults []string, variants []lab.Variant, repeat int) []repetition {
	var all []repetition
	order := slices.Clone(variants)
	for n := range repeat {
		for _, v := range order {
			for _, f := range faults {
				if appliesTo(f, v) {
					all = append(all, repetition{fault: f, variant: v, number: n + 1})
				}
			}
		}
		slices.Reverse(order)
	}
	return all
}

// appliesTo reports whether a fault is measured with a variant. A move by Pacemaker
// does not concern the floating IP of keepalived.
func appliesTo(fault string, v lab.Variant) bool {
	return v != keepalived || fault != "planned-move"
}
