package decide

// Writer has the facts about the file that marks a node as the writer. After an exclusion, the server waits for its removal.
type Writer struct {
	Addresses     []Address // the states of the addresses for writing
	Server        State
	HasMark       bool
	HasCIB        bool // without it, the addresses are unknown
	IsMaintenance bool
	IsReleasing   bool // this step removes an address
}

// MarkRepair is a change of the file of a [Writer].
type MarkRepair int

// The repairs.
const (
	NoRepair    MarkRepair = iota
	RenewMark              // no other node can have been the writer until now
	RestoreMark            // any exclusion may have given the address to another node
	EndMark                // the sessions of the former writer must be killed
)

// Repair returns the change that the file needs.
func (w Writer) Repair() MarkRepair {
	switch isHolder := IsHolder(w.Addresses); {
	case isHolder && w.IsMaintenance && !w.IsReleasing:
		return RenewMark
	case isHolder && !w.HasMark:
		return RestoreMark
	case !isHolder && w.HasMark && w.HasCIB && w.Server == NonPrimary:
		return EndMark
	}
	return NoRepair
}
