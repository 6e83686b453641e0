package main

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/agents/internal/admission"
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

func TestIsMissed(t *testing.T) {
	for args, want := range map[string]bool{
		"--status joiner --primary yes --index -1 --members a/db1/x,b/db2/x": true,
		"--status synced --primary yes --index 1 --members a/db1/x,b/db2/x":  false,
		"--status disconnecting --primary no --index -1":                     false,
		"--primary yes --index": false,
	} {
		if got := isMissed(strings.Fields(args)); got != want {
			t.Errorf("isMissed(%s) = %v", args, got)
		}
	}
}

func TestHolderWaitsWithoutLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const admitted, view, renewed = 1, 2, 3
		server := admission.Server{Directory: t.TempDir()}
		if err := server.SetSocket(filepath.Join(server.Directory, "no-socket")); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(server.Directory, 0o700); err != nil { // as the galera agent creates it
			t.Fatal(err)
		}
		awaitEndOfWriter(server, view) // it has never been the holder
		if err := server.MarkWriter(admitted); err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]os.FileMode{server.Directory: 0o001, filepath.Join(server.Directory, "server.writer"): 0o004} {
			if info, err := os.Stat(path); err != nil || info.Mode()&want == 0 {
				t.Errorf("the user of the server cannot use %s: %v", path, err)
			}
		}
		const patience = 10 * timeout
		begin := time.Now()
		time.AfterFunc(patience, func() {
			if err := server.MarkWriter(renewed); err != nil {
				t.Error(err)
			}
		})
		if awaitEndOfWriter(server, view); time.Since(begin) < patience {
			t.Errorf("the server has gone on after %v with the sessions of a writer", time.Since(begin))
		}
	})
}

// A command that hangs would stop the commits of all servers.
func TestSendGivesUpOnHangingService(t *testing.T) {
	_, socket := listen(t)
	if err := lease.Send(socket, []string{"7"}, 10*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("send returned %v, want a timeout", err)
	}
}
