package wsrep

import (
	"strings"
	"testing"
)

// view is a gvwstate.dat of Galera 26.4.13.
const view = "my_uuid: 0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f\n#vwbeg\nview_id: 3 0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f 5\nbootstrap: 0\n" +
	"member: 0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f 0\nmember: 5f2a9c1e-c9d5-11f0-8f41-3a1c5de0b2aa 0\n#vwend\n"

// isComplete reports whether ParseGvwstate accepts data.
func isComplete(data []byte) bool { _, err := ParseGvwstate(data); return err == nil }

func TestParseGvwstate(t *testing.T) {
	for name, test := range map[string]struct {
		data string
		want bool
	}{
		"complete":                 {view, true},
		"empty":                    {"", false},
		"zeros":                    {strings.Repeat("\x00", len(view)), false},
		"no UUID of this server":   {strings.SplitN(view, "\n", 2)[1], false},
		"this server is no member": {strings.Replace(view, "my_uuid: 0d6b", "my_uuid: aaaa", 1), false},
		"no members":               {"my_uuid: 0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f\n#vwbeg\nview_id: 3 0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f 5\nbootstrap: 0\n#vwend\n", false},
		"two views":                {view + view, false},
		"empty line at the end":    {view + "\n", false},
		"zeros at the end":         {view + strings.Repeat("\x00", 100), false},
		"no newline at the end":    {strings.TrimSuffix(view, "\n"), false},
		"unknown keyword":          {strings.Replace(view, "bootstrap: 0\n", "bootstrap: 0\nversion: 1\n", 1), true},
	} {
		if got := isComplete([]byte(test.data)); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
	for end := range len(view) {
		if isComplete([]byte(view[:end])) {
			t.Errorf("the first %d bytes are accepted", end)
		}
	}
}

// FuzzParseGvwstate checks that a valid file is rejected if it is truncated.
func FuzzParseGvwstate(f *testing.F) {
	f.Add([]byte(view))
	f.Add([]byte(view[:40]))
	f.Fuzz(func(t *testing.T, data []byte) {
		if !isComplete(data) {
			return
		}
		for end := range len(data) {
			if isComplete(data[:end]) {
				t.Fatalf("%q is accepted, also without its last %d bytes", data, len(data)-end)
			}
		}
	})
}
