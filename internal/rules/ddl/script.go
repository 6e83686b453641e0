package ddl

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// Script follows the settings of a file of statements, whose session nobody can ask in advance.
type Script struct{ settings map[string]string }

// Assign takes one assignment of SET to a variable of the session.
func (c *Script) Assign(a sqltext.Tokens) {
	name, at := strings.ToLower(a.At(0).Value()), a.Skip(1, ":", "=")
	// The last two have no effect in a prefix.
	if !slices.Contains(carried, name) || slices.Contains([]string{"old_mode", "max_statement_time"}, name) {
		return
	}
	if delete(c.settings, name); len(a) == at+1 && !a[at].Is("DEFAULT") { // a dump restores a value from a variable
		if c.settings == nil {
			c.settings = map[string]string{}
		}
		c.settings[strings.Clone(name)] = strings.Clone(a[at].Text)
	}
}

// Prefix returns what must stand before a statement, so that the other nodes run it with the same settings.
func (c *Script) Prefix(s sqltext.Tokens) string {
	isAlter := s.StartsWith("ALTER TABLE", "ALTER ONLINE", "ALTER IGNORE", "CREATE INDEX", "CREATE UNIQUE INDEX")
	if !isAlter && (!s.StartsWith("CREATE TABLE", "CREATE OR REPLACE TABLE") || hasQuery(s)) {
		return ""
	}
	hasZone := isAlter
	for i := range s { // each dump sets the zone, but few tables depend on it
		hasZone = hasZone || s[i].Is("DEFAULT") && s.At(i+1).Kind == sqltext.Literal && s.Index("TIMESTAMP") >= 0
	}
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(c.settings)) {
		// Each dump also switches the notes off. They count in the vote on a statement that fails, which a dump's own do not.
		isNotes := name == "sql_notes" || name == "note_verbosity"
		switch {
		case name == "time_zone" && !hasZone, isNotes && (!isAlter || s.Index("KEYS") >= 0):
		case name == "sql_notes":
			settings = append(settings, withoutNotes)
		default:
			settings = append(settings, name+" = "+c.settings[name])
		}
	}
	if settings == nil {
		return ""
	}
	return "SET STATEMENT " + strings.Join(settings, ", ") + " FOR "
}
