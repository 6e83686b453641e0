package schemachange

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/base/sqltext"
)

// Kind is what a job does.
type Kind string

// The kinds of jobs.
const (
	AddIndexes Kind = "indexes"
	Rebuild    Kind = "rebuild"
	CopyTable  Kind = "copy" // only root can request it
	// Prepare makes the cluster ready for a statement of its owner: no other job works on the table, and each node has one applier.
	Prepare Kind = "prepare"
)

// State is how far a job has come.
type State string

// The states, in their order.
const (
	Requested State = "requested" // the privileges of its owner are not checked yet
	Working   State = "working"
	Ready     State = "ready" // for the last statement
	Cleaning  State = "cleaning"
	Ended     State = "ended"
)

// Job is a row of [JobsTable]. Nodes of different releases read it, so fields are only added.
type Job struct {
	ID    string            `json:"id"`
	Kind  Kind              `json:"kind"`
	Table sqltext.TableName `json:"table"`
	// Owner is the name with which a client of the proxy has logged in. IsOwned is false if the service sends the last statement.
	Owner     string  `json:"owner,omitempty"`
	IsOwned   bool    `json:"owned,omitempty"`
	Indexes   []Index `json:"indexes,omitempty"`
	State     State   `json:"state"`
	IsExpired bool    `json:"expired,omitempty"` // its owner has released it, or has stopped reading it
	Progress  string  `json:"progress,omitempty"`
	Failure   Failure `json:"failure,omitzero"`
	Details   Details `json:"details,omitzero"`
}

// Failure is why a job was undone.
type Failure struct {
	Number int    `json:"number"` // of MariaDB
	Text   string `json:"text"`
}

// Details are the part of a job that only root writes.
type Details struct {
	Cluster      string `json:"cluster,omitempty"` // Galera's UUID, which a restore changes
	Room         Room   `json:"room,omitzero"`
	HasRelations bool   `json:"relations,omitempty"`
	// MayReplaceKey: a new index begins like a foreign key, and the job has not looked for an implicit index of this key yet.
	MayReplaceKey bool `json:"may_replace,omitempty"`
	// Replaced are the implicit indexes that the plain statement would drop. They stay until the job has succeeded.
	Replaced   []string `json:"replaced,omitempty"`
	Clauses    string   `json:"clauses,omitempty"`    // of a job of root
	Definition string   `json:"definition,omitempty"` // of the table before a copy
}

const idLength = 8

// NewJob returns a job with a new ID, for a change whose method is not [Stall].
func NewJob(c Change, m Method) Job {
	id := make([]byte, idLength)
	rand.Read(id)
	j := Job{ID: hex.EncodeToString(id), Kind: Prepare, Table: c.Table, State: Requested}
	switch {
	case m == Copy:
		j.Kind, j.Details.Clauses = CopyTable, c.Clauses()
	case m == NodeByNode && len(c.Indexes) > 0:
		j.Kind, j.Indexes = AddIndexes, c.Indexes
	case m == NodeByNode:
		j.Kind = Rebuild
	}
	return j
}

// IsLocal reports whether the nodes do the work of the job by themselves, and so differ for a while.
func (j Job) IsLocal() bool { return j.Kind == AddIndexes || j.Kind == Rebuild }

// WorkName returns the name of something that the job creates. No object of a user has such a name, so the job can always drop it.
func (j Job) WorkName(suffix any) string { return fmt.Sprint("holdfast_", j.ID, "_", suffix) }

// WorkIndexes returns the names under which the nodes build the indexes.
func (j Job) WorkIndexes() (names []string) {
	for i := range j.Indexes {
		names = append(names, j.WorkName(i+1))
	}
	return names
}

var workIndexLine = regexp.MustCompile(",\n  KEY `holdfast_[0-9a-f]{16}_\\d+` .*[^,\n]")

// WithoutWorkIndexes returns the definition of a table without the indexes that a job is building. No binary log has them.
func WithoutWorkIndexes(definition string) string {
	return workIndexLine.ReplaceAllString(definition, "")
}

// BuildStatement returns what each node runs by itself.
func (j Job) BuildStatement() string {
	if j.Kind == Rebuild {
		return "ALTER TABLE " + j.Table.Quoted() + " FORCE, ALGORITHM=INPLACE, LOCK=NONE"
	}
	var text strings.Builder
	text.WriteString("ALTER TABLE " + j.Table.Quoted() + " ALGORITHM=NOCOPY, LOCK=NONE")
	for i, name := range j.WorkIndexes() {
		text.WriteString(", ADD INDEX IF NOT EXISTS " + name + " " + j.Indexes[i].definition())
	}
	return text.String()
}

// DropStatement returns the statement that drops the indexes of the job from a table.
func (j Job) DropStatement(table sqltext.TableName) string {
	return "ALTER TABLE " + table.Quoted() + " DROP INDEX IF EXISTS " + strings.Join(j.WorkIndexes(), ", DROP INDEX IF EXISTS ")
}

// LastStatement returns the replicated statement that adds the indexes. A server that has built them finds that the statement drops
// and adds the same index, and only renames it. A replica, a restore and a node that has missed the job build them.
// With isRepeatable, all indexes must have names.
func (j Job) LastStatement(isRepeatable bool) string {
	var text strings.Builder
	text.WriteString(j.DropStatement(j.Table))
	for _, index := range j.Indexes {
		if text.WriteString(", ADD INDEX "); isRepeatable {
			text.WriteString("IF NOT EXISTS ")
		}
		if index.Name != "" {
			text.WriteString(sqltext.QuoteName(index.Name) + " ")
		}
		text.WriteString(index.definition())
	}
	return text.String()
}

// The seconds for which a job outlives the last reading by its owner.
const (
	buildLease   = 60
	prepareLease = 10
)

// Lease returns how many seconds the job outlives the last sign of its owner.
func (j Job) Lease() int {
	if j.Kind == Prepare {
		return prepareLease
	}
	return buildLease
}

func hexJSON(value any) string {
	text, _ := json.Marshal(value) // it has only plain values
	return sqltext.HexText(string(text))
}
