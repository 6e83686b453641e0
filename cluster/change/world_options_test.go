package change

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/state"
)

const noZone = "Nowhere"

var (
	optionInFile = regexp.MustCompile(`(?m)^(\w+) *= *"?([^"\n]*)`)
	assignedName = regexp.MustCompile("GLOBAL `(\\w+)` = '?([^',;]*)")
	// variableTypes has the dynamic variables.
	variableTypes = map[string]string{
		"long_query_time": "DOUBLE", "slow_query_log_file": "VARCHAR", "innodb_io_capacity": "INT", state.Appliers: "INT",
	}
)

func variablesOf(files string) map[string]string {
	variables := map[string]string{
		"datadir": datadir + "/", "long_query_time": "10", "slow_query_log_file": "slow", "innodb_io_capacity": "200",
	}
	for _, m := range optionInFile.FindAllStringSubmatch(files, -1) {
		variables[m[1]] = m[2]
	}
	return variables
}

// evaluate answers like mariadbd --verbose --help.
func evaluate(files string) state.Result {
	r := state.Result{Stdout: "Variables\n-----\n"}
	for name, value := range variablesOf(files) {
		r.Stdout += name + " " + value + "\n"
		r.Stderr += reasonIf(strings.HasPrefix(name, "typo"),
			"2027-01-05  9:00:00 0 [ERROR] mariadbd: unknown variable '"+name+"="+value+"'\n")
	}
	return r
}

func (m *machine) listVariables() (r state.Result) {
	for _, name := range slices.Sorted(maps.Keys(variableTypes)) {
		r.Stdout += name + "\t" + variableTypes[name] + "\t" + m.server.variables[name] + "\tNO\n"
	}
	return r
}

// setVariables refuses a file in /missing, and cuts the number 99999 down.
func (m *machine) setVariables(statement string) state.Result {
	if strings.Contains(statement, "/missing") {
		m.record("refusal")
		return failure("ERROR 1231 (42000): Variable 'slow_query_log_file' can't be set")
	}
	for _, match := range assignedName.FindAllStringSubmatch(statement, -1) {
		m.server.variables[match[1]] = strings.Replace(match[2], "99999", "2000", 1)
	}
	m.record("set")
	return state.Result{}
}

// sendFiles is like host.Machine.Send.
func (m *machine) sendFiles(nodes []string, sealed string) {
	if strings.Contains(sealed, "password") {
		m.t.Errorf("the group haclient can read %s", sealed)
	}
	for _, node := range nodes {
		other := m.node(node)
		proposal, err := other.observe().Open(sealed)
		if err != nil || !other.isOnline() {
			continue
		}
		p, receipt := &process{machine: other, plan: Receive(proposal)}, state.Receipt{ID: proposal.ID()}
		afterStep := m.afterStep
		for m.afterStep = nil; !p.hasEnded; {
			p.next()
		}
		if m.afterStep = afterStep; p.err != nil {
			receipt.Error = p.err.Error()
		}
		receipt.IsPending = len(proposal.New.Options.Changed(other.observe().SharedOptions())) > 0
		text, _ := json.Marshal(receipt)
		other.write(state.ReceiptFile, string(text))
	}
}
