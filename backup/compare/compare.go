package compare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"holdfast/backup/server"
)

// Summary has the digests of one server.
type Summary struct {
	definitions map[object]reading
	roles       map[roleGrant]bool
	rows        map[object]reading // of the chosen tables
	tables      int                // the number of all tables
}

// object is a thing with a name in the server.
type object struct {
	kind     string // as in messages: table, view, account and so on
	database string // "" for an object that is in no database
	name     string
}

// String returns the object for messages.
func (o object) String() string {
	name := o.name
	if o.database != "" {
		name = o.database + "." + name
	}
	return "the " + o.kind + " " + printable(name)
}

// printable returns a text for messages. Any user may choose a name that controls a terminal.
func printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// reading is what a server has returned for the definition or the rows of an object.
type reading struct {
	digest  string
	rows    int64
	failure string // the error of the server, if it could not read the object
}

// Read reads the schema, the accounts, and the rows of the smallest tables, up to limitBytes in total.
// The sizes are the estimates of the server. An object that the server cannot open is no error.
func Read(ctx context.Context, c server.Client, limitBytes int64) (Summary, error) {
	s, tables, err := readDefinitions(ctx, c)
	if err != nil {
		return Summary{}, err
	}
	if s.rows, err = readRows(ctx, c, chooseTables(tables, limitBytes)); err != nil {
		return Summary{}, err
	}
	// Rows that the backup cannot return say nothing about the replay.
	maps.DeleteFunc(s.rows, func(_ object, r reading) bool { return r.failure != "" })
	for _, t := range tables {
		if !t.isSequence {
			s.tables++
		}
	}
	return s, nil
}

// Check compares the server after a replay with the backup from which want was read. It returns ""
// if they are equal, and else a sentence with the first differences. The sentence has neither the
// content of a row nor a password hash.
func (want Summary) Check(ctx context.Context, c server.Client) (difference string, err error) {
	got, _, err := readDefinitions(ctx, c)
	if err != nil {
		return "", err
	}
	var tables []object
	for _, o := range sortedObjects(want.rows) {
		if got.definitions[o] == want.definitions[o] { // else the definition is the difference
			tables = append(tables, o)
		}
	}
	if got.rows, err = readRows(ctx, c, tables); err != nil {
		return "", err
	}
	return sentence(want.differences(got)), nil
}

// String returns what is compared.
func (want Summary) String() string {
	switch {
	case len(want.rows) == 0:
		return "the schema and the accounts, but no rows"
	case want.tables == 1:
		return "the schema, the accounts, and the rows of 1 of 1 table"
	}
	return fmt.Sprintf("the schema, the accounts, and the rows of %d of %d tables", len(want.rows), want.tables)
}

// differences returns a clause for each object that is different after the replay.
func (want Summary) differences(got Summary) []string {
	var found []string
	all, hasOtherRoles := maps.Clone(got.definitions), accountsWithOtherRoles(want.roles, got.roles)
	maps.Copy(all, want.definitions)
	for _, o := range sortedObjects(all) {
		backup, isInBackup := want.definitions[o]
		replay, isInReplay := got.definitions[o]
		how := ""
		switch {
		case !isInReplay:
			how = "is in the backup, but is missing after the replay"
		case !isInBackup:
			how = "exists after the replay, but is not in the backup"
		case backup.failure != "": // a damaged table of one node is no fault of the replay
		case replay.failure != "":
			how = "cannot be opened after the replay (" + replay.failure + ")"
		case replay.digest != backup.digest && o.kind == kindAccount, hasOtherRoles[o]:
			how = "has other privileges, options or another password after the replay than in the backup"
		case replay.digest != backup.digest:
			how = "has another definition after the replay than in the backup"
		default:
			how = rowDifference(want.rows[o], got.rows[o])
		}
		if how != "" {
			found = append(found, o.String()+" "+how)
		}
	}
	return found
}

// rowDifference returns how the rows of a table differ; "" if they do not.
func rowDifference(backup, replay reading) string {
	switch {
	case replay.failure != "":
		return "cannot be read after the replay (" + replay.failure + ")"
	case replay.rows != backup.rows:
		return fmt.Sprintf("has %s after the replay, but %d in the backup", count(replay.rows, "row"), backup.rows)
	case replay.digest != backup.digest:
		return fmt.Sprintf("has other values in its %s after the replay than in the backup", count(replay.rows, "row"))
	}
	return ""
}

// namedDifferences is how many differences a sentence names.
const namedDifferences = 3

// sentence joins the first differences, and counts the others.
func sentence(differences []string) string {
	if more := len(differences) - namedDifferences; more > 0 {
		return strings.Join(differences[:namedDifferences], "; ") + "; and " + count(int64(more), "more difference")
	}
	return strings.Join(differences, "; ")
}

// count returns a number with its noun.
func count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// sortedObjects returns the objects in the order of messages: a missing database comes before its tables.
func sortedObjects(readings map[object]reading) []object {
	return slices.SortedFunc(maps.Keys(readings), func(a, b object) int {
		return cmp.Or(cmp.Compare(a.database, b.database), cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind))
	})
}
