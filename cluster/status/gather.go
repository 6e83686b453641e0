package status

import (
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// Sources are the inputs of a verdict that can be slow, or hang. The command queries each one, and waits for it. The service
// follows them, and returns what it has.
type Sources interface {
	Peers() Peers
	Cluster() (state.Cluster, error)
	// Problems returns further warnings, each with its remedy.
	Problems() []string
	// Greet connects to a server. The port is 0 if no server has reported it.
	Greet(r Reading, address string, port int) (state.Greeting, error)
}

// Peers is what Corosync has delivered.
type Peers struct {
	Reports          map[string]state.Report // by node; always with that of this node
	IsCorosyncSilent bool
	CorosyncSilence  time.Duration // 0 if it is unknown
}

// Reading has the inputs of a status.
type Reading struct {
	Peers
	Now               time.Time
	Node              string
	Cluster           state.Cluster
	IsPacemakerSilent bool

	sources        Sources
	problems       []string
	linkProblem    string // of this node
	expectsBackups bool
}

// Gatherer gathers the facts of each verdict, for the command and for the service. The zero value is ready for use.
type Gatherer struct {
	settings       string // the text from which expectsBackups follows
	expectsBackups bool
}

// Gather reads the cluster last, so that a wait for the peers does not make its state old.
func (g *Gatherer) Gather(o *state.Observation, s Sources) Reading {
	r := Reading{Now: o.Now(), Node: o.Node, sources: s}
	state.Together(func() { r.Peers = s.Peers() }, func() { r.problems = s.Problems() })
	if text := o.Read(config.File); text != g.settings {
		g.settings, g.expectsBackups = text, config.ExpectsBackups(text, o.Node)
	}
	r.linkProblem, r.expectsBackups = o.LinkProblem(), g.expectsBackups
	cluster, err := s.Cluster()
	r.Cluster, r.IsPacemakerSilent = cluster, err != nil
	return r
}

// ProblemTexts returns the texts of the findings that are wrong.
func ProblemTexts(findings []check.Finding) (texts []string) {
	for _, problem := range check.Problems(findings) {
		texts = append(texts, problem.Text)
	}
	return texts
}
