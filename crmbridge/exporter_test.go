package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/metrics"
)

func TestExporter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "metrics.sock")
	files := metricFiles{certificate: "check/testdata/certificate.crt", backupStatus: filepath.Join(t.TempDir(), "status.json")}
	if err := os.WriteFile(files.backupStatus, []byte(`{"newest_backup": "a", "newest_backup_time": "2027-01-15T08:00:00Z"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	set := metrics.New("test")
	out := countingOutput{newJSONOutput(io.Discard), set}
	if err := out.WriteRecord(incident.Record{ID: "a", Cause: incident.Cause{Kind: incident.NodeLost}, Outcome: incident.Restored}); err != nil {
		t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", path)
	}, DisableKeepAlives: true}}
	for range 2 {
		ctx, cancel := context.WithCancel(t.Context())
		if err := exportMetrics(ctx, "unix:"+path, nil, files, set, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		if err != nil || answer.Body.Close() != nil || !strings.Contains(string(text), `ha_cluster_incidents_total{cause="node-lost",planned="false",outcome="restored"} 1`) ||
			!strings.Contains(string(text), "ha_cluster_galera_certificate_expiry 1.8e+09") || !strings.Contains(string(text), "ha_cluster_backup_newest 1.8e+09") {
			t.Errorf("%v, %s", err, text)
		}
		cancel()
		for _, err := os.Stat(path); err == nil && t.Context().Err() == nil; _, err = os.Stat(path) {
			time.Sleep(time.Millisecond) // the server removes its socket
		}
	}
	if err := exportMetrics(t.Context(), "unix:/does/not/exist", nil, files, set, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "serve metrics at") {
		t.Errorf("an impossible address: %v", err)
	}
}

func listenOnLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func hasMetrics(t *testing.T, address net.Addr) bool {
	t.Helper()
	conn, err := net.Dial("tcp", address.String())
	if err != nil {
		return false
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "GET /metrics HTTP/1.0\r\n\r\n")
	text, _ := io.ReadAll(conn)
	return strings.Contains(string(text), "ha_cluster_crmbridge_info")
}

func TestMetricsWithoutOption(t *testing.T) {
	t.Setenv("RUNTIME_DIRECTORY", t.TempDir())
	passed := listenOnLoopback(t)
	if err := exportMetrics(t.Context(), "", []net.Listener{passed}, metricFiles{}, metrics.New("test"), slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	published, err := os.ReadFile(filepath.Join(os.Getenv("RUNTIME_DIRECTORY"), metricsAddressFile))
	if !hasMetrics(t, passed.Addr()) || string(published) != passed.Addr().String()+"\n" {
		t.Errorf("no metrics at the socket of systemd, or a wrong address: %q, %v", published, err)
	}
}

// TestMetricsAtTakenPort: the daemon starts, and serves the metrics when the port is free, and only there.
func TestMetricsAtTakenPort(t *testing.T) {
	passed, other := listenOnLoopback(t), listenOnLoopback(t)
	if err := exportMetrics(t.Context(), other.Addr().String(), []net.Listener{passed}, metricFiles{}, metrics.New("test"), slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	other.Close()
	for deadline := time.Now().Add(time.Minute); !hasMetrics(t, other.Addr()); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("no metrics after the port has become free")
		}
	}
	if hasMetrics(t, passed.Addr()) {
		t.Error("the default port has metrics, although the operator has chosen another address")
	}
}

func TestBackupMetrics(t *testing.T) {
	file := filepath.Join(t.TempDir(), "status.json")
	hour := func(h int) time.Time { return time.Date(2027, 1, 15, h, 0, 0, 0, time.UTC) }
	if got := readBackupMetrics(file, hour(9)); got != nil {
		t.Errorf("without a status file: got %+v, want no metrics", got)
	}
	const healthy = `"newest_backup": "a", "newest_backup_time": "2027-01-15T08:00:00Z", "late_after": "2027-01-15T12:00:00Z"`
	for _, c := range []struct {
		status string
		now    time.Time
		want   metrics.Backups
	}{
		{`{` + healthy + `, "recoverable_until": "2027-01-15T09:00:00Z", "replayed_until": "2027-01-15T07:00:00Z", "notes": ["a key"]}`, hour(9),
			metrics.Backups{Newest: hour(8), RecoverableUntil: hour(9), ReplayedUntil: hour(7)}},
		{`{` + healthy + `, "alarms": ["no logs", "a gap"]}`, hour(9), metrics.Backups{Newest: hour(8), Problems: 2}},
		{`{` + healthy + `}`, hour(13), metrics.Backups{Newest: hour(8), Problems: 1}},
		{`{}`, hour(9), metrics.Backups{Problems: 1}},
		{`{"newest`, hour(9), metrics.Backups{Problems: 1}},
	} {
		if err := os.WriteFile(file, []byte(c.status), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := readBackupMetrics(file, c.now); got == nil || *got != c.want {
			t.Errorf("%s at %v: got %+v, want %+v", c.status, c.now, got, c.want)
		}
	}
}
