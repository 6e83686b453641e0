//go:build slow

package clients_test

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// reaction is what the proxy does with a statement.
type reaction struct {
	deny       uint16 // answer with this error, and do not forward the statement
	disconnect bool   // forward the statement, and end the connection before the answer
	freeze     bool   // forward the statement, and never answer again on this connection
}

// proxy forwards the connections of a client to the server, and simulates failovers.
type proxy struct {
	t       *testing.T
	address string
	server  string

	mu       sync.Mutex
	listener net.Listener
	open     map[net.Conn]bool
	resets   int // the number of the next connections that are reset after the greeting of the server
	// react returns the reaction to a statement. A reaction other than the zero value clears it.
	react func(statement string) reaction
}

// newProxy starts a proxy for a server. The proxy ends with the test.
func newProxy(t *testing.T, server string) *proxy {
	t.Helper()
	p := &proxy{t: t, address: "127.0.0.1:0", server: server, open: map[net.Conn]bool{}}
	p.listen()
	t.Cleanup(p.stop)
	return p
}

// listen accepts connections at the address of the proxy.
func (p *proxy) listen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, err := net.Listen("tcp", p.address)
	if err != nil {
		p.t.Error(err)
		return
	}
	p.listener, p.address = l, l.Addr().String()
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go p.forward(client)
		}
	}()
}

// stop refuses connections and ends those that are open, like a node that loses the floating IP.
func (p *proxy) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listener.Close()
	for conn := range p.open {
		conn.Close()
	}
	clear(p.open)
}

// resetLogins ends the open connections, and resets the next ones while the client logs in. It takes
// several, because the reset can reach the client before or after its first write.
func (p *proxy) resetLogins() {
	p.stop()
	p.mu.Lock()
	p.resets = 6
	p.mu.Unlock()
	p.listen()
}

// expect sets the reaction to the next statement that starts with a word.
func (p *proxy) expect(word string, r reaction) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.react = func(statement string) reaction {
		if len(statement) >= len(word) && strings.EqualFold(statement[:len(word)], word) {
			return r
		}
		return reaction{}
	}
}

// isDone reports whether the client has sent the expected statement.
func (p *proxy) isDone() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.react == nil
}

// reactionTo returns the reaction to a packet of the client. Only the expected statement has one,
// and only once.
func (p *proxy) reactionTo(packet []byte) reaction {
	const query, prepare = 0x03, 0x16 // COM_QUERY, COM_STMT_PREPARE
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.react == nil || packet[3] != 0 || len(packet) < 5 || packet[4] != query && packet[4] != prepare {
		return reaction{}
	}
	r := p.react(strings.TrimSpace(string(packet[5:])))
	if r != (reaction{}) {
		p.react = nil
	}
	return r
}

// forward copies packets between a client and the server.
func (p *proxy) forward(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()
	p.mu.Lock()
	p.open[client] = true
	p.resets--
	isReset := p.resets >= 0
	p.mu.Unlock()
	if isReset {
		greeting, _ := readPacket(server) // without it, the client is only reset earlier
		_ = client.(*net.TCPConn).SetLinger(0)
		_, _ = client.Write(greeting)
		return
	}
	answers := &gate{to: client}
	go func() {
		_, _ = io.Copy(answers, server)
		client.Close()
	}()
	for {
		packet, err := readPacket(client)
		if err != nil {
			return
		}
		r := p.reactionTo(packet)
		switch {
		case r.deny != 0:
			_, _ = client.Write(errorPacket(r.deny))
			continue
		case r.disconnect, r.freeze:
			answers.close()
		}
		if _, err := server.Write(packet); err != nil {
			return
		}
		if r.disconnect {
			time.Sleep(100 * time.Millisecond) // the server executes the statement
			return
		}
	}
}

// gate is a writer that discards all data after close.
type gate struct {
	mu     sync.Mutex
	to     io.Writer
	closed bool
}

// Write writes b, or discards it after close.
func (g *gate) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return len(b), nil
	}
	return g.to.Write(b)
}

// close makes Write discard all further data.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}

// readPacket reads a packet with its header: three bytes for the length, and one for the number.
func readPacket(from io.Reader) ([]byte, error) {
	header := make([]byte, 4)
	if _, err := io.ReadFull(from, header); err != nil {
		return nil, err
	}
	length := binary.LittleEndian.Uint32(append(header[:3:3], 0))
	packet := append(header, make([]byte, length)...)
	_, err := io.ReadFull(from, packet[4:])
	return packet, err
}

// errorPacket returns the first answer to a statement: an error with this number.
func errorPacket(number uint16) []byte {
	text := "#HY000simulated"
	return append([]byte{byte(3 + len(text)), 0, 0, 1, 0xff, byte(number), byte(number >> 8)}, text...)
}
