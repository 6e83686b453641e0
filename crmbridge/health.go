package main

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/crmbridge/health"
	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/mariadb"
)

const (
	// serverSocket is the socket of Debian's MariaDB server.
	serverSocket = "/run/mysqld/mysqld.sock"
	// probeUser is the account for probes: the user of the daemon, which needs no password.
	probeUser = "hacluster"
	// probeInterval is the time between two probes, and probeTimeout limits each one.
	probeInterval = time.Second
	probeTimeout  = time.Second
	// applyTime is the time from a log message about a new state to the probe: the server applies the
	// state after the message. It also limits the probes that forged messages can cause.
	applyTime = 10 * time.Millisecond
	// maxBalancers is the number of simultaneous connections of load balancers, for each protocol.
	// An HAProxy on each application server needs two for the agent check.
	maxBalancers = 256
)

// healthResponder answers the health checks of load balancers, which ask whether this node should
// serve clients.
type healthResponder struct {
	log         *slog.Logger
	verdictFile string
	newState    chan struct{} // receives a value when the server has logged a new state

	mu      sync.Mutex // guards what follows
	node    *health.Node
	answer  health.Answer
	since   time.Time     // when answer was new
	moved   time.Time     // when the IP addresses of the node last changed
	changed chan struct{} // closed when answer or the IP addresses change
}

// newHealthResponder returns the responder for the node with this name. Its method serve starts it.
func newHealthResponder(node string, log *slog.Logger) *healthResponder {
	n := health.New(node)
	return &healthResponder{
		log: log, verdictFile: verdict.File, newState: make(chan struct{}, 1),
		node: n, answer: n.Answer(), since: time.Now(), changed: make(chan struct{}),
	}
}

// update changes the state of the node. If this changes the answer, load balancers that wait receive
// it at once.
func (h *healthResponder) update(change func(*health.Node)) {
	h.mu.Lock()
	change(h.node)
	answer := h.node.Answer()
	isNew := answer != h.answer
	if isNew {
		h.answer, h.since = answer, time.Now()
		h.wake()
	}
	h.mu.Unlock()
	if isNew {
		h.log.Info("new answer to health checks", "answer", answer.State, "reason", answer.Reason)
	}
}

// wake ends the waits for a change. The caller must hold h.mu.
func (h *healthResponder) wake() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// wait is answerFor, but holds the answer back until it changes, until its Answer.Delay has passed, or
// until ctx ends.
func (h *healthResponder) wait(ctx context.Context, ip netip.Addr) health.Answer {
	h.mu.Lock()
	age, changed := min(time.Since(h.since), time.Since(h.moved)), h.changed
	h.mu.Unlock()
	select {
	case <-changed:
	case <-time.After(h.answerFor(ip).Delay(age, ip.IsValid())):
	case <-ctx.Done():
	}
	return h.answerFor(ip)
}

// answerFor returns the answer for clients that only the node with a floating IP may serve; with the
// zero IP, for all clients.
func (h *healthResponder) answerFor(ip netip.Addr) health.Answer {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !ip.IsValid() {
		return h.node.Answer()
	}
	return h.node.AnswerFor(ip)
}

// healthHandler is a handler that first passes its events to the responder, because the events are
// written to the journal one by one.
type healthHandler struct {
	handler
	responder *healthResponder
}

// handle updates the answers to health checks with events, then passes them to the wrapped handler,
// and returns its results. If the server has logged a new state, the next probe begins at once.
func (h healthHandler) handle(events []incident.Event) (time.Time, error) {
	h.responder.update(func(n *health.Node) {
		for _, e := range events {
			n.Apply(e)
		}
	})
	if slices.ContainsFunc(events, func(e incident.Event) bool { return e.Kind == incident.DatabaseChanged }) {
		select {
		case h.responder.newState <- struct{}{}:
		default: // a probe is already due
		}
	}
	return h.handler.handle(events)
}

// addHealthChecks answers health checks until ctx ends, if the options have an address for them. It
// returns the handler to use in place of h, which also updates the answers.
func addHealthChecks(ctx context.Context, h handler, o followOptions, log *slog.Logger) (handler, error) {
	if o.health == "" && o.agentCheck == "" {
		return h, nil
	}
	responder := newHealthResponder(o.node, log)
	if err := responder.followAddresses(ctx); err != nil {
		return nil, err
	}
	if err := responder.serve(ctx, o.health, o.agentCheck); err != nil {
		return nil, err
	}
	go responder.probe(ctx, serverSocket)
	return healthHandler{h, responder}, nil
}

// serve answers health checks until ctx ends: by HTTP at the first address, and HAProxy's agent check
// at the second. One of them may be "". It returns when it listens at each address that is available.
func (h *healthResponder) serve(ctx context.Context, httpAddress, agentAddress string) error {
	if httpAddress != "" {
		err := listen(ctx, httpAddress, "health checks", h.log, func(l net.Listener) {
			serveHTTP(ctx, &fairListener{Listener: l, limit: maxBalancers}, h, h.log)
		})
		if err != nil {
			return err
		}
	}
	if agentAddress == "" {
		return nil
	}
	return listen(ctx, agentAddress, "the agent check", h.log, func(l net.Listener) {
		context.AfterFunc(ctx, func() { _ = l.Close() })
		go h.serveAgentCheck(ctx, &fairListener{Listener: l, limit: maxBalancers})
	})
}

