package dump

import (
	"bytes"
	"io"
	"iter"
	"runtime/debug"
)

// partSize is the size of the parts in which a statement is read and stored.
const partSize = 64 << 10

// text is the text of one statement. It grows without being copied, and the next statement uses its memory
// again, so a file needs as much memory as its longest statement.
type text struct {
	parts [][]byte
	size  int
}

// clear empties the text. It returns the memory of a long one at once, because the client now needs twice as much.
func (t *text) clear() {
	const keptParts = 256
	if t.size = 0; len(t.parts) > keptParts {
		t.parts = nil
		debug.FreeOSMemory()
	}
}

// append adds bytes at the end.
func (t *text) append(data []byte) {
	for len(data) > 0 {
		if t.size/partSize == len(t.parts) {
			t.parts = append(t.parts, make([]byte, partSize))
		}
		n := copy(t.parts[t.size/partSize][t.size%partSize:], data)
		t.size, data = t.size+n, data[n:]
	}
}

// from returns the bytes after an offset, part by part.
func (t *text) from(offset int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for at := offset; at < t.size; {
			part := t.parts[at/partSize][at%partSize:]
			part = part[:min(len(part), t.size-at)]
			if !yield(part) {
				return
			}
			at += len(part)
		}
	}
}

// head returns the first bytes, at most limit.
func (t *text) head(limit int) string {
	head := make([]byte, 0, min(limit, t.size))
	for part := range t.from(0) {
		if head = append(head, part[:min(len(part), limit-len(head))]...); len(head) == limit {
			break
		}
	}
	return string(head)
}

// reader returns a reader of the whole text.
func (t *text) reader() io.Reader {
	var readers []io.Reader
	for part := range t.from(0) {
		readers = append(readers, bytes.NewReader(part))
	}
	return io.MultiReader(readers...)
}

// overwrite replaces the bytes at an offset.
func (t *text) overwrite(offset int, data string) {
	for part := range t.from(offset) {
		if data = data[copy(part, data):]; data == "" {
			return
		}
	}
}
