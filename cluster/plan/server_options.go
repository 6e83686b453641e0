package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/nodestate"
)

const sharedHeader = "# holdfast-cluster migrate writes this file. Edit " + config.ServerFile + " instead.\n"

// SharedFile returns the text of [state.SharedOptionFile].
func SharedFile(all config.ServerOptions) string { return sharedHeader + all.String() }

// HasSecret reports whether other users must not read some options.
func HasSecret(all config.ServerOptions) bool { return slices.ContainsFunc(all, isSecret) }

func isSecret(o config.ServerOption) bool { return state.IsSecretOption(o.Name, o.Value) }

const hidden = "********"

// WithoutSecrets returns a message of the server without the secret values of some options.
func WithoutSecrets(message string, all config.ServerOptions) string {
	for _, o := range all {
		if isSecret(o) && o.Text() != "" {
			message = strings.NewReplacer(o.Text(), hidden, sqltext.QuoteText(o.Text()), hidden).Replace(message)
		}
	}
	return message
}

// Assignment gives a variable of a running server the value that it would have after a restart.
type Assignment struct {
	Name, Value string
	kind        string // the type of the variable
	isUnset     bool   // no option gives it a value; some variables refuse an empty text
}

func (a Assignment) String() string {
	if state.IsSecretOption(a.Name, a.Value) {
		return a.Name + "=" + hidden
	}
	return a.Name + "=" + a.Value
}

func (a Assignment) isNumber() bool { return strings.Contains(a.kind, "INT") || a.kind == "DOUBLE" }

// IsInEffect reports whether a server has the value. It may cut a number down with only a warning, but rejects a wrong text.
func (a Assignment) IsInEffect(running map[string]state.Variable) bool {
	v, isKnown := running[a.Name]
	wanted, _ := strconv.ParseFloat(a.Value, 64) // both are 0 for a text
	present, _ := strconv.ParseFloat(v.Value, 64)
	return isKnown && (a.isNumber() && wanted == present || !a.isNumber() && (a.kind != "BOOLEAN" || a.Value == v.Value))
}

// SetStatement returns one statement for all assignments, so that the server checks each value before it changes one.
func SetStatement(all []Assignment) string {
	var parts []string
	for _, a := range all {
		value := sqltext.QuoteText(a.Value)
		if _, err := strconv.ParseFloat(a.Value, 64); err == nil && a.isNumber() {
			value = a.Value
		} else if a.isUnset {
			value = "DEFAULT"
		}
		parts = append(parts, "GLOBAL "+sqltext.QuoteName(a.Name)+" = "+value)
	}
	return "SET NAMES utf8mb4; SET SESSION sql_mode = ''; SET " + strings.Join(parts, ", ") + ";\n"
}

// isSettable reports whether SET GLOBAL has the effect of an option. The server lists some more variables as dynamic.
func isSettable(name string, v state.Variable) bool {
	isOffForGood := name == "max_user_connections" && v.Value == "0"
	return v.IsDynamic && !isOffForGood && name != "tcp_nodelay" && !strings.HasPrefix(name, "innodb_monitor_")
}

// isHeldByAgent reports whether the agent may override a variable. When that ends, the agent restores the value that it has
// saved, and only a restart gives it a new one.
func isHeldByAgent(o *state.Observation, name string) bool {
	if name != state.Appliers {
		return false
	}
	c, err := o.Cluster()
	return err != nil || c.Property(nodestate.Name(state.Galera, nodestate.OneApplier), "") != ""
}

// isMisreported reports whether mariadbd --help can print another value than the server gets at its start.
func isMisreported(name string, isSet bool) bool {
	return slices.Contains([]string{"aria_checkpoint_interval", "aria_recover_options"}, name) ||
		!isSet && slices.Contains([]string{"innodb_io_capacity_max", "innodb_buffer_pool_size_auto_min", "optimizer_trace",
			"slave_parallel_mode"}, name)
}

// hasFlags reports whether a value has each flag of some options. mariadbd --help omits the newest ones of optimizer_switch.
func hasFlags(value string, all config.ServerOptions) bool {
	return !slices.ContainsFunc(all, func(o config.ServerOption) bool {
		return slices.ContainsFunc(strings.Split(strings.ToLower(o.Text()), ","), func(flag string) bool {
			name, _, _ := strings.Cut(flag, "=")
			return !strings.Contains(","+value, ","+strings.TrimSpace(name)+"=")
		})
	})
}

func withShared(all config.ServerOptions) map[string]string {
	return map[string]string{state.SharedOptionFile: SharedFile(all)}
}

// Assignments returns what gives the running server some options instead of its shared ones. The server itself computes each
// value, so units, later files and the value without an option count as at a start. isComplete is false if an option needs a
// restart. The variables in also are assigned even if their options stay, because an interrupted run may have changed them.
func Assignments(o *state.Observation, wanted config.ServerOptions, also []string) (all []Assignment, isComplete bool) {
	changed := wanted.Changed(o.SharedOptions())
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(changed, also))))
	if len(names) == 0 {
		return nil, true
	}
	var running map[string]state.Variable
	var values map[string]string
	state.Together(func() { running = o.RunningVariables() }, func() { values = o.Evaluate(withShared(wanted), "").Variables })
	for _, option := range names {
		name := variableOf(option, values)
		value, isListed := values[name]
		// The table of the server has one line for each value.
		hasEscape := strings.Contains(wanted.Of(option).String(), `\`)
		v := running[name]
		lacksFlag := v.Type == "FLAGSET" && !hasFlags(value, slices.Concat(wanted.Of(option), o.SharedOptions().Of(option)))
		switch {
		case isListed && isSettable(name, v) && !isHeldByAgent(o, name) &&
			!hasEscape && !lacksFlag && !isMisreported(name, len(wanted.Of(option)) > 0):
			if v.Type == "BOOLEAN" {
				value = cmp.Or(map[string]string{"TRUE": "ON", "FALSE": "OFF"}[value], value)
			}
			all = append(all, Assignment{name, value, v.Type, value == "" && v.Type == "VARCHAR" && len(wanted.Of(option)) == 0})
		case slices.Contains(changed, option):
			return nil, false
		}
	}
	// A log gets its file before it is turned on.
	isSwitch := func(a Assignment) int { return strings.Count(a.kind, "BOOLEAN") }
	slices.SortStableFunc(all, func(a, b Assignment) int { return isSwitch(a) - isSwitch(b) })
	return all, true
}

// variableOf returns the variable that an option sets.
func variableOf(option string, values map[string]string) string {
	if _, isListed := values[option]; isListed || strings.HasPrefix(option, "maximum_") || strings.HasPrefix(option, "autoset_") {
		return option
	}
	return config.Unmodified(option)
}

// OverriddenOptions returns a message for each of some shared options that a later file of this node replaces.
func OverriddenOptions(o *state.Observation, all config.ServerOptions) []string {
	if len(all) == 0 || !o.HasLaterOptions() {
		return nil
	}
	var present, meant map[string]string
	state.Together(
		func() { present = o.Evaluate(withShared(all), "").Variables },
		func() { meant = o.Evaluate(withShared(all), all.String()).Variables })
	var messages []string
	for _, option := range all.Changed(nil) {
		if name := variableOf(option, meant); present[name] != meant[name] {
			messages = append(messages, fmt.Sprintf("%s in %s has no effect on %s, because %s sets %s; "+
				"unless that is meant, delete it there",
				option, config.ServerFile, o.Node, o.FileWith(name), Assignment{Name: name, Value: present[name]}))
		}
	}
	return messages
}
