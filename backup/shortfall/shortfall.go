// Package shortfall decides what happens if restored data are wrong, incomplete, or older than the cluster.
//
// The parts of a restore only describe what they find. A [Ledger] turns it into a refusal while nothing is replaced,
// and into [ExitIncomplete] afterwards, unless the operator has accepted the loss.
package shortfall

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/cli"
)

// ExitIncomplete is the exit status of a command that has done only a part of its job, and keeps that part.
const ExitIncomplete = 3

// Incompletef returns an error with the status ExitIncomplete.
func Incompletef(format string, args ...any) error {
	return &cli.Failure{Status: ExitIncomplete, Err: fmt.Errorf(format, args...)}
}

// Shortfall is one way in which restored data differ, or can differ, from the chosen state of the cluster.
type Shortfall struct {
	Problem string   `json:"problem"`
	Remedy  string   `json:"remedy,omitempty"` // other than accepting the loss
	Tables  []string `json:"-"`                // that it concerns, as DATABASE.TABLE; nil: all data
}

// String returns the problem with its remedy.
func (s Shortfall) String() string {
	if s.Remedy == "" {
		return s.Problem
	}
	return s.Problem + "; " + s.Remedy
}

// Refusal is the error of a restore that has changed nothing because of shortfalls.
type Refusal []Shortfall

func (r Refusal) Error() string {
	return "nothing is restored, because " + join(r) + ". To restore in spite of this, add --accept-loss"
}

// join returns the first shortfalls as sentences, and counts the others.
func join(list []Shortfall) string {
	const limit = 20
	var sentences []string
	for _, s := range list[:min(limit, len(list))] {
		sentences = append(sentences, s.String())
	}
	if len(list) > limit {
		sentences = append(sentences, fmt.Sprintf("there are %d more problems", len(list)-limit))
	}
	return strings.Join(sentences, ". Also, ")
}

// Ledger has the shortfalls of one restore.
type Ledger struct {
	IsAccepted bool // the operator has given --accept-loss
	// Covers reports whether DATABASE.TABLE is restored; nil: all tables are.
	Covers func(table string) bool
	Printf func(format string, args ...any)

	hasLoss bool
	late    []Shortfall
}

// Check returns a Refusal with the shortfalls that concern the restore. If they are accepted, it prints them instead.
// The caller must not have replaced anything yet.
func (l *Ledger) Check(found ...Shortfall) error {
	found = slices.DeleteFunc(slices.Clone(found), func(s Shortfall) bool {
		return s.Tables != nil && l.Covers != nil && !slices.ContainsFunc(s.Tables, l.Covers)
	})
	if len(found) > 0 && !l.IsAccepted {
		return Refusal(found)
	}
	for _, s := range found {
		l.hasLoss = true
		l.Printf("WARNING: %s", s.Problem)
	}
	return nil
}

// HasLoss reports whether Check has accepted a shortfall.
func (l *Ledger) HasLoss() bool { return l.hasLoss }

// AddLate adds shortfalls that show too late for a refusal, or that the operator can only repair after the restore.
func (l *Ledger) AddLate(found ...Shortfall) { l.late = append(l.late, found...) }

// Finish returns the result of a restore that has written its data: an error with the status ExitIncomplete if it has
// late shortfalls. If they are accepted, it prints them instead.
func (l *Ledger) Finish() error {
	if len(l.late) > 0 && !l.IsAccepted {
		return Incompletef("the data are restored, but %s", join(l.late))
	}
	for _, s := range l.late {
		l.Printf("WARNING: %s", s)
	}
	return nil
}

// IdleEvent returns the late shortfall for an event that another node than that of the backup has created.
func IdleEvent(name string) Shortfall {
	return Shortfall{
		Problem: "the event " + name + " runs on no node, because the backup does not show whether another node had enabled it",
		Remedy:  "to run it, execute on one node: ALTER EVENT " + name + " ENABLE",
	}
}
