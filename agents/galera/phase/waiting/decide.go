package waiting

import (
	"fmt"
	"strings"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// observation is what one check has found. The decisions of this package use nothing else.
type observation struct {
	own datadir.Report
	// problem is why the node is not prepared, or why own is missing.
	problem    error
	isPrepared bool
	// mayRun: a server runs on this node, or the problem ends without an operator. Then records and transient are missing.
	mayRun bool
	// hasIncompleteSST: the data cannot be read, because an SST was interrupted. The next join replaces them anyway.
	hasIncompleteSST bool
	// hasBypassedSST: the same for a bypassed node beside a primary peer. Its data may have writes that the cluster lacks.
	hasBypassedSST bool
	mayReadView    bool
	directories    []string      // with the data
	age            time.Duration // of the phase

	status    *resource.Status
	transient pacemaker.Attributes
	records   resource.Records
}

// reason returns the problem as the message for pcs status.
func (o observation) reason() string {
	if o.problem == nil || local.IsTemporary(o.problem) && o.age <= quietTime {
		return ""
	}
	return o.problem.Error()
}

// action is the kind of a decision.
type action int

const (
	withdraw    action = iota // delete the report
	setAside                  // move outvoted data out of the way of an SST, and join
	readView                  // read the last view from the data, and decide again
	unreadable                // report that the data cannot be read
	elect                     // report, and hold an election
	stay                      // report, and stay out of the running cluster
	moveDatadir               // report, rename datadir, and join with an SST; stay if that fails
	join                      // report, and join
)

// decision is what a waiting node does in one check.
type decision struct {
	action action
	own    datadir.Report // to report
	peer   string         // a member of the running cluster; "" if there is none
	reason string         // the message for pcs status
}

// decide returns what a waiting node does.
func decide(o observation) decision {
	if o.mayRun { // its server may accept writes, and without its report no other node bootstraps
		return decision{action: withdraw, reason: o.reason()}
	}
	self := o.status.Own.Node
	peer, hasPeer := o.status.PrimaryPeer()
	d := decision{own: o.own, peer: peer}
	if o.hasIncompleteSST {
		d.own = datadir.EmptyReport()
	}
	switch {
	case hasPeer && o.isPrepared && o.records.LostVote() != "":
		d.action, d.own = setAside, datadir.EmptyReport()
	case o.hasBypassedSST:
		d.action, d.reason = moveDatadir, o.conflictReason("has incomplete data that cannot be read")
	case o.problem != nil && !o.hasIncompleteSST:
		d.action, d.reason = unreadable, o.reason()
	case !hasPeer && d.own.Lost > 0 && !o.records.IsChosen(o.status, self):
		d.action, d.reason = unreadable, lostDataReason(o.status, d.own)
	case !hasPeer && d.own.WasAlone() && !d.own.IsViewRead && o.mayReadView:
		// Only the view shows where the server was left alone, and so whether an operator has bootstrapped it by hand, or
		// has edited grastate.dat.
		d.action = readView
	case !hasPeer:
		d.action = elect
	default:
		switch d.reason = o.conflictReason(joinConflict(d.own, o.records, peer)); {
		case d.reason == "":
			d.action = join
		case o.records.History(self).Bypassed: // about the data of another cluster, no operator has decided
			d.action = moveDatadir
		default:
			d.action = stay
		}
	}
	return d
}

// joinConflict returns the reason why the data of this node must not join the cluster of peer; ""
// if they may. A join could replace data that exist nowhere else. Or Galera could keep data that
// differ from the cluster's, because it compares only UUID and seqno.
func joinConflict(own datadir.Report, records resource.Records, peer string) string {
	uuid := records.ClusterUUID(peer)
	if uuid == "" {
		return ""
	}
	return bootstrap.Node{Reported: true, Position: own.Position, History: records.History(records.Own.Node)}.Conflict(uuid)
}

// conflictReason returns the message for pcs status that this node does not join with its
// data: the node's name, the conflict (such as "has data of another cluster"), and how to join with
// an SST. It returns "" without a conflict.
func (o observation) conflictReason(conflict string) string {
	if conflict == "" {
		return ""
	}
	return o.status.Own.Node + " " + conflict + "; to join with an SST, move the files out of " + strings.Join(o.directories, " and ")
}

// lostDataReason returns the message for pcs status about data that have gone back in time. It offers a bootstrap from
// them only if no other node has reported usable data.
func lostDataReason(s *resource.Status, own datadir.Report) string {
	reason := fmt.Sprintf("the data went back from transaction %d to %d", own.Position.Seqno+own.Lost, own.Position.Seqno)
	for _, name := range s.Listed {
		if other, _ := s.Report(name); name != s.Own.Node && other.Position.IsKnown() {
			return reason + ", so they win no election; mount the newest data of " + s.Own.Node
		}
	}
	return reason + "; to bootstrap here: " + setCommand(s.Own, nodestate.Bootstrap, nodestate.Chosen)
}

// setCommand returns the command with which an operator sets a transient attribute.
func setCommand(own nodestate.Of, name, value string) string {
	return fmt.Sprintf("crm_attribute -l reboot -N %s -n %s -v %s", own.Node, own.Name(name), value)
}

// reportChanges returns the changes that publish the report of a decision. With the first report they also delete the
// promotion score and the election result of an earlier start.
func reportChanges(o observation, d decision) []pacemaker.Change {
	s, own := o.status, o.status.Own
	var changes []pacemaker.Change
	if s.Value(own.Node, nodestate.Position) == "" && !o.records.IsChosen(s, own.Node) {
		changes = append(changes, own.Change(nodestate.Bootstrap, ""), own.Score(""))
	}
	if d.action == unreadable || d.action == moveDatadir && o.hasBypassedSST {
		return s.Missing(append(changes, own.Change(nodestate.Position, nodestate.Unreadable))...)
	}
	return s.Missing(append(changes, own.ReportChanges(d.own.Report)...)...)
}

// lateResultDeletion returns the change that deletes an election result which a node has published for peer after the
// promotion of peer. That node decided with an older status.
func lateResultDeletion(o observation, peer string) []pacemaker.Change {
	if value := o.records.Transient(o.status.Attributes, peer, nodestate.Bootstrap); value == "" || value == nodestate.Chosen {
		return nil
	}
	return o.status.Own.On(peer).Deletions(nodestate.Bootstrap)
}
