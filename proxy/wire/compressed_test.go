package wire

import (
	"bytes"
	"compress/zlib"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
)

func size3(n int) []byte { return []byte{byte(n), byte(n >> 8), byte(n >> 16)} }

func framed(sequence byte, payload []byte) []byte {
	return slices.Concat(size3(len(payload)), []byte{sequence}, payload)
}

func plainFrame(sequence byte, content []byte) []byte {
	return slices.Concat(size3(len(content)), []byte{sequence}, size3(0), content)
}

func deflatedFrame(sequence byte, content []byte) []byte {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_, _ = w.Write(content)
	w.Close()
	return slices.Concat(size3(b.Len()), []byte{sequence}, size3(len(content)), b.Bytes())
}

// duplex has what the client has sent, and collects the answers.
type duplex struct {
	trickle
	answers bytes.Buffer
}

func (d *duplex) Write(p []byte) (int, error) { return d.answers.Write(p) }

func compressedFrom(piece int, frames ...[]byte) (*Conn, *duplex) {
	d := &duplex{piece: piece}
	d.Buffer.Write(slices.Concat(frames...))
	return NewConn(Compressed(d)), d
}

func TestAnswersContinueTheFramesOfTheirCommand(t *testing.T) {
	long := noise(200_000)
	split := framed(0, long)
	for _, piece := range []int{1, 1 << 20} {
		c, d := compressedFrom(piece,
			plainFrame(0, framed(0, []byte("no answer"))),
			deflatedFrame(0, split[:2]), plainFrame(1, split[2:70_000]), deflatedFrame(2, split[70_000:]),
			deflatedFrame(0, framed(0, []byte("load"))),
			deflatedFrame(2, slices.Concat(framed(2, []byte("a")), framed(3, []byte("b")))), plainFrame(3, framed(4, nil)))
		for _, step := range []struct {
			packet   []byte
			sequence byte // of the answer; 0 for none
		}{{[]byte("no answer"), 0}, {long, 3}, {[]byte("load"), 1}, {[]byte("a"), 0}, {[]byte("b"), 0}, {nil, 4}} {
			if got, err := c.ReadPacket(MaxChunk); err != nil || !bytes.Equal(got, step.packet) {
				t.Fatalf("got %.20q for %.20q: %v", got, step.packet, err)
			}
			if step.sequence == 0 {
				continue
			}
			expected := plainFrame(step.sequence, framed(step.sequence, []byte("ok")))
			if err := c.Send([]byte("ok")); err != nil || !bytes.Equal(d.answers.Next(100), expected) {
				t.Fatalf("the answer to %.20q is not %q: %v", step.packet, expected, err)
			}
		}
		c.Release()
		if z := c.Conn.(*compressed); len(c.in) != idleSize || len(z.content.raw.in) != idleSize || z.inflater != nil {
			t.Error("an idle connection keeps a buffer")
		}
	}
}

func TestDamagedFrameYieldsNoCommand(t *testing.T) {
	good := deflatedFrame(0, framed(0, []byte("DELETE FROM t WHERE id = 1")))
	for name, damage := range map[string]func([]byte) []byte{
		"checksum":       func(b []byte) []byte { b[len(b)-1]++; return b },
		"says less":      func(b []byte) []byte { b[4]--; return b },
		"says more":      func(b []byte) []byte { b[6] = 0xff; return b },
		"trailing bytes": func(b []byte) []byte { b[0]++; return append(b, 0) },
		"no zlib":        func(b []byte) []byte { b[frameHeaderSize] = 0; return b },
		"cut":            func(b []byte) []byte { return b[:len(b)-2] },
	} {
		c, _ := compressedFrom(1<<20, damage(bytes.Clone(good)))
		if packet, err := c.ReadPacket(MaxChunk); err == nil {
			t.Errorf("%s: got %q", name, packet)
		}
	}
}

func TestInflatedPacketNeedsRoom(t *testing.T) {
	c, _ := compressedFrom(1<<20, deflatedFrame(0, framed(0, make([]byte, MaxChunk-headerSize))))
	c.Budget = NewBudget(1 << 20)
	var err error
	if allocated := allocatedBy(func() { _, err = c.ReadPacket(MaxChunk) }); !errors.Is(err, ErrNoMemory) || allocated > 1<<20 {
		t.Errorf("allocated %d: %v", allocated, err)
	}
}

// hesitant reports a deadline before each byte.
type hesitant struct {
	net.Conn
	isOn, isDue bool
}

func (h *hesitant) Read(p []byte) (int, error) {
	if !h.isOn {
		return h.Conn.Read(p)
	}
	if h.isDue = !h.isDue; h.isDue {
		return 0, os.ErrDeadlineExceeded
	}
	return h.Conn.Read(p[:1])
}

func secured(t *testing.T, client, server net.Conn) (net.Conn, net.Conn) {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(nil)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	c := tls.Client(client, &tls.Config{InsecureSkipVerify: true})
	s := tls.Server(server, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
	done := make(chan error)
	go func() { done <- c.Handshake() }()
	if err = errors.Join(err, s.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return c, s
}

func TestAwaitLosesNothingAtADeadline(t *testing.T) {
	for _, test := range []struct{ hasTLS, isCompressed bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		client, socket := net.Pipe()
		slow := &hesitant{Conn: socket}
		var server net.Conn = NewConn(slow)
		if test.hasTLS {
			client, server = secured(t, client, server)
		}
		command := framed(0, []byte("command"))
		if test.isCompressed {
			server, command = Compressed(NewConn(server)), deflatedFrame(0, command)
		}
		c := NewConn(server)
		go func() { _, _ = client.Write(slices.Concat(command, command)) }()
		deadlines := 0
		for range 2 {
			for slow.isOn = true; errors.Is(c.Await(), os.ErrDeadlineExceeded); deadlines++ {
				c.Release()
			}
			slow.isOn = false
			if got, err := c.ReadPacket(100); string(got) != "command" || deadlines == 0 {
				t.Errorf("%+v: got %q after %d deadlines: %v", test, got, deadlines, err)
			}
		}
		if socket.Close(); c.Await() == nil {
			t.Errorf("%+v: the end of the connection is no error", test)
		}
	}
}
