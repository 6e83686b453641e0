package movein

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxWindow is the memory that zstd itself allows a file by default.
const maxWindow = 128 << 20

// decode returns the text of a file: not compressed, and without a byte order mark. It recognizes the format
// by the first bytes, because a pipe has no name.
func decode(file io.Reader) (io.Reader, error) {
	buffered := bufio.NewReaderSize(file, 1<<16)
	first, _ := buffered.Peek(4) // an error comes again with the next read
	var in io.Reader = buffered
	var err error
	switch start := string(first); {
	case strings.HasPrefix(start, "\x1f\x8b"):
		in, err = gzip.NewReader(in)
	case strings.HasPrefix(start, "BZh"):
		in = bzip2.NewReader(in)
	case start == "\xfd7zX":
		end := &xzEnd{in: in}
		if in, err = xz.NewReader(bufio.NewReader(end)); err == nil {
			in = io.MultiReader(in, readerFunc(end.check))
		}
	case start == "\x28\xb5\x2f\xfd", start == "\x50\x2a\x4d\x18": // pzstd begins with a frame to skip
		in, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)) // starts no goroutine
	case start == "PK\x03\x04":
		return nil, errors.New("the file is a ZIP archive; run: unzip -p FILE | holdfast-cluster import -")
	}
	if err != nil {
		return nil, fmt.Errorf("decompress the dump: %w; make or copy the dump again", err)
	}
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop)), nil
}

// xzEnd remembers the last bytes of a file. The reader of xz accepts a file that is cut between two blocks.
type xzEnd struct {
	in   io.Reader
	last []byte
}

// Read implements io.Reader.
func (e *xzEnd) Read(data []byte) (int, error) {
	n, err := e.in.Read(data)
	content := bytes.TrimRight(data[:n], "\x00") // padding
	e.last = append(e.last[max(0, len(e.last)-2):], content[max(0, len(content)-2):]...)
	return n, err
}

// check returns io.EOF if the file ends as a stream of xz does.
func (e *xzEnd) check([]byte) (int, error) {
	if bytes.HasSuffix(e.last, []byte("YZ")) {
		return 0, io.EOF
	}
	return 0, io.ErrUnexpectedEOF
}

// readerFunc is a function as an io.Reader.
type readerFunc func([]byte) (int, error)

// Read implements io.Reader.
func (f readerFunc) Read(data []byte) (int, error) { return f(data) }
