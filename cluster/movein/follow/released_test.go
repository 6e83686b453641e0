//go:build slow

package follow

import (
	_ "embed"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/servertest"
)

// releasedTables is a dump from a cluster of the released commit that follows a server. Never change it.
//
//go:embed testdata/released/1cb452ee/follow.sql
var releasedTables string

func TestReleasedState(t *testing.T) {
	socket := servertest.Start(t, "--skip-networking")
	servertest.Run(t, socket, releasedTables)
	login, err := mariadb.OwnerLogin(socket)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := login.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	want := State{
		Position: oldserver.Position{File: "old.000001", Offset: 1123, Created: 1799489912},
		Time:     time.Date(2027, 1, 9, 10, 18, 42, 435871517, time.UTC), Node: "db1", Statements: 1,
	}
	_, err = change(t.Context(), conn, func(s *State) error {
		s.Node = "db1"
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := readRow(t.Context(), conn, "")
	if diff := cmp.Diff(want, got.State); err != nil || diff != "" {
		t.Errorf("after another node has taken over: error %v (-want +got):\n%s", err, diff)
	}
}
