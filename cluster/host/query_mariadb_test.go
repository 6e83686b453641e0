//go:build mariadb

package host

import (
	"slices"
	"testing"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/state"
	"holdfast/internal/rules/commitmark"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// TestQueriesWithServer runs the queries of an observation with both logins. Nodes of other releases compare the values
// with those that the command mariadb prints.
func TestQueriesWithServer(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, "CREATE DATABASE shöp; CREATE TABLE shöp.größe (i INT) ENGINE=MyISAM; CREATE TABLE shöp.t (i INT); CREATE USER jürgen;"+
		"GRANT SELECT ON shöp.t TO jürgen; CREATE EVENT shöp.e ON SCHEDULE EVERY 1 DAY DO DO 1")
	socket := s.Directory + "/socket"
	executable.Replace(t, "my_print_defaults", "echo --socket="+socket)
	for _, owner := range []string{"", socket} {
		for _, query := range []string{state.ServerQuery, state.MembersQuery, state.ReplicaQuery, state.EventsQuery, state.RequiredTLSQuery, check.KeysQuery, commitmark.InstalledQuery} {
			got, err := Machine{}.RunQuery(state.Query{Statements: state.NoCausalReads + query, OwnerOf: owner, Timeout: 5 * time.Minute})
			want := mariadbtest.Rows(s.Query(t, query))
			// The counters of ServerQuery change.
			if err != nil || len(got) != len(want) || query != state.ServerQuery && !slices.EqualFunc(got, want, slices.Equal) {
				t.Errorf("%s\ngot  %q, %v\nwant %q", query, got, err, want)
			}
		}
	}
}
