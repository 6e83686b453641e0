package scratch

import (
	"encoding/binary"
	"slices"

	"holdfast/backup/server"
)

// zoneFile returns a time zone in the format of /etc/localtime: TZif of version 2 (RFC 8536). zone must
// not be empty.
func zoneFile(zone []server.Offset) []byte {
	const name = "SRC\x00" // only @@system_time_zone shows it
	var offsets []int32    // the first one also applies before the first change
	var times, indexes []byte
	for _, change := range zone {
		if !slices.Contains(offsets, change.Seconds) {
			offsets = append(offsets, change.Seconds)
		}
		times = binary.BigEndian.AppendUint64(times, uint64(change.From))
		indexes = append(indexes, byte(slices.Index(offsets, change.Seconds)))
	}
	var types []byte
	for _, seconds := range offsets {
		types = append(binary.BigEndian.AppendUint32(types, uint32(seconds)), 0, 0)
	}
	header := func(changes int) []byte {
		h := append([]byte("TZif2"), make([]byte, 15)...)
		for _, count := range []int{0, 0, 0, changes, len(offsets), len(name)} {
			h = binary.BigEndian.AppendUint32(h, uint32(count))
		}
		return h
	}
	// The block of version 1 is skipped by readers, and needs no changes.
	return slices.Concat(header(0), types, []byte(name), header(len(zone)), times, indexes, types, []byte(name), []byte("\n\n"))
}
