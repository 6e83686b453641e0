// Package binlogtest writes binary logs for tests.
package binlogtest

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Raw is an event in a file.
type Raw struct {
	kind    byte
	content string
}

// Event returns an event of this type.
func Event(kind byte, content string) Raw { return Raw{kind, content} }

// Write writes a binary log of the server 1 with these events and an incomplete one.
func Write(t *testing.T, events ...Raw) string {
	t.Helper()
	log := []byte("\xfebin")
	for _, e := range events {
		log = binary.LittleEndian.AppendUint32(log, 1797745630) // 2026-12-20 05:47:10
		log = binary.LittleEndian.AppendUint32(append(log, e.kind), 1)
		log = binary.LittleEndian.AppendUint32(log, uint32(19+len(e.content)+4))
		log = append(log, "offset"+e.content+"\xff\xff\xff\xff"...) // with a checksum
	}
	path := filepath.Join(t.TempDir(), "holdfast.000001")
	if err := os.WriteFile(path, append(log, "incomplete"...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Number returns n as an integer of this size in a file.
func Number(n byte, size int) string { return string([]byte{n}) + strings.Repeat("\x00", size-1) }

// Begin returns the first event of the transaction 1-1-SEQNO.
func Begin(seqno byte) Raw {
	const gtidEvent = 162
	return Raw{gtidEvent, Number(seqno, 8) + Number(1, 4) + Number(0, 7)}
}
