package report

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
)

// Filter selects incidents. A field with its zero value selects all, except Period.
type Filter struct {
	Period         sla.Span // incidents that lasted at least partly in this period
	Cause          string   // incidents with this incident.CauseKind
	Node, Resource string   // incidents that affected these
	Planned        bool     // only planned incidents
	Unplanned      bool     // only failures
	Service        bool     // only incidents that interrupted the service
}

// matches reports whether a record meets all conditions of the filter except Period, which Select
// checks.
func (f Filter) matches(r incident.Record) bool {
	about := func(c incident.Cause) bool { return string(c.Kind) == f.Cause }
	switch {
	case f.Planned && !r.Planned, f.Unplanned && (r.Planned || r.Cause.Kind.Neutral()):
		return false
	case f.Service && r.Outcome == incident.Unaffected:
		return false
	case f.Cause != "" && !about(r.Cause) && !slices.ContainsFunc(r.Also, about):
		return false
	case f.Node != "" && !slices.Contains(r.Nodes, f.Node):
		return false
	case f.Resource != "" && !slices.Contains(r.Resources, f.Resource):
		return false
	}
	return true
}

// Select returns the records that match a filter, in the order of their occurrence; an empty slice, never
// nil, if there are none.
func (h History) Select(f Filter) []incident.Record {
	records := []incident.Record{}
	for _, r := range sla.During(h.Records, f.Period) {
		if f.matches(r) {
			records = append(records, r)
		}
	}
	slices.SortStableFunc(records, func(a, b incident.Record) int { return a.Occurred().Compare(b.Occurred()) })
	return records
}

// PrintTable prints selected records of h as a table. If there are none, it prints how many nodes
// wrote entries.
func (p Printer) PrintTable(h History, records []incident.Record) {
	if len(records) == 0 {
		fmt.Fprintf(p.Out, "No incidents found in the journal entries of %d nodes.\n", len(h.nodes()))
		return
	}
	w := tabwriter.NewWriter(p.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "ID\tBEGIN (%s)\tCAUSE\tNODE\tRESOURCE\tPLANNED\tSERVICE\tRECORDED BY\n", p.timeZone())
	for _, x := range records {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", x.ID, p.inZone(x.Occurred()).Format("2006-01-02 15:04:05.000"), x.Cause.Kind,
			dashIfEmpty(x.Cause.Node), dashIfEmpty(x.Cause.Resource), plannedText(x.Planned, x.Cause.Kind), serviceText(x), strings.Join(x.Observers, " "))
	}
	_ = w.Flush() // like every print to a terminal
	for _, x := range records {
		if len(x.Gaps) > 0 || x.Open {
			fmt.Fprintln(p.Out, "\n* The incident has not ended, or events are missing: see crmbridge show ID")
			break
		}
	}
}
