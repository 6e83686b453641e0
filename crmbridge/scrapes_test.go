package main

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/crmbridge/metrics"
)

// TestManyScrapers reads the answers only after the last request. All clients keep their connections, as Prometheus does.
func TestManyScrapers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	serveMetrics(t.Context(), listener, metricFiles{}, metrics.New("1"), slog.New(slog.DiscardHandler))
	var conns []net.Conn
	for range 300 {
		conn := dialUnix(t, path)
		_, _ = io.WriteString(conn, "GET /metrics HTTP/1.1\r\nHost: db1\r\n\r\n") // an error also fails the read
		conns = append(conns, conn)
	}
	for i, conn := range conns {
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("client %d: %v", i, err)
		}
		if text, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(text), "ha_cluster_can_commit") {
			t.Fatalf("client %d has %d bytes: %v", i, len(text), err)
		}
	}
}

func TestSimultaneousRequestsShareAPage(t *testing.T) {
	var pages atomic.Int64
	page := sharedPage{write: func(io.Writer) { pages.Add(1); time.Sleep(20 * time.Millisecond) }}
	var requests sync.WaitGroup
	for range 300 {
		requests.Go(func() { page.get() })
	}
	requests.Wait()
	shared := pages.Load()
	if page.get(); shared > 150 || pages.Load() != shared+1 {
		t.Errorf("300 requests have caused %d pages, and the next one %d", shared, pages.Load()-shared)
	}
}
