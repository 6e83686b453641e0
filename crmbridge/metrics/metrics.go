package metrics

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/verdict"
)

// bucketBounds returns the upper bounds of the histogram's buckets in seconds: from an operation on
// the floating IP to a full state transfer.
func bucketBounds() []float64 {
	return []float64{0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300, 600}
}

// maxCounted is the number of counted incidents that are kept, so that a record that is written
// again is not counted twice.
const maxCounted = 1000

// Set has all metrics. It is safe for concurrent use.
type Set struct {
	mu            sync.Mutex
	version       string
	incidents     map[labels]float64    // number of finished incidents by cause, planned, outcome
	interruptions map[labels]float64    // seconds by cause, planned
	outages       map[labels]float64    // by planned
	openOutages   map[string]int        // those of each open incident that are counted, by its ID
	down          labels                // of the interruption that no record has ended yet
	downSince     time.Time             // zero if there is none
	phases        map[labels]*histogram // by phase, cause, basis
	last          float64               // when an incident last ended, as Unix time
	open          map[string]bool       // IDs of open incidents
	disconnected  map[incident.Source]bool
	counted       []incident.Record // ID and Begin of the newest finished incidents, at most maxCounted
	observations  uint64            // number of events
	expiry        time.Time         // of the certificate; zero if there is none
	verdict       *verdict.Verdict
	backups       *Backups // nil if holdfast-backup does not run on this node
}

// labels are the values of up to three labels.
type labels [3]string

// histogram counts durations in buckets.
type histogram struct {
	buckets []uint64 // how many durations are not above each of the bucketBounds
	sum     float64  // seconds
	count   uint64
}

// New returns a Set in which no event or incident is counted. version is the version of crmbridge,
// which is exported as a metric.
func New(version string) *Set {
	s := &Set{
		version: version, incidents: map[labels]float64{}, interruptions: map[labels]float64{}, phases: map[labels]*histogram{},
		open: map[string]bool{}, disconnected: map[incident.Source]bool{},
		outages: map[labels]float64{{"false"}: 0, {"true"}: 0}, openOutages: map[string]int{},
	}
	// Prometheus finds no increase in the first sample of a series, so each series must exist before its first incident.
	for _, cause := range incident.CauseKinds() {
		for _, isPlanned := range []bool{false, !cause.Failure()} {
			s.interruptions[labels{string(cause), strconv.FormatBool(isPlanned)}] = 0
			for _, outcome := range incident.Outcomes() {
				s.incidents[labels{string(cause), strconv.FormatBool(isPlanned), string(outcome)}] = 0
			}
		}
	}
	return s
}

// SetCertificateExpiry sets when the certificate of the node's database server expires; zero if it
// has none.
func (s *Set) SetCertificateExpiry(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expiry = at
}

// CountEvent counts an event. A Gap also sets the state of its source: disconnected if the gap has
// no end yet (Until is zero), otherwise connected.
func (s *Set) CountEvent(e incident.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observations++
	if e.Kind == incident.Gap && e.Source != incident.FromTracker {
		s.disconnected[e.Source] = e.Until.IsZero()
	}
}

// CountRecord counts a finished incident. A record that is written again does not count twice. An
// unfinished incident only counts as open. If the service is still down after an incident, the
// interruption counts when a later record shows the service up.
func (s *Set) CountRecord(r incident.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if up := r.ServiceUp().At; !s.downSince.IsZero() && up.After(s.downSince) {
		s.interruptions[s.down] += up.Sub(s.downSince).Seconds()
		s.downSince = time.Time{}
	}
	isCounted := slices.ContainsFunc(s.counted, r.IsSameIncident)
	if !isCounted {
		s.countOutages(r)
	}
	if r.Open {
		s.open[r.ID] = true
		return
	}
	delete(s.open, r.ID)
	delete(s.openOutages, r.ID)
	if isCounted {
		return
	}
	if s.counted = append(s.counted, incident.Record{ID: r.ID, Begin: r.Begin}); len(s.counted) > maxCounted {
		s.counted = s.counted[1:]
	}
	cause, planned := string(r.Cause.Kind), strconv.FormatBool(r.Planned)
	s.incidents[labels{cause, planned, string(r.Outcome)}]++
	s.interruptions[labels{cause, planned}] += r.Interruption().Seconds()
	if n := len(r.Interruptions); n > 0 && !r.Interruptions[n-1].To.Known() {
		s.down, s.downSince = labels{cause, planned}, r.Interruptions[n-1].From.At
	}
	s.last = max(s.last, float64(r.End.At.UnixMilli())/1000)
	for _, p := range r.Phases() {
		if p.Name != incident.PhaseUnfinished {
			s.addPhase(labels{string(p.Name), cause, string(p.Basis)}, p.Duration)
		}
	}
}

// countOutages counts the new interruptions of a record in which the service was down. It does not wait for the end of the
// incident, because a service that fails again and again keeps one incident open.
func (s *Set) countOutages(r incident.Record) {
	count := 0
	for _, i := range r.Interruptions {
		if i.Address.Known() {
			count++
		}
	}
	if more := count - s.openOutages[r.ID]; more > 0 {
		s.outages[labels{strconv.FormatBool(r.Planned)}] += float64(more)
		s.openOutages[r.ID] = count
	}
}

