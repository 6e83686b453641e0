package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/fitness"
)

// longestCorosyncWait is more than Corosync waits for a lost node with the longest TOLERATED_PAUSE.
const longestCorosyncWait = 70 * time.Second

// NoBackups is the warning for a cluster in which holdfast-backup has never run.
const NoBackups = "Holdfast makes no backups of this cluster; on every node, install the package holdfast-backup and set BACKUP_STORE, " +
	"and then run: holdfast-cluster migrate. If you want no backups, set BACKUP_STORE=none"

// judgement has the facts, and what follows from them for all decisions.
type judgement struct {
	Facts
	members []string     // of Galera's primary component; nil if no server of it has reported
	writer  AddressFacts // the zero value if there is no floating IP for writing
	holder  string       // of writer
}

// Judge returns the verdict.
func Judge(f Facts) Verdict {
	if f.IsPacemakerSilent {
		return unknown(f.Now, "Pacemaker does not answer on "+f.Observer+". Run this as root, or on another node.")
	}
	j := judgement{Facts: f, members: latestMembers(f.Nodes)}
	if i := slices.IndexFunc(f.FloatingIPs, func(a AddressFacts) bool { return a.IsForWriting }); i >= 0 {
		j.writer, j.holder = f.FloatingIPs[i], j.findHolder(f.FloatingIPs[i])
	}
	if doubt := j.whyUnknown(); doubt != "" {
		v := unknown(f.Now, doubt+".")
		v.Waits = append(v.Waits, j.corosyncWaits()...)
		return v
	}
	obstacle, risk := j.whyNoCommit(), j.whyNoSurvival()
	v := Verdict{
		Time: f.Now, CanCommit: obstacle == "", SurvivesLoss: obstacle == "" && risk == "", HasQuorum: f.IsQuorate,
		Warnings: []string{}, Nodes: []Node{}, FloatingIPs: []FloatingIP{},
	}
	for _, a := range f.FloatingIPs {
		v.FloatingIPs = append(v.FloatingIPs, j.judgeAddress(a))
	}
	for _, n := range f.Nodes {
		v.Nodes = append(v.Nodes, j.judgeNode(n, v.FloatingIPs))
	}
	v.Waits, v.Problems = j.waits(v), j.warnings(v)
	var backups []string
	if f.Backup != nil {
		backups = f.Backup.Findings(f.Now)
	} else if f.ExpectsBackups {
		backups = []string{NoBackups}
	}
	for _, text := range backups {
		v.BackupProblems, v.Problems = len(backups), append(v.Problems, j.clusterWarning(text, v.Problems))
	}
	for _, p := range v.Problems {
		v.Warnings = append(v.Warnings, p.Text)
	}
	serving := fmt.Sprintf("Clients can commit at %s on %s", j.writer.entrance(), j.holder)
	switch {
	case !v.CanCommit && j.lacksQuorum():
		v.Level, v.Summary = Critical, "Clients cannot commit on the nodes that "+f.Observer+" reaches: they have no quorum."
	case !v.CanCommit:
		v.Level, v.Summary = Critical, "Clients cannot commit: "+withoutLossOfData(obstacle)+"."
	case !v.SurvivesLoss:
		v.Level, v.Summary = Warning, serving+", but the cluster may not survive the loss of another node: "+risk+"."
	case len(v.Warnings) > 0:
		problem := listSubjects(subjects(v.Problems), 1)
		v.Level, v.Summary = Warning, serving+", and the cluster would survive the loss of any node, but "+problem+"."
	default:
		v.Level, v.Summary = OK, serving+", and the cluster would survive the loss of any node."
	}
	j.addProblems(&v, risk)
	return v
}

// lacksQuorum is false during the election of a DC, in which Pacemaker shows no quorum although it may have one.
func (j judgement) lacksQuorum() bool { return j.HasDC && !j.IsQuorate }

// whyUnknown returns why the facts allow no verdict, or "".
func (j judgement) whyUnknown() string {
	// Corosync stands still for seconds while it waits for a lost node. Galera is quicker, and its view then shows the loss.
	isExcluded := func(n NodeFacts) bool {
		vote := j.vote(n.Name)
		return n.IsOnline && vote == NoVote || n.IsPromoted && vote == ByArbitrator
	}
	switch w := j.writer; {
	case j.IsCorosyncSilent && (j.CorosyncSilence > longestCorosyncWait || !slices.ContainsFunc(j.Nodes, isExcluded)):
		return "Corosync does not answer on " + j.Observer + ", so the state of the other nodes is old"
	// A node that has just booted has no state of the others yet.
	case j.holder == "" && w.Resource != "" && (w.Started != "" || !j.lacksQuorum()) && w.Wait == nil && w.Refusal == "":
		return fmt.Sprintf("a machine answers at %s, but no node has reported this address; it moves or this node joins just now, or another machine has it", w.entrance())
	case w.Started != "" && j.holder == w.Started && j.isOutsideOfView(j.holder) && !j.node(j.holder).IsOnline && w.Refusal == "" &&
		slices.ContainsFunc(j.Nodes, func(n NodeFacts) bool { return j.vote(n.Name) == ByServer && !n.hasListedAddresses() }):
		return fmt.Sprintf("%s is lost, and a machine answers at %s, but not all nodes report their addresses", j.holder, w.entrance())
	}
	return ""
}

