package verdict

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// The cluster has no permanent sender. Each node follows the problems of its own verdict, and all nodes share a ledger of the
// alerts in their pulses. A node with a message first claims it, and yields to a lower name. So a node that is lost, has no
// command, or whose command fails, simply does not claim. Where the pulses do not arrive, a message is sent twice, but not lost.

const (
	// claimTime lets a claim, and the answer to it, reach the other nodes.
	claimTime  = 4 * time.Second
	alertRetry = time.Minute
	// settleTime is how long a problem must be absent before its end is reported. It doubles each time that the problem
	// returns within relapseTime.
	settleTime, relapseTime = 30 * time.Second, 10 * time.Minute
	maxRelapses             = 5
	// ledgerTime is how long an ended problem stays in the ledger, for a node that has missed its end.
	ledgerTime = 7 * 24 * time.Hour
	// longestStep keeps a pause of the service from counting as the time of a problem, or of its absence.
	longestStep = 3 * time.Second
)

// EarlierKey is the key of an alert that names no problem, as 0.3 has stored it. It ends with the last warning.
const EarlierKey = "earlier"

// Entry is the last message about a problem. Nodes of different releases read it, so fields are only added.
type Entry struct {
	Level    Level     `json:"level"` // OK after the end
	Time     time.Time `json:"time"`  // the later of two entries counts
	Subject  string    `json:"subject,omitempty"`
	Node     string    `json:"node,omitempty"` // as in Problem
	Sender   string    `json:"sender,omitempty"`
	Relapses int       `json:"relapses,omitempty"`
}

func (e Entry) isOpen() bool { return e.Level.severity() > 0 }

func (e Entry) settleTime() time.Duration { return settleTime << max(0, min(e.Relapses, maxRelapses)) }

// Ledger has what the operator has received, by the key of the problem.
type Ledger map[string]Entry

func (l Ledger) merge(other Ledger) {
	for key, e := range other {
		if own, exists := l[key]; !exists || e.Time.After(own.Time) {
			l[key] = e
		}
	}
}

// level returns that of the worst open problem.
func (l Ledger) level() Level {
	worst := OK
	for _, e := range l {
		if e.Level.severity() > worst.severity() {
			worst = e.Level
		}
	}
	return worst
}

// AlertPulse is the part of a pulse with which the nodes agree on the alerts. Fields are only added.
type AlertPulse struct {
	Ledger     Ledger   `json:"ledger,omitempty"`
	Present    []string `json:"present,omitempty"` // the open problems that this node still observes
	HasView    bool     `json:"view,omitempty"`    // see [Verdict.HasView]
	HasCommand bool     `json:"command,omitempty"`
	IsClaiming bool     `json:"claiming,omitempty"`
	IsSending  bool     `json:"sending,omitempty"`
}

// HasView reports whether the verdict is about the whole cluster. Otherwise the other nodes may serve without this one.
func (v Verdict) HasView() bool { return v.CanCommit || v.HasQuorum }

// AlertRound is the input of [Alerts.Step].
type AlertRound struct {
	Verdict
	Peers      map[string]AlertPulse // by node; a node of 0.3 has none, and sends its own alerts
	HasCommand bool
	// IsServedElsewhere: this node is cut off from the majority, and another machine accepts the connections of clients.
	IsServedElsewhere bool
}

// Message is one run of the alert command.
type Message struct {
	Subject         string
	Level, Previous Level // of the worst open problem, after and before this message
	entries         Ledger
}

// Alerts decides when this node runs the alert command. Create it with [NewAlerts].
type Alerts struct {
	node    string
	pulse   AlertPulse
	stepped time.Time
	// lasted has a time for each patience of a problem, so that a standby does not use up the time for the start after it.
	lasted  map[string]map[time.Duration]time.Duration
	absent  map[string]time.Duration  // for each open problem
	lapsed  map[Problem]time.Duration // the time since a problem that has lasted was last present
	claimed time.Duration
	pause   time.Duration // the rest of alertRetry
}

// NewAlerts returns the state of a node at the start of its service. stored may be nil.
func NewAlerts(node string, stored Ledger) *Alerts {
	a := &Alerts{node: node, pulse: AlertPulse{Ledger: Ledger{}}, lasted: map[string]map[time.Duration]time.Duration{}}
	a.pulse.Ledger.merge(stored)
	return a
}

// Pulse returns the state for the other nodes.
func (a *Alerts) Pulse() AlertPulse {
	p := a.pulse
	p.Ledger = maps.Clone(p.Ledger)
	return p
}

