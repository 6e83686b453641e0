package concurrent

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

type key struct{ table, name string }

type row struct {
	key
	id, parent uint64
	trail      []string
	at         time.Time
}

// tables is the final state of a node.
type tables struct {
	rows     map[key]row
	places   map[string][]key       // by tag
	audits   map[string][]time.Time // by tag
	versions map[string][]time.Time // by the last tag
}

func readTables(t *testing.T, n *node, database string) tables {
	t.Helper()
	n.catchUp(t)
	each := func(table, source string, use func(row)) {
		rows := must(n.root.Query("SELECT id, IFNULL(name, ''), parent, trail, at FROM " + database + "." + source))
		defer rows.Close()
		for rows.Next() {
			r, trail := row{table: table}, ""
			if err := rows.Scan(&r.id, &r.name, &r.parent, &trail, &r.at); err != nil {
				t.Fatal(err)
			}
			r.trail = strings.Fields(trail)
			use(r)
		}
		if err := rows.Err(); err != nil {
			t.Fatal(err)
		}
	}
	all := tables{map[key]row{}, map[string][]key{}, map[string][]time.Time{}, map[string][]time.Time{}}
	for _, table := range []string{"plain", "audited", "replaced", "child", "stamped", "versioned"} {
		each(table, table, func(r row) {
			all.rows[r.key] = r
			for _, tag := range r.trail {
				all.places[tag] = append(all.places[tag], r.key)
			}
		})
	}
	addTo := func(times map[string][]time.Time) func(row) {
		return func(r row) {
			if len(r.trail) > 0 {
				last := r.trail[len(r.trail)-1]
				times[last] = append(times[last], r.at)
			}
		}
	}
	each("audit", "audit", addTo(all.audits))
	each("versioned", "versioned FOR SYSTEM_TIME ALL", addTo(all.versions))
	return all
}

// times returns what the history or the audit has for a tag.
func (all tables) times(table, tag string) []time.Time {
	if table == "versioned" {
		return all.versions[tag]
	}
	return all.audits[tag]
}

// fault is a difference between the answers and the tables.
type fault struct {
	kind, detail string
	witnesses    []*transaction
}

type judge struct {
	tables
	authors      map[string]*transaction // by tag
	replacements map[key][]*transaction  // that have certainly committed
	faults       []fault
}

func findFaults(history []*transaction, all tables) []fault {
	j := &judge{tables: all, authors: map[string]*transaction{}, replacements: map[key][]*transaction{}}
	for _, tx := range history {
		for _, w := range tx.writes {
			for _, tag := range w.tags {
				j.authors[tag] = tx
			}
		}
	}
	for _, tx := range history {
		if tx.unexpectedErr != nil {
			j.report("unexpected error", tx.unexpectedErr.Error(), tx)
		}
		isCommitted := tx.outcome == committed || tx.outcome == unknown && slices.ContainsFunc(tx.writes, j.hasTrace)
		for _, w := range tx.writes {
			switch {
			case isCommitted && !w.isUndone:
				j.checkWrite(tx, w)
			case j.hasTrace(w):
				j.report("rolled back, but present", fmt.Sprint(w.tags), tx)
			}
		}
	}
	for _, r := range all.rows {
		j.checkOrder(r)
	}
	return j.faults
}

func (j *judge) report(kind, detail string, witnesses ...*transaction) {
	j.faults = append(j.faults, fault{kind, detail, witnesses})
}

func (j *judge) hasTrace(w *write) bool {
	return slices.ContainsFunc(w.tags, func(tag string) bool { return len(j.places[tag])+len(j.audits[tag])+len(j.versions[tag]) > 0 })
}

