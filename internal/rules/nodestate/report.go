package nodestate

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/bootstrap"
)

// Report describes the data of a node while its server is down. Elections compare the reports.
type Report struct {
	Position   bootstrap.Position
	NoGrastate bool // Galera does not guarantee the position
	Denied     bool // grastate.dat marks the data as incomplete
	Safe       bool // safe_to_bootstrap: 1 in grastate.dat
	// Interrupted: the server did not leave the cluster in order.
	Interrupted bool
	View        bootstrap.View
}

// ReportChanges returns the changes that publish a report.
func (o Of) ReportChanges(r Report) []Change {
	safe := "0"
	if r.Safe {
		safe = "1"
	}
	return []Change{
		o.Change(NoGrastate, Flag(r.NoGrastate)),
		o.Change(Denied, Flag(r.Denied)),
		o.Change(Interrupted, Flag(r.Interrupted)),
		o.Change(View, FormatView(r.View)),
		o.Change(Safe, safe),
		o.Change(Committed, strconv.FormatInt(r.Position.Seqno, 10)),
		o.Change(Position, r.Position.String()), // last: the report is complete with it
	}
}

// ReportDeletions returns the changes that delete the report, the result of an election, and the choices of an
// operator. A node has these attributes only while its server is down.
func (o Of) ReportDeletions() []Change {
	return o.Deletions(Bootstrap, Position, Committed, Safe, NoGrastate, Denied, Interrupted, View, Ignore)
}

// ReadReport returns the node with its report. If it has published none, or Unreadable, Reported is false in the result.
func (o Of) ReadReport(all cib.Values) (bootstrap.Node, error) {
	text := o.Value(all, Position)
	n := bootstrap.Node{Name: o.Node, Unreadable: text == Unreadable}
	if text == "" || n.Unreadable {
		return n, nil
	}
	p, err := bootstrap.ParsePosition(text)
	if err != nil {
		return n, err
	}
	n.Reported, n.Position, n.View = true, p, ParseView(o.Value(all, View))
	n.NoGrastate = o.Value(all, NoGrastate) == Flag(true)
	n.Denied = o.Value(all, Denied) == Flag(true)
	n.Interrupted = o.Value(all, Interrupted) == Flag(true)
	return n, nil
}

// ViewOfLastMember returns the last view of a node with safe_to_bootstrap: 1 and position p: only
// the node itself. Galera writes this value on the last member that leaves the cluster. If p is not
// known, it returns the zero View.
func ViewOfLastMember(node string, p bootstrap.Position) bootstrap.View {
	if !p.IsKnown() {
		return bootstrap.View{}
	}
	return bootstrap.View{Seqno: p.Seqno, Members: []string{node}}
}

// withArbitrator ends the text of a view with an arbitrator.
const withArbitrator = "+arbitrator"

// FormatView returns the attribute value of a view, SEQNO:NODE,NODE; "" for a view without members.
func FormatView(v bootstrap.View) string {
	if len(v.Members) == 0 {
		return ""
	}
	text := fmt.Sprintf("%d:%s", v.Seqno, strings.Join(v.Members, ","))
	if v.Arbitrator {
		text += withArbitrator
	}
	return text
}

// ParseView reads the result of FormatView. It returns the zero View for any other text.
func ParseView(text string) bootstrap.View {
	text, arbitrator := strings.CutSuffix(text, withArbitrator)
	seqno, members, ok := strings.Cut(text, ":")
	n, err := bootstrap.ParseSeqno(seqno)
	if !ok || err != nil || members == "" {
		return bootstrap.View{}
	}
	return bootstrap.View{Seqno: n, Members: strings.Split(members, ","), Arbitrator: arbitrator}
}
