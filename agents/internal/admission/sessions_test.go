//go:build slow

package admission

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/servertest"
)

// relay returns a socket that leads to the server. The client gets no answer to a KILL, as if it blocked. The relay accepts
// only the given number of connections, and counts them.
func relay(t *testing.T, server string, limit int32) (string, *atomic.Int32) {
	t.Helper()
	path, count := filepath.Join(t.TempDir(), "s"), new(atomic.Int32)
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	forward := func(to, from net.Conn, isDropped func([]byte) bool) {
		defer to.Close()
		for data := make([]byte, 1<<16); ; {
			n, err := from.Read(data)
			if err != nil {
				return
			}
			if !isDropped(data[:n]) {
				_, _ = to.Write(data[:n]) // the next read fails, too
			}
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			upstream, err := net.Dial("unix", server)
			if err != nil || count.Add(1) > limit {
				client.Close()
				continue
			}
			var hasKilled atomic.Bool
			go forward(upstream, client, func(data []byte) bool {
				hasKilled.Store(hasKilled.Load() || bytes.Contains(data, []byte("KILL")))
				return false
			})
			go forward(client, upstream, func([]byte) bool { return hasKilled.Load() })
		}
	}()
	return path, count
}

// TestBlockedKill: a KILL that does not return takes effect, and does not delay the others.
func TestBlockedKill(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	address := netip.MustParseAddrPort(free.Addr().String())
	free.Close()
	socket := servertest.Start(t, "--bind-address=127.0.0.1", "--skip-name-resolve", fmt.Sprint("--port=", address.Port()))
	owner, err := mariadb.OwnerLogin(socket)
	check(err)
	admin, err := owner.Connect(t.Context())
	check(err)
	defer admin.Close()
	check(admin.Exec(t.Context(), "CREATE OR REPLACE USER root@localhost", "GRANT ALL ON *.* TO root@localhost")) // the owner of the relay

	const clients = 3
	for _, test := range []struct {
		connections int32
		want        error
	}{{clients + 1, nil}, {1, ErrBlocked}} {
		var sessions []*mariadb.Conn
		for range clients {
			session, err := mariadb.Login{Address: address.String(), User: "app"}.Connect(t.Context())
			check(err)
			defer session.Close()
			sessions = append(sessions, session)
		}
		path, count := relay(t, socket, test.connections)
		s := Server{Directory: t.TempDir()}
		check(errors.Join(s.SetSocket(path), s.MarkWriter(0), s.MarkFormerWriter()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		conn, err := s.Open(ctx)
		check(err)
		err = conn.EndWriterSessions(ctx)
		cancel()
		conn.Close()
		if !errors.Is(err, test.want) || s.IsFormerWriter() != (test.want != nil) {
			t.Fatalf("with %d connections: %v, former writer %v; want %v", test.connections, err, s.IsFormerWriter(), test.want)
		}
		if s.HasWriterFromBefore(1) != s.IsFormerWriter() {
			t.Errorf("with %d connections, notify would wait: %v", test.connections, s.HasWriterFromBefore(1))
		}
		if test.want == nil && (count.Load() != clients+1 || slices.ContainsFunc(sessions, func(c *mariadb.Conn) bool { return c.Ping(t.Context()) == nil })) {
			t.Errorf("a session has survived, or %d connections are not one for each KILL and one more", count.Load())
		}
	}
}
