// Package phase has the phases of a node, and what the agent saves between two actions. The packages below it have what a
// node does in each phase; ../DESIGN.md has the diagram.
package phase

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/fitness"
)

// Phase is the state of this node's server between two actions.
type Phase string

// The phases.
const (
	// Stopped means that the resource is stopped on this node.
	Stopped Phase = "stopped"
	// Waiting means that the resource is started, but the server is down until the node may join or bootstrap
	// a cluster.
	Waiting Phase = "waiting"
	// Joining means that the server is joining the cluster, and no action waits for it.
	Joining Phase = "joining"
	// Member means that the server is a member of the primary component, or gets time to return to it.
	Member Phase = "member"
	// Failed means that a monitor failed, and the promotion score of the member was withdrawn.
	Failed Phase = "failed"
)

// canFollow reports whether the transition from previous to p is legal. Each phase may end with a
// stop.
func (p Phase) canFollow(previous Phase) bool {
	return p == Stopped || p == previous || slices.Contains(map[Phase][]Phase{
		Stopped: {Waiting, Member}, // member: a running server, found after a restart of Pacemaker
		Waiting: {Joining, Member},
		Joining: {Waiting, Member},
		Member:  {Waiting, Failed},
		Failed:  {Waiting, Member},
	}[previous], p)
}

// State is what the agent saves between two actions. A reboot deletes it. It contains nothing that
// systemd or the node attributes show. Of the data it contains only values that the server has to
// read.
type State struct {
	Phase Phase
	Since time.Time // when the phase began

	// Position and View were read from the data. They are valid until the server writes to the redo
	// log again: LastWrite is the time of the last write.
	Position  string
	View      string
	LastWrite time.Time
	// ReadFailed is when the server last failed to read the data; zero: not in this phase. ReadError is
	// the reason if the position is unknown.
	ReadFailed time.Time
	ReadError  string
	// NonPrimaryPosition is the position of a server that was stopped in order, but outside of the
	// primary component. As after a crash, the members of the primary component may have later
	// writes. It is UnreadPosition until the server has ended.
	NonPrimaryPosition string
	// RecordsComplete is when the CIB of this node was found to have the records of all nodes; zero: not
	// since the boot. While this node was off, another one may have written records.
	RecordsComplete time.Time

	LastProgress      time.Time // the last progress of a joining server
	JoinProgress      string    // how far a joining server was at the last monitor
	HistoryBeforeJoin string    // the permanent record from before the join
	JoinQueue         string    // the length of its queue at the last monitor
	HungSince         time.Time // the first monitor that found the server hung; zero: it works
	GivenUp           time.Time // when a monitor found that the server must be killed; zero: it may stop in order
	Fitness           string    // the fitness.Memory of a member that is not calm
	StoppingPID       string    // of a server that still ran when its demote or stop returned

	// SawStuckNode is when this node or a peer was last stuck. Appliers is the usual wsrep_slave_threads while the agent
	// limits the server to one; otherwise "".
	SawStuckNode time.Time
	Appliers     string
	// Servers is their number in Galera's view, and ServersChanged is when a monitor first saw it.
	Servers        string
	ServersChanged time.Time

	// EndedJoins counts the joins in a row that a donor has ended. The server does not start before NextJoin.
	// The head start of a node with data also begins then.
	EndedJoins string
	NextJoin   time.Time

	// AttributesChecked is when a monitor last found a healthy member, and the attributes of this node as
	// they should be; zero: the next monitor must read them.
	AttributesChecked time.Time
	// FitnessSent is when the agent sent a change of the fitness that it has not seen in the CIB; zero: there is none.
	FitnessSent    time.Time
	DegradedReason string // the message that pcs status shows for this node
}

