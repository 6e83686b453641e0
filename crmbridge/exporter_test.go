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
		if err := serveMetrics(ctx, "unix:"+path, files, set, slog.New(slog.DiscardHandler)); err != nil {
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
	if err := serveMetrics(t.Context(), "unix:/does/not/exist", files, set, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "serve metrics at") {
		t.Errorf("an impossible address: %v", err)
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
