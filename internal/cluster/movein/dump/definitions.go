package dump

import (
	"fmt"
	"slices"
	"strings"
)

// decideDefinition decides on CREATE, DROP and ALTER DATABASE.
func (f *filter) decideDefinition(s tokens) (verdict, error) {
	// ALGORITHM and DEFINER come before the kind. The account of a definer is in quotes.
	at := slices.IndexFunc(s, func(t token) bool {
		return t.is("DATABASE", "TABLE", "SEQUENCE", "VIEW", "TRIGGER", "EVENT", "PROCEDURE", "FUNCTION", "PACKAGE", "USER", "ROLE", "SERVER")
	})
	if at < 0 || s.startsWith("DROP") && s.index(",") >= 0 { // only one name is checked
		return "", unknownStatement(s)
	}
	kind, isCreate := s[at], s.startsWith("CREATE")
	at = s.skip(at+1, "BODY", "IF NOT EXISTS", "IF EXISTS")
	switch {
	case kind.is("USER", "ROLE"):
		return f.decideAccount(s, at)
	case kind.is("SERVER"):
		return f.skipLocal("server", s.at(at)), nil
	case kind.is("FUNCTION") && s.has(at+1, "RETURNS") && s.has(at+3, "SONAME"):
		return f.skipLocal("function", s.at(at)), nil
	case kind.is("DATABASE") && s.startsWith("ALTER") && f.target.Database != "" && at < len(s)-1:
		s[at].text = quoteName(f.target.Database) // the dump has the old name
		return f.decideDatabase(f.currentDatabase())
	case kind.is("DATABASE"):
		if err := f.checkNamedDatabase(s.at(at).value()); err != nil {
			return "", err
		}
		return f.decideDatabase(s.at(at).value())
	}
	v, name, err := f.decideName(s, at)
	if err != nil || v != passWrite || !isCreate {
		return v, err
	}
	switch {
	case kind.is("TABLE"):
		return f.convertTable(s, name)
	case kind.is("TRIGGER") && f.needsSkipped(s, "the trigger "+name, s.index("ON")):
		return skippedLocal, nil
	case kind.is("VIEW") && f.needsSkipped(s, "the view "+name, sources(s)...):
		f.skippedTables = append(f.skippedTables, name)
		return skippedLocal, nil
	case kind.is("SEQUENCE"):
		f.convertSequence(s, name)
	case kind.is("EVENT"):
		f.report.Events = append(f.report.Events, name)
	case kind.is("PROCEDURE", "FUNCTION", "PACKAGE"):
		f.hasRoutines = true
	}
	return passWrite, nil
}

// needsSkipped reports whether a skipped table or view follows one of the keywords at these indexes. The server would
// refuse the statement, so it adds a warning that subject is not imported.
func (f *filter) needsSkipped(s tokens, subject string, keywords ...int) bool {
	for _, at := range keywords {
		for at++; s.has(at, "("); { // joins are nested
			at++
		}
		if database, object := f.qualify(s, at); slices.Contains(f.skippedTables, database+"."+object) {
			f.report.warnf("%s is not imported, because it needs %s.%s", subject, database, object)
			return true
		}
	}
	return false
}

// sources returns the indexes of the keywords that a table follows in a view. The server writes no list with commas.
func sources(s tokens) []int {
	var found []int
	for i, t := range s {
		if t.is("FROM", "JOIN", "STRAIGHT_JOIN") {
			found = append(found, i)
		}
	}
	return found
}

