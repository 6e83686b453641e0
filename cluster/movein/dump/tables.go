package dump

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
)

// convertTable makes a CREATE TABLE, whose name begins at an index, create an InnoDB table.
func (f *filter) convertTable(s sqltext.Tokens, at int, o Object, d *definition) (verdict, error) {
	items, options := tableParts(s, at)
	if like := s.Skip(s.NameEnd(at), "("); s.Has(like, "LIKE") {
		_, model := f.lookUp(s, like+1)
		d.hasKey = model.hasKey || model.isOld
	}
	if s.Index("TEMPORARY TABLE") >= 0 { // stays in the session, so it may have any engine
		f.objects[o] = &definition{}
		return passWrite, nil
	}
	d.engine = setEngine(options)
	if storesNoRows(d.engine) {
		f.lose(lostTable, fmt.Sprintf("%s (%s)", o, d.engine))
		return f.skip(o), nil
	}
	removeOptions(options, d.engine != "")
	if d.engine != "" {
		if column := findUnindexedCounter(items); column != "" {
			return "", fmt.Errorf("InnoDB needs a key that begins with the AUTO_INCREMENT column %[2]s of %[1]s; "+
				"on the old server run: ALTER TABLE %[1]s ADD KEY (%[2]s), and dump again", o, column)
		}
		for _, item := range items {
			removeKeyOptions(item, d.engine)
		}
	}
	d.hasKey = d.hasKey || s.Index("PRIMARY KEY") >= 0
	d.hasRows = s.Index("SELECT") >= 0
	d.isVersioned = s.Index("WITH SYSTEM VERSIONING") >= 0
	f.readColumns(items, d)
	f.add(o, d)
	return passWrite, nil
}

// tableParts returns the columns and keys of a CREATE TABLE whose name begins at an index, and the options.
func tableParts(s sqltext.Tokens, at int) (items []sqltext.Tokens, options sqltext.Tokens) {
	options = s[min(s.NameEnd(at), len(s)):]
	if options.Has(0, "(") && !options.At(1).Is("LIKE", "SELECT") {
		items, options = options[1:].List()
	}
	if query := options.Index("SELECT"); query >= 0 {
		options = options[:query]
	}
	return items, options
}

// decideAlterTable decides on ALTER TABLE, whose name begins at an index.
func (f *filter) decideAlterTable(s sqltext.Tokens, at int) (verdict, error) {
	if v, err := f.decideChange(s, at); v != passWrite {
		return v, err
	}
	o, d := f.lookUp(s, at)
	changes, _ := s[min(s.NameEnd(at), len(s)):].List()
	for _, change := range changes {
		switch {
		case change.StartsWith("ADD") && d.hasRows && slices.ContainsFunc(change, func(t sqltext.Token) bool {
			return t.Is("AUTO_INCREMENT", "SERIAL")
		}), change.StartsWith("ADD") && d.hasRows && ddl.OwnValue(change) != "":
			return "", fmt.Errorf("each node would compute other values for the new column of %s, which has rows; put the column into CREATE TABLE", o)
		case change.StartsWith("DISCARD", "IMPORT"):
			return "", fmt.Errorf("the files of the table %s cannot be replaced in a cluster; give a dump with its rows", o)
		case change.StartsWith("RENAME") && !change.At(1).Is("COLUMN", "INDEX", "KEY"):
			f.rename(o, f.qualify(change, change.Skip(1, "TO", "AS"), Table))
		case change.Index("PRIMARY KEY") >= 0:
			d.hasKey = !change.StartsWith("DROP")
		}
		if change.StartsWith("ADD") && d.engine != "" {
			removeKeyOptions(change, d.engine)
		}
		if change.StartsWith("ADD", "MODIFY", "CHANGE", "ALTER", "DROP") {
			continue
		}
		if engine := setEngine(change); storesNoRows(engine) {
			return "", fmt.Errorf("the table %s would get the engine %s, which stores no rows; remove this statement", o, engine)
		} else if engine != "" {
			d.engine = engine
		}
		removeOptions(change, d.engine != "")
	}
	return passWrite, nil
}

// decideIndex decides on CREATE INDEX and DROP INDEX, whose name is at an index.
func (f *filter) decideIndex(s sqltext.Tokens, at int) (verdict, error) {
	table := s.Index("ON") + 1
	if table <= at {
		return "", unknownStatement(s)
	}
	return f.decideChange(s, table)
}

