package main

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestArguments: invalid arguments are rejected before anything is sent.
func TestArguments(t *testing.T) {
	for _, args := range [][]string{
		{}, {"send"}, {"reset-listed", "eth0", "here", "/run/holdfast"}, {"shout", "eth0", "192.0.2.1", "1s"},
		{"send", "eth0", "2", "02:00:00:00:00:01", "here", "5", "200ms"},
		{"send", "eth0", "2", "02:00:00:00:00:01", "192.0.2.1", "many", "200ms"},
		{"send", "eth0", "2", "02:00:00:00:00:01", "192.0.2.1", "5", "200"},
		{"send", "eth0", "2", "02:00:00:00:00:01", "192.0.2.1", "5", "200ms", "neighbour"},
		{"send", "eth0", "second", "02:00:00:00:00:01", "192.0.2.1", "5", "200ms"},
		{"send", "eth0", "2", "02:00", "192.0.2.1", "5", "200ms"},
	} {
		if err := run(args); err == nil {
			t.Errorf("%v: no error", args)
		}
	}
	if err := run([]string{"send"}); !errors.Is(err, errUsage) {
		t.Errorf("too few arguments: %v, want errUsage", err)
	}
}

// TestReadConnections reads the lines that the agent writes.
func TestReadConnections(t *testing.T) {
	ended, err := readConnections(strings.NewReader("192.0.2.1:3306 198.51.100.7:40000\n[2001:db8::1]:3306 [2001:db8::7]:40000\n"))
	want := []connection{
		{Server: netip.MustParseAddrPort("192.0.2.1:3306"), Client: netip.MustParseAddrPort("198.51.100.7:40000")},
		{Server: netip.MustParseAddrPort("[2001:db8::1]:3306"), Client: netip.MustParseAddrPort("[2001:db8::7]:40000")},
	}
	if err != nil || !slices.Equal(ended, want) {
		t.Errorf("%v, %v; want %v", ended, err, want)
	}
	if _, err := readConnections(strings.NewReader("192.0.2.1 198.51.100.7:40000\n")); err == nil {
		t.Error("an address without a port is accepted")
	}
}

// TestShouldContinue: a burst ends if its file was deleted or the node does not have the address.
func TestShouldContinue(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if !fileExists(int(file.Fd())) {
		t.Error("an existing file counts as deleted")
	}
	if err := os.Remove(file.Name()); err != nil {
		t.Fatal(err)
	}
	if fileExists(int(file.Fd())) {
		t.Error("a deleted file counts as existing")
	}
	for address, want := range map[string]bool{"127.0.0.1": true, "192.0.2.1": false, "2001:db8::1": false} {
		if got := isLocalAddress(netip.MustParseAddr(address), 1); got != want {
			t.Errorf("isLocalAddress(%s) = %t", address, got)
		}
	}
}
