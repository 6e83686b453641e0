package check_test

import (
	"strconv"
	"testing"

	"holdfast/cluster/state"
)

func TestEqualRows(t *testing.T) {
	type sums = map[string]string
	const table = "`app`.`t`"
	// cluster has a table on the second page, whose column seen changes all the time on db3. Its column token is 1, but db3
	// shows one of the values after another; the last one stays.
	cluster := func(values ...string) func(*machine) {
		return func(m *machine) {
			round := 0
			m.Sample = func(node string, q state.Question) *state.Samples {
				switch {
				case q == state.TableSamples(0):
					return &state.Samples{Sums: sums{"`app`.`first`": "7"}, HasMore: true}
				case q != state.ColumnSamples(table):
					return &state.Samples{Sums: sums{table: node}}
				case node != "db3":
					return &state.Samples{Sums: sums{"id": "5", "seen": "0", "token": "1"}}
				}
				round++
				return &state.Samples{Sums: sums{"id": "5", "seen": strconv.Itoa(round), "token": values[min(round, len(values))-1]}}
			}
		}
	}
	answers := func(which string, answer *state.Samples) func(*machine) {
		return func(m *machine) {
			m.Sample = func(node string, q state.Question) *state.Samples {
				if q == state.ColumnSamples(table) {
					return &state.Samples{}
				}
				if node == which {
					return answer
				}
				return &state.Samples{Sums: sums{table: "1"}}
			}
		}
	}
	checkRows(t, "rows", []row{
		{"equal", "", cluster("1"), ""},
		{"different", "", cluster("2"), `the nodes have different values in app.t (token), as after ADD COLUMN`},
		{"a write on its way", "", cluster("2", "1"), ""},
		{"values that change all the time", "", cluster("2", "3"), ""},
		{"a row with two values", "", cluster("2", "2", "2", "2", "1", "2"), ""},
		{"locked on one node", "", answers("db3", &state.Samples{}), ""},
		{"damaged on one node", "", answers("db3", &state.Samples{Sums: sums{table: state.Damaged}}), "db3 cannot read app.t, which other nodes can"},
		{"an older release", "", answers("db3", nil), "- db3 does not report its rows: it needs"},
		{"no answer of the server", "", answers("db1", &state.Samples{Error: "too slow"}), "- db1 does not report its rows: too slow"},
		{"a stopped server", "", stops(state.MariaDB), "- db1 does not report its tables"},
	})
}
