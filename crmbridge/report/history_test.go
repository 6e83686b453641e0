package report

import (
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/fitness"
)

func TestStallIsPrintedWithItsCause(t *testing.T) {
	begin := incident.Point{At: time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)}
	end := incident.Point{At: begin.At.Add(13600 * time.Millisecond)}
	records := []incident.Record{{
		ID: "a", Cause: incident.Cause{Kind: incident.ClusterStalled, Node: "db2", Reason: fitness.SchemaChange},
		Outcome: incident.Waited, Begin: begin, End: end, From: "db1", To: "db1", Interruptions: []incident.Interruption{{From: begin, To: end}},
	}}
	var out strings.Builder
	p := Printer{Out: &out, Now: begin.At.Add(time.Minute)}
	p.PrintTable(History{}, records)
	p.PrintRecords(records)
	p.PrintVerdict(sla.Compare(sla.Terms{Window: time.Hour}, records, nil, p.Now))
	for _, want := range []string{
		"waited 13.600 s (a schema change on db2)", "delayed for 13.600 s; a schema change on db2 held up the writes",
		"total 13.600 s", "0 unplanned, 0 planned", "cluster-stalled (schema-change)",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}
