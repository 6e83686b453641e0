package equal

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/definition"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// buckets divides the objects, so that equal nodes send each other a few kilobytes, however many tables they have.
const buckets = 128

// entry is the definition of an object on one node.
type entry struct {
	equality.Object
	Digest string `json:"digest,omitempty"`
	// IsLocal: correct nodes can differ in this object, if any of them reports so.
	IsLocal bool `json:"local,omitempty"`
	HasRows bool `json:"rows,omitempty"`
	// Core is the digest of a table without its indexes that are not unique. It counts if any node reports IsAltered.
	Core      string `json:"core,omitempty"`
	IsAltered bool   `json:"altered,omitempty"`
}

// file is what the server keeps in the files of one table or view.
type file struct {
	stamp    string    // changes with the files; "" if they must be read each time
	modified time.Time // of the files
	isStale  bool
	changed  time.Time // when a new stamp was found; zero for the first reading of the service
	entries  []entry
	columns  map[string]column
	sources  map[equality.Object]source // of the view, or of the triggers
	former   map[equality.Object]source // the same before the last change of the files; nil if that is unknown
}

// column is what decides the values of a column.
type column struct {
	kind  string
	since time.Time // zero for the first reading of the service
}

// catalog has the definitions of a server. It reads a table again only if its files have changed. So it needs no list of
// what a statement can touch, and opens no table that no DDL has opened.
type catalog struct {
	lock    sync.Mutex
	files   map[sqltext.TableName]file
	others  []entry
	grants  map[equality.Object]grant
	former  map[equality.Object]grant     // before the last change of each grant
	changed map[equality.Object]time.Time // when a change was last found
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawStdEncoding.EncodeToString(sum[:9])
}

func bucket(o equality.Object) int {
	return int(crc32.ChecksumIEEE([]byte(o.Database+"."+o.Name)) % buckets)
}

func (c *catalog) answer(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer) error {
	c.lock.Lock()
	defer c.lock.Unlock()
	// A foreign key follows its renamed parent without a change of a file. So nothing from the cache counts as a difference.
	for _, o := range r.Objects {
		if f, found := c.files[o.TableName()]; found {
			f.isStale = true
			c.files[o.TableName()] = f
		}
	}
	if r.Do != "list" {
		if err := c.refresh(ctx, conn); err != nil {
			return err
		}
	}
	var lines [buckets][]string
	for _, e := range c.entries() {
		b := bucket(e.Object)
		if lines[b] = append(lines[b], fmt.Sprintf("%q", []string{e.Kind, e.Database, e.Name, e.Digest})); slices.Contains(r.Buckets, b) ||
			slices.Contains(r.Objects, e.Object) {
			a.Entries = append(a.Entries, e)
		}
	}
	for i := 0; r.Do == "summary" && i < buckets; i++ {
		slices.Sort(lines[i])
		a.Sums = append(a.Sums, digest(strings.Join(lines[i], "")))
	}
	return nil
}

func (c *catalog) entries() []entry {
	all := slices.Clone(c.others)
	for _, f := range c.files {
		all = append(all, f.entries...)
	}
	return all
}

// changedTables returns the tables with replicated rows whose files have changed after a time, with their new columns.
func (c *catalog) changedTables(after time.Time) map[equality.Object][]string {
	c.lock.Lock()
	defer c.lock.Unlock()
	tables := map[equality.Object][]string{}
	for _, f := range c.files {
		if i := slices.IndexFunc(f.entries, func(e entry) bool { return e.HasRows }); i >= 0 && f.changed.After(after) {
			isOld := func(name string) bool { return !f.columns[name].since.After(after) }
			tables[f.entries[i].Object] = slices.DeleteFunc(slices.Sorted(maps.Keys(f.columns)), isOld)
		}
	}
	return tables
}

// changedAfter returns those of some objects whose definition has changed after a time. For rows, that of their table counts.
func (c *catalog) changedAfter(after time.Time, objects []equality.Object) (changed []entry) {
	c.lock.Lock()
	defer c.lock.Unlock()
	for _, o := range objects {
		if c.changed[definitionOf(o)].After(after) {
			changed = append(changed, entry{Object: o})
		}
	}
	return changed
}