// Step processes the verdict of one second. If it returns a message, the caller runs the command, and then calls
// [Alerts.Finish]. The steps go on meanwhile.
func (a *Alerts) Step(r AlertRound) *Message {
	elapsed := max(0, min(r.Time.Sub(a.stepped), longestStep))
	a.stepped, a.pause = r.Time, max(0, a.pause-elapsed)
	hasPriority, hasOtherSender := true, false
	for node, peer := range r.Peers {
		a.pulse.Ledger.merge(peer.Ledger)
		hasPriority = hasPriority && !peer.IsSending && (!peer.IsClaiming || a.node < node)
		hasOtherSender = hasOtherSender || peer.HasCommand
	}
	maps.DeleteFunc(a.pulse.Ledger, func(_ string, e Entry) bool { return !e.isOpen() && r.Time.Sub(e.Time) > ledgerTime })
	problems := a.ownProblems(r)
	a.measureAbsence(r, problems, elapsed)
	a.measurePresence(problems, elapsed)
	a.pulse.HasView, a.pulse.HasCommand = r.HasView(), r.HasCommand
	if !r.HasCommand && !hasOtherSender { // otherwise a command that is set months later would report these ends
		ended := slices.DeleteFunc(a.ended(), func(key string) bool { return a.pulse.Ledger[key].Sender != a.node })
		a.pulse.Ledger.merge(a.newMessage(nil, ended).entries)
	}
	m := a.dueMessage(a.withLapsed(problems, elapsed))
	if a.pulse.IsClaiming = m != nil && r.HasCommand && a.pause == 0 && !a.pulse.IsSending; !a.pulse.IsClaiming {
		a.claimed = 0
		return nil
	}
	if a.claimed += elapsed; a.claimed <= claimTime || !hasPriority {
		return nil
	}
	a.pulse.IsSending = true
	return m
}

// Finish records the result of the command. After a failure, another node sends the message, or this one does so later.
func (a *Alerts) Finish(m *Message, hasSucceeded bool) {
	if a.pulse.IsSending, a.pulse.IsClaiming, a.claimed = false, false, 0; hasSucceeded {
		a.pulse.Ledger.merge(m.entries)
	} else {
		a.pause = alertRetry
	}
}

// ownProblems returns the problems that this node may report. Without a view, it must assume an outage, unless it has
// evidence of nodes that have one.
func (a *Alerts) ownProblems(r AlertRound) []Problem {
	switch {
	case r.HasView():
		return r.Problems
	case slices.ContainsFunc(slices.Collect(maps.Values(r.Peers)), func(p AlertPulse) bool { return p.HasView }):
		return []Problem{{Key: absenceKey(a.node), Text: a.node + " has no state of the cluster", Level: Warning, Patience: planned}}
	case r.IsServedElsewhere:
		return nil
	case r.Level == Unknown:
		return []Problem{{Key: outageKey, Text: r.Summary, Level: Unknown, Patience: doubtful}}
	}
	return []Problem{{Key: outageKey, Text: r.Summary, Level: Critical, Patience: urgent}}
}

func hasKey(problems []Problem, key string) bool {
	return slices.ContainsFunc(problems, func(p Problem) bool { return p.Key == key })
}

// measureAbsence counts the time for which no node has observed an open problem, although this one could have.
func (a *Alerts) measureAbsence(r AlertRound, problems []Problem, elapsed time.Duration) {
	var elsewhere []string
	for _, peer := range r.Peers {
		elsewhere = append(elsewhere, peer.Present...)
	}
	absent := map[string]time.Duration{}
	a.pulse.Present = nil
	for key, e := range a.pulse.Ledger {
		isHidden := !r.CanCommit || key == EarlierKey && r.Level != OK ||
			slices.ContainsFunc(r.Nodes, func(n Node) bool { return (e.Node == n.Name || e.Node == everyNode) && !n.HasReported })
		switch {
		case !e.isOpen():
		case hasKey(problems, key):
			a.pulse.Present = append(a.pulse.Present, key)
		case !isHidden && !slices.Contains(elsewhere, key):
			absent[key] = a.absent[key] + elapsed
		}
	}
	a.absent = absent
}

