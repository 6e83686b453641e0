package sla

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/slo"
)

func TestParseMonth(t *testing.T) {
	for _, c := range []struct {
		zone, now, text, from string
		length                time.Duration
	}{
		{"UTC", "2027-01-08T12:00:00Z", "last", "2026-12-01T00:00:00Z", 31 * day},
		{"UTC", "2028-03-31T12:00:00Z", "last", "2028-02-01T00:00:00Z", 29 * day},
		{"Europe/Berlin", "2026-10-31T23:30:00Z", "this", "2026-11-01T00:00:00+01:00", 30 * day},
		{"Europe/Berlin", "2027-01-08T12:00:00Z", "2026-10", "2026-10-01T00:00:00+02:00", 31*day + time.Hour},
		{"America/Asuncion", "2027-01-08T12:00:00Z", "2023-10", "2023-10-01T01:00:00-03:00", 31*day - time.Hour}, // no midnight
		{"America/Asuncion", "2027-01-08T12:00:00Z", "2023-09", "2023-09-01T00:00:00-04:00", 30 * day},
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := time.Parse(time.RFC3339, c.now)
		if got, err := ParseMonth(c.text, at.In(zone)); err != nil || got.From.Format(time.RFC3339) != c.from || got.Length() != c.length {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestCompareMonth(t *testing.T) {
	november := now().Sub(time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC))
	across := failover("a", november+5*time.Minute, 30*time.Minute, incident.NodeLost)
	possible := stopped("b", november+time.Minute, incident.QuorumLoss, incident.Halted)
	possible.Unread = []string{"db2"}
	for _, c := range []struct {
		name, month string
		records     []incident.Record
		covered     []Span
		want        slo.Outcome
		down        time.Duration
		reason      string
	}{
		{"the part before the end", "last", []incident.Record{across}, always(), slo.Met, 5 * time.Minute, "of 22m19s"},
		{"the part after the begin", "this", []incident.Record{across}, always(), slo.Breached, 25 * time.Minute, "of 21m36s"},
		{"the running month", "this", []incident.Record{failover("a", day, 20*time.Minute, incident.NodeLost)}, always(), slo.Unknown, 20 * time.Minute, "has not ended"},
		{"down until now", "last", []incident.Record{stopped("a", november+time.Minute, incident.NodeLost, incident.Down)}, always(), slo.Met, time.Minute, ""},
		{"possibly down until now", "last", []incident.Record{possible}, always(), slo.Met, 0, "1m0s that were not measured"},
		{"installed in the month", "last", nil, []Span{{now().Add(-november - day), now()}}, slo.Unknown, 0, "only on 2026-10-31 00:00:00"},
		{"before all records", "2020-01", nil, always(), slo.Unknown, 0, "Nothing was measured"},
	} {
		month, err := ParseMonth(c.month, now())
		if err != nil {
			t.Fatal(err)
		}
		v := Compare(Terms{Objective: objective("99.95%"), Month: month}, c.records, c.covered, now())
		if v.Outcome != c.want || v.Down != c.down || !strings.Contains(v.Reason, c.reason) || v.Measured+v.Unmeasured+v.Remaining != month.Length() {
			t.Errorf("%s: %+v", c.name, v)
		}
	}
}
