package status

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/verdict"
)

// Read queries all sources, and waits for slow ones.
func Read(o *state.Observation) Status {
	r := Reading{Now: o.Now(), Node: o.Node, LinkProblem: o.LinkProblem(), Greet: func(address string, port int) (state.Greeting, error) {
		if port == 0 { // the option files take a tenth of a second to read
			port = o.Port()
		}
		return o.Greet(address, port)
	}}
	var incident *Incident
	var noIncident string
	var takeover, settings []string
	state.Together(
		func() {
			var err error
			r.Cluster, err = o.Cluster()
			r.IsPacemakerSilent = err != nil
		},
		func() { r.IsCorosyncSilent = o.IsCorosyncSilent() },
		func() { r.Reports = o.Reports(state.Health) },
		func() { takeover = TakeoverProblems(o, mayLackSuccessor(o)) },
		func() { settings = settingProblems(o) },
		func() { incident, noIncident = lastIncident(o, 5*time.Second) })
	r.Problems, r.ExpectsBackups = append(takeover, settings...), config.ExpectsBackups(o.Read(config.File), o.Node)
	s := r.Status()
	s.Incident, s.noIncident = incident, noIncident
	return s
}

// Published is the content of [verdict.File].
type Published struct {
	Status
	IsLate bool `json:"late"` // a source does not answer, so [Read] would wait for its timeout
}

// ReadPublished returns the status of holdfast-cluster.service, if that has written it after a time, and [Read] is waiting
// for a source that the service has long found silent. It lacks the versions and the differences from the settings.
func ReadPublished(o *state.Observation, after time.Time) (Status, bool) {
	var p Published
	if !o.Stat(verdict.File).Modified.After(after) || json.Unmarshal([]byte(o.Read(verdict.File)), &p) != nil || !p.IsLate {
		return Status{}, false
	}
	p.Incident, p.noIncident = lastIncident(o, 300*time.Millisecond)
	return p.Status, true
}

// TakeoverProblems returns the problems of the early takeover. With mayLackSuccessor, only those of the views.
func TakeoverProblems(o *state.Observation, mayLackSuccessor bool) []string {
	find := check.Takeover
	if mayLackSuccessor {
		find = check.Views
	}
	var problems []string
	for _, problem := range check.Problems(find(o)) {
		problems = append(problems, problem.Text)
	}
	return problems
}

// mayLackSuccessor reports whether a missing successor would be new. It is missing for a moment after each move, and only the
// service knows for how long.
func mayLackSuccessor(o *state.Observation) bool {
	v := verdict.Parse([]byte(o.Read(verdict.File)), o.Now())
	return v.Level != verdict.Unknown && !slices.ContainsFunc(v.Warnings, func(text string) bool { return strings.Contains(text, check.NoSuccessor) })
}

// settingProblems compares the cluster with the settings of this node. A cluster that was set up by hand has none.
func settingProblems(o *state.Observation) []string {
	cluster, err := o.Cluster()
	if err != nil || o.Read(config.File) == "" {
		return nil
	}
	s, err := o.Settings()
	if err != nil {
		return []string{err.Error()}
	}
	return slices.DeleteFunc([]string{plan.Unencrypted(s, o), plan.Pending(s, o, cluster)}, func(text string) bool { return text == "" })
}

// record has the needed fields of the output of crmbridge history.
type record struct {
	ID                string
	Open, Planned     bool
	Cause             struct{ Kind, Node string }
	Begin, Occurrence struct{ At time.Time }
	Interruption      time.Duration
}

// lastIncident returns the newest record on this node, or the reason why there is none.
func lastIncident(o *state.Observation, timeout time.Duration) (*Incident, string) {
	if !o.HasProgram("crmbridge") {
		return nil, "unknown, because holdfast-crmbridge is not installed"
	}
	var records []record
	result := o.Run(state.Command{Args: []string{"crmbridge", "history", "--last", "--since", "30d", "--output", "json"}, Timeout: timeout})
	if err := json.Unmarshal([]byte(result.Stdout), &records); err != nil {
		return nil, "unknown; see crmbridge history"
	}
	if len(records) == 0 {
		return nil, "none in 30 days"
	}
	last := records[len(records)-1]
	return &Incident{
		ID: last.ID, Time: cmp.Or(last.Occurrence.At, last.Begin.At), Cause: last.Cause.Kind, Node: last.Cause.Node,
		IsPlanned: last.Planned, IsOpen: last.Open, Interruption: last.Interruption.Seconds(),
	}, ""
}
