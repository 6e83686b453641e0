package wire

import (
	"compress/zlib"
	"errors"
	"io"
	"net"
	"sync"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// A frame has the size of its content, its number, and the size after inflating, which is 0 for plain content.
const frameHeaderSize = 7

var inflaters sync.Pool //nolint:gochecknoglobals // each has about 40 kB, which a connection needs only within a frame

// compressed is a stream of packets inside frames. A read ends with its frame, and the next frame is only begun when a
// packet needs it. So an answer continues the numbers of its own command, even if the next one has arrived.
type compressed struct {
	net.Conn
	content  content
	inflater io.Reader // nil for plain content
	left     int       // bytes that the frame has yet to yield
	sequence byte      // of the next frame that is written
}

// Compressed returns the server's side of the protocol that CLIENT_COMPRESS chooses, for [NewConn]. It begins after the
// OK of the login. Frames are inflated as they are read, so their size costs no memory. They are written uncompressed,
// as the protocol allows, because the client is on the same machine.
func Compressed(c net.Conn) net.Conn {
	raw, ok := c.(*Conn)
	if !ok {
		raw = NewConn(c)
	}
	raw.Release()
	return &compressed{Conn: c, content: content{raw: raw}}
}

// await inflates nothing, because an inflater does not survive a deadline.
func (z *compressed) await() error {
	if z.left > 0 {
		return nil
	}
	return z.content.raw.Await()
}

func (z *compressed) Read(p []byte) (int, error) {
	for z.left == 0 {
		if err := z.beginFrame(); err != nil {
			return 0, err
		}
	}
	var from io.Reader = &z.content
	if z.inflater != nil {
		from = z.inflater
	}
	n, err := from.Read(p[:min(len(p), z.left)])
	z.left -= n
	switch isEnd := errors.Is(err, io.EOF); {
	case err != nil && !isEnd:
		return 0, err
	case z.left > 0 && isEnd:
		return 0, ErrMalformed
	case z.left == 0:
		if err := z.endFrame(); err != nil {
			return 0, err
		}
	}
	return n, nil
}

func (z *compressed) beginFrame() error {
	header, err := z.content.raw.take(frameHeaderSize)
	if err != nil {
		return err
	}
	z.content.left, z.left = int(mysql.FixedLengthInt(header[:3])), int(mysql.FixedLengthInt(header[4:])) //nolint:gosec // three bytes
	if z.sequence = header[3] + 1; z.left == 0 {
		z.left = z.content.left
		return nil
	}
	used, ok := inflaters.Get().(interface {
		io.Reader
		zlib.Resetter
	})
	if ok {
		z.inflater = used
		return used.Reset(&z.content, nil)
	}
	z.inflater, err = zlib.NewReader(&z.content)
	return err
}

// endFrame checks the size and the checksum, before the last bytes can complete a command.
func (z *compressed) endFrame() error {
	if z.inflater != nil {
		if n, err := z.inflater.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) || z.content.left > 0 {
			return ErrMalformed
		}
		inflaters.Put(z.inflater)
		z.inflater = nil
	}
	z.content.raw.Release()
	return nil
}

func (z *compressed) Write(p []byte) (int, error) {
	raw := z.content.raw
	for written := 0; written < len(p); {
		size := min(len(p)-written, pooledSize-frameHeaderSize)
		raw.addSize(size)
		raw.add(z.sequence, 0, 0, 0)
		raw.add(p[written : written+size]...)
		z.sequence++
		if err := raw.Flush(); err != nil {
			return written, err
		}
		written += size
	}
	return len(p), nil
}

// content reads the content of one frame. With ReadByte, an inflater needs no buffer of its own.
type content struct {
	raw  *Conn
	left int
}

// next returns between 1 and limit bytes.
func (c *content) next(limit int) ([]byte, error) {
	if c.left == 0 {
		return nil, io.EOF
	}
	if err := c.raw.fill(1); errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	n := min(limit, c.left, c.raw.end-c.raw.start)
	c.left -= n
	return c.raw.take(n)
}

func (c *content) Read(p []byte) (int, error) {
	b, err := c.next(len(p))
	return copy(p, b), err
}

func (c *content) ReadByte() (byte, error) {
	b, err := c.next(1)
	if err != nil {
		return 0, err
	}
	return b[0], nil
}
