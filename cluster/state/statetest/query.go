package statetest

import (
	"strings"

	"holdfast/cluster/state"
)

// RunQuery implements [state.Source].
func (m *Machine) RunQuery(q state.Query) ([][]string, error) { return AsCommand(q, m.Run) }

// AsCommand answers a query with the result of the command that an operator would run for it. So a test prepares and
// finds queries as it does commands.
func AsCommand(q state.Query, run func(state.Command) state.Result) ([][]string, error) {
	client := []string{state.Client}
	if q.OwnerOf != "" {
		client = append(client, "--socket="+q.OwnerOf, "--user=mysql")
	}
	r := run(state.Command{Args: append(client, "--batch", "--skip-column-names", "--execute="+q.Statements), Timeout: q.Timeout})
	if !r.OK() {
		return nil, state.NewQueryError(r)
	}
	var rows [][]string
	for line := range strings.Lines(r.Stdout) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows, nil
}
