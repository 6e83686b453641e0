package ports

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
)

// nodes returns the asker of db1, whose server is a member, and db2, whose server joins.
func nodes() asker {
	all := []*Responder{{Node: "db1", IsMember: func() bool { return true }}, {Node: "db2", IsMember: func() bool { return false }}}
	return func(_ context.Context, question string) (answers [][]byte) {
		for _, r := range all {
			answers = append(answers, r.answer(question))
		}
		return answers
	}
}

func TestPorts(t *testing.T) {
	inOwnNetwork(t, func() {
		ist, sst := Target{"db1", "127.0.0.1", IST}, Target{"db2", "127.0.0.1", SST}
		joiner, err := net.ListenTCP("tcp", &net.TCPAddr{Port: SST})
		if err != nil {
			t.Fatal(err)
		}
		defer joiner.Close()
		refusing, occupied := Target{"db1", "127.0.0.1", Replication}, Target{"db1", "127.0.0.1", SST}
		r := nodes().testAll(t.Context(), []Target{ist, sst, refusing, occupied})
		if !slices.Equal(r.Outcomes, []Outcome{{"db2", ist, true}, {"db2", refusing, false}}) ||
			!slices.Equal(r.Occupied, []Target{occupied}) {
			t.Errorf("got %+v", r)
		}
		// This also shows that the first test has released the port.
		if got := nodes().testOwn(t.Context(), []Target{ist, occupied}); !slices.Equal(got, []Outcome{{"db2", ist, true}}) {
			t.Errorf("the own ports: %+v", got)
		}
		late, _ := json.Marshal(question{Until: time.Now(), Connect: []Target{sst}})
		nodes()(t.Context(), string(late))
		_ = joiner.SetDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := joiner.Accept(); err == nil {
			t.Error("a test has connected to a joiner")
		}
	})
}

// inOwnNetwork runs the test again in a network namespace, because the ports have fixed numbers.
func inOwnNetwork(t *testing.T, test func()) {
	t.Helper()
	if os.Getenv("IN_OWN_NETWORK") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.SysProcAttr = append(os.Environ(), "IN_OWN_NETWORK=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	if err := netlink.LinkSetUp(&netlink.Device{Index: 1}); err != nil {
		t.Fatal(err)
	}
	test()
}