// decideRename decides on RENAME TABLE.
func (f *filter) decideRename(s sqltext.Tokens) (verdict, error) {
	pairs, _ := s[2:].List()
	for _, pair := range pairs {
		for _, at := range []int{0, pair.NameEnd(0) + 1} {
			if v, o, err := f.decideName(pair, at, Table); err != nil {
				return "", err
			} else if v != passWrite || f.skipped[o] {
				return "", unknownStatement(s)
			}
		}
		f.rename(f.qualify(pair, 0, Table), f.qualify(pair, pair.NameEnd(0)+1, Table))
	}
	return passWrite, nil
}

// rename gives a table another name.
func (c *catalog) rename(from, to Object) {
	d := definition{hasRows: true}
	if old := c.objects[from]; old != nil {
		d = *old
	}
	d.isOld = false
	delete(c.objects, from)
	c.add(to, &d)
}

// storesNoRows reports whether an engine has its rows somewhere else, or none.
func storesNoRows(engine string) bool {
	return slices.Contains([]string{"MRG_MYISAM", "MERGE", "FEDERATED", "CONNECT", "SPIDER", "BLACKHOLE", "OQGRAPH", "SPHINX"}, strings.ToUpper(engine))
}

// isOtherEngine reports whether a token is a well-known engine, but not InnoDB.
func isOtherEngine(t sqltext.Token) bool {
	return storesNoRows(t.Value()) || slices.Contains([]string{"MYISAM", "ARIA", "MEMORY", "HEAP", "CSV", "ARCHIVE", "ROCKSDB", "TOKUDB"}, strings.ToUpper(t.Value()))
}

// setEngine sets InnoDB, also for each partition. It returns the previous engine, or "" for InnoDB.
func setEngine(options sqltext.Tokens) (previous string) {
	for i := range options {
		at := options.Skip(i+1, "=")
		if engine := options.At(at); options[i].Is("ENGINE") && engine.Text != "" && (at > i+1 || isOtherEngine(engine)) && !strings.EqualFold(engine.Value(), "InnoDB") {
			previous, options[at].Text = strings.Clone(engine.Value()), "InnoDB"
		}
	}
	return previous
}

// removeOptions removes the table options of other engines, which an InnoDB table can also have from
// an earlier ALTER TABLE. It removes directories, because the nodes do not have them.
func removeOptions(options sqltext.Tokens, isConverted bool) {
	for i, option := range options {
		switch {
		case options.Has(i+1, "DIRECTORY ="):
			options.Remove(i, 4)
		case !options.Has(i+1, "="):
		case option.Is("PAGE_CHECKSUM", "TRANSACTIONAL"),
			option.Is("ROW_FORMAT") && options.At(i+2).Is("FIXED", "PAGE"),
			isConverted && option.Is("ROW_FORMAT", "KEY_BLOCK_SIZE", "PACK_KEYS", "CHECKSUM", "DELAY_KEY_WRITE"):
			options.Remove(i, 3)
		}
	}
}

// removeKeyOptions removes options from a key of a converted table. In a MEMORY table USING HASH is
// only a kind of index; InnoDB would add a hidden column for it.
func removeKeyOptions(key sqltext.Tokens, engine string) {
	if i := key.Index("KEY_BLOCK_SIZE ="); i >= 0 {
		key.Remove(i, 3)
	}
	if i := key.Index("USING HASH"); i >= 0 && strings.EqualFold(engine, "MEMORY") {
		key.Remove(i, 2)
	}
}

// findUnindexedCounter returns the AUTO_INCREMENT column if no key begins with it. MyISAM and Aria
// allow that.
func findUnindexedCounter(items []sqltext.Tokens) string {
	at := slices.IndexFunc(items, func(item sqltext.Tokens) bool {
		return item.Index("AUTO_INCREMENT") > 0 && item.Index("KEY") < 0 && item.Index("UNIQUE") < 0
	})
	if at < 0 {
		return ""
	}
	column := items[at][0].Value()
	if slices.ContainsFunc(items, func(key sqltext.Tokens) bool {
		return isKey(key) && strings.EqualFold(key.At(key.Index("(")+1).Value(), column)
	}) {
		return ""
	}
	return column
}

// isKey reports whether an item of CREATE TABLE is a key or a constraint, and no column.
func isKey(s sqltext.Tokens) bool {
	return s.StartsWith("PRIMARY", "UNIQUE", "KEY", "INDEX", "FULLTEXT", "SPATIAL", "VECTOR KEY", "CONSTRAINT", "FOREIGN", "CHECK", "PERIOD FOR")
}
