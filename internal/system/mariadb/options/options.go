// Package options parses the options of a MariaDB server, as its programs and systemd print them. It opens no file and runs
// no program.
package options

import (
	"regexp"
	"slices"
	"strings"
)

// Option is one option with its value.
type Option struct{ Name, Value string }

// String returns NAME=VALUE.
func (o Option) String() string { return o.Name + "=" + o.Value }

// List has options in the order in which the server reads them. So the last one of a name counts.
type List []Option

// Lookup returns the value that counts.
func (l List) Lookup(name string) (string, bool) {
	for _, o := range slices.Backward(l) {
		if o.Name == name {
			return o.Value, true
		}
	}
	return "", false
}

// Get returns the value that counts; "" if the option is not set.
func (l List) Get(name string) string {
	value, _ := l.Lookup(name)
	return value
}

// Has reports whether an option is set.
func (l List) Has(name string) bool {
	_, found := l.Lookup(name)
	return found
}

// Map returns the values that count.
func (l List) Map() map[string]string {
	values := make(map[string]string, len(l))
	for _, o := range l {
		values[o.Name] = o.Value
	}
	return values
}

// Strings returns NAME=VALUE for each option.
func (l List) Strings() []string {
	var words []string
	for _, o := range l {
		words = append(words, o.String())
	}
	return words
}

var defaultsLine = regexp.MustCompile(`(?m)^--(?:loose[-_])?([\w.-]+)(?:=(.*))?$`)

// ParseDefaults parses the output of my_print_defaults. The names get a prefix, and have _ instead of -.
func ParseDefaults(output, prefix string) List {
	var l List
	for _, m := range defaultsLine.FindAllStringSubmatch(output, -1) {
		l = append(l, Option{prefix + strings.ReplaceAll(m[1], "-", "_"), m[2]})
	}
	return l
}

// ParseProvider parses a value of wsrep_provider_options.
func ParseProvider(text string) List {
	var l List
	for part := range strings.SplitSeq(text, ";") {
		if name, value, found := strings.Cut(part, "="); found {
			l = append(l, Option{strings.TrimSpace(name), strings.TrimSpace(value)})
		}
	}
	return l
}

// IsOff reports whether Galera reads a value as false.
func IsOff(value string) bool {
	return slices.Contains([]string{"0", "no", "off", "false"}, strings.ToLower(value))
}

// IsOn reports whether a variable is true, as SHOW VARIABLES or mariadbd --help prints it.
func IsOn(value string) bool { return value == "ON" || value == "TRUE" }

// IsSetIn reports whether the text of an option file has an option, in any section.
func IsSetIn(text, name string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(name), "_", "[-_]")
	return regexp.MustCompile(`(?m)^\s*(loose[-_])?` + pattern + `[ \t\r]*([=#]|$)`).MatchString(text)
}

// Includes returns patterns for the paths of the files that an option file includes.
func Includes(text string) []string {
	var patterns []string
	for line := range strings.Lines(text) { // each monitor calls this, so it has no regular expression
		line = strings.TrimSpace(line)
		if directory, ok := strings.CutPrefix(line, "!includedir"); ok && directory != "" {
			patterns = append(patterns, strings.TrimSuffix(strings.TrimSpace(directory), "/")+"/*.cnf")
		} else if file, ok := strings.CutPrefix(line, "!include"); ok && file != "" {
			patterns = append(patterns, strings.TrimSpace(file))
		}
	}
	return patterns
}

// SkipsLogs reports whether an option turns the binary logs off.
func (l List) SkipsLogs() bool { return l.Has("skip_log_bin") || l.Has("disable_log_bin") }
