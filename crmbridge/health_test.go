package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/crmbridge/health"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/metrics"
	"holdfast/internal/rules/verdict"
)

// promoted returns the events that make db1 ready.
func promoted() []incident.Event {
	return []incident.Event{
		{Kind: incident.ResourceKnown, Known: incident.ResourceInfo{Resource: "galera", Role: incident.RoleDatabase}},
		{Kind: incident.ResourceRunning, Node: "db1", Known: incident.ResourceInfo{Resource: "galera", Role: incident.RolePromoted}},
	}
}

// handleEvents passes events to the responder as the daemon does.
func handleEvents(t *testing.T, responder *healthResponder, events ...incident.Event) {
	t.Helper()
	h := healthHandler{&timerHandler{}, responder}
	if _, err := h.handle(events); err != nil {
		t.Fatal(err)
	}
}

func TestHTTPHealthChecks(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	handleEvents(t, responder, promoted()...)
	responder.setAddresses([]netip.Addr{netip.MustParseAddr("192.168.205.70")})
	status := func(path string) int {
		answer := httptest.NewRecorder()
		responder.ServeHTTP(answer, httptest.NewRequest(http.MethodOptions, path, nil))
		return answer.Code
	}
	for path, want := range map[string]int{"/": 200, "/192.168.205.70": 200, "/192.168.205.81": 503, "/metrics": 404, "/agent/": 404} {
		if got := status(path); got != want {
			t.Errorf("%s: status %d, want %d", path, got, want)
		}
	}
	handleEvents(t, responder, incident.Event{Kind: incident.StandbySet, Node: "db1"})
	if got := status("/"); got != 503 {
		t.Errorf("in standby: status %d", got)
	}
}

// TestAgentCheck: HAProxy receives a new answer at once. If the answer has not changed for a while, it is
// held back until it changes, but only for a moment.
func TestAgentCheck(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	path := filepath.Join(t.TempDir(), "agent")
	ctx, cancel := context.WithCancel(t.Context())
	if err := responder.serve(ctx, "", "unix:"+path); err != nil {
		t.Fatal(err)
	}
	connect := func() <-chan string {
		var dialer net.Dialer
		conn, err := dialer.DialContext(t.Context(), "unix", path)
		if err != nil {
			t.Fatal(err)
		}
		answer := make(chan string, 1)
		go func() {
			defer conn.Close()
			text, _ := io.ReadAll(conn)
			answer <- string(text)
		}()
		return answer
	}
	handleEvents(t, responder, promoted()...)
	if got := <-connect(); got != "up ready\n" {
		t.Errorf("a new answer: %q", got)
	}
	responder.mu.Lock()
	responder.since = time.Now().Add(-time.Hour)
	responder.mu.Unlock()
	begin := time.Now()
	if got := <-connect(); got != "up ready\n" || time.Since(begin) < responder.answerFor(netip.Addr{}).Delay(time.Hour, false) {
		t.Errorf("an unchanged answer was not held back: %q", got)
	}
	handleEvents(t, responder, incident.Event{Kind: incident.UnitDied, Node: "db1", Unit: incident.Unit{Name: "mariadb.service"}})
	if got := <-connect(); got != "down #the server is not running\n" {
		t.Errorf("after a change: %q", got)
	}
	cancel()
	for _, err := net.Dial("unix", path); err == nil && t.Context().Err() == nil; _, err = net.Dial("unix", path) {
		time.Sleep(time.Millisecond) // the listener ends with the daemon
	}
}

// TestChangeEndsTheWait: an answer that is held back is sent when it changes.
func TestChangeEndsTheWait(t *testing.T) {
	ip := netip.MustParseAddr("192.168.205.70")
	for name, change := range map[string]func(*healthResponder){
		"the address is removed": func(h *healthResponder) { h.setAddresses(nil) },
		"the server hangs": func(h *healthResponder) {
			h.update(func(n *health.Node) { n.Apply(incident.Event{Kind: incident.ServerHangs, Node: "db1"}) })
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
			responder.setAddresses([]netip.Addr{ip})
			time.Sleep(time.Hour)
			begin := time.Now()
			time.AfterFunc(time.Millisecond, func() { change(responder) })
			if got := responder.wait(t.Context(), ip); got.State != health.Down || time.Since(begin) != time.Millisecond {
				t.Errorf("%s: %+v after %v", name, got, time.Since(begin))
			}
		})
	}
}

// TestAgentCheckForFloatingIP sends the request that the manual page shows for HAProxy.
func TestAgentCheckForFloatingIP(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	responder.setAddresses([]netip.Addr{netip.MustParseAddr("192.168.205.70")})
	path := filepath.Join(t.TempDir(), "http")
	if err := responder.serve(t.Context(), "unix:"+path, ""); err != nil {
		t.Fatal(err)
	}
	for ip, want := range map[string]string{
		"192.168.205.70": "up ready\n", "192.168.205.81": "down #the node does not have the address 192.168.205.81\n",
	} {
		conn, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, "GET /agent/"+ip+" HTTP/1.0\r\n\r\n")
		if got, err := io.ReadAll(conn); string(got) != want {
			t.Errorf("%s: %q (%v), want %q", ip, got, err, want)
		}
		conn.Close()
	}
}

