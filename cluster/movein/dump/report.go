package dump

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Report describes what a dump has, and what the import changes.
type Report struct {
	Databases []string       `json:"databases"`
	Tables    int            `json:"tables"`
	Accounts  []string       `json:"accounts"` // and roles
	Converted []Conversion   `json:"converted"`
	Skipped   map[string]int `json:"skipped"` // the number of statements for each reason
	// WithoutPrimaryKey and Events are also in Warnings, with the remedy.
	WithoutPrimaryKey []string `json:"without_primary_key"`
	Events            []string `json:"events"`
	// Losses say what the cluster would lack or get wrong, with the remedy. Warnings lose nothing that is in the dump.
	Losses   []string `json:"losses"`
	Warnings []string `json:"warnings"`
}

// Conversion is a table or sequence that becomes InnoDB.
type Conversion struct {
	Table  string `json:"table"`
	Engine string `json:"engine"` // in the dump
}

// NewReport returns a report whose lists are [] in JSON, not null.
func NewReport() Report {
	return Report{
		Databases: []string{}, Accounts: []string{}, Converted: []Conversion{}, Skipped: map[string]int{},
		WithoutPrimaryKey: []string{}, Events: []string{}, Losses: []string{}, Warnings: []string{},
	}
}

// The reasons for which a statement is skipped.
const (
	skippedSystem      = "system databases"
	skippedOwnAccount  = "accounts of the cluster"
	skippedLock        = "locks and transactions"
	skippedReplication = "replication and server settings"
	skippedLocal       = "objects that Galera does not replicate"
	skippedReport      = "reports and maintenance"
	skippedNeedless    = "without an effect"
)

// dumpExactly is the remedy for what mariadb-dump leaves out.
const dumpExactly = "make the dump with holdfast-cluster dump"

// The formats of the losses. Each gets a list of names.
const (
	lostStatement = "the dump ends within a statement, which begins in line %s; " + dumpAgain + "; if the file is complete, end it with a semicolon"
	lostEnd       = "the dump ends in line %s, before the statements that close it; " + dumpAgain
	lostEndMark   = "a dump made with %s has no last line that proves it complete; dump without this option"
	lostByDump    = "the dump lacks objects that could not be read: %s; repair them or grant the privileges on the old server, and dump again"
	lostTable     = "tables that are not imported, because their engine stores no rows of its own: %s; replace them, for example with views"
	lostDependent = "not imported, because an object is neither imported nor in the cluster: %s; import that object too, or remove what needs it"
	lostNeed      = "would not work, because an object is neither imported nor in the cluster: %s; import that object too (routines need --routines)"
	lostDefiner   = "would fail with error 1449, because the DEFINER is neither in the dump nor in the cluster: %s; " +
		"create the account with its privileges first, or dump with --system=users"
	lostLocal     = "not imported, because each node needs files or settings for it: %s; add it on every node first"
	lostPlugin    = "accounts that are not imported, because the cluster lacks their plugin: %s; install it on every node, or use another one"
	lostGrantee   = "grants that are not imported, because the account or role is neither imported nor in the cluster: %s; create it first"
	lostHost      = "accounts that cannot log in, because the nodes do not resolve names (skip_name_resolve): %s; give them an IP address with RENAME USER"
	lostAccounts  = "accounts that the dump has only as rows of the database mysql, which Galera does not replicate: %s; dump with --system=users"
	lostRoutines  = "routines and events that the dump has only as rows of the database mysql: %s; dump with --routines --events"
	lostTimeZones = "the old server has time zones in %s, and the cluster has none; load them first, as the handbook describes"
	lostEngine    = "routines and events that create a table which Galera does not replicate: %s; change them to ENGINE=InnoDB"
	lostView      = "views that are not imported, because the cluster refuses a view of a system table or a sequence: %s; use the query itself, or a routine"
	lostCollation = "collations that the cluster lacks, so that texts would be compared by their bytes: %s; use another collation"
	lostDigits    = "FLOAT columns whose values mariadb-dump has rounded to six digits: %s; " + dumpExactly
	lostHistory   = "system-versioned tables whose history is not in the dump: %s; " + dumpExactly + " (a history by transaction IDs cannot move)"
	lostLabels    = "ENUM and SET columns whose labels have a question mark in the place of a character: %s; " + dumpExactly
	lostOffset    = "tables with TIMESTAMP values in an unknown time zone: %s; dump without --skip-tz-utc"

	lostMySQLDigits = "FLOAT columns whose values the dump has rounded to six digits: %s; " +
		"change them to DOUBLE on the old server, and dump again"
)