// measurePresence counts the time for which each problem has lasted. That time runs back more slowly than it has grown, so
// a problem that comes and goes also causes an alert: an outage from a tenth of the time on, and a warning from a third.
func (a *Alerts) measurePresence(problems []Problem, elapsed time.Duration) {
	for i, p := range problems {
		if a.lasted[p.Key] == nil {
			a.lasted[p.Key] = map[time.Duration]time.Duration{}
		}
		if !hasKey(problems[:i], p.Key) {
			a.lasted[p.Key][p.Patience] = min(a.lasted[p.Key][p.Patience]+elapsed, p.Patience)
		}
	}
	for key, times := range a.lasted {
		if hasKey(problems, key) {
			continue
		}
		decrease := elapsed / 2
		if key == outageKey {
			decrease = elapsed / 9
		}
		for patience := range times {
			if times[patience] -= decrease; times[patience] <= 0 {
				delete(times, patience)
			}
		}
		if len(times) == 0 || a.absent[key] >= settleTime {
			delete(a.lasted, key)
		}
	}
}

// withLapsed adds the problems that have lasted, and have just paused. Otherwise each pause would end the claim.
func (a *Alerts) withLapsed(problems []Problem, elapsed time.Duration) []Problem {
	all, lapsed := slices.Clone(problems), map[Problem]time.Duration{}
	for _, p := range problems {
		if a.lasted[p.Key][p.Patience] >= p.Patience {
			lapsed[p] = 0
		}
	}
	for p, pause := range a.lapsed {
		if !hasKey(all, p.Key) && pause < 2*claimTime {
			all, lapsed[p] = append(all, p), pause+elapsed
		}
	}
	a.lapsed = lapsed
	return all
}

// ended returns the keys of the open problems that have settled.
func (a *Alerts) ended() []string {
	keys := slices.Sorted(maps.Keys(a.absent))
	return slices.DeleteFunc(keys, func(key string) bool { return a.absent[key] < a.pulse.Ledger[key].settleTime() })
}

// dueMessage returns the message that the operator lacks, or nil. What begins or ends at about the same time shares one.
func (a *Alerts) dueMessage(problems []Problem) *Message {
	var begun []Problem
	isDue, hasOutage := false, hasKey(problems, outageKey)
	for _, p := range problems {
		_, hasLasted := a.lapsed[p]
		isNear := hasLasted || a.lasted[p.Key][p.Patience] >= p.Patience/2
		// In an outage, the nodes that wait are no news.
		isCovered := hasOutage && p.Patience > urgent && p.Key != outageKey
		if p.Level.severity() > a.pulse.Ledger[p.Key].Level.severity() && isNear && !isCovered {
			begun, isDue = append(begun, p), isDue || hasLasted
		}
	}
	ended := a.ended()
	if !isDue {
		begun = nil
		for _, key := range ended {
			isDue = isDue || key == outageKey || len(ended) == len(a.absent) || a.absent[key] >= a.pulse.Ledger[key].settleTime()+ordinary
		}
	}
	if !isDue {
		return nil
	}
	return a.newMessage(begun, ended)
}

func (a *Alerts) newMessage(begun []Problem, ended []string) *Message {
	ledger := a.pulse.Ledger
	m := &Message{Previous: ledger.level(), entries: Ledger{}}
	replace := func(key string, e Entry) {
		// The clock of the last sender may be ahead.
		e.Sender, e.Time = a.node, slices.MaxFunc([]time.Time{a.stepped, ledger[key].Time.Add(time.Second)}, time.Time.Compare).UTC()
		m.entries[key] = e
	}
	for _, p := range begun {
		old := ledger[p.Key]
		e := Entry{Level: p.Level, Subject: p.subject(), Node: p.Node}
		if old.isOpen() {
			e.Relapses = old.Relapses
		} else if a.stepped.Sub(old.Time) < relapseTime+p.Patience {
			e.Relapses = old.Relapses + 1
		}
		replace(p.Key, e)
	}
	var solved, open []Problem
	for _, key := range ended {
		replace(key, Entry{Level: OK, Relapses: ledger[key].Relapses})
	}
	for _, key := range slices.Sorted(maps.Keys(ledger)) {
		if p := (Problem{Text: ledger[key].Subject, Level: ledger[key].Level}); slices.Contains(ended, key) {
			solved = append(solved, p)
		} else if _, isNew := m.entries[key]; ledger[key].isOpen() && !isNew {
			open = append(open, p)
		}
	}
	after := maps.Clone(ledger)
	after.merge(m.entries)
	m.Level, m.Subject = after.level(), newSubject(begun, solved, open)
	return m
}

// newSubject begins with the news.
func newSubject(begun, solved, open []Problem) string {
	var sentences []string
	add := func(label string, problems []Problem, limit int) {
		if len(problems) > 0 {
			sentences = append(sentences, label+listSubjects(subjects(problems), limit)+".")
		}
	}
	add("", begun, 2)
	add("Solved: ", solved, 2)
	add("Still open: ", open, 1)
	return strings.Join(sentences, " ")
}
