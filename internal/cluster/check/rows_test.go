package check_test

import (
	"errors"
	"testing"

	"holdfast/internal/cluster/state"
)

func TestEqualRows(t *testing.T) {
	type sums = map[string]string
	// cluster lets db1 show one checksum of app.t after another, on its second page; the last one stays.
	cluster := func(db3 *state.Samples, own ...string) func(*machine) {
		return func(m *machine) {
			m.Peers["db2"].Samples, m.Peers["db3"].Samples = &state.Samples{Sums: sums{"app.t": "1"}}, db3
			m.Sample = func(skip int) (sums, bool, error) {
				if skip == 0 {
					return sums{"app.first": "7"}, true, nil
				}
				sum := own[0]
				if len(own) > 1 {
					own = own[1:]
				}
				return sums{"app.t": sum}, false, nil
			}
		}
	}
	equal := &state.Samples{Sums: sums{"app.t": "1"}}
	checkRows(t, "rows", []row{
		{"equal", "", cluster(equal, "1"), ""},
		{"different", "", cluster(equal, "2"), `the nodes have different rows in app.t, as after ADD COLUMN`},
		{"a write on its way", "", cluster(equal, "2", "1"), ""},
		{"rows that change all the time", "", cluster(equal, "2", "3"), ""},
		{"a row with two values", "", cluster(equal, "2", "2", "2", "2", "1", "2"), ""},
		{"locked on one node", "", cluster(&state.Samples{}, "1"), ""},
		{"an older release", "", cluster(nil, "1"), "- db3 does not report its rows: it needs"},
		{"a stopped server", "", stops(state.MariaDB), "- db1 does not report its tables"},
		{"no answer of the server", "", func(m *machine) {
			m.Sample = func(int) (sums, bool, error) { return nil, false, errors.New("too slow") }
		}, "- db1 does not report its rows: too slow"},
	})
}
