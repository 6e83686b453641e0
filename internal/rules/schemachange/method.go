package schemachange

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
)

// Method is a way to make a change.
type Method string

// The methods.
const (
	AsItIs     Method = "as-it-is"     // writes wait for a moment
	NodeByNode Method = "node-by-node" // each node builds by itself, and a last statement finds the work done
	Copy       Method = "copy"         // with pt-online-schema-change
	Stall      Method = "stall"        // as it is, while all writes wait
)

// Choose returns the method for a change, and the reason if that is a [Stall]. Without a trial, the choice is never [Copy], and a
// stall may turn out to be instant.
func Choose(c Change, t Table, trial *Trial) (Method, string) {
	isAllLight := !slices.ContainsFunc(c.clauses, func(s sqltext.Tokens) bool { return !isLight(s) })
	switch {
	case !t.IsLarge, c.Algorithm == "INSTANT":
		return AsItIs, ""
	case c.Algorithm == "COPY":
		return Stall, "the statement has ALGORITHM=COPY"
	case isAllLight && (trial == nil || !trial.IsRefused):
		return AsItIs, ""
	case !t.isInnoDB():
		return Stall, "the engine of the table is not InnoDB"
	case trial != nil && trial.NeedsLock:
	case len(c.Indexes) > 0 && areNamesFree(c.Indexes, t):
		return NodeByNode, ""
	case c.isRebuild() && len(t.lines("FULLTEXT", "SPATIAL", "VECTOR")) == 0 && c.Algorithm != "NOCOPY":
		return NodeByNode, ""
	case trial == nil:
		return Stall, "only ordinary indexes and OPTIMIZE TABLE are built on one node after another"
	case trial.IsInstant:
		return AsItIs, ""
	}
	if reason := whyNoCopy(c, t, trial); reason != "" {
		return Stall, reason
	}
	return Copy, ""
}

// areNamesFree is false for a statement that the server refuses at once, or for which IF NOT EXISTS leaves something out.
func areNamesFree(indexes []Index, t Table) bool {
	names := map[string]bool{"primary": true}
	for _, index := range indexes {
		if index.Name != "" && (names[strings.ToLower(index.Name)] || t.HasIndex(index.Name)) {
			return false
		}
		names[strings.ToLower(index.Name)] = true
	}
	return true
}

// copySpeed is the bytes that a small server writes into a new table in a second.
const copySpeed = 20 << 20

// ExpectedStall returns roughly how long the writes wait while the server copies the table.
func (t Table) ExpectedStall() time.Duration {
	return time.Duration(1+(t.Data+t.IndexSize)/copySpeed) * time.Second
}

// Room is the disk space that each node needs for a change, in bytes.
type Room struct {
	Data      int64 `json:"data"`
	Temporary int64 `json:"temporary"` // to sort an index
}

// EstimateRoom returns the room for a change that reads the whole table.
func EstimateRoom(session ddl.Session, t Table, m Method, indexes []Index) (Room, error) {
	switch {
	case m == Copy: // the binary logs get each row, too
		return Room{Data: 2*t.Data + t.IndexSize}, nil
	case len(indexes) == 0:
		return Room{Data: t.Data + t.IndexSize, Temporary: 2 * t.IndexSize}, nil
	}
	const entryOverhead = 12
	var lengths []string
	for _, index := range indexes {
		for _, p := range slices.Concat(index.Parts, t.primaryKey()) {
			column := sqltext.QuoteName(p.Column)
			if p.Length > 0 {
				column = fmt.Sprintf("LEFT(%s, %d)", column, p.Length)
			}
			lengths = append(lengths, "IFNULL(LENGTH("+column+"), 0)")
		}
	}
	rows, err := session(plain + "SELECT CEIL(AVG(n)) FROM (SELECT " + strings.Join(lengths, " + ") + " n FROM " + t.Name.Quoted() +
		" LIMIT 10000) sample")
	if len(rows) == 0 { // a column is missing, which the build reports
		return Room{}, err
	}
	size := t.Rows * (parseNumber(rows[0][0]) + entryOverhead*int64(len(indexes)))
	return Room{Data: size, Temporary: 2 * size}, nil
}

// Lacks returns why a disk has too little room for more bytes, or "". A part of each disk stays free for the clients.
func Lacks(directory string, size, free, needed int64) string {
	const mostReserve = 10 << 30
	reserve := min(size/20, mostReserve)
	if free-needed >= reserve {
		return ""
	}
	return fmt.Sprintf("%s has %d MB free, but the change needs %d MB, and %d MB must stay free", directory, free>>20, needed>>20, reserve>>20)
}
