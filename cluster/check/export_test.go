package check

import (
	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// RunSubject returns the findings of one subject.
func RunSubject(s config.Settings, o *state.Observation, subject string) []Finding {
	return run(s, o, func(other string) bool { return other == subject })
}
