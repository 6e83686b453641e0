// Package equality has the formats and the decisions that keep the nodes equal: what is recorded about a node that differs,
// when the servers vote on DDL, and which node has answered a statement. The package does no I/O.
// cluster/equal acts, and has the DESIGN.md.
package equality

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"holdfast/internal/base/sqltext"
)

// The kinds of objects that need a treatment of their own. Others are database, procedure, function, event, account and grant.
const (
	Table   = "table"
	View    = "view"
	Trigger = "trigger"
	Rows    = "rows" // of the table with this name
)

// Object is something that all nodes must have alike.
type Object struct {
	Kind     string `json:"kind"`
	Database string `json:"database,omitempty"`
	Name     string `json:"name"`
}

// TableName returns the name with its database.
func (o Object) TableName() sqltext.TableName {
	return sqltext.TableName{Database: o.Database, Table: o.Name}
}

// String returns the object for messages.
func (o Object) String() string {
	switch {
	case o.Kind == Rows:
		return "the rows of " + o.TableName().String()
	case o.Database == "":
		return "the " + o.Kind + " " + sqltext.FormatName(o.Name)
	}
	return "the " + o.Kind + " " + o.TableName().String()
}

// Compare orders objects for messages.
func Compare(a, b Object) int {
	return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
}

// recordedObjects keeps the attribute small, because the CIB goes to each node with each change.
const recordedObjects = 20

// Record states in what a node differs. The zero value is that of a node that is not known to differ.
type Record struct {
	From    string   `json:"from"`    // the node with which it was compared
	Count   int      `json:"count"`   // of all objects
	Objects []Object `json:"objects"` // the first ones
}

// NewRecord returns the record of a node that differs from another one in some objects.
func NewRecord(from string, objects []Object) Record {
	if len(objects) == 0 {
		return Record{}
	}
	sorted := slices.Compact(slices.SortedFunc(slices.Values(objects), Compare))
	// Each comparison finds a definition again, but it looks only at the rows of a record.
	isRows := func(o Object) int { return map[bool]int{true: 1}[o.Kind == Rows] }
	slices.SortStableFunc(sorted, func(a, b Object) int { return isRows(b) - isRows(a) })
	return Record{From: from, Count: len(sorted), Objects: sorted[:min(len(sorted), recordedObjects)]}
}

// ParseRecord reads the result of [Record.Format]. Any other text still means that the node differs.
func ParseRecord(text string) (r Record) {
	if text != "" && (json.Unmarshal([]byte(text), &r) != nil || r.Count < 1) {
		return Record{From: "the other nodes", Count: 1}
	}
	return r
}

// Format returns the value of the node attribute; "" for the zero value.
func (r Record) Format() string {
	if r.Count == 0 {
		return ""
	}
	text, _ := json.Marshal(r) // it has only plain values
	return escape(string(text))
}

// escape leaves only ASCII, in the notation of JSON. Pacemaker 2 garbles other bytes, and XML forbids some characters of names.
func escape(text string) string {
	var escaped strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		if unit < ' ' || unit > '~' {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		} else {
			escaped.WriteRune(rune(unit))
		}
	}
	return escaped.String()
}

// Describe returns a clause about the node that has the record.
func (r Record) Describe(node string) string {
	var names []string
	for _, o := range r.Objects[:min(len(r.Objects), 3)] {
		names = append(names, o.String())
	}
	text := node + " differs from " + r.From
	if len(names) > 0 {
		text += " in " + strings.Join(names, ", ")
	}
	if more := r.Count - len(names); more > 0 && len(names) > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Reference returns the node with which the others are compared: the preferred one, unless it is known to differ and
// another one is not.
func Reference(preferred string, nodes []string, records map[string]Record) string {
	i := slices.IndexFunc(nodes, func(node string) bool { return records[node].Count == 0 })
	if i < 0 || records[preferred].Count == 0 {
		return preferred
	}
	return nodes[i]
}

// NoticeTime is how long the verdict names a statement for which a client got a wrong answer.
const NoticeTime = 10 * time.Minute

// FormatNotice returns the value of a node attribute that has a text for [NoticeTime].
func FormatNotice(now time.Time, text string) string {
	return now.UTC().Format(time.RFC3339) + " " + escape(text)
}

// ReadNotice returns the text of a notice that is younger than age, or "".
func ReadNotice(value string, now time.Time, age time.Duration) string {
	stamp, text, _ := strings.Cut(value, " ")
	if at, err := time.Parse(time.RFC3339, stamp); err != nil || now.Sub(at) > age {
		return ""
	}
	return text
}
