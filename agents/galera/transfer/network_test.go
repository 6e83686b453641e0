package transfer

import (
	"errors"
	"net"
	"os/user"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/system/ports"
)

func TestMustEnd(t *testing.T) {
	locked, holder := Donor{IsLocked: true}, Donor{IsLocked: true, HoldsUpWrites: true}
	for name, test := range map[string]struct {
		c    Connection
		d    Donor
		want bool
	}{
		"a new connection":            {Connection{IsIST: true, IsConnecting: true}, Donor{}, false},
		"no answer, and commits wait": {Connection{IsIST: true, IsConnecting: true}, locked, true},
		"no answer to an idle donor":  {Connection{IsIST: true, IsConnecting: true, Timeouts: 1}, Donor{}, true},
		"no handshake":                {Connection{IsIST: true, Silence: 2 * time.Second}, Donor{}, true},
		"an IST that waits for its SST": {
			Connection{IsIST: true, HasReceived: true, Silence: time.Hour, Timeouts: 9}, holder, false,
		},
		"an SST that loses its first packet":     {Connection{IsConnecting: true, Timeouts: 1}, holder, false},
		"an SST without an answer":               {Connection{IsConnecting: true, Timeouts: 2}, Donor{}, true},
		"an SST that has nothing to send":        {Connection{Silence: time.Hour}, holder, false},
		"a slow SST":                             {Connection{Timeouts: 3}, holder, false},
		"a joiner whose disk pauses":             {Connection{Probes: 5}, holder, false},
		"a joiner whose disk hangs":              {Connection{Probes: 6}, holder, true},
		"a stalled SST that holds up no client":  {Connection{Timeouts: 9}, locked, false},
		"a stalled SST that holds up the writes": {Connection{Timeouts: 4}, holder, true},
	} {
		if got := MustEnd(test.c, test.d); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// The joiner accepts the connection in its kernel, and never answers.
func TestEndSilentConnection(t *testing.T) {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	joiner, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer joiner.Close()
	donor, err := net.Dial("tcp", joiner.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer donor.Close()
	n, port := Network{User: me.Username}, joiner.Addr().(*net.TCPAddr).Port-1 //nolint:errcheck // it is a TCP listener
	if found, err := n.Transfers(t.Context(), []ports.Target{{Address: "127.0.0.2", Port: port}}); err != nil || len(found) > 0 {
		t.Errorf("to another machine: %v, %v", found, err)
	}
	found, err := n.Transfers(t.Context(), []ports.Target{{Address: "127.0.0.1", Port: port}})
	if err != nil || len(found) != 1 || !found[0].IsIST || found[0].IsConnecting || found[0].HasReceived {
		t.Fatalf("got %+v, %v", found, err)
	}
	if err := errors.Join(n.End(found[0].Peer), donor.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	if _, err := donor.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNABORTED) {
		t.Errorf("the donor reads %v", err)
	}
}
