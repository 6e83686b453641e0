package verdict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Problem is an outage, a risk or a warning, as the alerts follow it over time.
type Problem struct {
	Key      string // stays the same while the numbers and reasons in Text change; nodes of different releases compare it
	Text     string
	Level    Level
	Node     string        // if it is set, the problem is only visible while this node reports; see also everyNode
	Patience time.Duration // for which the problem must last before it causes an alert
}

// The values of [Problem.Patience].
const (
	urgent = 15 * time.Second // outlasts a failover
	// ordinary also outlasts the repair of a difference, and the search for a successor.
	ordinary = time.Minute
	// doubtful is for an unknown verdict. Corosync may only be waiting for a lost node.
	doubtful = longestCorosyncWait + 20*time.Second
	recovery = 3 * time.Minute // a reboot, and the return of the server
	planned  = 30 * time.Minute
)

const outageKey, riskKey = "outage", "risk"

// everyNode is the [Problem.Node] of a warning that may come from any node.
const everyNode = "*"

func absenceKey(node string) string { return "node " + node }

var (
	clauseEnd = regexp.MustCompile(`[,;:] `)
	// quantity does not match the digit in a name such as db1.
	quantity = regexp.MustCompile(`\b\d\S*( (ms|s|min|h|seconds?|minutes?|hours?|days?|[kKMGT]i?B)\b)?`)
)

// newWarning returns the problem of a text that has no key of its own. The first clause names it, and the others explain it.
func newWarning(text string, patience time.Duration) Problem {
	return Problem{Key: quantity.ReplaceAllString(clauseEnd.Split(text, 2)[0], "#"), Text: text, Level: Warning, Patience: patience}
}

// subject returns the text as one short line, without the remedy.
func (p Problem) subject() string {
	const longest = 200
	text, _, _ := strings.Cut(strings.Join(strings.Fields(p.Text), " "), "; ")
	if letters := []rune(text); len(letters) > longest {
		return string(letters[:longest]) + "…"
	}
	if strings.Count(text, "(") > strings.Count(text, ")") {
		text += ")"
	}
	return strings.TrimSuffix(text, ".")
}

// listSubjects joins the first of several subjects, and counts the others.
func listSubjects(subjects []string, limit int) string {
	if len(subjects) <= limit {
		return strings.Join(subjects, "; ")
	}
	return fmt.Sprintf("%s (and %d more)", strings.Join(subjects[:limit], "; "), len(subjects)-limit)
}

// subjects returns the subject of each problem, the most urgent one first.
func subjects(problems []Problem) []string {
	var texts []string
	for _, p := range slices.SortedStableFunc(slices.Values(problems), func(a, b Problem) int {
		return cmp.Or(b.Level.severity()-a.Level.severity(), cmp.Compare(a.Patience, b.Patience))
	}) {
		if !slices.Contains(texts, p.subject()) {
			texts = append(texts, p.subject())
		}
	}
	return texts
}

func (l Level) severity() int { return slices.Index([]Level{OK, Warning, Unknown, Critical}, l) }

// absence returns the problem of a node that does not take its full part.
func (n NodeFacts) absence(text string) Problem {
	p := Problem{Key: absenceKey(n.Name), Text: withoutLossOfData(text), Level: Warning, Patience: recovery}
	if n.IsWorkedOn && n.Role != Unclean {
		p.Patience = planned
	}
	return p
}

// sideEffectPatience returns the patience for a problem that can follow from the absence of a node, or from planned work.
// It then shares their alert, or causes none.
func (j judgement) sideEffectPatience(problems []Problem, otherwise time.Duration) time.Duration {
	if j.IsUnmanaged || j.Change.IsRunning {
		otherwise = planned
	}
	for _, p := range problems {
		switch isAbsence := strings.HasPrefix(p.Key, absenceKey("")); {
		case isAbsence && p.Patience != planned:
			return recovery
		case isAbsence:
			otherwise = planned
		}
	}
	return otherwise
}

// clusterWarning returns the problem of a warning that the facts of no single node cause. earlier are those of the nodes.
func (j judgement) clusterWarning(text string, earlier []Problem) Problem {
	p := newWarning(text, j.sideEffectPatience(earlier, ordinary))
	p.Node = everyNode
	return p
}

// addProblems completes the problems of a verdict, which has those of its warnings. risk is the result of whyNoSurvival.
func (j judgement) addProblems(v *Verdict, risk string) {
	for _, n := range v.Nodes {
		if n.Fencing == FencingFailed { // this warning hides the absence, which has not ended
			v.Problems = append(v.Problems, j.node(n.Name).absence(n.Name+" does not serve: "+string(n.Role)))
		}
		if !n.CertificateEnd.IsZero() && !j.Now.Before(n.CertificateEnd) { // the first alert is a month old
			p := newWarning("the certificate of "+n.Name+" has expired", ordinary)
			p.Node = n.Name
			v.Problems = append(v.Problems, p)
		}
		v.Problems = append(v.Problems, almostFullDisks(n)...)
	}
	if !v.CanCommit {
		v.Problems = append(v.Problems, Problem{Key: outageKey, Text: v.Summary, Level: Critical, Patience: urgent})
	} else if !v.SurvivesLoss {
		text, patience := "the cluster may not survive the loss of another node: "+risk, j.sideEffectPatience(v.Problems, recovery)
		v.Problems = append(v.Problems, Problem{Key: riskKey, Text: text, Level: Warning, Patience: patience})
	}
}
