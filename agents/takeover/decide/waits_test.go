package decide

import "testing"

func TestMustWait(t *testing.T) {
	for _, test := range []struct {
		name                        string
		addresses                   []Address
		hasFreshReads, mayLag, want bool
	}{
		{"holder", []Address{Started}, true, false, false},
		{"lease of one of two addresses", []Address{Absent, Leased}, true, false, false},
		{"holder that lags", []Address{Started}, false, true, true},
		{"other node", []Address{Absent}, true, false, true},
		{"former holder", []Address{Released}, true, false, true},
		{"other node without fresh reads", []Address{Absent}, false, true, false},
		{"next holder without fresh reads", []Address{Waiting}, false, false, true},
	} {
		if got := MustWait(test.addresses, test.hasFreshReads, test.mayLag); got != test.want {
			t.Errorf("%s: got %v", test.name, got)
		}
	}
}
