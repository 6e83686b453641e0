package journal

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
)

// memory is a journal in memory. It adds fields as journald does.
type memory struct{ entries []map[string]string }

// send adds an entry to the journal.
func (m *memory) send(fields map[string]string) error {
	f := maps.Clone(fields)
	f["__REALTIME_TIMESTAMP"] = strconv.FormatInt(1795438206000000+int64(len(m.entries))*1000, 10)
	f["_SYSTEMD_UNIT"], f["_UID"], f["_BOOT_ID"] = Unit, "108", "b"
	m.entries = append(m.entries, f)
	return nil
}

// log returns the entries of the journal, as Read does.
func (m *memory) log(t *testing.T) *Log {
	t.Helper()
	l := &Log{}
	for _, f := range m.entries {
		if err := l.add(f); err != nil {
			t.Fatal(err)
		}
	}
	l.sort()
	return l
}

// newWriter creates a writer that continues the chain of a state file.
func newWriter(t *testing.T, m *memory, state string) *Writer {
	t.Helper()
	w, err := NewWriterTo("db1", "1.2", state, Head{}, slog.New(slog.DiscardHandler), m.send)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func someEvent(i int) incident.Event {
	return incident.Event{
		Kind: incident.UnitDied, Source: incident.FromSystemd, Observer: "db1", Node: "db1", Basis: incident.Measured,
		At: incident.Moment{Wall: time.Date(2026, 11, 23, 12, 0, i, 7, time.UTC), Mono: 5, Boot: "b"}, Unit: incident.Unit{Name: "mariadb.service", PID: i},
	}
}

func someRecord() incident.Record {
	died := incident.Point{At: time.Date(2026, 11, 23, 12, 0, 0, 7, time.UTC), Basis: incident.Measured}
	back := incident.Point{At: died.At.Add(1640 * time.Millisecond), Basis: incident.Measured}
	return incident.Record{
		Schema: 2, ID: "abcdefghij", Revision: 1, Observers: []string{"db1"}, Outcome: incident.Restored, From: "db1", To: "db2",
		Interruptions: []incident.Interruption{{From: died, Address: back, To: back}},
		Cause:         incident.Cause{Kind: incident.DatabaseDied, Node: "db1", Resource: "galera", Evidence: []incident.Evidence{{What: "line one\nline two"}}},
	}
}

// writeRun writes the entries of a run: begin, three events, a record and end. It returns the
// journal and the path of the state file.
func writeRun(t *testing.T) (*memory, string) {
	t.Helper()
	m, state := &memory{}, filepath.Join(t.TempDir(), "chain")
	w := newWriter(t, m, state)
	for i := range 3 {
		if err := w.WriteEvent(someEvent(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.WriteRecord(someRecord()); err != nil {
		t.Fatal(err)
	}
	w.Close()
	return m, state
}

func TestWriteAndRead(t *testing.T) {
	m, _ := writeRun(t)
	l := m.log(t)
	events, err := l.Events("db1")
	if err != nil || !slices.Equal(events, []incident.Event{someEvent(0), someEvent(1), someEvent(2)}) {
		t.Errorf("events %v, %v", events, err)
	}
	records, err := l.Records()
	if err != nil || len(records) != 1 || fmt.Sprint(records[0]) != fmt.Sprint(someRecord()) {
		t.Errorf("records %v, %v", records, err)
	}
	if chains, found := l.Verify(); len(found) != 0 || len(chains) != 1 || chains[0].First != 1 || chains[0].Last != 6 {
		t.Errorf("chains %+v, findings %+v", chains, found)
	}
	for name := range l.entries[0].fields {
		if !isOwnField(name) {
			t.Errorf("the log has the field %s of journald", name)
		}
	}
	if got := m.entries[4]; got[fieldMessage] != "abcdefghij: database died (galera) on db1; the service was interrupted for 1.640 s; the floating IP moved from db1 to db2" || got[fieldPriority] != "2" {
		t.Errorf("the record's entry is %v", got)
	}
}

// TestSchema1: after an upgrade, records of schema version 1, which stored durations, have the same
// interruptions, and the daemon continues the chain.
func TestSchema1(t *testing.T) {
	file, err := os.ReadFile("testdata/first-form.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	m := &memory{}
	for line := range strings.Lines(string(file)) {
		var entry map[string]string
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			t.Fatal(err)
		}
		m.entries = append(m.entries, entry)
	}
	w, err := NewWriterTo("db1", "2.0", filepath.Join(t.TempDir(), "chain"), m.log(t).Head("db1"), slog.New(slog.DiscardHandler), m.send)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.WriteRecord(someRecord()); err != nil {
		t.Fatal(err)
	}
	if chains, found := m.log(t).Verify(); len(found) != 0 || len(chains) != 1 || chains[0].Last != 7 {
		t.Errorf("chains %+v, findings %+v", chains, found)
	}
	records, err := m.log(t).Records()
	if err != nil || len(records) != 3 {
		t.Fatalf("%d records, %v", len(records), err)
	}
	var phases []string
	for _, p := range records[0].InterruptionPhases() {
		phases = append(phases, fmt.Sprint(p.Name, " ", p.Duration))
	}
	want := []string{"detection 1.2s", "decision 30ms", "recovery 410ms", "writes 260ms"}
	if !slices.Equal(phases, want) || records[0].Interruption() != 1900*time.Millisecond || len(records[0].Steps) != 1 {
		t.Errorf("phases %v, want %v; interruption %v, steps %v", phases, want, records[0].Interruption(), records[0].Steps)
	}
	if down := records[1].Interruptions; len(down) != 1 || down[0].To.Known() || !down[0].From.At.Equal(records[1].Occurrence.At) {
		t.Errorf("want one interruption without an end: %+v", down)
	}
}

func TestChainContinuesAfterRestart(t *testing.T) {
	m, state := writeRun(t)
	w := newWriter(t, m, state)
	if err := w.WriteEvent(someEvent(9)); err != nil {
		t.Fatal(err)
	}
	if chains, found := m.log(t).Verify(w.Head()); len(found) != 0 || len(chains) != 1 || chains[0].Last != 8 {
		t.Errorf("chains %+v, findings %+v", chains, found)
	}
}

func TestChainContinuesAfterRenamingNode(t *testing.T) {
	m, state := writeRun(t)
	w, err := NewWriterTo("db9", "1.2", state, Head{}, slog.New(slog.DiscardHandler), m.send)
	if err != nil {
		t.Fatal(err)
	}
	if _, found := m.log(t).Verify(w.Head()); len(found) != 0 {
		t.Errorf("findings %+v", found)
	}
}

// TestRevisionAfterRestart: after a restart, the daemon counts revisions from 1 again. Still, the
// record that was written last gets the highest revision when the journal is read.
func TestRevisionAfterRestart(t *testing.T) {
	m, state := &memory{}, filepath.Join(t.TempDir(), "chain")
	write := func(w *Writer, revision int, open bool) {
		t.Helper()
		r := someRecord()
		r.Revision, r.Open = revision, open
		if err := w.WriteRecord(r); err != nil {
			t.Fatal(err)
		}
	}
	w := newWriter(t, m, state)
	write(w, 1, true)
	write(w, 2, true)
	write(newWriter(t, m, state), 1, false)
	records, err := m.log(t).Records()
	if err != nil || len(records) != 3 || records[2].Revision != 3 {
		t.Fatalf("records %+v, %v", records, err)
	}
	if merged := incident.Merge(records); len(merged) != 1 || merged[0].Open {
		t.Errorf("want the last record, which is not open: %+v", merged)
	}
}

// TestOutdatedStateFile: after a loss of power, the journal can have newer entries than the state
// file. The chain then continues after the newest entry of the journal.
func TestOutdatedStateFile(t *testing.T) {
	m, state := writeRun(t)
	old := `{"chain":"` + m.entries[0][fieldChain] + `","sequence":2,"hash":"` + m.entries[1][fieldHash] + `"}`
	if err := os.WriteFile(state, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := NewWriterTo("db1", "1.2", state, m.log(t).Head("db1"), slog.New(slog.DiscardHandler), m.send); err != nil {
		t.Fatal(err)
	}
	if _, found := m.log(t).Verify(); len(found) != 0 {
		t.Errorf("findings %+v", found)
	}
}

// TestLostEntries: the daemon logs which entries were lost in a crash. Verify must not report
// entries that were removed later as lost in the crash.
func TestLostEntries(t *testing.T) {
	writeUntilCrash := func(t *testing.T) (*memory, string) {
		m, state := writeRun(t)
		w := newWriter(t, m, state)
		for i := range 2 { // entries 8 and 9
			if err := w.WriteEvent(someEvent(i)); err != nil {
				t.Fatal(err)
			}
		}
		return m, state
	}
	restart := func(t *testing.T, m *memory, state string) {
		if _, err := NewWriterTo("db1", "1.2", state, m.log(t).Head("db1"), slog.New(slog.DiscardHandler), m.send); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name     string
		loses    int // number of entries that are lost in the crash
		tamper   func(m *memory)
		message  string
		lost     []Loss
		problems []Problem
	}{
		{name: "no entry is lost", message: "crmbridge 1.2 started"},
		{name: "one entry is lost", loses: 1, message: "crmbridge 1.2 started; entry 9 was lost in the previous crash", lost: []Loss{{From: 9, To: 9}}},
		{name: "two entries are lost", loses: 2, message: "crmbridge 1.2 started; entries 8 to 9 were lost in the previous crash", lost: []Loss{{From: 8, To: 9}}},
		{
			name: "one entry is lost, and the previous one is removed later", loses: 1, tamper: func(m *memory) { m.entries = slices.Delete(m.entries, 7, 8) },
			message: "crmbridge 1.2 started; entry 9 was lost in the previous crash", problems: []Problem{Missing},
		},
		{
			name: "no entry is lost, and the newest one is removed later", tamper: func(m *memory) { m.entries = slices.Delete(m.entries, 8, 9) },
			message: "crmbridge 1.2 started", problems: []Problem{Missing},
		},
		{
			name: "an entry is removed, and the begin entry is altered to state a loss", tamper: func(m *memory) {
				m.entries = slices.Delete(m.entries, 8, 9)
				m.entries[8][fieldLost] = "9"
			},
			message: "crmbridge 1.2 started", problems: []Problem{Altered},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, state := writeUntilCrash(t)
			m.entries = m.entries[:len(m.entries)-c.loses]
			restart(t, m, state)
			begun := m.entries[len(m.entries)-1]
			if begun[fieldMessage] != c.message {
				t.Errorf("message %q, want %q", begun[fieldMessage], c.message)
			}
			if c.tamper != nil {
				c.tamper(m)
			}
			chains, found := m.log(t).Verify()
			var problems []Problem
			for _, f := range found {
				problems = append(problems, f.Problem)
			}
			lost := slices.Clone(chains[0].Lost)
			for i := range lost {
				lost[i].LoggedAt = time.Time{}
			}
			if !slices.Equal(problems, c.problems) || c.problems == nil && !slices.Equal(lost, c.lost) {
				t.Errorf("findings %+v, lost %+v", found, chains[0].Lost)
			}
		})
	}
}

// TestEmptyStateFile: after a loss of power, the state file can be empty. The chain then continues
// after the newest entry of the journal.
func TestEmptyStateFile(t *testing.T) {
	m, state := writeRun(t)
	if err := os.WriteFile(state, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := NewWriterTo("db1", "1.2", state, m.log(t).Head("db1"), slog.New(slog.DiscardHandler), m.send); err != nil {
		t.Fatal(err)
	}
	if chains, found := m.log(t).Verify(); len(chains) != 1 || len(found) != 0 {
		t.Errorf("chains %+v, findings %+v", chains, found)
	}
}

func TestOldest(t *testing.T) {
	l := &Log{}
	if got := l.Oldest(); !got.IsZero() {
		t.Errorf("without entries: %v", got)
	}
	l.entries = []Entry{{Node: "db1", Written: time.Unix(300, 0)}, {Node: "db2", Written: time.Unix(60, 0)}}
	if got := l.Oldest(); !got.Equal(time.Unix(60, 0)) {
		t.Errorf("got %v, want the entry of db2", got)
	}
}

func TestRuns(t *testing.T) {
	m, state := writeRun(t)
	newWriter(t, m, state)
	now := time.UnixMicro(1795438206000000).UTC().Add(time.Hour)
	runs := m.log(t).Runs(now)
	if len(runs) != 2 || runs[0].To.Sub(runs[0].From) != 5*time.Millisecond || !runs[1].To.Equal(now) || runs[0].Crashed || runs[1].Crashed {
		t.Errorf("runs %v", runs)
	}
	if runs := m.log(t).Runs(time.Time{}); len(runs) != 2 || !runs[1].To.Equal(runs[1].From) || !runs[1].Crashed {
		t.Errorf("runs %v; want two, of which the second one crashed at once", runs)
	}
	newWriter(t, m, state)
	if runs := m.log(t).Runs(now); len(runs) != 3 || runs[0].Crashed || !runs[1].Crashed || runs[2].Crashed {
		t.Errorf("runs %v; want three, of which only the second one crashed", runs)
	}
}

func TestSummarizeSeveralInterruptions(t *testing.T) {
	r := someRecord()
	r.Interruptions = append(r.Interruptions, r.Interruptions[0])
	if got := Summarize(r); !strings.Contains(got, "interrupted for 3.280 s in 2 interruptions; the floating IP moved") {
		t.Error(got)
	}
}