// ServeHTTP answers like clustercheck: 200 if a load balancer should use this node, otherwise 503. At
// /ADDRESS, the answer is 200 only on the node that has this floating IP. At /verdict, it is 200 on each node
// that finds that clients can commit somewhere.
//
// /agent/ADDRESS is the agent check for a floating IP. The port for agent checks cannot take an address: a
// check without one sends nothing, so a request that arrives late would get the answer for all clients.
func (h *healthResponder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close") // idle connections would count towards maxBalancers
	if r.URL.Path == "/verdict" {
		v := readVerdict(h.verdictFile)
		if !v.CanCommit {
			http.Error(w, v.Summary, http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, v.Summary+"\n") // the client disconnected
		return
	}
	var ip netip.Addr
	text, isAgentCheck := strings.CutPrefix(strings.TrimPrefix(r.URL.Path, "/"), "agent/")
	if text != "" || isAgentCheck {
		var err error
		if ip, err = netip.ParseAddr(text); err != nil {
			http.Error(w, "use the path / or /verdict, or /ADDRESS or /agent/ADDRESS, with a floating IP", http.StatusNotFound)
			return
		}
	}
	if isAgentCheck {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil { // otherwise HAProxy disconnected
			h.answerAgentCheck(r.Context(), conn, ip)
		}
		return
	}
	answer := h.answerFor(ip)
	if answer.State == health.Unknown {
		answer = h.wait(r.Context(), ip) // this program has just started
	}
	if answer.State != health.Ready {
		http.Error(w, answer.Reason, http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "ready\n") // the client disconnected
}

// serveAgentCheck answers HAProxy's agent checks until ctx ends, which must close the listener.
func (h *healthResponder) serveAgentCheck(ctx context.Context, l net.Listener) {
	for {
		conn, err := l.Accept()
		if err == nil {
			go h.answerAgentCheck(ctx, conn, netip.Addr{})
			continue
		}
		if ctx.Err() != nil {
			return
		}
		h.log.Warn("cannot accept an agent check", "error", err)
		select {
		case <-time.After(probeInterval):
		case <-ctx.Done():
		}
	}
}

// answerAgentCheck sends one line to HAProxy, or nothing if the answer is unknown: then HAProxy keeps
// the state of the server. ip is that of answerFor.
func (h *healthResponder) answerAgentCheck(ctx context.Context, conn net.Conn, ip netip.Addr) {
	defer conn.Close()
	text := h.wait(ctx, ip).AgentCheck()
	if conn.SetWriteDeadline(time.Now().Add(probeTimeout)) == nil {
		_, _ = io.WriteString(conn, text) // HAProxy disconnected
	}
}

// probe checks each second, and when the server has logged a new state, whether the server at a
// socket accepts queries, until ctx ends. The resource agent also reports a server that hangs, but
// not during maintenance.
func (h *healthResponder) probe(ctx context.Context, socket string) {
	for h.probeOnce(ctx, socket) {
		select {
		case <-time.After(probeInterval):
		case <-h.newState:
			time.Sleep(applyTime)
		case <-ctx.Done():
		}
	}
}

// probeOnce checks once whether the server at a socket accepts queries, and updates the answers
// to health checks. It returns false if there must be no further probe: ctx has ended, or the
// server refused the login of probeUser. It logs a refused login; probes begin again only with a
// restart of crmbridge.
func (h *healthResponder) probeOnce(ctx context.Context, socket string) bool {
	begin := time.Now()
	result, err := probeServer(ctx, socket)
	if ctx.Err() != nil {
		return false
	}
	if n := mariadb.Number(err); n == mariadb.AccessDenied || n == mariadb.AccessDeniedNoPassword {
		h.log.Warn("cannot probe the server for health checks; run: mariadb -e 'GRANT USAGE ON *.* TO "+probeUser+
			"@localhost IDENTIFIED VIA unix_socket', and restart crmbridge", "error", err)
		return false
	}
	h.update(func(n *health.Node) {
		if h.since.Before(begin) { // otherwise an event is newer than the result
			n.AddProbe(result)
		}
	})
	return true
}

// probeServer logs in to the server at a socket, and reads whether it accepts queries. The Probe
// is always valid. The error is nil for Accepts and Refuses; for every other Probe, it is the
// cause.
func probeServer(ctx context.Context, socket string) (health.Probe, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var status map[string]string
	conn, err := mariadb.Login{Socket: socket, User: probeUser}.Connect(ctx)
	if err == nil {
		defer conn.Close()
		status, err = conn.Values(ctx, "SHOW STATUS LIKE 'wsrep_ready'")
	}
	switch {
	case mariadb.Number(err) != 0:
		return health.Busy, err
	case errors.Is(err, fs.ErrNotExist):
		return health.NoSocket, err
	case err != nil:
		return health.Silent, err
	case status["wsrep_ready"] != "ON":
		return health.Refuses, nil
	}
	return health.Accepts, nil
}
