package session

import (
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/statement"
)

func TestResolve(t *testing.T) {
	for name, test := range map[string]struct {
		fenced
		isCommitted bool
		why         reason
	}{
		"the commit was first":            {fenced{true, 5, 4, 5, true}, true, ""},
		"the fence was first":             {fenced{true, 4, 4, 5, true}, false, ""},
		"DDL committed an earlier mark":   {fenced{true, 5, 4, 6, true}, false, ""},
		"idle":                            {fenced{true, 4, 4, 0, false}, false, ""},
		"committed without a commit":      {fenced{true, 5, 4, 5, false}, false, notRepeatable},
		"restored":                        {fenced{true, 3, 4, 5, true}, false, turnedBack},
		"no row, and a commit in doubt":   {fenced{false, 0, 0, 1, true}, false, turnedBack},
		"no row, and nothing that it had": {fenced{false, 0, 0, 1, false}, false, ""},
	} {
		if isCommitted, why := test.resolve(); isCommitted != test.isCommitted || why != test.why {
			t.Errorf("%s: got %t and %q", name, isCommitted, why)
		}
	}
}

func TestProtection(t *testing.T) {
	const alone, open = mysql.SERVER_STATUS_AUTOCOMMIT, mysql.SERVER_STATUS_AUTOCOMMIT | mysql.SERVER_STATUS_IN_TRANS
	for _, test := range []struct {
		sql               string
		state             state
		isMarked, wasSent bool
		wrapping          wrapping
		needsMark         bool
	}{
		{"DELETE FROM t", state{status: alone}, false, false, withMark, true},
		{"SELECT 1", state{status: alone}, false, false, unwrapped, false},
		{"SELECT 1", state{status: alone}, false, true, readOnly, false},
		{"DELETE FROM t", state{}, false, false, unwrapped, true},
		{"DELETE FROM t", state{status: open}, true, false, unwrapped, false},
		{"COMMIT", state{status: open}, false, false, unwrapped, false},
		{"COMMIT", state{status: open, hasWritten: true}, false, false, unwrapped, true},
		{"BEGIN", state{status: open, hasWritten: true}, false, false, unwrapped, true},
		{"SET autocommit=1", state{status: open, hasWritten: true}, false, false, unwrapped, true},
	} {
		r := &request{Statement: statement.Classify([]byte(test.sql), statement.Mode{}), wasSent: test.wasSent}
		if w, needsMark := protection(&test.state, test.isMarked, r); w != test.wrapping || needsMark != test.needsMark {
			t.Errorf("%+v: got %d and %t", test, w, needsMark)
		}
	}
}

func FuzzParameters(f *testing.F) {
	f.Add([]byte("12:00:00.5\x07\xea\x07\x01\x01\x00\x00\x00"), uint8(1))
	f.Fuzz(func(t *testing.T, data []byte, parameters uint8) {
		p := &prepared{parameters: int(parameters), types: make([]byte, 2*int(parameters))}
		if name := (&request{command: mysql.COM_STMT_EXECUTE, packet: data, prepared: p}).firstParameter(); strings.Count(name, "'") > 2 {
			t.Errorf("the parameter %s ends its string", name)
		}
		for _, packet := range [][]byte{p.withTypes(data), p.withBulkTypes(data)} {
			if added := len(packet) - len(data); added != 0 && added != len(p.types) {
				t.Errorf("%d bytes are added for %d parameters", added, parameters)
			}
		}
	})
}
