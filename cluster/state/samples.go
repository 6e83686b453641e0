package state

import (
	"fmt"
	"strings"
)

// SampledRows is how many rows of each table the nodes compare. A statement that gives each node its own values changes all
// rows that the table has, so the first ones show it.
const SampledRows = 10

// Damaged stands for the checksum of a table whose files are missing or corrupt.
const Damaged = "damaged"

// Samples has checksums of first rows: of one page of the tables, or of each column of one table.
type Samples struct {
	Error   string            `json:"error,omitempty"` // why the other fields are empty
	Sums    map[string]string `json:"sums,omitempty"`  // by the quoted name of a table, or by the name of a column
	HasMore bool              `json:"more,omitempty"`  // another page follows
}

const tablesQuestion, columnsQuestion = "sample tables %d", "sample columns "

// TableSamples asks for a page of the tables. The first one is 0.
func TableSamples(page int) Question { return Question(fmt.Sprintf(tablesQuestion, page)) }

// ColumnSamples asks for the columns of a table, which has the name from the answer to [TableSamples].
func ColumnSamples(table string) Question { return Question(columnsQuestion + table) }

// IsSlow reports whether a node can need [ListTime] for its answer.
func (q Question) IsSlow() bool {
	return q == Replicas || q == Judging || strings.HasPrefix(string(q), "sample ")
}

// samples returns nil for another question.
func (o *Observation) samples(q Question) *Samples {
	var s Samples
	var page int
	var err error
	if table, isAsked := strings.CutPrefix(string(q), columnsQuestion); isAsked {
		s.Sums, err = o.SampleColumns(table)
	} else if _, err = fmt.Sscanf(string(q), tablesQuestion, &page); err == nil {
		s.Sums, s.HasMore, err = o.SampleTables(page*mostItems, mostItems)
	} else {
		return nil
	}
	if err != nil {
		return &Samples{Error: err.Error()}
	}
	return &s
}
