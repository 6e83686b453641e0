package main

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/movesignal"
	"holdfast/proxy/wire"
)

// relay stands for the floating IP. It sees the packets between the proxy and the test's server, and can lose them.
type relay struct {
	isKilled    atomic.Bool
	address     string
	server      *testServer
	certificate atomic.Pointer[tls.Certificate]
	node        atomic.Int32                      // a change gives new connections another node, and silences the old ones
	moves       atomic.Int32                      // a change gives the node a new signal, as after it has ended all sessions
	signal      atomic.Pointer[movesignal.Signal] // replaces that signal
	isAway      atomic.Bool                       // all connections are silent
	logins      atomic.Int32
	signalReads atomic.Int32
	rewrite     atomic.Pointer[func(command []byte) []byte] // for all connections; nil loses the command

	mu    sync.Mutex
	hook  func(l *link, toServer bool, chunk []byte) []byte
	links map[*link]bool
}

// link is one connection through the relay.
type link struct {
	relay         *relay
	proxy, server *wire.Conn
	sockets       [2]net.Conn
	isSession     bool // not the watcher
	node          int32
	keepsServer   atomic.Bool // the server does not notice the end of the proxy's side
}

func (l *link) cut() {
	l.sockets[0].Close()
	l.sockets[1].Close()
}

func startRelay(t *testing.T, server *testServer) *relay {
	t.Helper()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &relay{address: listener.Addr().String(), server: server, links: map[*link]bool{}}
	r.certificate.Store(&server.certificate)
	t.Cleanup(func() {
		listener.Close()
		r.cutIf(func(*link) bool { return true })
	})
	go r.accept(listener)
	return r
}

func (r *relay) accept(listener net.Listener) {
	for {
		socket, err := listener.Accept()
		if err != nil {
			return
		}
		go r.serve(socket)
	}
}

// setHook sets a function that gets each chunk of the sessions, and returns the chunk to pass on, or nil.
func (r *relay) setHook(hook func(l *link, toServer bool, chunk []byte) []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hook = hook
}

func (r *relay) cutIf(matches func(*link) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l := range r.links {
		if matches(l) {
			l.cut()
		}
	}
}

// cutSessions ends the sessions as a move does that ends on the same node.
func (r *relay) cutSessions() {
	r.moves.Add(1)
	r.cutIf(func(l *link) bool { return l.isSession })
}

// failOver ends all connections, and lets another node answer.
func (r *relay) failOver() {
	node := r.node.Add(1)
	r.cutIf(func(l *link) bool { return l.node < node })
}

// onCommand calls do once, for the first command that has a text. With afterAnswer, it waits until the server has run it.
// The chunk of that moment is replaced by the result of do.
func (r *relay) onCommand(text string, afterAnswer bool, do func(l *link, chunk []byte) []byte) (hasHappened *atomic.Bool) {
	hasHappened = new(atomic.Bool)
	var found atomic.Pointer[link]
	r.setHook(func(l *link, toServer bool, chunk []byte) []byte {
		if toServer && bytes.Contains(chunk, []byte(text)) {
			found.CompareAndSwap(nil, l)
		}
		if found.Load() == l && toServer != afterAnswer && (toServer || !announcesMore(chunk)) && !hasHappened.Swap(true) {
			return do(l, chunk)
		}
		return chunk
	})
	return hasHappened
}

// announcesMore reports whether a chunk is the OK of one of several statements. The server sends it before it runs the next.
func announcesMore(chunk []byte) bool {
	ok, err := wire.ParseOK(chunk)
	return err == nil && ok.Header == mysql.OK_HEADER && ok.Status&mysql.SERVER_MORE_RESULTS_EXISTS != 0
}

func cutLink(l *link, _ []byte) []byte {
	l.relay.moves.Add(1)
	l.cut()
	return nil
}

func (r *relay) serve(socket net.Conn) {
	onward, err := net.Dial("tcp", r.server.address)
	if err != nil {
		socket.Close()
		return
	}
	l := &link{relay: r, proxy: wire.NewConn(socket), server: wire.NewConn(onward), sockets: [2]net.Conn{socket, onward},
		node: r.node.Load()}
	defer l.cut()
	if !r.pass(l, false) || !r.pass(l, true) { // the greeting, and the request for TLS
		return
	}
	r.logins.Add(1)
	l.proxy = wire.NewConn(tls.Server(l.proxy, &tls.Config{Certificates: []tls.Certificate{*r.certificate.Load()}}))
	// The tests log in thousands of times, and Go's default curve costs the server several times as much.
	l.server = wire.NewConn(tls.Client(onward, &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}))
	r.mu.Lock()
	r.links[l] = true
	r.mu.Unlock()
	if r.isKilled.Load() { // the cut has missed this link
		l.cut()
	}
	var both sync.WaitGroup
	for _, toServer := range []bool{true, false} {
		both.Go(func() {
			for r.pass(l, toServer) {
			}
			if socket.Close(); !l.keepsServer.Load() {
				onward.Close()
			}
		})
	}
	both.Wait()
	r.mu.Lock()
	delete(r.links, l)
	r.mu.Unlock()
}

// pass passes one chunk on.
func (r *relay) pass(l *link, toServer bool) bool {
	from, to := l.server, l.proxy
	if toServer {
		from, to = to, from
	}
	chunk, err := from.ReadChunk(wire.MaxChunk)
	if err != nil {
		return false
	}
	sequence := from.Sequence - 1
	if toServer && sequence == 1 && len(chunk) == wire.TLSRequestSize {
		login, _ := wire.ParseLogin(chunk)
		l.isSession = login.Capabilities&mysql.CLIENT_LONG_FLAG != 0
	}
	if r.isAway.Load() || l.node != r.node.Load() {
		return true
	}
	if toServer && l.node != 0 {
		chunk = bytes.Replace(chunk, []byte("@@wsrep_node_name"), fmt.Append(nil, l.node), 1)
	}
	if variable := []byte("@@" + movesignal.Variable); toServer && len(chunk) < 1000 && bytes.Contains(chunk, variable) {
		signal := movesignal.Signal(fmt.Sprint("holdfast serving ", r.moves.Load()))
		if other := r.signal.Load(); other != nil {
			signal = *other
		}
		r.signalReads.Add(1)
		chunk = bytes.Replace(chunk, variable, []byte("'"+signal+"'"), 1)
	}
	if rewrite := r.rewrite.Load(); rewrite != nil && toServer {
		if chunk = (*rewrite)(chunk); chunk == nil {
			return true
		}
	}
	r.mu.Lock()
	hook := r.hook
	r.mu.Unlock()
	if hook != nil && l.isSession {
		if chunk = hook(l, toServer, chunk); chunk == nil {
			return true
		}
	}
	n := len(chunk)
	_, err = to.Write(append([]byte{byte(n), byte(n >> 8), byte(n >> 16), sequence}, chunk...))
	return err == nil
}
