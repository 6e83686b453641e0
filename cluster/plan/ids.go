package plan

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
)

var idLine = regexp.MustCompile(`(?m)^(` + state.IDControl + `|` + state.IDStep + `|` + state.IDOffset + `) .*`)

// HasOperatorIDs reports whether a file of the operator has fixed the generated IDs, for example to count in steps of 1.
func HasOperatorIDs(o *state.Observation) bool {
	operator := o.OperatorOptions()
	return options.IsOff(operator.Get(state.IDControl)) || operator.Has("skip_"+state.IDControl) ||
		operator.Has("disable_"+state.IDControl)
}

// withIDs fills in the generated IDs of the template. They follow from NODES alone, so a machine that replaces a lost one
// gets the offset of that one without asking another node.
func withIDs(template string, s config.Settings, o *state.Observation) string {
	if HasOperatorIDs(o) {
		return idLine.ReplaceAllString(template, "# $1: left to another file")
	}
	offset := slices.Index(s.Names(), o.Node) + 1
	return strings.NewReplacer("@ID_STEP@", strconv.Itoa(len(s.Nodes)), "@ID_OFFSET@", strconv.Itoa(offset)).Replace(template)
}

// PlannedIDs is [RunningIDs] for a node whose own option file is not written yet.
func PlannedIDs(s config.Settings, o *state.Observation, present state.IDs) state.IDs {
	if HasOperatorIDs(o) || slices.ContainsFunc([]string{state.IDControl, state.IDStep, state.IDOffset}, o.IsSetLater) {
		return present
	}
	return state.IDs{Step: len(s.Nodes), Offset: slices.Index(s.Names(), o.Node) + 1}
}

// RunningIDs returns the IDs that a running server needs instead of its present ones: those of the own option file, unless
// another file decides.
func RunningIDs(o *state.Observation, present state.IDs) state.IDs {
	own, all := o.OwnOptions(), o.Options()
	isOverridden := func(name string) bool { return !own.Has(name) || all.Get(name) != own.Get(name) }
	if slices.ContainsFunc([]string{state.IDControl, state.IDStep, state.IDOffset}, isOverridden) {
		return present
	}
	return state.NewIDs(own.Map())
}