// checkWrite finds each row of a committed statement, and derives the answer that it must have had.
func (j *judge) checkWrite(tx *transaction, w *write) {
	var affected, firstID uint64
	for i, tag := range w.tags {
		k := key{w.table, w.names[i]}
		r, exists := j.rows[k]
		position, places := slices.Index(r.trail, tag), j.places[tag]
		mayBeAbsent := slices.Contains([]kind{getOrCreate, ignore, replace}, w.kind)
		switch {
		case len(places) > 1:
			j.report("written twice", fmt.Sprintf("%s is in %v", tag, places), tx)
			return
		case len(places) == 1 && position < 0:
			j.report("wrong row", fmt.Sprintf("%s is for %v, but is in %v", tag, k, places[0]), tx, j.authors[j.rows[places[0]].trail[0]])
			return
		case !exists || position < 0 && !mayBeAbsent:
			j.report("lost write", fmt.Sprintf("%s is not in %v, which has %v", tag, k, r.trail), tx)
			return
		case w.kind == replace:
			j.replacements[k] = append(j.replacements[k], tx)
		}
		if position >= 0 {
			j.checkLog(tx, w, tag)
		}
		switch {
		case position == 0 && w.kind != update:
			if affected++; firstID == 0 {
				firstID = r.id
			}
		case w.kind == update, w.kind == getOrCreate && tx.hasFoundRows:
			affected++
		case position > 0:
			affected += 2
		}
		if w.definesID() {
			firstID = r.id
		}
	}
	if w.kind == replace && len(j.places[w.tags[0]]) == 0 { // the row with its ID is replaced again
		firstID = 0
	}
	if w.isAnswered && w.kind != replace && w.affected != affected {
		j.report("wrong count", fmt.Sprintf("%v has affected %d, not %d", w.tags, affected, w.affected), tx)
	}
	if w.isAnswered && firstID != 0 && w.insertID != firstID {
		j.report("wrong ID", fmt.Sprintf("%v has the ID %d, not %d", w.tags, firstID, w.insertID), tx)
	}
	if p := w.parent; p != nil {
		child, parent := j.rows[key{w.table, w.names[0]}], j.rows[key{p.table, p.names[0]}]
		if child.parent != parent.id {
			j.report("wrong parent", fmt.Sprintf("%s has the parent %d, but %s is %d", child.name, child.parent, p.names[0],
				parent.id), tx)
		}
	}
}

// checkLog looks for a tag in the history of its table, or in what its trigger has written.
func (j *judge) checkLog(tx *transaction, w *write, tag string) {
	if !slices.Contains([]string{"audited", "stamped", "versioned"}, w.table) {
		return
	}
	switch times := j.times(w.table, tag); {
	case len(times) != 1:
		j.report("wrong history", fmt.Sprintf("%s has %d versions of %s", w.table, len(times), tag), tx)
	case times[0].Before(w.notBefore), !w.seenTime.IsZero() && !times[0].Equal(w.seenTime):
		j.report("wrong time", fmt.Sprintf("%s has the time %s", tag, times[0]), tx)
	}
}

// checkOrder checks that a transaction follows all that were acknowledged before it began, and that no time goes back.
func (j *judge) checkOrder(r row) {
	precedes := func(a, b *transaction) bool { return a.outcome == committed && a.ended.Before(b.began) }
	for _, other := range j.replacements[r.key] {
		if last := j.authors[r.trail[0]]; precedes(last, other) {
			j.report("lost write", fmt.Sprintf("%v has the older %s", r.key, r.trail[0]), last, other)
		}
	}
	for i := 1; i < len(r.trail); i++ {
		first, second := r.trail[i-1], r.trail[i]
		if precedes(j.authors[second], j.authors[first]) {
			j.report("wrong order", fmt.Sprintf("%v has %s before %s", r.key, first, second), j.authors[first], j.authors[second])
		}
		before, after := j.times(r.table, first), j.times(r.table, second)
		if r.table != "audited" && len(before) == 1 && len(after) == 1 && after[0].Before(before[0]) {
			j.report("time goes back", fmt.Sprintf("%v has %s at %s, and then %s at %s", r.key, first, before[0], second, after[0]),
				j.authors[first], j.authors[second])
		}
	}
}

// reportFaults shows the shortest example of each kind.
func reportFaults(t *testing.T, where string, faults []fault) {
	t.Helper()
	byKind := map[string][]string{}
	for _, f := range faults {
		lines := []string{f.detail}
		for _, tx := range f.witnesses {
			lines = append(append(lines, "-- "+string(tx.outcome)+":"), tx.conversation...)
		}
		byKind[f.kind] = append(byKind[f.kind], strings.Join(lines, "\n"))
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		shortest := slices.MinFunc(byKind[kind], func(a, b string) int { return len(a) - len(b) })
		t.Errorf("%s: %s (%d times): %s", where, kind, len(byKind[kind]), shortest)
	}
}
