package plan

import (
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/cluster/state"
)

var (
	// defaultsPart matches each part of the template whose options an operator may replace.
	defaultsPart = regexp.MustCompile(`(?ms)^# --- Defaults .*?^# --- End of the defaults`)
	optionLine   = regexp.MustCompile(`(?m)^[\w-]+ *=.*$`)
)

// withoutReplacedDefaults turns each default that would hide an option of the operator into a comment. A file that is
// read later needs no such help, so writing one does not make the own file differ from the settings.
func withoutReplacedDefaults(template string, o *state.Observation) string {
	return defaultsPart.ReplaceAllStringFunc(template, func(part string) string {
		return optionLine.ReplaceAllStringFunc(part, func(line string) string {
			name, _, _ := strings.Cut(line, "=")
			name = strings.ReplaceAll(strings.TrimSpace(name), "-", "_")
			if slices.ContainsFunc(spellings(name), o.EarlierOptions().Has) {
				return "# " + name + ": set in another file"
			}
			return line
		})
	})
}

// spellings returns the names of the options that set the same variable as an option.
func spellings(name string) []string {
	names := []string{name, "skip_" + name, "disable_" + name, "enable_" + name, "sst." + name}
	if name == "binlog_expire_logs_seconds" {
		names = append(names, "expire_logs_days")
	}
	return names
}

// logName returns the name of the binary logs of a node. Logs that 80-binary-logs.cnf has begun keep theirs, because the
// server would forget them under a new one. The server cuts a name at its last dot.
func logName(o *state.Observation) string {
	if o.Exists("/var/lib/mysql-binlog/holdfast.index") {
		return "holdfast"
	}
	return "holdfast-" + strings.ReplaceAll(o.Node, ".", "_")
}
