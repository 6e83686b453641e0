package wire

import "io"

// partSize lets a part fit into a pooled buffer, after less than 32 KiB that are pending.
const partSize = pooledSize/2 - headerSize

// Part is a chunk, or a piece of one above 64 KiB. So a row of any size passes in constant memory. The same chunk always has
// the same parts.
type Part struct {
	Bytes []byte
	Size  int // of the chunk
	Left  int // in the chunk, after this part
}

// Whole returns a chunk as one part.
func Whole(chunk []byte) Part { return Part{Bytes: chunk, Size: len(chunk)} }

// EndsPacket reports whether the next part begins a new packet.
func (p Part) EndsPacket() bool { return p.Left == 0 && p.Size < MaxChunk }

// ReadPart returns the part after the last one, which is the zero Part at the beginning of a packet. It needs no Budget.
// The bytes are valid until the next read, or Release.
func (c *Conn) ReadPart(last Part) (p Part, err error) {
	c.unreserve()
	if p = last; p.Left == 0 {
		if p.Size, err = c.readHeader(MaxChunk); err != nil {
			return Part{}, err
		}
		p.Left = p.Size
	}
	n := p.Left
	if p.Size > pooledSize {
		n = min(n, partSize)
	}
	p.Bytes, err = c.take(n)
	p.Left -= n
	c.followFrames()
	return p, err
}

// ReadRest returns the whole chunk that begins with a part.
func (c *Conn) ReadRest(first Part) (Part, error) {
	if first.Left == 0 {
		return first, nil
	}
	chunk := make([]byte, first.Size)
	_, err := io.ReadFull(c, chunk[copy(chunk, first.Bytes):])
	return Whole(chunk), err
}

// AddPart adds a part to what Flush writes.
func (c *Conn) AddPart(p Part) {
	if len(p.Bytes) == p.Size {
		c.AddChunk(p.Bytes)
		return
	}
	if len(p.Bytes)+p.Left == p.Size {
		c.addHeader(p.Size)
	}
	c.add(p.Bytes...)
}
