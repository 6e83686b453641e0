package concurrent

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// hotNames is how many names the sessions share at a time. A new one replaces the oldest after namesPerStep uses.
	hotNames     = 10
	namesPerStep = 20
	// timedRows is the size of the tables whose rows are only updated.
	timedRows = 8
)

// schema returns the tables. Those with a trigger log each tag in the table audit, which generates IDs of its own.
func schema(database string) []string {
	statements := []string{"CREATE DATABASE DB"}
	for table, option := range map[string]string{
		"plain": "", "audited": "", "replaced": "", "child": "", "audit": "", "stamped": "", "versioned": " WITH SYSTEM VERSIONING",
	} {
		statements = append(statements, "CREATE TABLE DB."+table+" (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) UNIQUE,"+
			" trail MEDIUMTEXT NOT NULL, parent INT NOT NULL DEFAULT 0, at DATETIME(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6))"+option)
	}
	for _, table := range []string{"stamped", "versioned"} {
		statements = append(statements,
			fmt.Sprintf("INSERT INTO DB.%s (id, name, trail) SELECT seq, seq, '' FROM DB.seq_1_to_%d", table, timedRows))
	}
	for i, event := range []string{"INSERT ON DB.audited", "UPDATE ON DB.audited", "UPDATE ON DB.stamped"} {
		body := "INSERT INTO audit (trail, at) VALUES (SUBSTRING_INDEX(NEW.trail, ' ', -1), NEW.at)"
		if strings.HasPrefix(event, "UPDATE") {
			body = "IF NEW.trail <> OLD.trail THEN " + body + "; END IF"
		}
		statements = append(statements, fmt.Sprintf("CREATE TRIGGER DB.log%d AFTER %s FOR EACH ROW %s", i, event, body))
	}
	for i := range statements {
		statements[i] = strings.ReplaceAll(strings.Replace(statements[i], "DATABASE DB", "DATABASE "+database, 1), "DB.", database+".")
	}
	return statements
}

type kind int

const (
	insert       kind = iota
	upsert            // appends its tag if the name exists
	upsertWithID      // also with id = LAST_INSERT_ID(id)
	getOrCreate       // only id = LAST_INSERT_ID(id)
	ignore
	replace
	update
	adopt // inserts a child
)

// write is a statement that changes rows, with its answer.
type write struct {
	kind        kind
	table       string
	names, tags []string  // one for each row
	parent      *write    // of a child
	notBefore   time.Time // NOW(6), as the client has read it before
	seenTime    time.Time // the column at, as the client has read it afterwards

	isAnswered, isUndone bool
	affected, insertID   uint64
}

// definesID reports whether the client learns the ID of the row. With a trigger, the server gives none for an unchanged row.
func (w *write) definesID() bool {
	return len(w.names) == 1 && (w.kind == insert || w.kind == upsertWithID || w.kind == getOrCreate && w.table == "plain")
}

func (s *session) newWrite(k kind, table string, names ...string) *write {
	w := &write{kind: k, table: table, names: names}
	for range names {
		s.tags++
		w.tags = append(w.tags, fmt.Sprint(s.name, ".", s.tags))
	}
	return w
}

func pick[T any](s *session, choices ...T) T { return choices[s.random.IntN(len(choices))] }

func (s *session) oneIn(n int) bool { return s.random.IntN(n) == 0 }

