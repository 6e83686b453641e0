package options

import (
	"fmt"
	"strings"
	"time"
)

// Timers are Galera's options evs.suspect_timeout, evs.keepalive_period and evs.inactive_check_period.
type Timers struct{ Suspect, Keepalive, Check time.Duration }

// ParseTimers reads the value of wsrep_provider_options, as the server shows it.
func ParseTimers(text string) (Timers, error) {
	values := ParseProvider(text).Map()
	var t Timers
	for name, timer := range map[string]*time.Duration{
		"evs.suspect_timeout": &t.Suspect, "evs.keepalive_period": &t.Keepalive, "evs.inactive_check_period": &t.Check,
	} {
		var ok bool
		if *timer, ok = ParsePeriod(values[name]); !ok {
			return Timers{}, fmt.Errorf("the server reports %s=%q, which is no period such as PT0.5S", name, values[name])
		}
	}
	return t, nil
}

// ParsePeriod reads a period of Galera that is shorter than a day, such as PT1M0.5S.
func ParsePeriod(text string) (time.Duration, bool) {
	units, ok := strings.CutPrefix(text, "PT")
	d, err := time.ParseDuration(strings.ToLower(units))
	return d, ok && err == nil && d > 0
}
