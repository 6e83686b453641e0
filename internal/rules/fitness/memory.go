package fitness

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// Memory is what [Judge] needs from earlier observations. The zero value is that of a new server.
type Memory struct {
	last       finding   // the previous result
	observed   time.Time // of the previous observation
	committed  int64
	pausesSent int64
	pausedFor  time.Duration // at the time pausing
	mark       int64         // the last write-set in the queue at the time marked

	// Since when each condition has held without a break; zero: it does not hold.
	still    time.Time // the server has something to commit, and commits nothing
	marked   time.Time // the server has not reached mark
	pausing  time.Time // it pauses the cluster nearly all the time
	alone    time.Time // it is behind, and its peers are a fit majority
	stuck    time.Time // a restart could help, and nothing advances
	excluded time.Time // the server is outside of the primary component
	allOut   time.Time // it is excluded, and no peer is known to be primary

	standstill standstill

	recovered  time.Time // when the node was last unfit
	holdsReads bool      // it was also unfit for reading
	// IsReleased: the server takes no part in flow control. Judge sets it together with the action.
	IsReleased bool
}

// Value returns the previous fitness.
func (m Memory) Value() Value { return m.last.Value }

// idleInterval is how often the work of a server is observed that has no sign of any. No status variable shows a
// single write-set that takes long.
const idleInterval = 10 * time.Second

// NeedsWork reports whether [Judge] needs the work of the server and the state of its disk, which are expensive to
// observe: the server seems to commit nothing, and may have something to commit.
func (m Memory) NeedsWork(o Observation) bool {
	isStill := m.observed.IsZero() || o.Committed == m.committed || o.At.Sub(o.LastWrite) >= noticeLimit
	isDue := !o.At.Truncate(idleInterval).Equal(m.observed.Truncate(idleInterval))
	return isStill && (o.HasActiveClients || o.isWaiting() || !m.still.IsZero() || m.standstill.position != 0 || isDue)
}

// IsCalm reports whether the node is good, and nothing is pending. Such a memory need not outlast the process.
func (m Memory) IsCalm() bool {
	return m.last == finding{} && !m.IsReleased && !m.IsExcluded() && m.still.IsZero() && m.marked.IsZero() && m.pausing.IsZero() &&
		m.standstill.position == 0
}

// since returns begin if a condition holds and has held before, now if it has just begun, and zero if it does not hold.
// If the clock was set back, the condition begins again.
func since(holds bool, begin, now time.Time) time.Time {
	switch {
	case !holds:
		return time.Time{}
	case begin.IsZero() || begin.After(now):
		return now
	}
	return begin
}

// hasLasted reports whether a condition that began at begin holds, and has held for limit.
func hasLasted(begin, now time.Time, limit time.Duration) bool {
	return !begin.IsZero() && now.Sub(begin) >= limit
}

// fields returns pointers to all values of m, in the order of its text. A new value belongs at the end.
func (m *Memory) fields() []any {
	s := &m.standstill
	return []any{
		&m.last.Since, &m.observed, &m.still, &m.marked, &m.pausing, &m.alone, &m.stuck, &m.recovered,
		&m.IsReleased, &m.holdsReads, &m.last.servesReads, &m.committed, &m.pausesSent, &m.pausedFor, &m.mark,
		&m.last.Level, &m.last.Cause, &m.last.reason, &m.last.remedy,
		&m.excluded, &m.allOut, &s.sampled, &s.away, &s.tried, &s.position, &s.lastQuery, &s.ticks, &s.io, &s.idle, &s.calmView, &s.full,
	}
}

// verbOf returns the verb of the package fmt for the value to which field points.
func verbOf(field any) string {
	kind := reflect.TypeOf(field).Elem().Kind()
	return cmp.Or(map[reflect.Kind]string{reflect.String: "%q", reflect.Bool: "%t"}[kind], "%d")
}

// String returns one line that [ParseMemory] reads.
func (m Memory) String() string {
	var words []string
	for _, field := range m.fields() {
		if t, isTime := field.(*time.Time); isTime {
			field = new(t.UnixMilli())
		}
		words = append(words, fmt.Sprintf(verbOf(field), reflect.ValueOf(field).Elem().Interface()))
	}
	return strings.Join(words, " ")
}

// ParseMemory reads the result of [Memory.String]. The values after the end of the text stay zero.
func ParseMemory(text string) (Memory, error) {
	var m Memory
	r := strings.NewReader(strings.TrimSpace(text))
	for _, field := range m.fields() {
		if r.Len() == 0 {
			break
		}
		var milliseconds int64
		t, isTime := field.(*time.Time)
		if isTime {
			field = &milliseconds
		}
		if _, err := fmt.Fscanf(r, verbOf(field), field); err != nil {
			return Memory{}, fmt.Errorf("read the saved fitness %q: %w", text, err)
		}
		if isTime {
			*t = time.UnixMilli(milliseconds).UTC()
		}
	}
	return m, nil
}
