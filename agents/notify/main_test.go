package main

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"holdfast/agents/internal/lease"
)

func listen(t *testing.T) (net.Listener, string) {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "socket")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener, socket
}

func TestSendWaitsForTheService(t *testing.T) {
	listener, socket := listen(t)
	result := make(chan error, 1)
	go func() { result <- lease.Send(socket, []string{"7", "--primary", "yes"}, time.Minute) }()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if message, err := io.ReadAll(conn); string(message) != "7\x00--primary\x00yes" {
		t.Errorf("the service got %q (%v)", message, err)
	}
	select {
	case err := <-result:
		t.Fatalf("send returned %v before the service had acted", err)
	case <-time.After(50 * time.Millisecond):
	}
	conn.Close()
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// A command that hangs would stop the commits of all servers.
func TestSendGivesUpOnHangingService(t *testing.T) {
	_, socket := listen(t)
	if err := lease.Send(socket, []string{"7"}, 10*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("send returned %v, want a timeout", err)
	}
}
