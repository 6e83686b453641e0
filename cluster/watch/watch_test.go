package watch

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cluster/state"
)

func TestKnock(t *testing.T) {
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.MustParseAddrPort("127.0.0.1:0")))
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var k knocker
	knock := func(holder string) error {
		return k.knock(t.Context(), "127.0.0.1", listener.Addr().(*net.TCPAddr).Port, holder)
	}
	if err := errors.Join(knock("db1"), listener.SetDeadline(time.Now().Add(100*time.Millisecond))); err != nil {
		t.Fatal(err)
	}
	if conn, err := listener.Accept(); err == nil {
		conn.Close()
		t.Error("the server has seen the connection")
	}
	listener.Close()
	if err := knock("db1"); err != nil {
		t.Errorf("the same holder was tested again at once: %v", err)
	}
	for _, holder := range []string{"db2", "db2", "db1", ""} {
		if err := knock(holder); err == nil || isTimeout(err) {
			t.Errorf("with the holder %q: %v, want a refusal", holder, err)
		}
	}
}

// TestServerThatHangs: the socket accepts, as that of a frozen server does.
func TestServerThatHangs(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	var s serverSource
	if _, err := s.read(t.Context(), socket, time.Minute); !errors.Is(err, state.ErrServerDown) {
		t.Errorf("without a socket: %v", err)
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	s.last = serverAnswer{server: state.Server{Seqno: 7}}
	if server, err := s.read(t.Context(), socket, 0); server.Seqno != 7 || err != nil {
		t.Errorf("a slow server: %+v, %v; want its last state", server, err)
	}
	s.asked = s.asked.Add(-serverPatience)
	if _, err := s.read(t.Context(), socket, time.Millisecond); !errors.Is(err, state.ErrSilent) {
		t.Errorf("after %v: %v", serverPatience, err)
	}
}

func TestRefreshWaitsForQuietButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 65*time.Second)
		defer cancel()
		begin, changes := time.Now(), make(chan struct{})
		for _, second := range []time.Duration{1, 10, 12, 14, 16, 18} {
			time.AfterFunc(second*time.Second, func() { changes <- struct{}{} })
		}
		var reads []int
		refresh(ctx, changes, 3*time.Second, 7*time.Second, func() time.Duration {
			reads = append(reads, int(time.Since(begin).Seconds()))
			return 40 * time.Second
		})
		if want := []int{4, 17, 21, 61}; !slices.Equal(reads, want) {
			t.Errorf("read at %v, want %v", reads, want)
		}
	})
}

// TestOnlyAHangingServerDelaysStatus: a server that is down or refuses the login answers at once.
func TestOnlyAHangingServerDelaysStatus(t *testing.T) {
	for err, want := range map[error]bool{state.ErrSilent: true, state.ErrServerDown: false, state.QueryError{Code: 1045}: false} {
		var r state.Report
		if r.SetServer(state.Server{}, err); r.IsServerHanging != want {
			t.Errorf("%#v: %t, want %t", err, r.IsServerHanging, want)
		}
	}
}
