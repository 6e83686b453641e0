package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
)

// lossOfData matches the ends of the messages of the galera agent that give up the data of a node.
var lossOfData = regexp.MustCompile(`(; if lost:|; to bootstrap here:|; to join with an SST,|; if it has lost its accounts,|, or set overwrite_inconsistent)[^)]*`)

// withoutLossOfData removes such advice from a text. An operator at night runs the first command that appears, and
// there is nearly always a remedy that keeps the data. pcs status has the whole message.
func withoutLossOfData(text string) string { return lossOfData.ReplaceAllString(text, "") }

// waits returns what keeps the cluster from serving, or from being safe. What would end more waits comes first.
func (j judgement) waits(v Verdict) []Wait {
	waits := append([]Wait{}, j.corosyncWaits()...)
	add := func(what, remedy string) { waits = append(waits, Wait{withoutLossOfData(what), remedy}) }
	if j.lacksQuorum() {
		add("a quorum", "switch on "+join(j.names(func(n NodeFacts) bool { return !n.IsOnline }))+", or repair the network between the nodes")
	}
	// While a server could serve, another node would not end an outage.
	needsNodes := !v.SurvivesLoss && (v.CanCommit || len(j.candidates()) == 0)
	for _, n := range j.Nodes {
		switch fencing := j.fencing(n); {
		case fencing == FencingFailed:
			add("the fencing of "+n.Name+", which has failed", findings.FencingRemedy(n.Name))
		case fencing == FencingPending && !j.lacksQuorum():
			add("the fencing of "+n.Name, "if this lasts, "+findings.FencingRemedy(n.Name))
		case n.Role == Offline && needsNodes:
			add(n.Name+", which is offline", findings.OfflineRemedy(n.Name))
		case n.Role == Standby && needsNodes:
			add(j.explainStandby(n))
		}
		if n.IsOnline && len(n.Exhausted) > 0 {
			add("the failures of "+join(n.Exhausted)+" on "+n.Name+" to expire", findings.ExhaustedRemedy)
		}
	}
	if j.Disabled != "" {
		add(j.disabledWait())
	}
	if j.IsUnmanaged && j.Change.IsRunning {
		add(j.Change.wait())
	} else if j.IsUnmanaged {
		add("the end of the maintenance", "run: pcs property set maintenance-mode=false, or pcs resource manage for the resource")
	}
	if w := j.writer.Wait; w != nil && w.LastHolder == "" {
		add("the server of "+w.Node+" to be ready for clients", w.Remedy)
	}
	if n, isStalled := j.findStall(); isStalled {
		add("the server of "+n.Name+", where "+n.Reason, "SHOW PROCESSLIST there shows the statement; kill no server, because that does not end the wait on the others")
	}
	if !v.CanCommit && len(waits) == 0 {
		add(j.lastWait())
	}
	return waits
}

// lastWait returns the wait of a cluster that does not serve, although no node and no setting is in the way.
func (j judgement) lastWait() (what, remedy string) {
	const lookUp = "if this lasts, run pcs status --full, and look its message up in /usr/share/doc/holdfast-cluster/troubleshooting.md"
	switch candidates := j.candidates(); {
	case !j.HasDC:
		return "Pacemaker to elect a DC", "if this lasts, start the cluster on all nodes, and check the network between them"
	case j.writer.Resource == "":
		return "a floating IP", "run: holdfast-cluster setup"
	case slices.Contains(candidates, j.holder) && j.writer.Refusal != "":
		return "connections to reach the server of " + j.holder, "check for a firewall, and run holdfast-cluster check there"
	case slices.Contains(candidates, j.holder):
		return "a free connection on " + j.holder, "end idle sessions, or raise max_connections"
	case len(candidates) > 0:
		return "Pacemaker to start the floating IP on " + strings.Join(candidates, " or "),
			"after a node has rejoined, Pacemaker can wait up to 150 s for a lost result; if pcs status shows a failure, run: pcs resource cleanup"
	case j.holder == "" && len(j.writer.Banned) > 0 && j.members != nil:
		return "a node that may have the floating IP", "run: pcs resource clear " + j.writer.Resource
	}
	for _, n := range j.Nodes {
		if n.Failure != "" {
			return "a server that can serve" + n.Failure, lookUp
		}
	}
	return "a server that can serve", lookUp
}

func (j judgement) corosyncWaits() []Wait {
	if !j.IsCorosyncSilent {
		return nil
	}
	if j.LinkProblem != "" {
		return []Wait{{"Corosync on " + j.Observer, j.LinkProblem}}
	}
	return []Wait{{"Corosync on " + j.Observer, "it waits some seconds for a lost node; if this lasts, see journalctl -u corosync, and run holdfast-cluster status on another node"}}
}

