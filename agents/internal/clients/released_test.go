package clients

import (
	"net/netip"
	"slices"
	"testing"
)

// The service of the released commit wrote the samples. Never change them.
func TestReleasedList(t *testing.T) {
	server := netip.MustParseAddrPort("192.168.205.70:3306")
	got, err := List{"testdata/released/1cb452ee", server.Addr()}.Read()
	if err != nil || len(got) != 81 || !slices.Contains(got, Connection{server, netip.MustParseAddrPort("192.168.205.72:38216")}) {
		t.Errorf("the list has %d connections, want 81: %v, %v", len(got), got, err)
	}
}
