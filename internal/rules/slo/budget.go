package slo

import (
	"fmt"
	"time"
)

// Outcome states whether an objective is met.
type Outcome string

// The outcomes. Unknown means that the objective may be breached: something was not measured, or an
// interruption has not ended.
const (
	Met      Outcome = "met"
	Breached Outcome = "breached"
	Unknown  Outcome = "unknown"
)

// Usage states how much of an error budget was used, and how much of the time was measured.
type Usage struct {
	Budget, Used         time.Duration
	Measured, Unmeasured time.Duration
	Ongoing              bool // the service had not recovered at the end
}

// CompareBudget compares interruptions with the error budget. It returns the outcome, and the
// reason as one or two sentences. The outcome is Met only if the budget also suffices for an
// interruption in all the time that was not measured.
func CompareBudget(u Usage) (Outcome, string) {
	used := fmt.Sprintf("Interruptions used %s of the error budget of %s.", roundDuration(u.Used), roundDuration(u.Budget))
	switch {
	case u.Used > u.Budget:
		return Breached, fmt.Sprintf("Interruptions took %s, more than the error budget of %s.", roundDuration(u.Used), roundDuration(u.Budget))
	case u.Measured <= 0:
		return Unknown, "Nothing was measured."
	case u.Ongoing:
		return Unknown, used + " The service had not recovered at the end."
	case u.Used+u.Unmeasured > u.Budget:
		return Unknown, fmt.Sprintf("%s But %s were not measured, so interruptions may be missing.", used, roundDuration(u.Unmeasured))
	case u.Unmeasured >= time.Second:
		return Met, fmt.Sprintf("%s The rest also covers the %s that were not measured.", used, roundDuration(u.Unmeasured))
	}
	return Met, used
}

// roundDuration rounds a duration for messages: to seconds from one minute on, otherwise to
// milliseconds.
func roundDuration(d time.Duration) time.Duration {
	if d.Abs() >= time.Minute {
		return d.Round(time.Second)
	}
	return d.Round(time.Millisecond)
}
