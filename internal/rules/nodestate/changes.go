package nodestate

import (
	"strconv"
	"strings"
	"time"

	"holdfast/cib"
)

// The permanent attributes of holdfast-cluster.
const (
	Packages   = "holdfast-packages"   // the versions of the packages after the last upgrade
	Encryption = "holdfast-encryption" // the last step of the node during encrypt
	Authority  = "holdfast-authority"  // the ID of the authority of its certificate during encrypt
	// NewAuthority is STEP-ID during rekey: the last step of the node, and the ID of the new authority.
	NewAuthority = "holdfast-new-authority"
)

// Finished is the value of a Mark.
const Finished = "finished"

// Mark returns the name of the permanent attribute of a node that has finished an action of holdfast-cluster.
func Mark(action string) string { return "holdfast-" + strings.ReplaceAll(action, " --release ", "-") }

// MarkTime returns the name of the permanent attribute with the time of a Mark; see [FormatEpoch].
func MarkTime(action string) string { return Mark(action) + "-time" }

// FormatEpoch returns the number of seconds since 1970.
func FormatEpoch(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

// ParseEpoch reads the result of FormatEpoch. It returns the zero time for other texts.
func ParseEpoch(text string) time.Time {
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

// The sets of cluster properties. Each has a property of the same name.
const (
	BackupSet  = "holdfast-backup"  // the node that makes or restores a backup
	TurnSet    = "holdfast-turn"    // the node that changes the cluster
	RequestSet = "holdfast-request" // an action for all nodes, with its options
)

// The further properties in TurnSet.
const (
	turnChange  = "holdfast-change"
	turnSince   = "holdfast-since"
	TurnStopped = "holdfast-stopped" // yes or no
	TurnBoot    = "holdfast-boot"    // the time of the boot from which the node has rebooted itself
)

// Pair is a cluster property with the ID of its element.
type Pair struct{ ID, Name, Value string }

// Turn is the right of one node to change the cluster.
type Turn struct {
	Node      string    // "" if no node has the turn
	Change    string    // the action with its argument, such as "add db4"
	IsStopped bool      // the action has ended before its turn
	Since     time.Time // by the clock of Node
}

// TurnPairs returns the properties with which a turn begins, besides its node.
func TurnPairs(change string, since time.Time) []Pair {
	return []Pair{{TurnSet + "-change", turnChange, change}, {TurnSet + "-since", turnSince, FormatEpoch(since)}}
}

// ReadTurn returns the turn.
func ReadTurn(s cib.State) Turn {
	p := s.PropertyValues()
	return Turn{Node: p[TurnSet], Change: p[turnChange], IsStopped: p[TurnStopped] == "yes", Since: ParseEpoch(p[turnSince])}
}

// Request is an action that all nodes are to run.
type Request struct {
	ID      string // "" if there is no request
	Action  string
	Options []string
	Nodes   map[string]Outcome
	Stages  map[string]int // the last stage of migrate that each node has finished
}

// Outcome is how far a node is with a request.
type Outcome string

// The outcomes.
const (
	Pending Outcome = "pending"
	Failed  Outcome = "failed"
	Done    Outcome = "done"
)

// The further properties in RequestSet. The name of a node follows a prefix.
const (
	RequestID          = RequestSet + "-id"
	RequestNodePrefix  = RequestSet + "-on-"
	requestStagePrefix = RequestSet + "-stage-"
)

// RequestPairs returns the properties of a new request. The ID of each pair that changes contains that of the request,
// so a change fails after an abort.
func RequestPairs(id, text string, nodes []string) []Pair {
	pairs := []Pair{ActionPair(id, text), {RequestID, RequestID, id}}
	for _, node := range nodes {
		pairs = append(pairs, OutcomePair(id, node, Pending), StagePair(id, node, 0))
	}
	return pairs
}

// ActionPair returns the property with the action of a request and its options, separated by blanks.
func ActionPair(id, text string) Pair { return Pair{RequestSet + "-" + id, RequestSet, text} }

// OutcomePair returns the property with the outcome of a request on a node.
func OutcomePair(id, node string, outcome Outcome) Pair {
	return Pair{RequestSet + "-" + id + "-" + node, RequestNodePrefix + node, string(outcome)}
}

// StagePair returns the property with the last stage that a node has finished.
func StagePair(id, node string, stage int) Pair {
	return Pair{requestStagePrefix + id + "-" + node, requestStagePrefix + node, strconv.Itoa(stage)}
}

// ReadRequest returns the request.
func ReadRequest(s cib.State) Request {
	words := strings.Fields(s.Property(RequestSet, ""))
	if len(words) == 0 {
		return Request{}
	}
	r := Request{ID: s.Property(RequestID, ""), Action: words[0], Options: words[1:], Nodes: map[string]Outcome{}, Stages: map[string]int{}}
	for _, p := range s.Properties {
		if node, found := strings.CutPrefix(p.Name, RequestNodePrefix); found {
			r.Nodes[node] = Outcome(p.Value)
		} else if node, found := strings.CutPrefix(p.Name, requestStagePrefix); found {
			r.Stages[node], _ = strconv.Atoi(p.Value) // any other value counts as no stage
		}
	}
	return r
}

// Command returns the command for an action on all nodes, without the name of the program.
func (r Request) Command() string {
	if r.Action == "migrate" {
		return r.Action
	}
	return r.Action + " --all"
}

// IsOpen reports whether a node has not done its part.
func (r Request) IsOpen() bool {
	for _, outcome := range r.Nodes {
		if outcome != Done {
			return true
		}
	}
	return false
}
