package shortwait

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/sockdiag"
)

// fakeServer has evs.suspect_timeout. during runs while the timeout is lowered; its error ends the statement.
type fakeServer struct {
	suspect  string
	during   func() error
	sessions int
}

func (f *fakeServer) Administer(_ context.Context, use func(mariadb.Session) error) error {
	f.sessions++
	return use(f)
}

func (f *fakeServer) Values(string) (map[string]string, error) {
	return map[string]string{"options": "base_port = 4567; evs.causal_keepalive_period = PT9S; evs.inactive_check_period = PT0.05S; " +
		"evs.keepalive_period = PT0.1S; evs.suspect_timeout = " + f.suspect + "; evs.view_forget_timeout = P1D; socket.ssl_cipher = "}, nil
}

func (f *fakeServer) Exec(statement string) error {
	values := regexp.MustCompile(`suspect_timeout=(\S+?)'`).FindAllStringSubmatch(statement, -1)
	f.suspect = values[0][1]
	if len(values) == 1 {
		return nil
	}
	if err := f.during(); err != nil {
		return err
	}
	f.suspect = values[1][1]
	return nil
}

func TestRepair(t *testing.T) {
	killed := errors.New("the session was killed")
	for _, test := range []struct {
		name           string
		end            error
		later          string // an operator sets it, or the server restarts with it
		restored, want string
	}{
		{name: "the statement ends", want: "PT0.7S"},
		{name: "the session is killed", end: killed, restored: "PT0.7S", want: "PT0.7S"},
		{name: "Galera has rounded", end: killed, later: "PT0.152999S", restored: "PT0.7S", want: "PT0.7S"},
		{name: "an operator was faster", end: killed, later: "PT1M0.5S", want: "PT1M0.5S"},
		{name: "an operator wants the short value", later: "PT0.153S", want: "PT0.153S"},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := &fakeServer{suspect: "PT0.7S"}
			s := &Shortener{Server: server, NoteFile: filepath.Join(t.TempDir(), "note")}
			server.during = func() error {
				if _, err := s.Repair(t.Context()); err != nil || server.suspect != "PT0.153S" {
					t.Errorf("a check during the statement left %s: %v", server.suspect, err)
				}
				return test.end
			}
			if err := s.lower(server, netip.Addr{}, Decision{Timeout: 153 * ms, Hold: 140 * ms}, 700*ms); !errors.Is(err, test.end) {
				t.Fatal(err)
			}
			if test.later != "" {
				server.suspect = test.later
			}
			if restored, err := s.Repair(t.Context()); err != nil || restored != test.restored || server.suspect != test.want {
				t.Errorf("restored %q and left %s: %v; want %q and %s", restored, server.suspect, err, test.restored, test.want)
			}
			sessions := server.sessions
			if _, err := s.Repair(t.Context()); err != nil || server.sessions != sessions {
				t.Errorf("the next check has used the server: %v", err)
			}
		})
	}
}

// TestLowerAfterKilledSession: a value that was left behind must not become the usual one.
func TestLowerAfterKilledSession(t *testing.T) {
	server := &fakeServer{suspect: "PT0.4S"}
	s := &Shortener{Server: server, NoteFile: filepath.Join(t.TempDir(), "note")}
	if err := os.WriteFile(s.NoteFile, []byte("PT0.4S PT0.5S\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.lower(server, netip.Addr{}, Decision{Timeout: 150 * ms, Hold: 140 * ms}, 400*ms); err != nil || server.suspect != "PT0.5S" {
		t.Errorf("left %s: %v", server.suspect, err)
	}
}

func TestUnknownTimer(t *testing.T) {
	for _, value := range []string{"", "P1D", "PT0S", "0.5s", "PT1S'"} {
		if _, err := readTimers(&fakeServer{suspect: value}); err == nil || !strings.Contains(err.Error(), suspectOption) {
			t.Errorf("%q: got the error %v", value, err)
		}
	}
}

// listen returns a listener and its port.
func listen(t *testing.T, address string) (net.Listener, []uint16) {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener, (&Shortener{Addresses: []string{listener.Addr().String()}}).ports()
}

// connect opens a connection whose accepted side receives a number of packets. It returns the function that closes it.
func connect(t *testing.T, listener net.Listener, packets int) (closeBoth func()) {
	t.Helper()
	client, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := listener.Accept()
	for i := 0; err == nil && i < packets; i++ {
		if _, err = client.Write([]byte{0}); err == nil {
			_, err = server.Read(make([]byte, 1))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() { _, _ = client.Close(), server.Close() }
}

func TestSockets(t *testing.T) {
	const memberSegments = 10 // from this number of packets, a connection is that of a member
	for _, address := range []string{"127.0.0.1", "::1"} {
		t.Run(address, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			peer := netip.MustParseAddr(address)
			galera, ports := listen(t, address)
			clients, _ := listen(t, address)
			events, err := sockdiag.Subscribe(ports)
			if err != nil {
				t.Fatal(err)
			}
			defer events.Close()

			closeClient, closeAttempt := connect(t, clients, 2*memberSegments), connect(t, galera, memberSegments-1)
			if silences, err := listSilences(ctx, ports); err != nil || len(silences) != 0 {
				t.Errorf("without a member, got the peers %v: %v", silences, err)
			}
			closeClient()
			closeAttempt()
			closeMember := connect(t, galera, memberSegments)
			time.Sleep(50 * ms)
			if silences, err := listSilences(ctx, ports); err != nil || len(silences) != 1 || silences[peer] < 30*ms {
				t.Errorf("with a silent member, got the peers %v: %v", silences, err)
			}

			closeMember()
			var closed []sockdiag.Connection
			for err = events.SetDeadline(time.Now().Add(time.Minute)); err == nil && len(closed) == 0; {
				closed, _, err = events.Receive()
			}
			if err != nil || closed[0].Peer != peer || closed[0].Segments != memberSegments {
				t.Errorf("got the closed connections %+v: %v; want that of the member", closed, err)
			}

			if isRefusing(ctx, peer, ports) {
				t.Error("a peer that listens counts as dead")
			}
			_ = galera.Close()
			for !isRefusing(ctx, peer, ports) { // a busy machine may miss refusalTimeout
				if ctx.Err() != nil {
					t.Fatal("a peer that does not listen counts as alive")
				}
			}
		})
	}
}