// fields returns the fields of the state file: each name, and a pointer to the value in s, which is
// either a text or a time.
func (s *State) fields() []struct {
	name string
	text *string
	time *time.Time
} {
	return []struct {
		name string
		text *string
		time *time.Time
	}{
		{"phase", (*string)(&s.Phase), nil}, {"since", nil, &s.Since},
		{"position", &s.Position, nil}, {"view", &s.View, nil}, {"written", nil, &s.LastWrite},
		{"read-failed", nil, &s.ReadFailed}, {"problem", &s.ReadError, nil}, {"non-primary", &s.NonPrimaryPosition, nil}, {"records-complete", nil, &s.RecordsComplete},
		{"progress", nil, &s.LastProgress}, {"join-progress", &s.JoinProgress, nil}, {"replaced", &s.HistoryBeforeJoin, nil}, {"hung", nil, &s.HungSince},
		{"attributes-checked", nil, &s.AttributesChecked}, {"advice", &s.DegradedReason, nil},
		{"join-queue", &s.JoinQueue, nil}, {"given-up", nil, &s.GivenUp}, {"fitness", &s.Fitness, nil}, {"stopping", &s.StoppingPID, nil},
		{"fitness-sent", nil, &s.FitnessSent}, {"saw-stuck", nil, &s.SawStuckNode}, {"appliers", &s.Appliers, nil},
		{"servers", &s.Servers, nil}, {"servers-changed", nil, &s.ServersChanged},
		{"ended-joins", &s.EndedJoins, nil}, {"next-join", nil, &s.NextJoin},
	}
}

// String returns the content of the state file.
func (s State) String() string {
	var b strings.Builder
	for _, f := range s.fields() {
		text := ""
		if f.text != nil {
			text = strings.Join(strings.Fields(*f.text), " ")
		} else if !f.time.IsZero() {
			text = f.time.UTC().Format(time.RFC3339Nano)
		}
		if text != "" {
			fmt.Fprintln(&b, f.name, text)
		}
	}
	return b.String()
}

// ParseState reads the result of String. The empty text is the state of a node on which the
// resource was not started.
func ParseState(text string) (State, error) {
	s := State{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		for _, f := range s.fields() {
			if f.name != name {
				continue
			}
			if f.text != nil {
				*f.text = value
				continue
			}
			at, err := time.Parse(time.RFC3339Nano, value)
			if err != nil {
				return State{Phase: Stopped}, fmt.Errorf("read the agent's state file: %w", err)
			}
			*f.time = at
		}
	}
	switch s.Phase {
	case Stopped, Waiting, Joining, Member, Failed:
		return s, nil
	case "":
		s.Phase = Stopped
		return s, nil
	}
	return State{Phase: Stopped}, fmt.Errorf("read the agent's state file: unknown phase %q", s.Phase)
}

// UnreadPosition stands for the position of a server that has not ended yet.
const UnreadPosition = "unread"

// Memory returns what the last monitor has found on the server. After an error, it is that of a new server.
func (s State) Memory() (fitness.Memory, error) { return fitness.ParseMemory(s.Fitness) }

// LastFitness returns the fitness that the last monitor has found.
func (s State) LastFitness() fitness.Value {
	memory, _ := s.Memory() // the monitor logs the error
	return memory.Value()
}

// WasExcluded reports whether the last monitor has found the server outside of the primary component.
func (s State) WasExcluded() bool {
	memory, _ := s.Memory() // the monitor logs the error
	return memory.IsExcluded()
}

// enter returns the state at the beginning of a phase, without the values that belong to earlier phases. The present
// phase keeps the time of its beginning.
func (s State) enter(next Phase, now time.Time) State {
	if s.Phase == Member && next != Member { // meanwhile no other node bootstrapped the cluster
		s.RecordsComplete = now
	}
	if s.Phase != next {
		s.Phase, s.Since, s.ReadFailed = next, now, time.Time{}
		s.LastProgress, s.JoinProgress, s.JoinQueue = now, "", ""
		s.AttributesChecked = time.Time{}
	}
	switch next {
	case Member:
		s.NonPrimaryPosition, s.EndedJoins, s.NextJoin = "", "", time.Time{}
	case Failed, Joining:
	case Waiting:
		s.HungSince, s.GivenUp, s.Fitness = time.Time{}, time.Time{}, ""
	case Stopped: // also after a failed takeover of a running server, which may be released
		s.HungSince, s.GivenUp = time.Time{}, time.Time{}
	}
	return s
}
