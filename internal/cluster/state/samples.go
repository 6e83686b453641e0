package state

import "fmt"

// SampledRows is how many rows of each table the nodes compare. A statement that gives each node its own values changes all
// rows that the table has, so the first ones show it.
const SampledRows = 10

// Samples has checksums of the first rows of one page of the tables.
type Samples struct {
	Error   string            `json:"error,omitempty"` // why the other fields are empty
	Sums    map[string]string `json:"sums,omitempty"`  // by DATABASE.TABLE
	HasMore bool              `json:"more,omitempty"`
}

const samplesQuestion = "samples %d"

// SamplesOf asks for a page of the tables. The first one is 0.
func SamplesOf(page int) Question { return Question(fmt.Sprintf(samplesQuestion, page)) }

func (q Question) samplePage() (page int, isAsked bool) {
	_, err := fmt.Sscanf(string(q), samplesQuestion, &page)
	return page, err == nil
}

// ListsTables reports whether a node can need [ListTime] for its answer.
func (q Question) ListsTables() bool {
	_, isAsked := q.samplePage()
	return isAsked || q == Replicas
}

func (o *Observation) samples(page int) *Samples {
	sums, hasMore, err := o.SampleTables(page*mostItems, mostItems)
	if err != nil {
		return &Samples{Error: err.Error()}
	}
	return &Samples{Sums: sums, HasMore: hasMore}
}