// addPhase adds the duration of a phase to its histogram.
func (s *Set) addPhase(l labels, d time.Duration) {
	h := s.phases[l]
	if h == nil {
		h = &histogram{buckets: make([]uint64, len(bucketBounds()))}
		s.phases[l] = h
	}
	for i, bound := range bucketBounds() {
		if d.Seconds() <= bound {
			h.buckets[i]++
		}
	}
	h.sum += d.Seconds()
	h.count++
}

// WriteTo writes all metrics in the Prometheus text format.
func (s *Set) WriteTo(w io.Writer) (int64, error) {
	s.mu.Lock()
	var b bytes.Buffer
	p := page{&b}
	p.writeHeader("ha_cluster_crmbridge_info", "gauge", "The label version is the version of crmbridge. The value is always 1.")
	p.writeSample("ha_cluster_crmbridge_info", []string{"version"}, labels{s.version}, 1)
	p.writeHeader("ha_cluster_crmbridge_events_total", "counter", "Number of events that crmbridge has received since its start.")
	p.writeSample("ha_cluster_crmbridge_events_total", nil, labels{}, float64(s.observations))
	p.writeHeader("ha_cluster_crmbridge_source_blind", "gauge", "1 if crmbridge has no connection to this source of events, otherwise 0.")
	for _, source := range slices.Sorted(maps.Keys(s.disconnected)) {
		p.writeSample("ha_cluster_crmbridge_source_blind", []string{"source"}, labels{string(source)}, number(s.disconnected[source]))
	}
	p.writeHeader("ha_cluster_incidents_open", "gauge", "Number of incidents that have not ended.")
	p.writeSample("ha_cluster_incidents_open", nil, labels{}, float64(len(s.open)))
	p.writeHeader("ha_cluster_incidents_total", "counter", "Number of incidents that have ended. Labels: cause, planned (true or false), outcome for the service.")
	p.writeSamples("ha_cluster_incidents_total", []string{"cause", "planned", "outcome"}, s.incidents)
	p.writeHeader("ha_cluster_interruption_seconds_total", "counter", "Total length in seconds of the interruptions that have ended. Labels: cause, planned (true or false).")
	p.writeSamples("ha_cluster_interruption_seconds_total", []string{"cause", "planned"}, s.interruptions)
	p.writeHeader("ha_cluster_outages_total", "counter",
		"Number of times that the floating IP or its server was down, however briefly. Label: planned.")
	p.writeSamples("ha_cluster_outages_total", []string{"planned"}, s.outages)
	p.writeHeader("ha_cluster_incident_last_end", "gauge", "Unix time at which an incident last ended; 0 if no incident has ended.")
	p.writeSample("ha_cluster_incident_last_end", nil, labels{}, s.last)
	p.writeHeader("ha_cluster_incident_phase_seconds", "histogram", "Duration of each phase of an incident in seconds. Labels: phase, cause, basis (measured, log or estimated).")
	for _, l := range sortedLabels(s.phases) {
		p.writeHistogram("ha_cluster_incident_phase_seconds", []string{"phase", "cause", "basis"}, l, s.phases[l])
	}
	if !s.expiry.IsZero() {
		p.writeHeader("ha_cluster_galera_certificate_expiry", "gauge", "Expiry of the certificate of this node's MariaDB server as Unix time.")
		p.writeSample("ha_cluster_galera_certificate_expiry", nil, labels{}, float64(s.expiry.Unix()))
	}
	if s.backups != nil {
		p.writeBackups(*s.backups)
	}
	if s.verdict != nil {
		p.writeVerdict(*s.verdict)
	}
	s.mu.Unlock()
	return b.WriteTo(w)
}

// page writes metrics in the Prometheus text format.
type page struct{ b *bytes.Buffer }

// writeHeader writes the help text and the type of a metric.
func (p page) writeHeader(name, kind, help string) {
	fmt.Fprintf(p.b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

// writeSamples writes the values of a metric for all labels.
func (p page) writeSamples(name string, names []string, values map[labels]float64) {
	for _, l := range sortedLabels(values) {
		p.writeSample(name, names, l, values[l])
	}
}

// writeSample writes one value of a metric. names are the names of the labels in l; more are
// further labels, like le="1".
func (p page) writeSample(name string, names []string, l labels, value float64, more ...string) {
	var pairs []string
	for i, n := range names {
		pairs = append(pairs, n+`="`+escape(l[i])+`"`)
	}
	pairs = append(pairs, more...)
	if len(pairs) > 0 {
		name += "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintf(p.b, "%s %s\n", name, strconv.FormatFloat(value, 'g', -1, 64))
}

// writeHistogram writes the buckets, the sum and the count of a histogram.
func (p page) writeHistogram(name string, names []string, l labels, h *histogram) {
	for i, bound := range bucketBounds() {
		p.writeSample(name+"_bucket", names, l, float64(h.buckets[i]), `le="`+strconv.FormatFloat(bound, 'g', -1, 64)+`"`)
	}
	p.writeSample(name+"_bucket", names, l, float64(h.count), `le="+Inf"`)
	p.writeSample(name+"_sum", names, l, h.sum)
	p.writeSample(name+"_count", names, l, float64(h.count))
}

// escape escapes the value of a label.
func escape(value string) string {
	return strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`).Replace(value)
}

// sortedLabels returns the keys of a map, sorted.
func sortedLabels[V any](m map[labels]V) []labels {
	return slices.SortedFunc(maps.Keys(m), func(a, b labels) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1]), cmp.Compare(a[2], b[2]))
	})
}
