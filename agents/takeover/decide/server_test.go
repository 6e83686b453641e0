package decide

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The arguments are those of MariaDB 10.11.19 for a server that starts, loses its network and rejoins.
func TestWithView(t *testing.T) {
	const (
		alone  = "--primary no --index 0 --members 95491b62/db2/192.168.205.72:0"
		missed = "--primary yes --index -1 --members 095d6dba/db3/192.168.205.73:0,15699629/db1/[fd00::71]:0"
		joined = "--primary yes --index 2 --members 095d6dba/db3/192.168.205.73:0,15699629/db1/[fd00::71]:0,95491b62/db2/192.168.205.72:0"
	)
	all := []string{"db3", "db1", "db2"}
	uuids := []string{"095d6dba", "15699629", "95491b62"}
	var s Server
	for _, step := range []struct {
		args string
		want Server
	}{
		{alone, Server{State: NonPrimary}},
		{missed, Server{State: NonPrimary}},
		{joined, Server{Primary, "db2", all, uuids, 0}},
		{alone, Server{NonPrimary, "db2", all, uuids, 0}},
		{missed, Server{NonPrimary, "db2", all, uuids, 1}},
		{joined, Server{Primary, "db2", all, uuids, 1}},
		{"--primary yes --index 7 --members", Server{NonPrimary, "db2", all, uuids, 2}},
	} {
		s = s.WithView(strings.Fields("--status synced --uuid 095faf8e " + step.args))
		if diff := cmp.Diff(step.want, s); diff != "" {
			t.Fatalf("after %s (-want +got):\n%s", step.args, diff)
		}
	}
}

func TestKeepOut(t *testing.T) {
	type step struct {
		second, exclusions int
		state              State
		hasFitPeer, isOut  bool
	}
	excluded := []step{{0, 0, Primary, true, false}, {1, 0, NonPrimary, true, false}, {2, 1, NonPrimary, true, false}, {2, 1, Primary, true, false}}
	for name, steps := range map[string][]step{
		"lost again soon":         append(excluded, step{3, 1, NonPrimary, true, true}, step{12, 1, NonPrimary, true, true}, step{13, 1, NonPrimary, true, false}, step{14, 1, NonPrimary, true, false}),
		"lost again much later":   append(excluded, step{40, 1, NonPrimary, true, false}),
		"the peers need it":       append(excluded, step{3, 1, NonPrimary, true, true}, step{4, 1, NonPrimary, false, false}, step{5, 1, NonPrimary, true, false}),
		"its server ends":         append(excluded, step{3, 1, NonPrimary, true, true}, step{4, 1, Unknown, true, false}),
		"outages of all the rest": {{0, 0, NonPrimary, true, false}, {1, 0, Primary, true, false}, {2, 0, NonPrimary, true, false}},
	} {
		var k KeepOut
		for _, s := range steps {
			k = k.Next(Server{State: s.state, Exclusions: s.exclusions}, s.hasFitPeer, time.Unix(int64(s.second), 0))
			if k.IsOut() != s.isOut {
				t.Errorf("%s: kept out is %v at %+v", name, k.IsOut(), s)
			}
		}
	}
}

func TestServerWithTheNameOfAnother(t *testing.T) {
	for index, want := range []State{Unknown, Primary, Unknown} {
		s := Server{}.WithView([]string{"--primary", "yes", "--index", strconv.Itoa(index), "--members", "1/db/a,2/other/b,3/db/c"})
		if s.State != want || (s.Name == "") != (want == Unknown) {
			t.Errorf("member %d: %+v, want the state %q", index, s, want)
		}
	}
}
