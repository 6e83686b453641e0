package config

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"holdfast/packaging"
)

// Compose returns a settings file with the comments and the values of the example, except for the given values and the
// fence options. The released programs can read it, unless a value has a double quote, or a spelling that they refuse.
func Compose(values map[string]string) (string, error) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch value := values[key]; {
		case !slices.Contains(Dialect().Keys, key) && !Dialect().Family.MatchString(key):
			return "", Errorf("there is no setting %s; man holdfast-cluster lists all settings", key)
		case strings.ContainsAny(value, "\r\n\x00") || strings.Contains(value, `"`) && strings.Contains(value, "'"):
			return "", Errorf("the value of %s has a line break, a null byte or both kinds of quotes; remove them", key)
		}
	}
	var text strings.Builder
	write := func(key string) {
		value := values[key]
		if strings.Contains(value, `"`) {
			value = "'" + value + "'"
		} else if strings.ContainsFunc(value, unicode.IsSpace) || strings.ContainsAny(value, "'“”„‘’") {
			value = `"` + value + `"`
		}
		text.WriteString(key + "=" + value + "\n")
	}
	for line := range strings.Lines(packaging.ClusterSettings) {
		key, _, _ := strings.Cut(line, "=")
		switch _, isGiven := values[key]; {
		case key == "FENCE_OPTIONS":
			write(key)
			for _, k := range slices.Sorted(maps.Keys(values)) {
				if strings.HasPrefix(k, "FENCE_OPTIONS_") {
					write(k)
				}
			}
		case strings.HasPrefix(key, "FENCE_OPTIONS_"):
		case isGiven, key == "ADDRESS_PREFIX" && strings.Contains(values["ADDRESS"], "/"):
			write(key)
		default:
			text.WriteString(line)
		}
	}
	return text.String(), nil
}
