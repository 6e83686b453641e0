package settings

import (
	"math"
	"math/big"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// Bool parses yes and no, and their usual synonyms.
func Bool(value string) (yes, ok bool) {
	switch strings.ToLower(strings.TrimSpace(value)) {
	case "yes", "true", "on", "1":
		return true, true
	case "no", "false", "off", "0":
		return false, true
	}
	return false, false
}

// Time returns a time as a number of units; a number without a unit is one already. ok is false if the result is no
// whole number.
func Time(value string, unit time.Duration) (n int, ok bool) {
	number, name := splitUnit(value)
	const day = 24 * time.Hour
	factor, isKnown := map[string]time.Duration{
		"": unit, "ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond,
		"s": time.Second, "sec": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": day, "day": day, "w": 7 * day, "week": 7 * day,
	}[singular(name)]
	if !isKnown {
		return 0, false
	}
	return scale(number, int64(factor), int64(unit))
}

// Megabytes returns a size with a unit, such as 256m or 2 GB. As in MariaDB, each unit is 1024 times the one before.
func Megabytes(value string) (n int, ok bool) {
	number, name := splitUnit(value)
	factor, isKnown := map[string]int64{"k": 1, "m": 1 << 10, "g": 1 << 20, "t": 1 << 30}[strings.TrimSuffix(strings.TrimSuffix(name, "b"), "i")]
	if !isKnown {
		return 0, false
	}
	return scale(number, factor, 1<<10)
}

// Number parses a whole number that is not negative, and has no unit.
func Number(value string) (n int, ok bool) {
	number, name := splitUnit(value)
	if name != "" {
		return 0, false
	}
	return scale(number, 1, 1)
}

// A point before exactly three digits is refused, because many countries write 1.000 for a thousand.
var quantity = regexp.MustCompile(`^\+?(\d{1,18}(?:\.\d{1,2})?|0\.\d{1,9})[\s\pZ]*([a-z]*)$`)

var separator = regexp.MustCompile(`^\d+,\d|^[1-9]\d*\.\d{3}(\D|$)`)

// Explain returns the cause and the remedy if a typed value was refused for its spelling. Otherwise it returns remedy.
func Explain(value, remedy string) string {
	switch {
	case strings.Contains(value, "#"):
		return "the # and the text after it are part of the value, so put the comment on a line of its own"
	case separator.MatchString(value):
		return "a comma or a point can separate thousands or decimals, so write the number without it"
	}
	return remedy
}

// splitUnit returns the number and the unit of a value, or "" for the number.
func splitUnit(value string) (number, unit string) {
	m := quantity.FindStringSubmatch(strings.ToLower(strings.TrimSpace(value)))
	if m == nil {
		return "", ""
	}
	return m[1], m[2]
}

func singular(unit string) string {
	if len(unit) > 2 {
		return strings.TrimSuffix(unit, "s")
	}
	return unit
}

// scale returns number * factor / divisor, if that is a whole number that fits into an int.
func scale(number string, factor, divisor int64) (int, bool) {
	r, ok := new(big.Rat).SetString(number)
	if !ok || !r.Mul(r, big.NewRat(factor, divisor)).IsInt() || r.Num().Cmp(big.NewInt(math.MaxInt)) > 0 {
		return 0, false
	}
	return int(r.Num().Int64()), true
}

// List splits a value at blanks and commas.
func List(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// A value with blanks cannot contain its quote, so that a quote that is not closed does not swallow the next option.
var word = regexp.MustCompile(`([\w-]+=)(?:'([^']*|\S*)'|"([^"]*|\S*)")(?:[[:space:]]|$)|\S+`)

// Words splits a list of NAME=VALUE at blanks. A VALUE in quotes can contain blanks, and loses its quotes.
func Words(value string) []string {
	var words []string
	for _, m := range word.FindAllStringSubmatch(value, -1) {
		if m[1] != "" {
			m[0] = m[1] + m[2] + m[3]
		}
		words = append(words, m[0])
	}
	return words
}