func definitionOf(o equality.Object) equality.Object {
	if o.Kind == equality.Rows {
		o.Kind = equality.Table
	}
	return o
}

// noteChanges compares two readings of the same objects.
func (c *catalog) noteChanges(old, now []entry) {
	if c.others == nil { // the first reading
		return
	}
	count := map[entry]int{}
	for _, e := range slices.Concat(old, now) {
		count[e]++
	}
	for e, n := range count {
		if n == 1 {
			c.changed[e.Object] = time.Now()
		}
	}
}

// follow takes over the history of the reading before. found is the zero time in the first reading of the service.
func (f *file) follow(old file, found time.Time) {
	if f.changed, f.former = old.changed, old.former; !found.IsZero() && (f.stamp != old.stamp || old.entries == nil) {
		f.changed, f.former = found, map[equality.Object]source{}
		maps.Copy(f.former, old.sources)
	}
	for name, now := range f.columns {
		if now.since = found; old.columns[name].kind == now.kind {
			now.since = old.columns[name].since
		}
		f.columns[name] = now
	}
}

func (c *catalog) refresh(ctx context.Context, conn *mariadb.Conn) error {
	// The list has only names, so it opens no table.
	names, err := conn.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, @@datadir, BINARY CONVERT(TABLE_SCHEMA USING filename),"+
		" BINARY CONVERT(TABLE_NAME USING filename) FROM information_schema.TABLES WHERE "+definition.IsUserDatabase("TABLE_SCHEMA"))
	if err != nil {
		return err
	}
	if c.files == nil {
		c.files, c.changed, c.former = map[sqltext.TableName]file{}, map[equality.Object]time.Time{}, map[equality.Object]grant{}
	}
	maps.DeleteFunc(c.changed, func(_ equality.Object, at time.Time) bool { return time.Since(at) > time.Hour })
	listed := map[sqltext.TableName]bool{}
	for _, row := range names {
		name := sqltext.TableName{Database: row[0], Table: row[1]}
		if name == schemachange.TrialTable {
			continue
		}
		old := c.files[name]
		stamp, modified, hasNoTriggers := readStamp(filepath.Join(row[2:]...))
		if listed[name] = true; stamp != "" && stamp == old.stamp && !old.isStale {
			continue
		}
		f, err := readFile(ctx, conn, name, hasNoTriggers)
		if err != nil {
			return err
		}
		f.stamp, f.modified = stamp, modified
		f.follow(old, map[bool]time.Time{true: time.Now()}[c.others != nil])
		c.noteChanges(old.entries, f.entries)
		c.files[name] = f
	}
	for name, f := range c.files {
		if !listed[name] {
			c.noteChanges(f.entries, nil)
			delete(c.files, name)
		}
	}
	others, grants, err := readOthers(ctx, conn)
	if err != nil {
		return err
	}
	for _, o := range slices.AppendSeq(slices.Collect(maps.Keys(grants)), maps.Keys(c.grants)) {
		if c.others != nil && grants[o] != c.grants[o] {
			c.former[o] = c.grants[o]
		}
	}
	c.noteChanges(c.others, others)
	c.others, c.grants = others, grants
	return nil
}

// readStamp takes the path of a table without a suffix. The server replaces these files with each change.
func readStamp(path string) (stamp string, modified time.Time, hasNoTriggers bool) {
	for _, suffix := range []string{".frm", ".TRG"} {
		info, err := os.Stat(path + suffix)
		if hasNoTriggers = err != nil && stamp != ""; err != nil {
			break
		}
		stat := info.Sys().(*syscall.Stat_t)
		if stamp += fmt.Sprint(stat.Ino, stat.Size, stat.Ctim); info.ModTime().After(modified) {
			modified = info.ModTime()
		}
	}
	if info, err := os.Stat(path + ".ibd"); err == nil && stamp != "" { // DISCARD TABLESPACE changes only this file
		stamp += fmt.Sprint(" ", info.Sys().(*syscall.Stat_t).Ino)
	}
	return stamp, modified, hasNoTriggers
}

