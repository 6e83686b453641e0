package catalog

import "strings"

// tags returns NAME=VALUE for each pair of a name and a value, except empty values. It replaces
// the commas in values by semicolons, because restic separates tags by commas.
func tags(pairs ...string) []string {
	var list []string
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			list = append(list, pairs[i]+"="+strings.ReplaceAll(pairs[i+1], ",", ";"))
		}
	}
	return list
}

// values returns the tags of the form NAME=VALUE.
func (s Snapshot) values() map[string]string {
	values := map[string]string{}
	for _, tag := range s.Tags {
		if name, value, ok := strings.Cut(tag, "="); ok {
			values[name] = value
		}
	}
	return values
}

// escape returns a text for a tag, from which unescape returns it with its commas.
func escape(text string) string { return strings.NewReplacer("%", "%25", ",", "%2C").Replace(text) }

// unescape undoes escape.
func unescape(value string) string { return strings.NewReplacer("%25", "%", "%2C", ",").Replace(value) }
