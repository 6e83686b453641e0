package plan

import (
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

var (
	// defaultsPart matches each part of the template whose options an operator may replace.
	defaultsPart = regexp.MustCompile(`(?ms)^# --- Defaults .*?^# --- End of the defaults.*?$`)
	optionLine   = regexp.MustCompile(`(?m)^[\w-]+ *=.*$`)
)

// withoutReplacedDefaults turns each default that would hide an option of the operator into a comment. A file that is
// read later needs no such help, so writing one does not make the own file differ from the settings.
func withoutReplacedDefaults(template string, o *state.Observation) string {
	return defaultsPart.ReplaceAllStringFunc(template, func(part string) string {
		return optionLine.ReplaceAllStringFunc(part, func(line string) string {
			name := optionName(line)
			if slices.ContainsFunc(spellings(name), o.EarlierOptions().Has) || name == expiry && usesDebiansExpiry(o) {
				return "# " + name + ": set in another file"
			}
			return line
		})
	})
}

// optionName returns the name of the option in a line of an option file.
func optionName(line string) string {
	name, _, _ := strings.Cut(line, "=")
	return strings.ReplaceAll(strings.TrimSpace(name), "-", "_")
}

const expiry = "binlog_expire_logs_seconds"

// usesDebiansExpiry reports whether the operator has had binary logs without an expiry before this node had the
// default, which would delete some of them.
func usesDebiansExpiry(o *state.Observation) bool {
	return !o.OwnOptions().Has(expiry) && o.OperatorOptions().Has("log_bin") && !slices.ContainsFunc(spellings(expiry), o.OperatorOptions().Has)
}

var cacheSize = regexp.MustCompile(`gcache\.size=[^;"]*`)

// WithoutNewDefaults returns an option file with the sizes that the file of this node of a cluster has, and without the defaults
// if that has none yet. So a command with another job neither resizes the server nor turns its binary logs on.
func WithoutNewDefaults(text string, s config.Settings, o *state.Observation) string {
	old := o.Read(state.OptionFile)
	if !o.Corosync().IsCluster() || old == "" {
		return text
	}
	if size := cacheSize.FindString(old); size != "" && s.CacheSize == "" {
		text = cacheSize.ReplaceAllLiteralString(text, size)
	}
	if text = withSizesOf(old, text); defaultsPart.MatchString(old) {
		return text
	}
	return defaultsPart.ReplaceAllLiteralString(text, "# holdfast-cluster prepare adds the defaults here.")
}

// spellings returns the names of the options that set the same variable as an option.
func spellings(name string) []string {
	names := []string{name, "skip_" + name, "disable_" + name, "enable_" + name, "sst." + name}
	if name == expiry {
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
