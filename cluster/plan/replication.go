package plan

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
)

// Mode is the wsrep_mode with which a server refuses writes that would stay on its node.
const Mode = "STRICT_REPLICATION,DISALLOW_LOCAL_GTID"

func isOwnFlag(flag string) bool { return slices.Contains(settings.List(Mode), strings.ToUpper(flag)) }

// LacksMode reports whether a value of wsrep_mode allows local writes, although the settings do not.
func LacksMode(s config.Settings, mode string) bool {
	flags := settings.List(strings.ToUpper(mode))
	return !s.AllowNonInnoDB && slices.ContainsFunc(settings.List(Mode), func(flag string) bool { return !slices.Contains(flags, flag) })
}

// RunningMode returns the wsrep_mode that a running server needs instead of its present one, which keeps its other flags.
func RunningMode(s config.Settings, o *state.Observation, present string) string {
	others := slices.DeleteFunc(settings.List(present), isOwnFlag)
	switch {
	case LacksMode(s, present):
		return strings.Join(append(others, Mode), ",")
	case s.AllowNonInnoDB && o.Options().Get("wsrep_mode") == o.OwnOptions().Get("wsrep_mode"): // otherwise an operator's file decides
		return strings.Join(others, ",")
	}
	return present
}

// WithoutMode returns an option file without wsrep_mode and its comments.
func WithoutMode(text string) string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool {
		return slices.ContainsFunc(strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" ,\n", r) }), isOwnFlag)
	}), "")
}

// UnreplicatedTables returns why the servers cannot get [Mode] without locking an application out, with the remedy, or "".
func UnreplicatedTables(s config.Settings, o *state.Observation) string {
	if s.AllowNonInnoDB {
		return ""
	}
	const allow = "set ALLOW_NON_INNODB=yes on every node"
	replicas, missing := o.Replicas(s.Names())
	local, elsewhere := state.OtherEngines(replicas)
	isNew := slices.ContainsFunc(s.Names(), func(node string) bool { return LacksMode(s, replicas[node].Variables["wsrep_mode"]) })
	switch {
	case len(local) > 0:
		return fmt.Sprintf("Galera does not replicate the rows of %s, and the servers would refuse writes to them; first run: holdfast-cluster convert. To keep tables whose rows stay on one node, %s", Some(local, 20), allow)
	case len(missing) > 0:
		return missing[0] + "; tables that are not replicated must be found first, so solve that, and repeat this command"
	case len(elsewhere) > 0 && isNew:
		return fmt.Sprintf("the servers would refuse writes to %s, as to all tables that are not InnoDB; drop these tables, or %s", Some(elsewhere, 20), allow)
	}
	return ""
}

// Some names the first items of a list, which can be very long.
func Some(items []string, count int) string {
	if len(items) <= count {
		return strings.Join(items, " ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:count], " "), len(items)-count)
}
