package wire

import (
	"bytes"
	"errors"
	"io"

	"github.com/go-mysql-org/go-mysql/mysql"
	"golang.org/x/sys/unix"
)

// headSize is enough for a command and the ID of its statement.
const headSize = 16

var (
	// ErrTooLarge is the error for a packet above the reader's limit. The connection cannot be read further.
	ErrTooLarge = errors.New("packet is too large")
	// ErrNoMemory is the error for a packet that has no room in the Budget. The packet is skipped to its end, so the
	// connection can go on. The read also returns its first bytes, because some commands must not get an answer.
	ErrNoMemory = errors.New("no memory is left for a large packet")
)

// Read returns bytes that are already buffered first. TLS needs this, because it begins in the middle of a login.
func (c *Conn) Read(p []byte) (int, error) {
	if c.start == c.end {
		return c.Conn.Read(p)
	}
	n := copy(p, c.in[c.start:c.end])
	c.start += n
	return n, nil
}

// fill reads until n bytes are buffered. It takes a large buffer when a read has filled the small one.
func (c *Conn) fill(n int) error {
	for c.end-c.start < n {
		unread := c.in[c.start:c.end]
		if c.end == idleSize && len(c.in) == idleSize {
			c.in = borrow()
		}
		c.start, c.end = 0, copy(c.in, unread)
		read, err := c.Conn.Read(c.in[c.end:])
		if c.end += read; err != nil && c.end < n {
			return err
		}
	}
	return nil
}

// take returns the next n bytes, which must fit into a pooled buffer.
func (c *Conn) take(n int) ([]byte, error) {
	if err := c.fill(n); err != nil {
		return nil, err
	}
	c.start += n
	return c.in[c.start-n : c.start : c.start], nil
}

// Await waits until the next packet has begun to arrive. Unlike a read, it can be called again after a deadline has
// ended it. Like a read, it makes the last packet invalid.
func (c *Conn) Await() error {
	c.unreserve()
	if z, ok := c.Conn.(*compressed); ok && c.start == c.end {
		return z.await()
	}
	return c.fill(1)
}

// IsNextSmall waits for the header of the next packet, and reports whether reading it needs no further memory.
func (c *Conn) IsNextSmall() (bool, error) {
	if err := c.fill(headerSize); err != nil {
		return false, err
	}
	return mysql.FixedLengthInt(c.in[c.start:c.start+3]) < idleSize-headerSize, nil
}

// ReadPacket returns the next packet of at most limit bytes. It is valid until the next read, or Release.
func (c *Conn) ReadPacket(limit int) ([]byte, error) { return c.read(limit, false) }

// ReadChunk is like ReadPacket, but returns the chunks of a packet one by one, so that a row of any size can stream.
func (c *Conn) ReadChunk(limit int) ([]byte, error) { return c.read(limit, true) }

func (c *Conn) read(limit int, isChunk bool) (packet []byte, err error) {
	c.unreserve()
	size, err := c.readHeader(limit)
	switch {
	case err != nil:
	case size <= pooledSize:
		packet, err = c.take(size)
	case size < MaxChunk || isChunk:
		packet, err = c.readLarge(size, limit)
	default:
		packet, err = c.readJoined(limit)
	}
	if err != nil {
		c.unreserve()
	}
	c.followFrames()
	return packet, err
}

// followFrames lets an answer go on with the number of the frames, as that of a server does.
func (c *Conn) followFrames() {
	if z, ok := c.Conn.(*compressed); ok {
		c.Sequence = z.sequence
	}
}

// readHeader returns the size of the next chunk. Any number can begin a packet: commands are sent without waiting, and a
// server that ends a session does not count.
func (c *Conn) readHeader(limit int) (int, error) {
	header, err := c.take(headerSize)
	if err != nil {
		return 0, err
	}
	size := int(mysql.FixedLengthInt(header[:3])) //nolint:gosec // three bytes
	if c.Sequence = header[3] + 1; size > limit {
		return 0, ErrTooLarge
	}
	return size, nil
}

// readNextHeader returns the size of a chunk that continues a packet.
func (c *Conn) readNextHeader(limit int) (int, error) {
	expected := c.Sequence + 1
	size, err := c.readHeader(limit)
	if err == nil && c.Sequence != expected {
		return 0, ErrMalformed
	}
	return size, err
}

func (c *Conn) reserve(n int) bool {
	if !c.Budget.Reserve(n) {
		return false
	}
	c.reserved, c.reservedIn = c.reserved+n, c.Budget
	return true
}

func (c *Conn) unreserve() {
	if c.reserved > 0 {
		c.reservedIn.Release(c.reserved)
		c.reserved = 0
	}
}

// readLarge reads one chunk into memory of its own.
func (c *Conn) readLarge(size, limit int) ([]byte, error) {
	if !c.reserve(size) {
		return c.refuse(nil, size, limit)
	}
	if err := c.fill(pooledSize); err != nil { // a header alone gets no memory
		return nil, err
	}
	chunk := make([]byte, size)
	c.start += copy(chunk, c.in[c.start:c.end])
	recycle(c.in)
	c.in, c.start, c.end = c.idle[:], 0, 0
	if _, err := io.ReadFull(c, chunk[pooledSize:]); err != nil {
		return nil, err
	}
	return chunk, nil
}

// readJoined reads a packet of several chunks. Only the last header tells its size, so the full chunks wait outside Go's
// heap: there they take memory only as they arrive, and give it back as soon as they are copied.
func (c *Conn) readJoined(limit int) ([]byte, error) {
	var chunks [][]byte
	free := func() {
		for _, chunk := range chunks {
			_ = unix.Munmap(chunk) // fails only for memory that is not mapped
		}
		chunks = nil
	}
	defer free()
	var head []byte
	size := MaxChunk
	for {
		if !c.reserve(size) {
			free()
			return c.refuse(head, size, limit)
		}
		if size < MaxChunk {
			break
		}
		chunk, err := unix.Mmap(-1, 0, MaxChunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
		if err != nil {
			free()
			return c.refuse(head, size, limit)
		}
		chunks = append(chunks, chunk)
		if _, err = io.ReadFull(c, chunk); err != nil {
			return nil, err
		}
		head, limit = bytes.Clone(chunks[0][:headSize]), limit-MaxChunk
		if size, err = c.readNextHeader(limit); err != nil {
			return nil, err
		}
	}
	packet := make([]byte, 0, len(chunks)*MaxChunk+size)
	for ; len(chunks) > 0; chunks = chunks[1:] {
		packet = append(packet, chunks[0]...)
		_ = unix.Munmap(chunks[0])
	}
	if _, err := io.ReadFull(c, packet[len(packet):cap(packet)]); err != nil {
		return nil, err
	}
	return packet[:cap(packet)], nil
}

// refuse skips the rest of a packet, from a chunk whose header is read. head is nil if that is the first chunk.
func (c *Conn) refuse(head []byte, size, limit int) ([]byte, error) {
	c.unreserve() // so that one of several packets that compete gets through
	for {
		for left := size; left > 0; left -= pooledSize {
			part, err := c.take(min(left, pooledSize))
			if err != nil {
				return nil, err
			}
			if head == nil {
				head = bytes.Clone(part[:headSize])
			}
		}
		if size < MaxChunk {
			return head, ErrNoMemory
		}
		limit -= size
		var err error
		if size, err = c.readNextHeader(limit); err != nil {
			return nil, err
		}
	}
}
