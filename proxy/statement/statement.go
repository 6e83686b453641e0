// Package statement finds out from the text of a statement what the proxy may do with it. It does no I/O.
//
// Only the forms that it lists are repeated, or leave a session that can be restored. Any other text is Unknown.
package statement

import (
	"maps"
	"slices"
)

// Kind says how a statement takes part in a transaction.
type Kind byte

// The kinds of statements. Each but Once can run again if its transaction has not committed.
const (
	Once       Kind = iota // may commit by itself, so it never runs again: DDL, CALL, several statements
	Read                   // writes only through a function or a view
	Write                  // changes rows, and never commits an open transaction
	Setting                // SET and USE: the server reports the result
	Begin                  // commits an open transaction
	Commit                 // without CHAIN or RELEASE
	Rollback               // of the whole transaction
	Savepoint              // SAVEPOINT and RELEASE SAVEPOINT
	RollbackTo             // a savepoint
)

// Trait is a set of properties of a statement.
type Trait uint32

// The traits. Those with Reads use what an earlier statement has left in the session.
const (
	Unknown Trait = 1 << iota // may leave state that the server does not report
	Mixes                     // is several statements that are not all settings
	Nests                     // runs other statements, so an error does not show that nothing has run
	ReadsRowCount
	ReadsFoundRows
	ReadsWarnings
	ReadsSequence
	ReadsConnectionID
	ReadsTracking // the variable session_track_system_variables
	Selects       // sets FOUND_ROWS()
	LocksRows     // FOR UPDATE
	Inserts       // may generate auto-increment values
	Ignores       // skips a row with a duplicate key
	Updates       // ON DUPLICATE KEY UPDATE
	Replaces
	SetsInsertID   // LAST_INSERT_ID(value)
	SetsAutocommit // may commit
	SetsVariables  // the server reports a change of state, which Variables, Constants and Effects explain
	UsesNamedLocks
	Renames // a table, which may be a temporary one
	Kills
	EndsWithComment // after its semicolon, which the server can answer as a second statement
)

// Statement is what the text of one or several statements shows.
type Statement struct {
	Kind      Kind
	Traits    Trait
	Variables []string          // the system variables that it sets, in lower case
	Defaults  []string          // those of them that it sets to DEFAULT
	Overrides []string          // the system variables of SET STATEMENT
	Constants map[string]string // the user variables that it sets to constants, with their values as SQL
	Effects   []Effect
	Calls     []string   // what may be a stored routine that it calls or a table whose triggers it runs, in upper case
	Target    Table      // of an INSERT
	Kill      *Kill      // for a single KILL with a number
	First     *Statement // of a text with several semicolons. They may all be in the body of one routine.
}

// Table is the name of a table. The database can be empty.
type Table struct{ Database, Name string }

// Kill is a statement that ends a connection or its query.
type Kill struct {
	Verb    string // the statement without the ID
	ID      uint64
	IsQuery bool
}

// Class is a kind of state that only one connection can have.
type Class byte

// The classes, and what Holding.Name is for each.
const (
	UserVariable   Class = iota + 1 // its name in lower case
	SystemVariable                  // likewise
	NamedLock                       // a constant expression, or Parameter
	TemporaryTable                  // its name
	Prepared                        // the name of SQL's PREPARE in lower case
	ReadLock                        // of FLUSH TABLES
	Snapshot                        // of START TRANSACTION WITH CONSISTENT SNAPSHOT
)

// Parameter stands for the first parameter of a prepared statement.
const Parameter = "?"

// Holding is one thing that a session holds. Without a name, it is any of its class.
type Holding struct {
	Class          Class
	Database, Name string
}

// Effect is a holding that a statement may acquire, or that it releases if it succeeds.
type Effect struct {
	Holding
	Releases bool
}

// Has reports whether the statement has one of these traits.
func (s *Statement) Has(t Trait) bool { return s.Traits&t != 0 }

// Classify returns what the text of a query shows.
func Classify(sql []byte, mode Mode) Statement {
	p := parser{lexer: newLexer(sql, mode)}
	var first Statement
	count, firstEnd, semicolons := 0, 0, 0
	for !p.isDone() {
		if p.advance(); p.token.typ == end {
			semicolons += p.token.end - p.token.start
			continue
		}
		kind := p.parseStatement()
		p.skipRest()
		if count++; count == 1 {
			p.Kind, firstEnd, semicolons = kind, p.token.end, 0
			first = p.finish()
			first.Constants = maps.Clone(first.Constants)
			continue
		}
		p.join(first.Kind, kind)
	}
	p.IsUnsure = p.IsUnsure || p.InComment // it is not closed
	s := p.finish()
	switch {
	case count > 1:
		s.First = new(first)
	case count == 0, s.Has(Unknown), isBlank(sql[firstEnd:]):
	case semicolons > 0: // an empty statement is a syntax error
		s.Kind, s.Kill = Once, nil
	default:
		s.Traits |= EndsWithComment
	}
	return s
}

// isBlank reports whether the server cuts a text off the end of a query.
func isBlank(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c != ';' && c != ' ' && (c < '\t' || c > '\r') })
}

// join makes the present statement one of several.
func (p *parser) join(first, kind Kind) {
	for name := range p.Constants { // after an error in the middle, it is not known which of them were set
		p.acquire(UserVariable, name)
	}
	p.Kill, p.Constants, p.Defaults = nil, nil, nil
	if kind != Setting || first != Setting {
		p.Traits |= Mixes
	}
	if p.Has(Mixes | SetsAutocommit) {
		p.Kind = Once
	}
	// Later statements are read with the new settings.
	p.IsUnsure = p.IsUnsure || p.Has(SetsVariables) && hasByteThatDependsOnSettings(p.sql)
}

func (p *parser) finish() Statement {
	s := p.Statement
	if p.IsUnsure {
		s.Traits |= Unknown
	}
	if s.Has(Unknown) {
		s.Kind, s.Kill = Once, nil
	}
	return s
}

func hasByteThatDependsOnSettings(sql []byte) bool {
	return slices.ContainsFunc(sql, func(c byte) bool { return c == '\\' || c >= 0x80 })
}
