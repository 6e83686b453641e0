// Package slo reads service level objectives, and compares interruptions with their error budgets. An
// objective is a share of the time in a window.
package slo

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

// Objective is the required availability. It is an integer, so that budgets are exact. The zero
// value means no objective.
type Objective struct {
	partsUp uint64 // required share of the time, in parts per billion
}

const (
	whole   = 1_000_000_000 // parts per billion
	percent = whole / 100
	digits  = 7 // decimal places of a percentage
)

// IsSet reports whether there is an objective.
func (o Objective) IsSet() bool { return o.partsUp > 0 }

// String returns the objective in the format of [ParseObjective].
func (o Objective) String() string {
	s := fmt.Sprintf("%d.%0*d", o.partsUp/percent, digits, o.partsUp%percent)
	return strings.TrimRight(strings.TrimRight(s, "0"), ".") + "%"
}

// Budget returns the error budget for a window: how long the service may be interrupted.
func (o Objective) Budget(window time.Duration) time.Duration {
	high, low := bits.Mul64(uint64(window), whole-o.partsUp)
	budget, _ := bits.Div64(high, low, whole)
	return time.Duration(budget)
}

// ParseObjective parses a percentage such as 99.95%, with up to seven decimal places. Less than 50%
// is an error, because it is probably the share of failures.
func ParseObjective(s string) (Objective, error) {
	number, found := strings.CutSuffix(s, "%")
	if !found {
		return Objective{}, fmt.Errorf("objective %q has no percent sign: give a percentage, like 99.95%%", s)
	}
	integer, fraction, point := strings.Cut(number, ".")
	if !isDecimal(integer) || point && !isDecimal(fraction) {
		return Objective{}, fmt.Errorf("objective %q is not a percentage: give one, like 99.95%%", s)
	}
	if len(fraction) > digits {
		return Objective{}, fmt.Errorf("objective %q has too many digits: give up to %d decimal places, like 99.95%%", s, digits)
	}
	up, err := strconv.ParseUint(integer+fraction+strings.Repeat("0", digits-len(fraction)), 10, 64)
	switch {
	case err != nil || up > whole:
		return Objective{}, fmt.Errorf("objective %q is more than 100%%: give a percentage like 99.95%%", s)
	case up < whole/2:
		return Objective{}, fmt.Errorf("objective %q is less than 50%%: give the required availability, like 99.95%%", s)
	}
	return Objective{partsUp: up}, nil
}

// isDecimal reports whether s consists of one or more decimal digits.
func isDecimal(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}

// DefaultWindow is the window if the user gives none.
const DefaultWindow = 30 * day

const (
	day         = 24 * time.Hour
	week        = 7 * day
	shortWindow = time.Minute
	longWindow  = 3660 * day
)

// ParseWindow parses a number of days or weeks (30d, 4w) or a duration like 12h. Less than one
// minute and more than ten years are errors.
func ParseWindow(s string) (time.Duration, error) {
	window, err := parseDuration(s)
	switch {
	case err != nil:
		return 0, fmt.Errorf("window %q is not a time: give a number with its unit, like 30d, 4w or 12h", s)
	case window < shortWindow || window > longWindow:
		return 0, fmt.Errorf("window %q is out of range: give from 1m to %s, like 30d", s, FormatWindow(longWindow))
	}
	return window, nil
}

// parseDuration parses days, weeks, or a duration as [time.ParseDuration] does. It checks no
// limits, but reduces very large numbers of days or weeks to avoid an overflow.
func parseDuration(s string) (time.Duration, error) {
	for suffix, unit := range map[string]time.Duration{"d": day, "w": week} {
		number, found := strings.CutSuffix(s, suffix)
		if !found {
			continue
		}
		n, err := strconv.ParseUint(number, 10, 32)
		if err != nil {
			return 0, fmt.Errorf("parse %q: %w", number, err)
		}
		// Limit the number to avoid an overflow; the result is still out of range.
		return time.Duration(min(n, uint64(longWindow/unit)+1)) * unit, nil
	}
	return time.ParseDuration(s)
}

// FormatWindow returns the window in the format of [ParseWindow], in days if possible.
func FormatWindow(window time.Duration) string {
	if window > 0 && window%day == 0 {
		return fmt.Sprintf("%dd", window/day)
	}
	s := window.String()
	for _, nothing := range []string{"m0s", "h0m"} {
		if short, found := strings.CutSuffix(s, nothing); found {
			s = short + nothing[:1]
		}
	}
	return s
}