// TestLoopbackAddressDoesNotCount: with lvs_support, the nodes that do not serve a floating IP have it there.
func TestLoopbackAddressDoesNotCount(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	if err := responder.followAddresses(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := responder.answerFor(netip.MustParseAddr("127.0.0.1")); got.State != health.Down {
		t.Errorf("%+v", got)
	}
}

// packet returns a packet of MariaDB's protocol. number is its sequence number, which restarts with each
// command.
func packet(number byte, payload string) string {
	return string([]byte{byte(len(payload)), 0, 0, number}) + payload
}

// wsrepReady returns the packets with which a server answers the login of a probe and its query of
// wsrep_ready.
func wsrepReady(value string) []string {
	const endOfFile, column = "\xfe\x00\x00\x02\x00", "\x03def\x00\x00\x00\x01c\x00\x0c\x21\x00\x00\x01\x00\x00\xfd\x00\x00\x00\x00\x00"
	const name = "\x0bwsrep_ready"
	return []string{
		packet(0, "\x0a10.11.19-MariaDB\x00\x01\x00\x00\x00challeng\x00\x00\x82\x21\x02\x00\x08\x00\x15"+
			strings.Repeat("\x00", 10)+"e-of-a-login\x00mysql_native_password\x00"),
		packet(2, "\x00\x00\x00\x02\x00\x00\x00"),
		packet(1, "\x02") + packet(2, column) + packet(3, column) + packet(4, endOfFile) +
			packet(5, name+string(rune(len(value)))+value) + packet(6, endOfFile),
	}
}

// newServer simulates a server at a socket, and returns the path of the socket. The server calls onConnect
// for each connection, sends the answers, and waits for a packet after each of them. Without answers, it
// accepts no connection, like a frozen server.
func newServer(t *testing.T, answers []string, onConnect func()) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for answers != nil {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			onConnect()
			for _, answer := range answers {
				_, _ = io.WriteString(conn, answer)
				_, _ = conn.Read(make([]byte, 1000))
			}
			conn.Close()
		}
	}()
	return path
}

func TestProbe(t *testing.T) {
	for _, test := range []struct {
		name    string
		answers []string
		want    health.State
		stops   bool
	}{
		{"accepts queries", wsrepReady("ON"), health.Ready, false},
		{"not in the primary component", wsrepReady("OFF"), health.Down, false},
		{"frozen", nil, health.Down, false},
		{"all connections in use", []string{packet(0, "\xff\x10\x04Too many connections")}, health.Ready, false},
		{"no account", []string{packet(0, "\xff\x15\x04Access denied")}, health.Ready, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			path := newServer(t, test.answers, func() {})
			responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
			handleEvents(t, responder, promoted()...)
			for range 2 {
				if !responder.probeOnce(t.Context(), path) != test.stops {
					t.Errorf("the probes go on: %v", test.stops)
				}
			}
			if got := responder.answerFor(netip.Addr{}).State; got != test.want {
				t.Errorf("%s, want %s", got, test.want)
			}
		})
	}
}

// TestOutdatedProbe: if an event changes the answer during a probe, the result of the probe is ignored.
func TestOutdatedProbe(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	handleEvents(t, responder, promoted()...)
	hangs := incident.Event{Kind: incident.ServerHangs, Node: "db1"}
	path := newServer(t, wsrepReady("ON"), func() {
		responder.update(func(n *health.Node) { n.Apply(hangs) })
	})
	responder.probeOnce(t.Context(), path)
	if got := responder.answerFor(netip.Addr{}).State; got != health.Down {
		t.Errorf("%s, want %s", got, health.Down)
	}
}

// TestProbeAfterLogMessage: a client can forge a log message about a new state of the server. So the message does not
// change the answer, but a probe is due at once.
func TestProbeAfterLogMessage(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	handleEvents(t, responder, promoted()...)
	handleEvents(t, responder, incident.Event{Kind: incident.DatabaseChanged, Node: "db1", Change: incident.Change{Value: "Disconnecting"}})
	if got := responder.answerFor(netip.Addr{}).State; got != health.Ready {
		t.Errorf("after the message: %s, want %s", got, health.Ready)
	}
	select {
	case <-responder.newState:
	default:
		t.Error("no probe is due")
	}
}

func TestHealthAddressCannotBeUsed(t *testing.T) {
	_, err := addHealthChecks(t.Context(), nil, followOptions{health: "unix:/does/not/exist"}, slog.New(slog.DiscardHandler))
	if opError := (*net.OpError)(nil); !errors.As(err, &opError) {
		t.Errorf("got %v", err)
	}
}

// TestVerdictIsTheSameEverywhere: the health answer and the metrics show the file of holdfast-cluster.service while it is new.
func TestVerdictIsTheSameEverywhere(t *testing.T) {
	responder := newHealthResponder("db1", slog.New(slog.DiscardHandler))
	responder.verdictFile = filepath.Join(t.TempDir(), "verdict.json")
	for _, test := range []struct {
		v             verdict.Verdict
		code          int
		body, metrics string
	}{
		{verdict.Verdict{Time: time.Now(), Level: verdict.Warning, CanCommit: true, Summary: "good"}, 200, "good", `level="warning"} 1`},
		{verdict.Verdict{Time: time.Now(), Level: verdict.Critical, Summary: "bad"}, 503, "bad", `level="critical"} 1`},
		{verdict.Verdict{Time: time.Now().Add(-time.Minute), Level: verdict.OK, CanCommit: true}, 503, "It is unknown", `level="unknown"} 1`},
	} {
		text, err := json.Marshal(test.v)
		if err := errors.Join(err, os.WriteFile(responder.verdictFile, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		answer, set, page := httptest.NewRecorder(), metrics.New(""), &strings.Builder{}
		responder.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/verdict", nil))
		metricFiles{verdict: responder.verdictFile}.updateMetrics(set)
		_, err = set.WriteTo(page)
		if err != nil || answer.Code != test.code || !strings.HasPrefix(answer.Body.String(), test.body) ||
			!strings.Contains(page.String(), test.metrics) || strings.Contains(page.String(), "\nha_cluster_can_commit 1") != (test.code == 200) {
			t.Errorf("%+v: %v, %d %s\n%s", test.v, err, answer.Code, answer.Body, page)
		}
	}
}