// The formats of the warnings.
const (
	warnedKey      = "tables without a primary key: %s; a large change of such a table stops all writes, so add a key with ALTER TABLE ... ADD PRIMARY KEY"
	warnedEvent    = "events: %s; they run on the node with the floating IP if the scheduler is on: SET GLOBAL event_scheduler=ON"
	warnedSequence = "sequences that get NOCACHE, because Galera refuses a cache: %s; if gaps are acceptable, use ALTER SEQUENCE ... INCREMENT BY 0 CACHE 1000"
	warnedFloat    = "FLOAT columns: %s; they get the values of the dump, which has at most six of the old server's digits"
	warnedRenamed  = "collations of MySQL that get their counterpart in MariaDB: %s"
)

// note is a kind of loss or warning.
type note struct {
	format string
	isLoss bool
}

// lose notes that the cluster would lack something.
func (f *filter) lose(format, name string) { f.addNote(note{format, true}, name) }

// warn notes something that needs the operator's attention.
func (f *filter) warn(format, name string) { f.addNote(note{format, false}, name) }

// addNote adds a name to a note. The copy frees the statement that the name is from.
func (f *filter) addNote(n note, name string) {
	if f.notes[n] == nil {
		f.notes[n] = map[string]bool{}
	}
	if !f.notes[n][name] {
		f.notes[n][strings.Clone(name)] = true
	}
}

// finishReport adds what depends on the whole dump.
func (f *filter) finishReport() {
	r := &f.report
	for _, o := range slices.SortedFunc(maps.Keys(f.objects), func(a, b Object) int { return cmp.Compare(a.String(), b.String()) }) {
		f.reportObject(o, f.objects[o])
	}
	for name := range f.listedAccounts {
		// Each cluster has PUBLIC, but not the grants of the old server to it.
		if (!f.accounts[name] || name == "PUBLIC") && !f.createdAccounts[name] && !f.skippedAccounts[name] {
			f.lose(lostAccounts, name)
		}
	}
	for o := range f.listedObjects {
		if f.isMissing(o) {
			f.lose(lostRoutines, o.String())
		}
	}
	for n, names := range f.notes {
		line := fmt.Sprintf(n.format, strings.Join(slices.Sorted(maps.Keys(names)), ", "))
		if n.isLoss {
			r.Losses = append(r.Losses, line)
		} else {
			r.Warnings = append(r.Warnings, line)
		}
	}
	slices.Sort(r.Losses)
	slices.Sort(r.Warnings)
}

// reportObject reports an object as it is at the end of the dump. Dumps replace some tables with views, and
// add keys after the rows.
func (f *filter) reportObject(o Object, d *definition) {
	r, name := &f.report, o.String()
	if d.engine != "" {
		r.Converted = append(r.Converted, Conversion{name, d.engine})
	}
	switch d.word {
	case "table":
		if r.Tables++; !d.hasKey {
			r.WithoutPrimaryKey = append(r.WithoutPrimaryKey, name)
			f.warn(warnedKey, name)
		}
	case "event":
		r.Events = append(r.Events, name)
		f.warn(warnedEvent, name)
	}
	if d.definer != "" && !f.accounts[f.resolve(d.definer)] {
		f.lose(lostDefiner, fmt.Sprintf("the %s %s (%s)", d.word, name, d.definer))
	}
	for _, needed := range d.needs {
		if f.isMissing(needed) {
			f.lose(lostNeed, fmt.Sprintf("the %s %s (needs %s)", d.word, name, needed))
		}
	}
}
