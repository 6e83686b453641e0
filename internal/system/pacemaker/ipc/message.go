package ipc

import (
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A message is a header of 40 bytes (pcmk__ipc_header_t, with libqb's response header
// at its begin) and XML that ends with a NUL.
const (
	headerSize      = 40
	offSize         = 8
	offPlain        = 24 // uint32 bytes of XML with its NUL
	offCompressed   = 28 // uint32 bytes of bzip2, or 0
	offFlags        = 32
	offVersion      = 36
	protocolVersion = 1
)

// Flags of a message (enum crm_ipc_flags).
const (
	flagCompressed     = 1 << 0
	flagClientResponse = 1 << 9 // the client wants an answer
	flagMultipart      = 1 << 19
)

// largestDocument is the maximum size of a decompressed message, to limit the memory. A CIB of a
// thousand resources has about 10 MB.
const largestDocument = 256 << 20

// ErrMalformed means that a message does not have the format of Pacemaker 2.1 or 3.0.0.
var ErrMalformed = errors.New("invalid message from pacemaker")

// encodeRequest creates the message of a request: a header and the XML.
func encodeRequest(id int32, xml []byte) []byte {
	b := make([]byte, headerSize+len(xml)+1)
	binary.NativeEndian.PutUint32(b[0:], uint32(id))
	binary.NativeEndian.PutUint32(b[offSize:], uint32(len(b)))
	binary.NativeEndian.PutUint32(b[offPlain:], uint32(len(xml)+1))
	binary.NativeEndian.PutUint32(b[offFlags:], flagClientResponse)
	b[offVersion] = protocolVersion
	copy(b[headerSize:], xml)
	return b
}

// frame is a parsed message.
type frame struct {
	id         int32
	size       int    // of the XML, with its NUL
	body       []byte // the XML, or what it was compressed to
	compressed bool
}

// Decode parses a message. It returns the ID of the request that it answers, which is meaningless
// for events, and the decompressed XML. The XML may be a part of b.
func Decode(b []byte) (id int32, xml []byte, err error) {
	f, err := parseFrame(b)
	if err != nil {
		return 0, nil, err
	}
	if !f.compressed {
		return f.id, f.body[:f.size-1], nil
	}
	var plain bytes.Buffer // grows with the data, because the announced size may be wrong
	if _, err := io.Copy(&plain, f.xml()); err != nil {
		return 0, nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return f.id, plain.Bytes(), nil
}

// parseFrame parses the header of a message, and returns ErrMalformed if it is invalid. The XML
// stays compressed.
func parseFrame(b []byte) (frame, error) {
	if len(b) < headerSize {
		return frame{}, fmt.Errorf("%w: the message has only %d bytes", ErrMalformed, len(b))
	}
	number := func(offset int) uint32 { return binary.NativeEndian.Uint32(b[offset:]) }
	plain, flags := number(offPlain), number(offFlags)
	if v := b[offVersion]; v != protocolVersion {
		return frame{}, fmt.Errorf("%w: version %d of the protocol is not supported", ErrMalformed, v)
	}
	if flags&flagMultipart != 0 {
		return frame{}, fmt.Errorf("%w: Holdfast does not support the multipart messages of Pacemaker 3.0.1 and later; use Pacemaker 2.1 or 3.0.0", ErrMalformed)
	}
	if plain == 0 || plain > largestDocument {
		return frame{}, fmt.Errorf("%w: the header states an invalid size of %d bytes", ErrMalformed, plain)
	}
	f := frame{id: int32(number(0)), size: int(plain), body: b[headerSize:], compressed: flags&flagCompressed != 0}
	if f.compressed {
		n := number(offCompressed)
		if n == 0 || uint64(n) > uint64(len(f.body)) {
			return frame{}, fmt.Errorf("%w: the header states %d compressed bytes, but %d bytes arrived", ErrMalformed, n, len(f.body))
		}
		f.body = f.body[:n]
		return f, nil
	}
	if f.size > len(f.body) {
		return frame{}, fmt.Errorf("%w: the header states %d bytes of XML, but %d bytes arrived", ErrMalformed, plain, len(f.body))
	}
	if f.body[f.size-1] != 0 {
		return frame{}, fmt.Errorf("%w: the XML does not end with a NUL byte", ErrMalformed)
	}
	return f, nil
}

// xml returns a reader of the decompressed XML. A large CIB is decompressed while it is parsed, to
// save memory.
func (f frame) xml() io.Reader {
	if !f.compressed {
		return bytes.NewReader(f.body[:f.size-1])
	}
	return &sizedText{from: bzip2.NewReader(bytes.NewReader(f.body)), left: f.size - 1}
}

// sizedText reads decompressed text of an announced size.
type sizedText struct {
	from io.Reader
	left int
}

// Read implements io.Reader. It fails if the text is longer or shorter than announced.
func (p *sizedText) Read(b []byte) (int, error) {
	if p.left == 0 {
		return 0, p.checkEnd()
	}
	n, err := p.from.Read(b[:min(len(b), p.left)])
	p.left -= n
	if errors.Is(err, io.EOF) && p.left > 0 {
		return n, fmt.Errorf("%w: the XML has %d bytes less than the header states", ErrMalformed, p.left)
	}
	if errors.Is(err, io.EOF) {
		err = nil // the next call of Read checks the end
	}
	return n, err
}

// checkEnd returns io.EOF if the text has ended, and otherwise an error. A final NUL is ignored.
func (p *sizedText) checkEnd() error {
	var rest [2]byte
	n, err := io.ReadFull(p.from, rest[:])
	switch {
	case n > 1, n == 1 && rest[0] != 0:
		return fmt.Errorf("%w: the XML is longer than the header states", ErrMalformed)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return io.EOF
	}
	return err
}