// names returns different names, some shared and some new. They are scattered, so that they lock different gaps.
func (s *session) names(count int, newOneIn int) []string {
	var names []string
	for len(names) < count {
		n := s.namesUsed.Add(1)/namesPerStep + s.random.Int64N(hotNames)
		name := fmt.Sprintf("%02d-%d", n*37%100, n)
		if s.oneIn(newOneIn) {
			name = fmt.Sprintf("%02d-%x", s.random.IntN(100), s.random.Uint64())
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// insertRows runs one of the statements that can generate IDs.
func (s *session) insertRows(k kind, table string) *write {
	count, newOneIn := pick(s, 1, 2, 2, 3), 2
	verb, suffix := "INSERT", ""
	const onDuplicate, appendTag = " ON DUPLICATE KEY UPDATE ", "trail = CONCAT(trail, VALUES(trail))"
	switch k { //nolint:exhaustive // the others are not picked
	case insert:
		newOneIn = pick(s, 1, 1, 2)
	case upsert:
		suffix = onDuplicate + appendTag
	case upsertWithID:
		count, suffix = 1, onDuplicate+"id = LAST_INSERT_ID(id), "+appendTag
	case getOrCreate:
		count, suffix = 1, onDuplicate+"id = LAST_INSERT_ID(id)"
	case ignore:
		verb = "INSERT IGNORE"
	case replace:
		verb, table = "REPLACE", "replaced"
	}
	w := s.newWrite(k, table, s.names(count, newOneIn)...)
	var values []any
	for i, name := range w.names {
		values = append(values, name, " "+w.tags[i])
	}
	s.write(w, verb+" INTO "+table+" (name, trail) VALUES (?, ?)"+strings.Repeat(", (?, ?)", count-1)+suffix, values...)
	return w
}

// insertFamily inserts rows, and often a child.
func (s *session) insertFamily() {
	k := pick(s, insert, insert, upsert, upsert, upsertWithID, getOrCreate, ignore, replace)
	w := s.insertRows(k, pick(s, "plain", "plain", "audited"))
	if !w.isAnswered || !w.definesID() || s.oneIn(3) {
		return
	}
	child := s.newWrite(adopt, "child", "")
	child.names, child.parent = child.tags, w
	id := pick(s, "LAST_INSERT_ID()", fmt.Sprint(w.insertID))
	s.write(child, "INSERT INTO child (name, trail, parent) VALUES (?, ?, "+id+")", child.names[0], " "+child.tags[0])
}

// rewrite writes back what it has read, so a replay that ignores another answer loses a tag.
func (s *session) rewrite() {
	w := s.newWrite(update, pick(s, "plain", "audited"), s.names(1, hotNames)...)
	if trail, ok := s.read("SELECT trail FROM "+w.table+" WHERE name = ? FOR UPDATE", w.names[0]); ok {
		s.write(w, "UPDATE "+w.table+" SET trail = ? WHERE name = ?", trail+" "+w.tags[0], w.names[0])
	}
}

// stamp updates a row that keeps times. It takes the lock first: a statement that waits for one has the time of its
// beginning, so even a direct connection would let the time go back.
func (s *session) stamp() {
	w := s.newWrite(update, pick(s, "versioned", "versioned", "stamped"), fmt.Sprint(1+s.random.IntN(timedRows)))
	readTime := func(query string, values ...any) time.Time {
		text, _ := s.read(query, values...)
		at, _ := time.Parse(time.DateTime, text) // zero after an error
		return at
	}
	s.read("SELECT "+pick(s, "id", "id", "id", "LENGTH(trail)")+" FROM "+w.table+" WHERE id = ? FOR UPDATE", w.names[0])
	if s.oneIn(4) {
		w.notBefore = readTime("SELECT NOW(6)")
	}
	s.write(w, "UPDATE "+w.table+" SET trail = CONCAT(trail, ?) WHERE id = ?", " "+w.tags[0], w.names[0])
	if s.oneIn(4) {
		w.seenTime = readTime("SELECT at FROM "+w.table+" WHERE id = ?", w.names[0])
	}
}

// transact runs a random transaction, or statements with autocommit.
func (s *session) transact() {
	if s.group.holds.Load() {
		// One statement alone, because the collision of a plain insert would end the replay, and hide that of an upsert.
		s.begin()
		s.insertRows(pick(s, upsert, upsert, getOrCreate, getOrCreate, getOrCreate, upsertWithID, ignore, replace), "plain")
		s.hold()
		s.end(true)
		return
	}
	if s.isAutocommit && s.oneIn(3) {
		s.insertFamily()
		return
	}
	s.begin()
	savepoint := -1
	for range 1 + s.random.IntN(3) {
		if savepoint < 0 && s.oneIn(6) {
			savepoint = len(s.open.writes)
			s.run("SAVEPOINT here")
		}
		pick(s, s.insertFamily, s.insertFamily, s.insertFamily, s.insertFamily, s.stamp, s.stamp, s.rewrite)()
		if savepoint >= 0 && s.oneIn(2) {
			s.run("ROLLBACK TO here")
			for _, w := range s.open.writes[savepoint:] {
				w.isUndone = true
			}
		}
	}
	if s.oneIn(3) {
		s.hold()
	}
	s.end(!s.oneIn(10))
}

func (s *session) hold() {
	s.group.held.Add(1)
	defer s.group.held.Add(-1)
	for s.group.holds.Load() && s.open.outcome == running {
		time.Sleep(time.Millisecond)
	}
}
