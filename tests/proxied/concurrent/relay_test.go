package concurrent

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// relay stands for the floating IP. It passes bytes, and knows nothing of TLS or MariaDB.
type relay struct {
	address string

	mu     sync.Mutex
	opened *sync.Cond
	target string // new connections wait while it is empty
	links  []*link
}

type link struct {
	client, server net.Conn
	isMute         atomic.Bool // the answers are lost
}

// Write passes an answer on.
func (l *link) Write(p []byte) (int, error) {
	if l.isMute.Load() {
		return len(p), nil
	}
	return l.client.Write(p)
}

func startRelay(t *testing.T, to *node) *relay {
	t.Helper()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &relay{address: listener.Addr().String(), target: to.address}
	r.opened = sync.NewCond(&r.mu)
	t.Cleanup(func() {
		listener.Close()
		r.cut()()
		r.open(to)
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.serve(client)
		}
	}()
	return r
}

func (r *relay) serve(client net.Conn) {
	defer client.Close()
	l := r.connect(client)
	if l == nil {
		return
	}
	go func() {
		_, _ = io.Copy(l.server, client) // until either side ends
		if !l.isMute.Load() {
			l.server.Close()
		}
	}()
	_, _ = io.Copy(l, l.server)
}

func (r *relay) connect(client net.Conn) *link {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.target == "" {
		r.opened.Wait()
	}
	server, err := net.Dial("tcp", r.target)
	if err != nil {
		return nil
	}
	l := &link{client: client, server: server}
	r.links = append(r.links, l)
	return l
}

// mute lets commands arrive, but not their answers, so that commits are in doubt.
func (r *relay) mute() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = ""
	for _, l := range r.links {
		l.isMute.Store(true)
	}
}

// cut ends the connections for their clients. The server keeps its sessions, with their locks, until tell is called.
func (r *relay) cut() (tell func()) {
	r.mute()
	r.mu.Lock()
	defer r.mu.Unlock()
	links := r.links
	r.links = nil
	for _, l := range links {
		l.client.Close()
	}
	return func() {
		for _, l := range links {
			l.server.Close()
		}
	}
}

func (r *relay) open(to *node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = to.address
	r.opened.Broadcast()
}
