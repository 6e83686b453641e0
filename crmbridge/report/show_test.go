package report

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal/journaltest"
	"holdfast/crmbridge/sla"
	"holdfast/tests/golden"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func TestHistoryAndShow(t *testing.T) {
	file := journaltest.Write(t, recordings)
	var text bytes.Buffer
	p := Printer{Out: &text, Now: journaltest.End()}
	h, err := Read(t.Context(), time.Time{}, p.Now, file)
	if err != nil {
		t.Fatal(err)
	}
	p.PrintTable(h, h.Select(Filter{Period: sla.Span{To: p.Now}}))
	for _, x := range h.Records {
		fmt.Fprintf(&text, "\n=== crmbridge show %s\n", x.ID)
		found, err := h.Find(x.ID)
		if err != nil {
			t.Fatal(err)
		}
		p.PrintRecords(found)
	}
	golden.Compare(t, "testdata/history.txt", text.String())
}

// TestHistoryShowsOccurrence: the first event of a failure is a Galera view from before a move.
func TestHistoryShowsOccurrence(t *testing.T) {
	at := func(second time.Duration) incident.Point { return incident.Point{At: noon.Add(second * time.Second)} }
	h := History{Records: []incident.Record{
		{ID: "killed", Begin: at(0), Occurrence: at(56), End: at(60)},
		{ID: "moved", Begin: at(50), End: at(51)},
	}}
	var text bytes.Buffer
	p := Printer{Out: &text, Now: noon.Add(time.Hour)}
	p.PrintTable(h, h.Select(Filter{Period: sla.Span{To: p.Now}}))
	if want := regexp.MustCompile(`\nmoved .* 12:00:50.000 .*\nkilled .* 12:00:56.000 `); !want.Match(text.Bytes()) {
		t.Errorf("want %q in:\n%s", want, &text)
	}
}

// TestShowClusterStart: before a cluster starts, no node has the floating IP.
func TestShowClusterStart(t *testing.T) {
	begin, end := incident.Point{At: noon}, incident.Point{At: noon.Add(time.Second)}
	var text bytes.Buffer
	Printer{Out: &text, Now: noon}.printRecord(incident.Record{
		Begin: begin, End: end, Outcome: incident.Restored, To: "db2",
		Interruptions: []incident.Interruption{{From: begin, To: end}},
	})
	if want := "1.000 s; the floating IP is on db2\n"; !strings.Contains(text.String(), want) {
		t.Errorf("want %q in:\n%s", want, &text)
	}
}

func TestClockText(t *testing.T) {
	p := Printer{Now: noon}
	for _, c := range []struct {
		clock incident.ClockState
		want  string
	}{
		{incident.ClockState{Synchronised: true, MaxError: 1500 * time.Microsecond}, "synchronised, maximum error 1.5ms"},
		{incident.ClockState{Stepped: -time.Hour}, "not synchronised; do not compare times of this node with times of other nodes; the clock was changed by -1h0m0s during the incident or up to ten seconds before"},
		{incident.ClockState{Unread: "operation not permitted"}, "state of the clock unknown: operation not permitted"},
		{
			incident.ClockState{Synchronised: true, Read: incident.Moment{Wall: noon, Mono: 90 * time.Second, Boot: "5df5"}},
			"synchronised, maximum error 0s; 12:00:00.000 is the monotonic time [90.000000] of the boot 5df5",
		},
	} {
		if got := p.clockText(c.clock); got != c.want {
			t.Errorf("%+v: %q, want %q", c.clock, got, c.want)
		}
	}
}