// whyNoCommit returns why clients of the floating IP for writing cannot commit, or "".
func (j judgement) whyNoCommit() string {
	w := j.writer
	if j.holder == "" && w.Wait != nil {
		return "the floating IP " + w.Wait.String()
	} else if j.holder == "" {
		return "no node has the floating IP" + w.Failure
	}
	holder := j.node(j.holder)
	if j.commitsOnLastRoom(holder) {
		holder.Fitness = fitness.Value{}
	}
	// Pacemaker has no state of a holder that it has lost, so only Galera's view and the connection show whether it serves.
	switch problem := j.whyNoService(holder); {
	case !holder.IsOnline && holder.Report == nil && j.members == nil:
		return "Pacemaker has lost " + holder.Name + ", which had the floating IP"
	case problem != "" && (holder.IsOnline || !slices.Contains(j.members, holder.Name)):
		return "on " + holder.Name + ", " + problem
	}
	if n, isStalled := j.findStall(); isStalled {
		return "on " + n.Name + ", " + n.Reason
	}
	// A fit server is not enough: a firewall may be in the way.
	if w.Refusal == "" && (w.IsFull || holder.Fitness.Cause == fitness.NoConnection) {
		return "the server of " + holder.Name + " has no free connection"
	}
	return w.Refusal
}

// findStall returns a node that holds up the writes of all. A desynced server sends no flow control, and the attribute of a
// server that the others have excluded is out of date.
func (j judgement) findStall() (NodeFacts, bool) {
	for _, n := range j.Nodes {
		isSynced := n.server() == nil || n.server().State == "Synced"
		if n.Fitness.HoldsUpPeers() && n.IsPromoted && isSynced && j.serverProblem(n) == "" {
			return n, true
		}
	}
	return NodeFacts{}, false
}

// whyNoSurvival returns why the loss of some node would stop the service, or "".
func (j judgement) whyNoSurvival() string {
	online := j.names(func(n NodeFacts) bool { return n.IsOnline })
	failed := j.names(func(n NodeFacts) bool { return j.fencing(n) == FencingFailed })
	pending := j.names(func(n NodeFacts) bool { return j.fencing(n) == FencingPending })
	impossible := j.names(func(n NodeFacts) bool { return n.IsOnline && j.fencing(n) == FencingImpossible })
	switch {
	case len(failed) > 0:
		return "the fencing of " + join(failed) + " has failed"
	case j.writer.Wait != nil:
		return "the floating IP " + j.writer.Wait.String()
	case 2*(len(online)-1) <= len(j.Nodes):
		return fmt.Sprintf("only %d of %d nodes are online", len(online), len(j.Nodes))
	case len(pending) > 0:
		return "Pacemaker has not fenced " + join(pending) + " yet"
	case j.IsUnmanaged:
		return "Pacemaker does not manage the servers or the floating IP"
	case j.members == nil:
		return "no server has reported the votes in Galera"
	case len(j.members) < 3:
		return fmt.Sprintf("Galera has only %d vote(s)", len(j.members))
	case j.IsCorosyncSilent:
		return "Corosync does not answer on " + j.Observer
	case !slices.ContainsFunc(j.candidates(), func(name string) bool { return name != j.holder }):
		return "no other node can take the floating IP"
	case len(impossible) > 0:
		return "Pacemaker cannot fence " + join(impossible)
	}
	return ""
}

// candidates returns the nodes on which Pacemaker could start the floating IP for writing, and clients could commit.
func (j judgement) candidates() []string {
	return j.names(func(n NodeFacts) bool {
		return n.Role == Promoted && j.whyNoService(n) == "" && !slices.Contains(j.writer.Banned, n.Name) && !slices.Contains(n.Exhausted, j.writer.Resource)
	})
}

func (j judgement) names(matches func(NodeFacts) bool) []string {
	var names []string
	for _, n := range j.Nodes {
		if matches(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

func (j judgement) node(name string) NodeFacts {
	i := slices.IndexFunc(j.Nodes, func(n NodeFacts) bool { return n.Name == name })
	if i < 0 {
		return NodeFacts{Name: name}
	}
	return j.Nodes[i]
}

func join(names []string) string { return strings.Join(names, " and ") }

// latestMembers returns the members according to the server that has applied most. A view has a seqno like a write, so a
// server that is locked, far behind, or just excluded has an older one.
func latestMembers(nodes []NodeFacts) []string {
	latest := &Server{}
	for _, n := range nodes {
		s := n.server()
		if s != nil && s.IsPrimary && s.Members != nil &&
			(latest.Members == nil || cmp.Or(cmp.Compare(s.Seqno, latest.Seqno), len(latest.Members)-len(s.Members)) > 0) {
			latest = s
		}
	}
	return latest.Members
}
