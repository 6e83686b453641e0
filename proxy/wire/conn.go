// Package wire reads and writes the packets of MariaDB's protocol. It decodes only logins and the ends of results.
//
// go-mysql encodes their values. ../DESIGN.md says why the buffers and the layouts of the packets are here.
package wire

import (
	"net"
	"sync"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// MaxChunk is the size of a chunk after which its packet goes on.
const MaxChunk = mysql.MaxPayloadLen

const (
	headerSize = 4
	idleSize   = 1 << 10
	pooledSize = 64 << 10
	copiedSize = pooledSize / 2 // of a large chunk that is added
)

var buffers = sync.Pool{New: func() any { return new([pooledSize]byte) }} //nolint:gochecknoglobals // all connections share them

func borrow() []byte { return buffers.Get().(*[pooledSize]byte)[:] } //nolint:errcheck,forcetypeassert // the pool has one type

func recycle(b []byte) {
	if cap(b) == pooledSize {
		buffers.Put((*[pooledSize]byte)(b[:pooledSize]))
	}
}

// Conn is a connection with buffers, which it borrows only while it needs them. One goroutine uses it.
type Conn struct {
	net.Conn
	Sequence byte    // of the next chunk that is written
	Budget   *Budget // counts the large packets that are read; nil for no limit

	in         []byte // in[start:end] is not read yet
	start, end int
	reserved   int // for the last packet
	reservedIn *Budget
	out        []byte
	tails      []tail
	idle       [idleSize]byte
}

// tail is the part of a large chunk that is not copied. Flush writes it after out[:at].
type tail struct {
	at    int
	bytes []byte
}

// NewConn returns c with buffers.
func NewConn(c net.Conn) *Conn {
	conn := &Conn{Conn: c}
	conn.in = conn.idle[:]
	return conn
}

// Release gives back what the connection has borrowed or reserved, except for unread and pending bytes. A connection
// with a Budget needs this call at its end, too.
func (c *Conn) Release() {
	c.unreserve()
	if c.start == c.end {
		recycle(c.in)
		c.in, c.start, c.end = c.idle[:], 0, 0
	}
}

func (c *Conn) add(p ...byte) {
	if c.out == nil {
		c.out = borrow()[:0]
	}
	c.out = append(c.out, p...)
}

func (c *Conn) addSize(n int) { c.add(byte(n), byte(n>>8), byte(n>>16)) } //nolint:gosec // three bytes, by the protocol

func (c *Conn) addHeader(size int) {
	c.addSize(size)
	c.add(c.Sequence)
	c.Sequence++
}

// AddChunk adds a chunk to what Flush writes. One above 64 KiB is not copied, so it must not change until then. A read
// never uses the memory of such a chunk again.
func (c *Conn) AddChunk(chunk []byte) {
	c.addHeader(len(chunk))
	if len(chunk) <= pooledSize {
		c.add(chunk...)
		return
	}
	c.add(chunk[:copiedSize]...)
	c.tails = append(c.tails, tail{at: len(c.out), bytes: chunk[copiedSize:]})
}

// AddCommand adds a packet of any size that begins an exchange.
func (c *Conn) AddCommand(command []byte) {
	c.Sequence = 0
	for ; len(command) >= MaxChunk; command = command[MaxChunk:] {
		c.AddChunk(command[:MaxChunk])
	}
	c.AddChunk(command)
}

// Pending returns the bytes that Flush would write, but only the first 32 KiB of each chunk above 64 KiB. The caller may
// change them.
func (c *Conn) Pending() []byte { return c.out }

// PendingSize returns how many bytes Flush would write.
func (c *Conn) PendingSize() int {
	size := len(c.out)
	for _, t := range c.tails {
		size += len(t.bytes)
	}
	return size
}

// Discard drops the pending bytes.
func (c *Conn) Discard() {
	recycle(c.out)
	c.out, c.tails = nil, nil
}

// Flush writes the pending bytes.
func (c *Conn) Flush() error {
	defer c.Discard()
	written := 0
	for _, t := range c.tails {
		for _, part := range [][]byte{c.out[written:t.at], t.bytes} {
			if _, err := c.Write(part); err != nil {
				return err
			}
		}
		written = t.at
	}
	if written == len(c.out) {
		return nil
	}
	_, err := c.Write(c.out[written:])
	return err
}

// Send writes a chunk, after the pending bytes.
func (c *Conn) Send(chunk []byte) error {
	c.AddChunk(chunk)
	return c.Flush()
}
