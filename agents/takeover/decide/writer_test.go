package decide

import "testing"

func TestRepairOfWriterMark(t *testing.T) {
	holder, other := []Address{Started}, []Address{Absent}
	for name, test := range map[string]struct {
		Writer
		want MarkRepair
	}{
		"holder":                          {Writer{Addresses: holder, HasMark: true}, NoRepair},
		"excluded holder":                 {Writer{Addresses: holder, HasMark: true, HasCIB: true, Server: NonPrimary}, NoRepair},
		"holder whose agent was killed":   {Writer{Addresses: holder}, RestoreMark},
		"holder in maintenance":           {Writer{Addresses: holder, HasMark: true, IsMaintenance: true}, RenewMark},
		"replaced holder in maintenance":  {Writer{Addresses: holder, HasMark: true, IsMaintenance: true, IsReleasing: true}, NoRepair},
		"former holder that waits":        {Writer{Addresses: other, HasMark: true, HasCIB: true, Server: NonPrimary}, EndMark},
		"node whose agent adds it":        {Writer{Addresses: other, HasMark: true, HasCIB: true, Server: Primary}, NoRepair},
		"service that has not read a CIB": {Writer{HasMark: true, Server: NonPrimary}, NoRepair},
	} {
		if got := test.Repair(); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
