package corosync

import (
	"encoding/binary"
	"errors"
	"reflect"
	"testing"
)

// newGroupEvent returns an event with numbers at some offsets. They are those of ipc_cpg.h, and not the constants under test.
func newGroupEvent(size int, numbers map[int]uint32, tail string) []byte {
	b := make([]byte, size)
	for offset, number := range numbers {
		binary.NativeEndian.PutUint32(b[offset:], number)
	}
	return append(b, tail...)
}

func TestParseGroupEvent(t *testing.T) {
	for _, test := range []struct {
		name string
		raw  []byte
		want GroupEvent
		err  error
	}{
		{"message with padding", newGroupEvent(184, map[int]uint32{0: 5, 160: 2, 168: 3, 176: 4711}, "{}\x00\x00"), GroupEvent{Sender: Member{3, 4711}, Payload: []byte("{}")}, nil},
		{"truncated message", newGroupEvent(184, map[int]uint32{0: 5, 160: 3}, "{}"), GroupEvent{}, ErrMalformed},
		// The list of the members that have left follows that of the members.
		{"members", newGroupEvent(256, map[int]uint32{0: 4, 160: 2, 184: 1, 192: 10, 208: 2, 216: 20, 232: 3, 240: 30}, ""), GroupEvent{Members: []Member{{1, 10}, {2, 20}}}, nil},
		{"truncated members", newGroupEvent(231, map[int]uint32{0: 4, 160: 2}, ""), GroupEvent{}, ErrMalformed},
		{"huge count", newGroupEvent(184, map[int]uint32{0: 4, 160: 1<<31 - 1}, ""), GroupEvent{}, ErrMalformed},
		{"another kind", newGroupEvent(200, map[int]uint32{0: 13, 160: 1}, ""), GroupEvent{}, nil},
		{"short", newGroupEvent(183, map[int]uint32{0: 5}, ""), GroupEvent{}, nil},
		{"empty", nil, GroupEvent{}, nil},
	} {
		if got, err := parseGroupEvent(test.raw); !errors.Is(err, test.err) || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v, %v; want %+v, %v", test.name, got, err, test.want, test.err)
		}
	}
}
