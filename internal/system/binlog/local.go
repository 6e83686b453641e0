package binlog

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
)

// LocalChange is a change of a table that is no transaction of the cluster, such as one with wsrep_on=0 or
// wsrep_OSU_method=RSU. The server logs it with another GTID domain, and no replay applies it.
type LocalChange struct {
	Time  time.Time // of its end
	Table string    // DATABASE.TABLE
	verb  string    // of a statement, in upper case; "": rows have changed
}

// ReadLocalChanges returns the local changes from a time on. domain is that of the cluster. It leaves out the tables of
// the server itself, a table that was created and dropped again, and the rows of sequences and of engines without
// transactions.
func ReadLocalChanges(ctx context.Context, files []string, domain uint32, since time.Time, keys ...[]byte) ([]LocalChange, error) {
	var changes []LocalChange
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil || info.ModTime().Before(since) { // the server deletes its oldest file
			continue
		}
		r := changeReader{domain: domain}
		err = ReadEvents(ctx, file, func(e Event) bool {
			for _, c := range r.readEvent(e) {
				if c.Time.After(info.ModTime()) { // a client can set its own time
					c.Time = info.ModTime()
				}
				if !c.Time.Before(since) && !strings.HasPrefix(c.Table, "mysql.") && !strings.HasPrefix(c.Table, "sys.") {
					changes = addChange(changes, c)
				}
			}
			return true
		}, keys...)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
	}
	return changes, nil
}

// addChange returns the changes with one more. It keeps only the first and the last change of each table.
func addChange(changes []LocalChange, c LocalChange) []LocalChange {
	isOfTable := func(other LocalChange) bool { return other.Table == c.Table }
	first := slices.IndexFunc(changes, isOfTable)
	if first < 0 {
		return append(changes, c)
	}
	if changes[first].verb == "CREATE" && c.verb == "DROP" {
		return slices.DeleteFunc(changes, isOfTable)
	}
	return append(append(changes[:first+1], slices.DeleteFunc(changes[first+1:], isOfTable)...), c)
}

// changeReader finds the local changes in the events of a binary log.
type changeReader struct {
	domain  uint32
	isLocal bool          // the current transaction
	pending []LocalChange // its changes of rows
}

// readEvent returns the changes that an event completes.
func (r *changeReader) readEvent(e Event) []LocalChange {
	switch {
	case e.Kind == GTIDEvent:
		r.isLocal, r.pending = e.GTID.Domain != r.domain, nil
	case !r.isLocal:
	case e.Kind == TableEvent:
		if c := (LocalChange{Table: e.Database + "." + e.Table}); !slices.Contains(r.pending, c) {
			r.pending = append(r.pending, c)
		}
	case e.Kind == XIDEvent:
		for i := range r.pending {
			r.pending[i].Time = e.Time
		}
		return r.pending
	case e.Kind == QueryEvent:
		return parseDefinition(e.Text, e.Database, e.Time.Add(e.duration))
	}
	return nil
}

// namePattern matches the name of a database or a table.
const namePattern = "(`(?:[^`]|``)+`|\"[^\"]+\"|[\\w$\\x{80}-\\x{ffff}]+)"

var ( //nolint:gochecknoglobals // constants
	comment = regexp.MustCompile(`(?s)/\*M?!\d*|/\*.*?\*/|\*/|(?m)^\s*(?:-- |#)[^\n]*`)
	// definition matches a statement that changes the definition of a table, up to the name of that table.
	definition = regexp.MustCompile(`(?is)^\s*(?:(CREATE|ALTER|DROP|RENAME)(?:\s+(?:OR\s+REPLACE|ONLINE|IGNORE))*\s+TABLES?\b|TRUNCATE(?:\s+TABLE)?\b` +
		`|(?:CREATE|DROP)(?:\s+(?:OR\s+REPLACE|UNIQUE|FULLTEXT|SPATIAL|VECTOR))*\s+(?:INDEX|(?:DEFINER\s*=\s*\S+\s+)?TRIGGER)\b.*?\bON\b)(?:\s+IF(?:\s+NOT)?\s+EXISTS\b)?`)
	// tableName matches the next table in a list.
	tableName = regexp.MustCompile(`(?i)^\s*(?:` + namePattern + `\s*\.\s*)?` + namePattern + `(\s*,|\s+TO\b)?`)
)

// parseDefinition returns a change for each table whose definition a statement changes. database is its default one.
func parseDefinition(statement, database string, at time.Time) (changes []LocalChange) {
	statement = comment.ReplaceAllString(statement, " ")
	head := definition.FindStringSubmatch(statement)
	if head == nil {
		return nil
	}
	for rest := statement[len(head[0]):]; ; {
		name := tableName.FindStringSubmatch(rest)
		if name == nil {
			return changes
		}
		c := LocalChange{Time: at, Table: database + "." + sqltext.Unquote(name[2]), verb: strings.ToUpper(head[1])}
		if name[1] != "" {
			c.Table = sqltext.Unquote(name[1]) + "." + sqltext.Unquote(name[2])
		}
		if changes, rest = append(changes, c), rest[len(name[0]):]; name[3] == "" {
			return changes
		}
	}
}
