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

	"holdfast/internal/definition"
	"holdfast/internal/equality"
	"holdfast/internal/mariadb"
	"holdfast/internal/sqltext"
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
}

// file is what the server keeps in the files of one table or view.
type file struct {
	stamp   string    // changes with the files; "" if they must be read each time
	changed time.Time // when a new stamp was found; zero for the first reading of the service
	entries []entry
	sources map[equality.Object]source // of the view, or of the triggers
}

// catalog has the definitions of a server. It reads a table again only if its files have changed. So it needs no list of
// what a statement can touch, and opens no table that no DDL has opened.
type catalog struct {
	lock     sync.Mutex
	files    map[sqltext.TableName]file
	others   []entry
	replaced map[equality.Object]source // the definition before the present one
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
			f.stamp = ""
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

// changedTables returns the tables with replicated rows whose files have changed after a time.
func (c *catalog) changedTables(after time.Time) (tables []equality.Object) {
	c.lock.Lock()
	defer c.lock.Unlock()
	for _, f := range c.files {
		if i := slices.IndexFunc(f.entries, func(e entry) bool { return e.HasRows }); i >= 0 && f.changed.After(after) {
			tables = append(tables, f.entries[i].Object)
		}
	}
	return slices.SortedFunc(slices.Values(tables), equality.Compare)
}

func (c *catalog) refresh(ctx context.Context, conn *mariadb.Conn) error {
	// The list has only names, so it opens no table.
	names, err := conn.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, @@datadir, BINARY CONVERT(TABLE_SCHEMA USING filename),"+
		" BINARY CONVERT(TABLE_NAME USING filename) FROM information_schema.TABLES WHERE "+definition.IsUserDatabase("TABLE_SCHEMA"))
	if err != nil {
		return err
	}
	isFirst := c.others == nil
	if c.files == nil {
		c.files, c.replaced = map[sqltext.TableName]file{}, map[equality.Object]source{}
	}
	listed := map[sqltext.TableName]bool{}
	for _, row := range names {
		name := sqltext.TableName{Database: row[0], Table: row[1]}
		old := c.files[name]
		stamp, hasNoTriggers := readStamp(filepath.Join(row[2:]...))
		if listed[name] = true; stamp != "" && stamp == old.stamp {
			continue
		}
		f, err := readFile(ctx, conn, name, hasNoTriggers)
		if err != nil {
			return err
		}
		if f.stamp, f.changed = stamp, old.changed; !isFirst && (old.stamp != "" || old.entries == nil) {
			f.changed = time.Now()
		}
		for o, now := range f.sources {
			if before, found := old.sources[o]; !found {
				delete(c.replaced, o)
			} else if before != now {
				c.replaced[o] = before
			}
		}
		c.files[name] = f
	}
	maps.DeleteFunc(c.files, func(name sqltext.TableName, _ file) bool { return !listed[name] })
	others, err := readOthers(ctx, conn)
	if err == nil {
		c.others = others
	}
	return err
}

// readStamp takes the path of a table without a suffix. The server replaces these files with each change.
func readStamp(path string) (stamp string, hasNoTriggers bool) {
	for _, suffix := range []string{".frm", ".TRG"} {
		info, err := os.Stat(path + suffix)
		if err != nil {
			return stamp, stamp != ""
		}
		stat := info.Sys().(*syscall.Stat_t)
		stamp += fmt.Sprint(stat.Ino, stat.Size, stat.Ctim)
	}
	return stamp, false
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
	// Galera does not replicate the rows of other engines, and check reports these tables.
	if e.IsLocal = err != nil || !strings.Contains(rows[0][1], "\n) ENGINE=InnoDB"); isSequence {
		rows, err = conn.Query(ctx, "SHOW CREATE SEQUENCE "+name.Quoted())
	}
	const lockWaitTimeout, interrupted = 1205, 1317
	if n := mariadb.Number(err); err == nil {
		e.Digest, e.HasRows = digest(definition.WithoutLocalOptions(rows[0][1])), !e.IsLocal && !isSequence
	} else if !conn.IsRefusal(ctx, err) || slices.Contains([]int{lockWaitTimeout, interrupted, mariadb.Deadlock, mariadb.NoSuchTable}, n) {
		return f, fmt.Errorf("%w: %w", errInterrupted, err)
	}
	for i := range f.entries { // the triggers of a table that is not replicated
		f.entries[i].IsLocal = e.IsLocal
	}
	f.entries = append(f.entries, e)
	return f, nil
}

var sequenceOption = regexp.MustCompile(`\n\) ENGINE=\w+[^\n']* SEQUENCE=1`)

// readOthers returns the objects without files of their own.
func readOthers(ctx context.Context, conn *mariadb.Conn) ([]entry, error) {
	entries := []entry{}
	rows, err := conn.Query(ctx, sqltext.Statements(definition.WithoutFilesQuery())...)
	for _, row := range rows {
		entries = append(entries, entry{Kind: row[0], Database: row[1], Name: row[2], Digest: row[3]})
	}
	if err == nil {
		rows, err = conn.Query(ctx, sqltext.Statements(definition.AccountsQuery)...)
	}
	if err != nil {
		return nil, err
	}
	for name, text := range definition.Accounts(rows) {
		entries = append(entries, entry{Kind: "account", Name: name, Digest: digest(text)})
	}
	rows, err = conn.Query(ctx, "SELECT User, Host, Role, Admin_option FROM mysql.roles_mapping")
	for _, row := range rows { // CREATE ROLE grants the role to its user, with the ADMIN OPTION
		name := definition.AccountName(row[2], "") + " of " + definition.AccountName(row[0], row[1])
		entries = append(entries, entry{Kind: "role", Name: name, Digest: "granted", IsLocal: row[3] == "Y"})
	}
	return entries, err
}
