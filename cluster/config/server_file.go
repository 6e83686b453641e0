package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/settings"
)

// ServerFile has the options of all servers, in the syntax of MariaDB. No server reads it; migrate tests and installs it.
const ServerFile = "/etc/holdfast/server.cnf"

// largestServerFile lets two versions of the file fit into one message of Corosync.
const largestServerFile = 64 << 10

// ServerOption is a line of [ServerFile].
type ServerOption struct {
	Section string
	Name    string // in lower case, with _ instead of -
	Value   string // as it is written, with the = before it; "" for an option without a value
}

// Variable returns the name without the prefix that lets a server ignore an option.
func (o ServerOption) Variable() string { return strings.TrimPrefix(o.Name, "loose_") }

// Text returns the value without its quotes.
func (o ServerOption) Text() string { return strings.Trim(strings.TrimPrefix(o.Value, "="), `"'`) }

var modifier = regexp.MustCompile(`^(skip|enable|disable|maximum|autoset)_`)

// Unmodified returns the variable that an option such as skip_slow_query_log is about.
func Unmodified(name string) string { return modifier.ReplaceAllString(name, "") }

// ServerOptions are the options of a file, in its order.
type ServerOptions []ServerOption

const commonSection = "mariadbd"

var (
	sectionLine   = regexp.MustCompile(`^\[\s*([\w.-]+)\s*\]\s*([#;].*)?$`)
	serverSection = regexp.MustCompile(`^(?:(?:mysqld|mariadbd?)(-\d+\.\d+)?|server|galera)$`)
	// serverLine ends a value where MariaDB does: at the first # outside of quotes.
	serverLine = regexp.MustCompile(`^(\w[\w.-]*)[\s\pZ]*(=(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^#"'])*)?(?:#.*)?$`)
)

// ParseServerFile parses the text of [ServerFile]. It also accepts what MariaDB would stumble over: a byte order mark, and
// options before the first section. An error is an [Error], and has no value, which can be a secret.
func ParseServerFile(text string) (ServerOptions, error) {
	if len(text) > largestServerFile {
		return nil, Errorf("%s has more than 64 kB; check that it is an option file", ServerFile)
	}
	lines, err := settings.Lines(text)
	if err != nil {
		return nil, Errorf("%s: %w", ServerFile, err)
	}
	var all ServerOptions
	section := commonSection
	for i, line := range lines {
		line = strings.TrimSpace(line)
		header, option, problem := sectionLine.FindStringSubmatch(strings.ToLower(line)), serverLine.FindStringSubmatch(line), ""
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '!':
			problem = "the other nodes would not get an included file; write its options into this file"
		case header != nil && !serverSection.MatchString(header[1]):
			problem = "the section [" + header[1] + "] is not one of the server; write [mariadbd], or move it to a file in /etc/mysql"
		case header != nil:
			section = commonSection + serverSection.FindStringSubmatch(header[1])[1]
		case option == nil:
			problem = "this is neither NAME = VALUE nor a [section]; write each option on one line, and close its quotes"
		default:
			o := ServerOption{Section: section, Name: strings.ReplaceAll(strings.ToLower(option[1]), "-", "_")}
			if value, hasValue := strings.CutPrefix(option[2], "="); hasValue {
				o.Value = "=" + strings.TrimSpace(value)
			}
			all, problem = append(all, o), o.refusal()
		}
		if problem != "" {
			return nil, Errorf("%s line %d: %s", ServerFile, i+1, problem)
		}
	}
	return all, nil
}

// String returns the options as a file for the server; "" if there are none.
func (all ServerOptions) String() string {
	var text strings.Builder
	for i, o := range all {
		if i == 0 || o.Section != all[i-1].Section {
			fmt.Fprintf(&text, "[%s]\n", o.Section)
		}
		text.WriteString(o.Name + o.Value + "\n")
	}
	return text.String()
}

// Of returns the options for a variable.
func (all ServerOptions) Of(variable string) ServerOptions {
	return slices.DeleteFunc(slices.Clone(all), func(o ServerOption) bool { return o.Variable() != variable })
}

// Changed returns the sorted variables whose options differ from those in old.
func (all ServerOptions) Changed(old ServerOptions) []string {
	var names []string
	for _, o := range slices.Concat(all, old) {
		if !slices.Equal(all.Of(o.Variable()), old.Of(o.Variable())) {
			names = append(names, o.Variable())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
