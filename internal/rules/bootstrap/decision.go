package bootstrap

// Verdict is the kind of a decision.
type Verdict int

// The verdicts.
const (
	Wait   Verdict = iota // until the missing nodes report, or an operator gives up their data
	Elect                 // Node may bootstrap
	Refuse                // until an operator chooses a node
)

// String returns the name of the verdict.
func (v Verdict) String() string {
	switch v {
	case Elect:
		return "elect"
	case Refuse:
		return "refuse"
	default:
		return "wait"
	}
}

// Remedy is what an operator can do to end the wait.
type Remedy int

// The remedies.
const (
	NoRemedy       Remedy = iota // none: the wait ends by itself
	ConfirmFencing               // confirm that the missing nodes are off
	GiveUpData                   // give up the data of the missing nodes
	ChooseNode                   // choose the node that bootstraps
)

// Decision is the result of an election.
type Decision struct {
	Verdict  Verdict
	Node     string   // the node that may bootstrap; only with Elect
	Position Position // its position
	Missing  []string // the nodes that must report; only with Wait
	// WithoutView are nodes that have not reported their last primary view. If they read and report
	// it, the wait may end.
	WithoutView []string
	// Excluded are nodes that take no part in the election. Their data must be kept, and the nodes
	// must not join with them.
	Excluded []Exclusion
	// Bypassed are nodes whose data the cluster goes on without. Write the result of BypassRecords
	// before the server of the elected node starts. Only with Elect.
	Bypassed []string
	Reason   string // one sentence for the operator
	Remedy   Remedy
}

// Plan is what the winner needs for its records; see [BypassRecords].
type Plan struct {
	Nodes    []Node
	View     View // only of a node that an operator chose
	Bypassed []string
}

// Exclusion is a node that takes no part in the election, with the reason.
type Exclusion struct{ Node, Reason string }

// Conditions are the inputs of an election that do not belong to one node.
type Conditions struct {
	Quorate bool
	// TwoNode: the cluster has exactly two nodes, and two_node_mode allows that one goes on alone.
	TwoNode bool
}
