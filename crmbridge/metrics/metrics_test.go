package metrics

import (
	"bytes"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/golden"
)

func TestPage(t *testing.T) {
	s := New(`1.2"3`)
	end := incident.Point{At: time.Date(2026, 11, 23, 12, 0, 0, 5e8, time.UTC)}
	at := func(ms int) incident.Point {
		return incident.Point{At: end.At.Add(time.Duration(ms-2000) * time.Millisecond), Basis: incident.Measured}
	}
	r := incident.Record{
		ID: "a", End: end, Outcome: incident.Restored, Cause: incident.Cause{Kind: incident.DatabaseDied},
		Interruptions: []incident.Interruption{{From: at(0), Detection: at(1200), Decision: at(1230), Address: at(1640), To: at(1640)}},
		Steps:         []incident.Phase{{Name: incident.PhaseUnfinished, Duration: time.Hour}},
	}
	open := r
	open.Open = true
	s.CountEvent(incident.Event{Kind: incident.Gap, Source: incident.FromFencer})
	s.CountEvent(incident.Event{Kind: incident.Gap, Source: incident.FromCIB})
	s.CountEvent(incident.Event{Kind: incident.Gap, Source: incident.FromCIB, Until: end.At})
	s.CountRecord(open)
	s.CountRecord(r)
	r.Revision = 2 // must not count again
	s.CountRecord(r)
	planned := incident.Record{ID: "b", End: end, Outcome: incident.Unaffected, Planned: true, Cause: incident.Cause{Kind: incident.Maintenance}}
	s.CountRecord(planned)
	open.ID = "c"
	s.CountRecord(open)
	s.SetCertificateExpiry(end.At)
	s.SetBackups(&Backups{Newest: end.At, RecoverableUntil: end.At.Add(time.Hour), Problems: 2})
	s.SetVerdict(verdict.Verdict{
		Level: verdict.Warning, CanCommit: true, HasQuorum: true, Waits: make([]verdict.Wait, 1), Warnings: make([]string, 3), BackupProblems: 2,
		FloatingIPs: []verdict.FloatingIP{{Address: "192.0.2.70", Holder: "db1"}},
		Nodes: []verdict.Node{
			{Name: "db1", Role: verdict.Promoted, Fitness: "good", Vote: verdict.ByServer, Fencing: verdict.FencingReady, Queue: new(int64(7)), CertificateEnd: end.At},
			{Name: "db2", Role: verdict.Unclean, Vote: verdict.NoVote, Fencing: verdict.FencingFailed, LinkProblem: "it loses packets",
				Outvoted: "db2 was outvoted", Difference: equality.NewRecord("db1", []equality.Object{{Kind: "table", Database: "shop", Name: "k"}})},
			{Name: "db3", Role: verdict.Standby, Disks: []findings.Disk{{Directory: "/var/lib/mysql", Size: 900, Free: 400, Logs: 100}}},
		},
	})
	var out bytes.Buffer
	if _, err := s.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	golden.Compare(t, "testdata/page.txt", out.String())
}

// TestCountersBeginAtZero reads the causes and outcomes from their declarations, so that a new one cannot be missed.
func TestCountersBeginAtZero(t *testing.T) {
	source, err := os.ReadFile("../incident/record.go")
	declared := regexp.MustCompile(`(CauseKind|Outcome) = "(.*?)"`).FindAllStringSubmatch(string(source), -1)
	if err != nil || len(declared) < 30 {
		t.Fatalf("%d declarations: %v", len(declared), err)
	}
	s := New("1")
	for _, match := range declared {
		l := labels{match[2], strconv.FormatBool(incident.CauseKind(match[2]).Planned()), string(incident.Restored)}
		if match[1] == "Outcome" {
			l = labels{string(incident.NodeLost), "false", match[2]}
		}
		if _, exists := s.incidents[l]; !exists {
			t.Errorf("the series %q begins with its first incident", l)
		}
	}
}

func TestOutagesOfAnOpenIncidentCountOnce(t *testing.T) {
	at := incident.Point{At: time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)}
	s, r := New("1"), incident.Record{ID: "a", Begin: at, Open: true}
	for want := 1.0; want <= 4; want++ {
		r.Interruptions = append(r.Interruptions,
			incident.Interruption{From: at, Address: at, To: at}, incident.Interruption{From: at, To: at})
		r.Open = want < 4
		s.CountRecord(r)
		if s.CountRecord(r); s.outages[labels{"false"}] != want {
			t.Errorf("got %v, want %v", s.outages, want)
		}
	}
}

// TestSameIDAfterNewSetup: after a new setup of the cluster, an incident can have the ID of an old
// one. Both are counted.
func TestSameIDAfterNewSetup(t *testing.T) {
	s := New("1")
	for range 2 {
		for hour := range 2 {
			begin := incident.Point{At: time.Date(2026, 11, 23, hour, 0, 0, 0, time.UTC)}
			s.CountRecord(incident.Record{ID: "a", Begin: begin, End: begin, Cause: incident.Cause{Kind: incident.NodeLost}})
		}
	}
	if slices.Max(slices.Collect(maps.Values(s.incidents))) != 2 {
		t.Errorf("got %v incidents by label, want 2", s.incidents)
	}
}

// TestOpenInterruption: an interruption can continue after the end of its incident. It is only counted
// when a later incident ends it.
func TestOpenInterruption(t *testing.T) {
	at := func(minute int) incident.Point {
		return incident.Point{At: time.Date(2026, 11, 23, 12, minute, 0, 0, time.UTC), Basis: incident.Measured}
	}
	const total = `ha_cluster_interruption_seconds_total{cause="stop",planned="true"} `
	s := New("1")
	for _, c := range []struct {
		r    incident.Record
		want string
	}{
		{incident.Record{
			ID: "a", End: at(0), Outcome: incident.Halted, Planned: true, Cause: incident.Cause{Kind: incident.Stopped},
			Interruptions: []incident.Interruption{{From: at(0)}},
		}, total + "0\n"},
		{incident.Record{ID: "b", End: at(1), Outcome: incident.Unaffected, Cause: incident.Cause{Kind: incident.NodeLost}}, total + "0\n"},
		{incident.Record{ID: "c", End: at(3), Outcome: incident.Restored, ServiceBack: at(2), Planned: true, Cause: incident.Cause{Kind: incident.Started}}, total + "120\n"},
		{incident.Record{ID: "d", End: at(5), Outcome: incident.Restored, ServiceBack: at(5), Planned: true, Cause: incident.Cause{Kind: incident.Started}}, total + "120\n"},
	} {
		s.CountRecord(c.r)
		var out bytes.Buffer
		if _, err := s.WriteTo(&out); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("after %s: want %s in\n%s", c.r.ID, c.want, out.String())
		}
	}
}