// readTriggersOrView takes many times as long as the definition of a table.
func readTriggersOrView(ctx context.Context, conn *mariadb.Conn, name sqltext.TableName) (f file, err error) {
	rows, err := conn.Query(ctx, sqltext.Statements(definition.OfTablesQuery(name))...)
	f.sources = map[equality.Object]source{}
	for _, row := range rows {
		o := equality.Object{Kind: row[0], Database: row[1], Name: row[2]}
		f.entries = append(f.entries, entry{Object: o, Digest: row[3]})
		if s, err := readSource(ctx, conn, o); err == nil { // a broken view has none
			f.sources[o] = s
		}
	}
	return f, err
}

func readFile(ctx context.Context, conn *mariadb.Conn, name sqltext.TableName, hasNoTriggers bool) (f file, err error) {
	rows, err := conn.Query(ctx, "SHOW CREATE TABLE "+name.Quoted())
	if isTable := err == nil && len(rows[0]) == 2; !isTable || !hasNoTriggers {
		var otherError error
		if f, otherError = readTriggersOrView(ctx, conn, name); otherError != nil || len(f.entries) > 0 && f.entries[0].Kind == equality.View {
			return f, otherError
		}
	}
	e := entry{Kind: equality.Table, Database: name.Database, Name: name.Table}
	isSequence := err == nil && sequenceOption.MatchString(rows[0][1])
	isInnoDB := err == nil && strings.Contains(rows[0][1], "\n) ENGINE=InnoDB")
	if e.IsLocal = err != nil; isSequence {
		rows, err = conn.Query(ctx, "SHOW CREATE SEQUENCE "+name.Quoted())
	}
	const lockWaitTimeout, interrupted = 1205, 1317
	if n := mariadb.Number(err); err == nil && isInnoDB {
		text := definition.WithoutLocalOptions(rows[0][1])
		e.Digest, e.HasRows = digest(text), !isSequence
		e.Core, f.columns = readLines(text)
	} else if err == nil { // Galera does not replicate its rows, and check reports the table. So only its existence counts.
		e.Digest = otherEngine
	} else if !conn.IsRefusal(ctx, err) || slices.Contains([]int{lockWaitTimeout, interrupted, mariadb.Deadlock, mariadb.NoSuchTable}, n) {
		return f, fmt.Errorf("%w: %w", errInterrupted, err)
	}
	for i := range f.entries { // the triggers of a table that is not replicated
		f.entries[i].IsLocal = !isInnoDB
	}
	f.entries = append(f.entries, e)
	return f, nil
}

const otherEngine = "other engine"

// readLines returns [entry.Core] and the columns of a table.
func readLines(text string) (core string, columns map[string]column) {
	columns = map[string]column{}
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.TrimSuffix(line, ","); !strings.HasPrefix(line, "  KEY ") {
			core += line + "\n"
		}
		if strings.HasPrefix(line, "  `") {
			s := sqltext.SplitHead(line, "", 1)
			kind, _, _ := strings.Cut(s[1].Before, " DEFAULT ")
			kind, _, _ = strings.Cut(kind, " COMMENT ")
			columns[s[0].Value()] = column{kind: kind}
		}
	}
	return digest(core), columns
}

var sequenceOption = regexp.MustCompile(`\n\) ENGINE=\w+[^\n']* SEQUENCE=1`)

// readOthers returns the objects without files of their own.
func readOthers(ctx context.Context, conn *mariadb.Conn) ([]entry, map[equality.Object]grant, error) {
	entries := []entry{}
	rows, err := conn.Query(ctx, sqltext.Statements(definition.WithoutFilesQuery())...)
	for _, row := range rows {
		entries = append(entries, entry{Kind: row[0], Database: row[1], Name: row[2], Digest: row[3]})
	}
	if err == nil {
		rows, err = conn.Query(ctx, sqltext.Statements(definition.AccountsQuery)...)
	}
	if err != nil {
		return nil, nil, err
	}
	for name, text := range definition.Accounts(rows) {
		entries = append(entries, entry{Kind: "account", Name: name, Digest: digest(text)})
	}
	grants, err := readGrants(ctx, conn)
	for o, g := range grants { // CREATE ROLE grants the role to its user, with the ADMIN OPTION
		entries = append(entries, entry{Object: o, Digest: fmt.Sprint(g.isAdmin), IsLocal: g.isAdmin && !g.isProxy})
	}
	return entries, grants, err
}