// convertTable makes a CREATE TABLE create an InnoDB table.
func (f *filter) convertTable(s tokens, name string) (verdict, error) {
	items, options := s[s.index("(")+1:].list()
	if options == nil { // CREATE TABLE ... LIKE or SELECT
		return "", fmt.Errorf("the definition of the table %s has no columns; give a dump of mariadb-dump", name)
	}
	// Older versions of mariadb-dump create a table in the place of a view, and replace it later.
	isView := strings.HasPrefix(s[0].before, "/*!50001")
	engine := setEngine(options)
	if (token{text: engine}).is("MRG_MyISAM", "MERGE", "FEDERATED", "CONNECT", "SPIDER", "BLACKHOLE", "OQGRAPH", "SPHINX") {
		f.report.warnf("the table %s is not imported, because its engine %s stores no rows of its own; replace it, for example with a view", name, engine)
		f.skippedTables = append(f.skippedTables, name)
		return skippedLocal, nil
	}
	removeOptions(options, engine != "")
	if isView {
		return passWrite, nil
	}
	if engine != "" {
		if column := findUnindexedCounter(items); column != "" {
			return "", fmt.Errorf("InnoDB needs a key that begins with the AUTO_INCREMENT column %[2]s of %[1]s; "+
				"on the old server run: ALTER TABLE %[1]s ADD KEY (%[2]s), and dump again", name, column)
		}
		for _, item := range items {
			removeKeyOptions(item, engine)
		}
		f.report.Converted = append(f.report.Converted, Conversion{name, engine})
	}
	f.report.Tables++
	if s.index("PRIMARY KEY") < 0 {
		f.report.WithoutPrimaryKey = append(f.report.WithoutPrimaryKey, name)
	}
	return passWrite, nil
}

// setEngine sets InnoDB, also for each partition. It returns the previous engine, or "" for InnoDB.
func setEngine(options tokens) (previous string) {
	for i := range options {
		if options.has(i, "ENGINE =") && i+2 < len(options) && !strings.EqualFold(options[i+2].value(), "InnoDB") {
			previous, options[i+2].text = strings.Clone(options[i+2].value()), "InnoDB"
		}
	}
	return previous
}

// removeOptions removes the table options of other engines, which an InnoDB table can also have from
// an earlier ALTER TABLE. It removes directories, because the nodes do not have them.
func removeOptions(options tokens, isConverted bool) {
	for i, option := range options {
		switch {
		case options.has(i+1, "DIRECTORY ="):
			options.remove(i, 4)
		case !options.has(i+1, "="):
		case option.is("PAGE_CHECKSUM", "TRANSACTIONAL"),
			option.is("ROW_FORMAT") && options.at(i+2).is("FIXED", "PAGE"),
			isConverted && option.is("ROW_FORMAT", "KEY_BLOCK_SIZE", "PACK_KEYS", "CHECKSUM", "DELAY_KEY_WRITE"):
			options.remove(i, 3)
		}
	}
}

// removeKeyOptions removes options from a key of a converted table. In a MEMORY table USING HASH is
// only a kind of index; InnoDB would add a hidden column for it.
func removeKeyOptions(key tokens, engine string) {
	if i := key.index("KEY_BLOCK_SIZE ="); i >= 0 {
		key.remove(i, 3)
	}
	if i := key.index("USING HASH"); i >= 0 && strings.EqualFold(engine, "MEMORY") {
		key.remove(i, 2)
	}
}

// findUnindexedCounter returns the AUTO_INCREMENT column if no key begins with it. MyISAM and Aria
// allow that.
func findUnindexedCounter(items []tokens) string {
	at := slices.IndexFunc(items, func(item tokens) bool { return item.index("AUTO_INCREMENT") > 0 && item.index("KEY") < 0 })
	if at < 0 {
		return ""
	}
	column := items[at][0].value()
	if slices.ContainsFunc(items, func(key tokens) bool {
		return key.startsWith("PRIMARY", "UNIQUE", "KEY", "INDEX") && strings.EqualFold(key.at(key.index("(")+1).value(), column)
	}) {
		return ""
	}
	return column
}

// convertSequence changes a CREATE SEQUENCE to what Galera accepts: InnoDB, and a cache only with
// INCREMENT BY 0.
func (f *filter) convertSequence(s tokens, name string) {
	if engine := setEngine(s); engine != "" {
		f.report.Converted = append(f.report.Converted, Conversion{name, engine})
	}
	if i := s.index("CACHE"); i >= 0 && s.index("INCREMENT BY 0") < 0 {
		s[i].text = "nocache"
		s.remove(i+1, 1)
		f.uncachedSequences = append(f.uncachedSequences, name)
	}
}
