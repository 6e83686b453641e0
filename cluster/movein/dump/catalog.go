package dump

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"holdfast/internal/base/sqltext"
)

// The kinds of objects. Each kind has names of its own.
const (
	Table     = "TABLE" // also a view or a sequence
	Procedure = "PROCEDURE"
	Function  = "FUNCTION"
	Trigger   = "TRIGGER"
	Event     = "EVENT"
)

// Object is something that a database has.
type Object struct{ Kind, Database, Name string }

// NewObject returns an object that equals another one if the server takes them for the same. The copies free
// the statement that the names are from.
func NewObject(kind, database, name string) Object {
	switch kind = strings.ToUpper(kind); kind {
	case "VIEW", "SEQUENCE", Table:
		kind = Table
	case Procedure, Function, Event:
		name = strings.ToLower(name)
	}
	return Object{strings.Clone(kind), strings.Clone(database), strings.Clone(name)}
}

// String returns the name for messages.
func (o Object) String() string { return o.Database + "." + o.Name }

// definition is what the later statements need to know about an object.
type definition struct {
	isOld   bool     // the cluster has it from before the import
	word    string   // table, view, trigger and so on
	definer string   // the account with whose privileges it runs
	needs   []Object // without which it does not work

	// Only for a table:
	columns                               []column // if the values of one of them are checked
	engine                                string   // in the dump, unless it is InnoDB
	hasRows, hasKey, hasTime, isVersioned bool
}

// catalog has what the cluster has after the statements so far.
type catalog struct {
	databases map[string]string // with the table option for their character set
	objects   map[Object]*definition
	accounts  map[string]bool
	isOpaque  bool // a procedure may have created other objects

	usedDatabases, changedDatabases  map[string]bool
	overwritten, overwrittenTriggers []Object // old objects that the dump creates, but does not drop
	skipped                          map[Object]bool
	skippedAccounts, createdAccounts map[string]bool
	lentAccounts                     map[string]bool // see lendDefiners
	enumColumns                      map[string]bool // their names, without the table

	// What the old server had, by the rows of its database mysql.
	listedAccounts map[string]bool
	listedObjects  map[Object]bool
}

// newCatalog returns the catalog of the cluster before the import.
func newCatalog(target Target) catalog {
	c := catalog{
		databases: map[string]string{}, objects: map[Object]*definition{}, accounts: map[string]bool{},
		usedDatabases: map[string]bool{}, changedDatabases: map[string]bool{}, skipped: map[Object]bool{}, skippedAccounts: map[string]bool{},
		createdAccounts: map[string]bool{}, lentAccounts: map[string]bool{}, enumColumns: map[string]bool{},
		listedAccounts: map[string]bool{}, listedObjects: map[Object]bool{},
	}
	maps.Copy(c.accounts, target.Accounts)
	for name, collation := range target.Databases {
		c.databases[name] = "COLLATE " + collation
	}
	for o := range target.Objects {
		c.objects[o] = &definition{isOld: true, hasRows: true}
		c.usedDatabases[o.Database] = c.usedDatabases[o.Database] || o.Kind == Table
	}
	return c
}

// addDatabase adds a database, unless the catalog has it.
func (f *filter) addDatabase(name, charsetOption string) {
	if _, exists := f.databases[name]; !exists {
		f.databases[strings.Clone(name)] = cmp.Or(charsetOption, "COLLATE "+cmp.Or(f.target.Collation, "utf8mb4_general_ci"))
	}
}

// dropDatabase removes a database with its objects.
func (c *catalog) dropDatabase(name string) {
	delete(c.databases, name)
	maps.DeleteFunc(c.objects, func(o Object, _ *definition) bool { return o.Database == name })
}

// add adds an object that the dump creates.
func (c *catalog) add(o Object, d *definition) {
	c.dropFirst(o)
	c.objects[o] = d
	delete(c.skipped, o)
}

// dropFirst has an old object dropped before the first statement of the dump.
func (c *catalog) dropFirst(o Object) {
	switch old := c.objects[o]; {
	case old == nil || !old.isOld:
	case o.Kind == Trigger:
		c.overwrittenTriggers = append(c.overwrittenTriggers, o)
	default:
		c.overwritten = append(c.overwritten, o)
	}
}

// skip notes that the cluster does not get an object of the dump.
func (c *catalog) skip(o Object) verdict {
	c.skipped[o] = true
	return skippedLocal
}

// numbers matches the tables of the engine SEQUENCE, which each database has.
var numbers = regexp.MustCompile(`^seq_\d+_to_\d+`)

// isMissing reports whether the cluster certainly lacks an object.
func (c *catalog) isMissing(o Object) bool {
	return c.skipped[o] || c.objects[o] == nil && !c.isOpaque && !IsSystemDatabase(o.Database) && !numbers.MatchString(o.Name)
}

// lookUp returns the table whose name begins at an index. An unknown table has an empty definition.
func (f *filter) lookUp(s sqltext.Tokens, at int) (Object, *definition) {
	o := f.qualify(s, at, Table)
	if d := f.objects[o]; d != nil {
		return o, d
	}
	return o, &definition{}
}
