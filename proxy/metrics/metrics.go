// Package metrics counts what the proxy does, and serves the numbers in the text format of Prometheus.
package metrics

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Metrics has all numbers. Its zero value is ready for use.
type Metrics struct {
	IsClusterUp      atomic.Bool
	HasFileProblems  func() bool
	Pinned           func() map[string]int64 // sessions by reason
	Sessions         atomic.Int64
	Reused           atomic.Int64
	RefusedForMemory atomic.Int64
	Failovers        atomic.Int64
	RefusedLogins    atomic.Int64
	Unmarked         atomic.Int64
	Reconnects       atomic.Int64
	ReconnectTime    atomic.Int64 // in nanoseconds
	Commits          Counters     // by outcome
	Replays          Counters     // by outcome
	SchemaChanges    Counters     // by outcome
	Ended            Counters     // by reason
}

// Counters are counters with one label.
type Counters struct {
	mu     sync.Mutex
	values map[string]int64
}

// Add adds to the counter with this label. Zero makes it appear, so that Prometheus sees its first increase.
func (c *Counters) Add(label string, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil {
		c.values = map[string]int64{}
	}
	c.values[label] += n
}

// Values returns the counters by their labels.
func (c *Counters) Values() map[string]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.values)
}

// ServeHTTP prints the metrics.
func (m *Metrics) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	gauge := func(name, help string, value any) { printMetric(w, name, "gauge", help, value) }
	counter := func(name, help string, value any) { printMetric(w, name, "counter", help, value) }
	number := map[bool]int{true: 1}
	gauge("cluster_up", "Whether the writer answers.", number[m.IsClusterUp.Load()])
	gauge("files_ok", "Whether the files of --ca and --account could be read again.", number[!m.HasFileProblems()])
	gauge("sessions", "Clients that are logged in.", m.Sessions.Load())
	printSeries(w, "pinned_sessions", "gauge", "reason", "Sessions with a state that a failover cannot restore.", m.Pinned())
	counter("reused_connections_total", "Clients that got a connection which another client had just left.", m.Reused.Load())
	counter("refused_for_memory_total", "Statements and logins that the proxy refused for lack of memory.", m.RefusedForMemory.Load())
	counter("failovers_total", "Times that another node became the writer.", m.Failovers.Load())
	counter("refused_logins_total", "Logins with an unknown user or a wrong password.", m.RefusedLogins.Load())
	counter("unmarked_writes_total", "Writes for which the server refused the mark. A failover would end their session.", m.Unmarked.Load())
	counter("reconnects_total", "Sessions that went on with a new connection.", m.Reconnects.Load())
	counter("reconnect_seconds_total", "Time that clients waited for these connections.", time.Duration(m.ReconnectTime.Load()).Seconds())
	m.Commits.print(w, "commits_in_doubt_total", "outcome", "Commits that lost their answer, and were resolved.")
	m.Replays.print(w, "replays_total", "outcome",
		"Open transactions that lost their node, or that DDL aborted. Each outcome but same gives the client error 1213.")
	m.SchemaChanges.print(w, "schema_changes_total", "outcome",
		"Schema changes that ran as a job, that stopped the writes for a second or more, or that --refuse-stalls refused.")
	m.Ended.print(w, "sessions_ended_total", "reason", "Sessions that the proxy ended, because it could not restore them.")
}

const prefix = "holdfast_proxy_"

func printHeader(w io.Writer, name, kind, help string) {
	fmt.Fprintf(w, "# HELP %s%s %s\n# TYPE %[1]s%[2]s %[4]s\n", prefix, name, help, kind)
}

func printMetric(w io.Writer, name, kind, help string, value any) {
	printHeader(w, name, kind, help)
	fmt.Fprintf(w, "%s%s %v\n", prefix, name, value)
}

func (c *Counters) print(w io.Writer, name, label, help string) {
	printSeries(w, name, "counter", label, help, c.Values())
}

func printSeries(w io.Writer, name, kind, label, help string, values map[string]int64) {
	printHeader(w, name, kind, help)
	for _, value := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(w, "%s%s{%s=%q} %d\n", prefix, name, label, value, values[value])
	}
}