// warnings returns each problem, also those that need no operator yet.
func (j judgement) warnings(v Verdict) []Problem {
	var problems []Problem
	for i, n := range j.Nodes {
		problems = append(problems, j.nodeWarnings(n, v.Nodes[i])...)
	}
	var warnings []string
	for _, ip := range v.FloatingIPs {
		if w := ip.Wait; w != nil {
			warnings = append(warnings, fmt.Sprintf("the floating IP %s %s; %s", ip.Address, w, w.Remedy))
		} else if ip.IsLeased {
			warnings = append(warnings, fmt.Sprintf("%s has taken the floating IP %s over, and Pacemaker has not followed yet", ip.Holder, ip.Address))
		} else if v.CanCommit && ip.Holder == "" {
			warnings = append(warnings, "no node has the floating IP "+ip.Address)
		}
	}
	serves := func(n NodeFacts) bool {
		return n.Report != nil && n.Report.Holds(j.writer.Address) && j.serverProblem(n) == ""
	}
	if holders := j.names(serves); len(holders) > 1 {
		warnings = append(warnings, fmt.Sprintf("%s have the floating IP %s; if this lasts, delete it on the node on which pcs status does not show it", join(holders), j.writer.Address))
	}
	for _, text := range append(warnings, j.Problems...) {
		problems = append(problems, j.clusterWarning(text, problems))
	}
	if c := j.Change; c.Action != "" && !c.IsRunning {
		problems = append(problems, newWarning("holdfast-cluster "+c.Action+" needs an operator", ordinary))
	}
	return problems
}

// DifferenceRemedy names no node, because a repair gives up what the other nodes have.
const DifferenceRemedy = "if this lasts, decide which node is right, and run: holdfast-cluster repair --from NODE"

func (j judgement) nodeWarnings(facts NodeFacts, n Node) []Problem {
	var warnings []Problem
	add := func(text string) {
		p := newWarning(withoutLossOfData(text), ordinary)
		p.Node = n.Name
		warnings = append(warnings, p)
	}
	addAs := func(kind string, patience time.Duration, text string) {
		p := Problem{Key: kind + " " + n.Name, Text: withoutLossOfData(text), Level: Warning, Node: n.Name, Patience: patience}
		warnings = append(warnings, p)
	}
	addAbsence := func(text string) { warnings = append(warnings, facts.absence(text)) }
	switch {
	case n.Fencing == FencingFailed:
		warnings = append(warnings, newWarning("the fencing of "+n.Name+" has failed; "+findings.FencingRemedy(n.Name), urgent))
	case n.Role == Unclean:
		addAbsence(findings.Unfenced(n.Name).String())
	case n.Role != Promoted:
		addAbsence(n.Name + " does not serve: " + string(n.Role) + facts.Failure)
	case n.Fitness == string(fitness.Unfit):
		addAbsence(n.Name + " is unfit")
	case facts.Report == nil && !j.IsCorosyncSilent:
		addAbsence(n.Name + " does not report, so its server and its settings are unknown; " +
			"run as root, and start or upgrade holdfast-cluster.service there")
	case facts.Report != nil && facts.server() == nil:
		addAbsence("the state of the server of " + n.Name + " is unknown: " + facts.Report.ServerError +
			"; run holdfast-cluster check there")
	}
	if facts.Report != nil && facts.Report.IsTakeoverSilent {
		add("holdfast-takeover.service hangs on " + n.Name + ", so that node takes part in no early takeover; run there: systemctl restart holdfast-takeover")
	}
	if n.LinkProblem != "" {
		addAs("link", ordinary, n.Name+": "+n.LinkProblem)
	}
	if d := n.Difference; d.Count > 0 && n.Name == j.holder {
		addAs("difference", ordinary,
			d.Describe(n.Name)+", and has the floating IP, so clients do not see what "+d.From+" has; "+DifferenceRemedy)
	} else if d.Count > 0 {
		addAs("difference", ordinary, d.Describe(n.Name)+"; "+DifferenceRemedy)
	}
	if n.Outvoted != "" {
		addAs("outvoted", urgent, n.Outvoted+"; its client may have got a wrong answer, so look at the object")
	}
	for _, disk := range n.Disks {
		if disk.Judge(n.Name).Grade != findings.OK {
			warnings = append(warnings, diskProblem("disk", n.Name, disk))
		}
	}
	if facts.Report != nil && len(facts.Report.FullDirectories) > 0 {
		addAs("room", urgent, FullDirectories(n.Name, facts.Report.FullDirectories))
	}
	if r := facts.restore(); r.Kind != "" && !r.IsRunning {
		add("the restore on " + n.Name + " was interrupted; " + r.remedy(n.Name))
	}
	if !n.CertificateEnd.IsZero() {
		if f := findings.Certificate("the certificate of "+n.Name, n.CertificateEnd, j.Now, "run holdfast-cluster check there"); f.Grade != findings.OK {
			addAs("certificate", ordinary, f.String())
		}
	}
	return warnings
}
