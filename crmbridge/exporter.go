package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"holdfast/crmbridge/check"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/metrics"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/rules/verdict"
)

// countingOutput is an output that also updates the metrics.
type countingOutput struct {
	output
	set *metrics.Set
}

// WriteEvent counts an event and writes it.
func (c countingOutput) WriteEvent(e incident.Event) error {
	c.set.CountEvent(e)
	return c.output.WriteEvent(e)
}

// WriteRecord counts a record and writes it.
func (c countingOutput) WriteRecord(r incident.Record) error {
	c.set.CountRecord(r)
	return c.output.WriteRecord(r)
}

// httpTimeout is the longest time for reading a request, or for writing the answer.
const httpTimeout = 5 * time.Second

// metricsAddressFile has the address of the metrics while the daemon serves them, for holdfast-cluster check. It is in
// the runtime directory, which systemd removes when the daemon ends.
const metricsAddressFile = "metrics-address"

// exportMetrics serves the metrics until ctx ends, and returns at once. If address is not "", it serves them there;
// otherwise at the sockets that systemd has passed, and only to nearby clients.
func exportMetrics(ctx context.Context, address string, passed []net.Listener, files metricFiles, set *metrics.Set, log *slog.Logger) error {
	serve := func(l net.Listener) {
		serveMetrics(ctx, l, files, set, log)
		if err := publishAddress(l.Addr()); err != nil {
			log.Warn("cannot publish the address of the metrics, so holdfast-cluster check will miss them", "error", err)
		}
	}
	if address != "" {
		for _, l := range passed { // the operator has chosen who may read the metrics
			serveHTTP(ctx, selectiveListener{l, func(netip.Addr) bool { return false }}, http.NotFoundHandler(), log)
		}
		return listen(ctx, address, "metrics", log, serve)
	}
	if len(passed) == 0 {
		log.Warn("no metrics are served, because systemd has passed no socket; see systemctl status holdfast-crmbridge.socket")
	}
	for _, l := range passed {
		serve(selectiveListener{l, func(client netip.Addr) bool {
			return isPrivate(client) || sharesNetwork(client, readVerdict(files.verdict).FloatingIPs, localNetworks())
		}})
	}
	return nil
}

// publishAddress writes metricsAddressFile, if systemd has given the daemon a runtime directory.
func publishAddress(a net.Addr) error {
	directory, address := os.Getenv("RUNTIME_DIRECTORY"), a.String()
	if directory == "" {
		return nil
	}
	if a.Network() == "unix" {
		address = "unix:" + address
	}
	return atomicfile.ReplaceWithoutSync(filepath.Join(directory, metricsAddressFile), []byte(address+"\n"), 0o644)
}

// maxScrapers is the number of simultaneous connections for metrics. Further ones wait, and replace the oldest ones.
const maxScrapers = 512

// sharedPage lets simultaneous requests share one page, so that their number does not delay the answers or the recording.
type sharedPage struct {
	write func(io.Writer)

	mu    sync.Mutex
	begun time.Time
	text  []byte
}

// get returns a page that is not older than the call.
func (p *sharedPage) get() []byte {
	called := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.begun.After(called) {
		var text bytes.Buffer
		p.begun = time.Now()
		p.write(&text)
		p.text = text.Bytes()
	}
	return p.text
}

// serveMetrics starts an HTTP server for the metrics in set, and returns. The server stops when ctx ends. For each
// page it first updates the metrics that come from files.
func serveMetrics(ctx context.Context, listener net.Listener, files metricFiles, set *metrics.Set, log *slog.Logger) {
	page := sharedPage{write: func(w io.Writer) {
		files.updateMetrics(set)
		_, _ = set.WriteTo(w) // it is a buffer
	}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = w.Write(page.get()) // the client disconnected
	})
	serveHTTP(ctx, &fairListener{Listener: listener, limit: maxScrapers}, mux, log)
}

// serveHTTP starts an HTTP server in the background, and returns at once. The server stops when
// ctx ends.
func serveHTTP(ctx context.Context, listener net.Listener, handler http.Handler, log *slog.Logger) {
	server := &http.Server{
		Handler: handler, ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 8 << 10,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Warn("an HTTP server stopped", "address", listener.Addr(), "error", err)
		}
	}()
}

// metricFiles are the paths of files with values for metrics. If a file is missing, so is its metric.
type metricFiles struct {
	certificate  string // the certificate of this node's server
	backupStatus string // the status file of holdfast-backup
	verdict      string // of holdfast-cluster.service; without it, the verdict is unknown
}

// updateMetrics reads the files, and sets their metrics in set.
func (f metricFiles) updateMetrics(set *metrics.Set) {
	expiry, _ := check.CertificateExpiry(f.certificate)
	set.SetCertificateExpiry(expiry)
	set.SetBackups(readBackupMetrics(f.backupStatus, time.Now()))
	set.SetVerdict(readVerdict(f.verdict))
}

// readVerdict returns the verdict of holdfast-cluster.service. That service may read what this daemon must not: the server
// as root, the network, and the reports of the other nodes.
func readVerdict(file string) verdict.Verdict {
	text, _ := os.ReadFile(file) // then the verdict is unknown
	return verdict.Parse(text, time.Now())
}

// readBackupMetrics returns nil if the status file is missing. A file that cannot be read counts as one
// problem, as in "crmbridge doctor".
func readBackupMetrics(statusFile string, now time.Time) *metrics.Backups {
	s, err := check.ReadBackupStatus(statusFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return &metrics.Backups{Problems: 1}
	}
	return &metrics.Backups{Newest: s.NewestTime, RecoverableUntil: s.RecoverableUntil, ReplayedUntil: s.ReplayedUntil, Problems: len(s.Findings(now))}
}
