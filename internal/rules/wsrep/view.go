package wsrep

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/rules/bootstrap"
)

// View is a primary view: the members of the primary component at one time.
type View struct {
	Cluster string // uuid of the history
	// Seqno is the transaction after which the view formed. Of two views of one history, the later
	// one has the higher Seqno. (Galera's own view number restarts at 1 with each bootstrap.)
	Seqno   int64
	Members []Member
}

// Member is a member of a view.
type Member struct {
	UUID string // Galera's UUID of the server, new at each start
	Name string // wsrep_node_name; "": not known
	// Address is where the member's clients connect (wsrep_node_incoming_address).
	Address string
}

// ArbitratorName is the prefix of the name of an arbitrator that was started by Holdfast:
// arbitrator-NODE.
const ArbitratorName = "arbitrator-"

// IsArbitrator reports whether the member is a garbd, which votes but has no data. A garbd has no
// address for clients. A server can be configured without one too, so the name must also match;
// "garb" is the default name of garbd.
func (m Member) IsArbitrator() bool {
	return m.Address == "" && (m.Name == "garb" || strings.HasPrefix(m.Name, ArbitratorName))
}

// IsKnown reports whether the view has members.
func (v View) IsKnown() bool { return len(v.Members) > 0 }

// ErrNoView means that the server was never a member of a primary view.
var ErrNoView = errors.New("the database has no record of a primary view")

// ViewQuery reads the last view from the server's tables, in the form that ParseView reads. MariaDB
// updates the tables in one transaction for each primary view (Wsrep_schema::store_view in
// sql/wsrep_schema.cc).
const ViewQuery = "SELECT c.cluster_uuid, c.view_seqno, m.node_uuid, m.node_name, m.node_incoming_address " +
	"FROM mysql.wsrep_cluster c JOIN mysql.wsrep_cluster_members m USING (cluster_uuid)"

// ParseView reads the rows of ViewQuery: one line per member, with fields separated by tabs.
// Without rows the error is ErrNoView.
func ParseView(rows string) (View, error) {
	var v View
	for line := range strings.Lines(rows) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) != 5 {
			return View{}, fmt.Errorf("the list of members in mysql.wsrep_cluster_members has an invalid row: %q", line)
		}
		cluster, err1 := bootstrap.ParseUUID(fields[0])
		seqno, err2 := strconv.ParseInt(fields[1], 10, 64)
		member, err3 := bootstrap.ParseUUID(fields[2])
		if err := errors.Join(err1, err2, err3); err != nil {
			return View{}, fmt.Errorf("the list of members in mysql.wsrep_cluster_members has an invalid row: %w", err)
		}
		v.Cluster, v.Seqno = cluster, seqno
		v.Members = append(v.Members, Member{UUID: member, Name: fields[3], Address: fields[4]})
	}
	if !v.IsKnown() {
		return View{}, ErrNoView
	}
	return v, nil
}

// CurrentView returns the last primary view of a server whose data are at position. stored is the
// view in its tables; gvwstate is the content of gvwstate.dat, or the zero value if there is none.
//
// Galera writes gvwstate.dat when a view forms, and the tables when all earlier transactions are
// applied. If the two differ, the server ended in between, and the view of gvwstate.dat formed
// after position. CurrentView then returns the members of both, with a Seqno above position. A
// member that is only in gvwstate.dat has no name, so an election waits for all nodes. After a
// power failure this may be a former member: gvwstate.dat may be an older version, because its
// directory is not flushed.
func CurrentView(stored View, gvwstate Gvwstate, position bootstrap.Position) View {
	known := func(uuid string) bool {
		return slices.ContainsFunc(stored.Members, func(m Member) bool { return m.UUID == uuid })
	}
	if len(gvwstate.Members) == 0 ||
		len(gvwstate.Members) == len(stored.Members) && !slices.ContainsFunc(gvwstate.Members, func(m string) bool { return !known(m) }) {
		return stored
	}
	v := View{Cluster: position.UUID, Seqno: max(position.Seqno, stored.Seqno) + 1, Members: slices.Clone(stored.Members)}
	for _, member := range gvwstate.Members {
		if !known(member) {
			v.Members = append(v.Members, Member{UUID: member})
		}
	}
	return v
}
