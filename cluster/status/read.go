package status

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/verdict"
)

// Read queries all sources, and waits for slow ones.
func Read(o *state.Observation) Status {
	var r Reading
	var incident *Incident
	var noIncident string
	state.Together(
		func() { r = new(Gatherer).Gather(o, queries{o}) },
		func() { incident, noIncident = lastIncident(o, 5*time.Second) })
	s := r.Status()
	s.Incident, s.noIncident = incident, noIncident
	return s
}

// queries are the [Sources] of the command. They do not need holdfast-cluster.service on this node.
type queries struct{ *state.Observation }

func (q queries) Peers() (p Peers) {
	state.Together(
		func() { p.IsCorosyncSilent = q.IsCorosyncSilent() },
		func() { p.Reports = q.Reports(state.Health) })
	return p
}

func (q queries) Problems() []string {
	find := check.Takeover
	if mayLackSuccessor(q.Observation) {
		find = check.Views
	}
	var takeover, settings []string
	state.Together(
		func() { takeover = ProblemTexts(find(q.Observation)) },
		func() { settings = settingProblems(q.Observation) })
	return append(takeover, settings...)
}

func (q queries) Greet(_ Reading, address string, port int) (state.Greeting, error) {
	if port == 0 { // the option files take a tenth of a second to read
		port = q.Port()
	}
	return q.Observation.Greet(address, port)
}

// Published is the content of [verdict.File].
type Published struct {
	Status
	IsLate         bool `json:"late"`                   // a source does not answer, so [Read] would wait for its timeout
	LacksSuccessor bool `json:"no_successor,omitempty"` // a floating IP has had none for some seconds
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

// mayLackSuccessor reports whether a missing successor would be new. It is missing for a moment after each move, and only the
// service knows for how long.
func mayLackSuccessor(o *state.Observation) bool {
	var p Published
	text := []byte(o.Read(verdict.File))
	_ = json.Unmarshal(text, &p) // then the verdict is unknown
	return verdict.Parse(text, o.Now()).Level != verdict.Unknown && !p.LacksSuccessor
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
