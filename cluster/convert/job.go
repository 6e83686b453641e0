package convert

import (
	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
)

// Table is the name of a table.
type Table = sqltext.TableName

// The tables and triggers of a conversion are in the database of its table.
const (
	prefix    = state.ConvertPrefix
	newTable  = prefix + "new"  // replicated
	oldTable  = prefix + "old"  // the copies, after the new table has replaced them
	rowsTable = prefix + "rows" // on one node
	noteTable = prefix + "note" // replicated
)

// beside returns another table in the database of t.
func beside(t Table, name string) Table { return Table{Database: t.Database, Table: name} }

// operation names a method of [Server].
type operation string

// The operations. The replicated ones run on one node.
const (
	begin   operation = "begin" // the first job of a run
	end     operation = "end"   // the last one
	catchUp operation = "catch up"
	list    operation = "list"
	inspect operation = "inspect"
	define  operation = "define"
	freeze  operation = "freeze"
	thaw    operation = "thaw"
	number  operation = "number"
	alter   operation = "alter"
	tidy    operation = "tidy"

	create  operation = "create"  // replicated
	fill    operation = "fill"    // replicated
	save    operation = "save"    // replicated
	replace operation = "replace" // replicated
	discard operation = "discard" // replicated
)

// job is an operation with its arguments. It never has a statement: a worker builds them from its own server's answers.
type job struct {
	Operation operation `json:"operation"`
	Table     Table     `json:"table,omitzero"`
	Only      []Table   `json:"only,omitempty"`    // list
	Name      string    `json:"name,omitempty"`    // save
	Offset    int64     `json:"offset,omitempty"`  // fill
	Counter   uint64    `json:"counter,omitempty"` // replace: the next value of AUTO_INCREMENT
}

// outcome is the result of a job. Each operation sets its own fields.
type outcome struct {
	Error   string  `json:"error,omitempty"`
	Listing listing `json:"listing,omitzero"`
	Copy    *Copy   `json:"copy,omitempty"` // nil if the node lacks the table
	Size    int64   `json:"size,omitempty"` // number: the end of the offsets
}

// listing has the tables of a node that need work.
type listing struct {
	Others    []Table `json:"others,omitempty"`    // not InnoDB, or frozen
	Frozen    []Table `json:"frozen,omitempty"`    // by an earlier run
	Altered   []Table `json:"altered,omitempty"`   // frozen, and already InnoDB
	Noted     []Table `json:"noted,omitempty"`     // an earlier run has begun to replace them
	Leftovers []Table `json:"leftovers,omitempty"` // tables with the prefix
}

// Copy describes a table on one node.
type Copy struct {
	Engine   string `json:"engine"`
	Type     string `json:"type"` // TABLE_TYPE
	Rows     int64  `json:"rows"`
	Checksum string `json:"checksum"` // of the stored columns and their values, in any order of the rows
	Shape    string `json:"shape"`    // a checksum of its columns, keys and triggers
	Counter  uint64 `json:"counter"`  // the next value of AUTO_INCREMENT, or 0
	Size     int64  `json:"size"`     // bytes, with indexes
	Free     int64  `json:"free"`     // bytes in the data directory

	IsFrozen      bool `json:"frozen"`
	HasForeignKey bool `json:"foreign_key"` // from it, or to it
}

// ParseTable parses DATABASE.TABLE. Each part may be in backquotes.
func ParseTable(text string) (Table, error) { return sqltext.ParseTableName(text) }
