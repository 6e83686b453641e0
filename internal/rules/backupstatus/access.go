package backupstatus

// Access is the output of "holdfast-backup check-store --output json".
type Access struct {
	State AccessState `json:"state"`
	Text  string      `json:"text"` // one sentence, with the reason that restic gave
}

// AccessState is what a node can do with the store.
type AccessState string

// The states.
const (
	Usable      AccessState = "usable"
	ReadOnly    AccessState = "read_only"
	Missing     AccessState = "missing" // nothing shows that a setting is wrong; the store may not have been created yet
	Unavailable AccessState = "unavailable"
)
