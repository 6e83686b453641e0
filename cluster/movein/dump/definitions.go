package dump

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// kindIndex returns the index of the word that says what CREATE, ALTER or DROP is about.
func kindIndex(s sqltext.Tokens) int {
	at := s.Skip(1, "OR REPLACE", "TEMPORARY", "ONLINE", "IGNORE", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR")
	if s.Has(at, "ALGORITHM =") {
		at += 3
	}
	if s.Has(at, "DEFINER =") {
		_, at = readAccount(s, at+2)
	}
	return s.Skip(at, "SQL SECURITY DEFINER", "SQL SECURITY INVOKER", "AGGREGATE")
}

// decideDefinition decides on CREATE, ALTER and DROP.
func (f *filter) decideDefinition(s sqltext.Tokens) (verdict, error) {
	kind := s.At(kindIndex(s))
	at := s.Skip(kindIndex(s)+1, "BODY", "IF NOT EXISTS", "IF EXISTS")
	switch {
	case kind.Is("USER", "ROLE"):
		return f.decideAccounts(s, at, kind.Is("ROLE"))
	case kind.Is("SERVER"):
		return f.skipLocal("server", s.At(at).Value()), nil
	case kind.Is("FUNCTION") && s.Has(at+1, "RETURNS") && s.Has(at+3, "SONAME"):
		return f.skipLocal("function", s.At(at).Value()), nil
	case kind.Is("DATABASE", "SCHEMA"):
		return f.decideDatabaseDefinition(s, at)
	case kind.Is("INDEX"):
		return f.decideIndex(s, at)
	case !kind.Is("TABLE", "SEQUENCE", "VIEW", "TRIGGER", "EVENT", "PROCEDURE", "FUNCTION", "PACKAGE"):
		return "", unknownStatement(s)
	case s.StartsWith("DROP"):
		return f.decideDrop(s, at, kind.Text)
	case s.StartsWith("ALTER") && kind.Is("TABLE"):
		return f.decideAlterTable(s, at)
	}
	if s.Has(kindIndex(s)+1, "BODY") {
		kind.Text += " BODY"
	}
	v, o, err := f.decideName(s, at, kind.Text)
	if v != passWrite || s.StartsWith("ALTER") {
		return v, err
	}
	if old := f.objects[o]; old != nil && !old.isOld && s.Has(at-3, "IF NOT EXISTS") {
		setEngine(s)
		return passWrite, nil
	}
	d := &definition{word: strings.Clone(strings.ToLower(kind.Text))}
	switch {
	case kind.Is("TABLE"):
		return f.convertTable(s, at, o, d)
	case kind.Is("SEQUENCE"):
		f.convertSequence(s, o, d)
		return passWrite, nil
	}
	return f.decideProgram(s, o, d)
}

// decideDatabaseDefinition decides on a statement about the database whose name is at an index.
func (f *filter) decideDatabaseDefinition(s sqltext.Tokens, at int) (verdict, error) {
	name := f.fold(s.At(at).Value())
	switch {
	case !s.StartsWith("ALTER"):
		if err := f.checkNamedDatabase(name); err != nil {
			return "", err
		}
	case s.At(at).Is("DEFAULT", "CHARACTER", "CHARSET", "COLLATE"):
		name = f.currentDatabase()
	case f.target.Database != "" && at < len(s)-1:
		s[at].Text, name = sqltext.QuoteName(f.target.Database), f.currentDatabase() // the dump has the old name
	}
	v, err := f.decideDatabase(name)
	if v != passWrite {
		return v, err
	}
	if err := f.convertCollations(s); err != nil {
		return "", err
	}
	option := charsetOption(s)
	_, exists := f.databases[name]
	switch {
	case s.StartsWith("DROP"):
		if !exists && !s.Has(at-2, "IF EXISTS") {
			s[at-1].Text += " IF EXISTS"
		}
		f.dropDatabase(name)
		return passWrite, nil
	case s.StartsWith("CREATE OR REPLACE"):
		f.dropDatabase(name)
	case s.StartsWith("ALTER") && option != "":
		delete(f.databases, name)
	case s.StartsWith("CREATE") && exists && !s.Has(at-3, "IF NOT EXISTS"):
		s[at-1].Text += " IF NOT EXISTS"
		if option != "" { // as if the statement had created the database
			f.before = append(f.before, "ALTER DATABASE "+sqltext.QuoteName(name)+" "+option)
			delete(f.databases, name)
		}
	}
	f.addDatabase(name, option)
	return passWrite, nil
}

// decideDrop decides on DROP of the objects whose names begin at an index.
func (f *filter) decideDrop(s sqltext.Tokens, at int, kind string) (verdict, error) {
	names, _ := s[min(at, len(s)):].List()
	result := verdict("")
	for _, name := range names {
		v, o, err := f.decideName(name, 0, kind)
		if err != nil {
			return "", err
		}
		if result != "" && v != result {
			return "", unknownStatement(s)
		}
		if d := f.objects[o]; v == passWrite && o.Kind == Trigger && (f.isMissing(o) || d != nil && d.isOld) {
			// The server logs the DROP of a missing trigger on this node only, and an old one may have gone with its table.
			f.dropFirst(o)
			delete(f.objects, o)
			return skippedNeedless, nil
		}
		if result = v; f.skipped[o] && !s.Has(at-2, "IF EXISTS") && !strings.HasSuffix(s[at-1].Text, "EXISTS") {
			s[at-1].Text += " IF EXISTS"
		}
		// DROP TABLE leaves a view, and DROP VIEW leaves a table.
		if d := f.objects[o]; d != nil && strings.EqualFold(kind, "VIEW") == (d.word == "view" || d.isOld && f.target.Objects[o] == "VIEW") {
			delete(f.objects, o)
		}
	}
	return result, nil
}

// decideProgram decides on CREATE of a view, a trigger, a routine or an event.
func (f *filter) decideProgram(s sqltext.Tokens, o Object, d *definition) (verdict, error) {
	if at := s[:kindIndex(s)].Index("DEFINER ="); at >= 0 {
		if !f.nameImporter(s, at+2) && !runsAsInvoker(s) {
			d.definer, _ = readAccount(s, at+2)
		}
	}
	var required []Object // the server refuses the statement without them
	switch o.Kind {
	case Table:
		required = f.sources(s)
		if d.needs = required; !f.target.AllowsOtherEngines && (slices.ContainsFunc(required, hasOtherEngine) || usesSequence(s)) {
			f.lose(lostView, o.String())
			return f.skip(o), nil
		}
	case Trigger:
		table := f.qualify(s, s.Index("ON")+1, Table)
		if table.Database = o.Database; f.target.IsKnown || f.skipped[table] {
			required = append(required, table)
		}
		for i := range s {
			if s.Has(i, "CALL") && s.At(i-1).Is("ROW", "BEGIN", "THEN", "ELSE", ";") && !s.Has(i+2, ".") {
				d.needs = append(d.needs, NewObject(Procedure, o.Database, s.At(i+1).Value()))
			}
		}
	case Function:
		if f.target.ChecksFunctions && !isSafeForLog(s) {
			return "", fmt.Errorf("the server refuses the function %s, which is neither DETERMINISTIC nor NO SQL nor READS SQL DATA; "+
				"run SET GLOBAL log_bin_trust_function_creators=1 on every node", o)
		}
	}
	if i := slices.IndexFunc(required, f.isMissing); i >= 0 {
		f.lose(lostDependent, fmt.Sprintf("the %s %s (needs %s)", d.word, o, required[i]))
		return f.skip(o), nil
	}
	if createsLocalTable(s) {
		f.lose(lostEngine, o.String())
	}
	if o.Kind == Table {
		f.lendDefiners(d)
	}
	f.add(o, d)
	return passWrite, nil
}

// hasOtherEngine reports whether an object is a table of the server that is not InnoDB.
func hasOtherEngine(o Object) bool {
	return o.Kind == Table && (IsSystemDatabase(o.Database) && (o.Database != "mysql" || !strings.HasPrefix(o.Name, "innodb_")) || numbers.MatchString(o.Name))
}

// usesSequence reports whether a query reads a value of a sequence.
func usesSequence(s sqltext.Tokens) bool {
	return s.Index("NEXTVAL (") >= 0 || s.Index("LASTVAL (") >= 0 || s.Index("VALUE FOR") >= 0
}

// runsAsInvoker reports whether a view or a routine works without its definer.
func runsAsInvoker(s sqltext.Tokens) bool { return s.Index("SQL SECURITY INVOKER") >= 0 }

// isSafeForLog reports whether a function has a declaration that a server with a binary log demands.
func isSafeForLog(s sqltext.Tokens) bool {
	return s.Index("DETERMINISTIC") >= 0 && s.Index("NOT DETERMINISTIC") < 0 || s.Index("NO SQL") >= 0 || s.Index("READS SQL DATA") >= 0
}

// createsLocalTable reports whether a body creates a permanent table with another engine than InnoDB.
func createsLocalTable(s sqltext.Tokens) bool {
	isPermanent := false
	for i := range s {
		isPermanent = s.Has(i, "CREATE TABLE") || s.Has(i, "REPLACE TABLE") || isPermanent && !s[i].Is(";", "SELECT")
		if isPermanent && s[i].Is("ENGINE") && isOtherEngine(s.At(s.Skip(i+1, "="))) {
			return true
		}
	}
	return false
}

// sources returns the tables and stored functions that a view certainly needs. The server writes no list of
// tables with commas, and only the names of stored functions in quotes.
func (f *filter) sources(s sqltext.Tokens) []Object {
	var found []Object
	local := map[string]bool{} // the names that WITH may define
	inQuery := []bool{false}   // for each open parenthesis; FROM is also a word in EXTRACT and TRIM
	for i, t := range s {
		switch top := len(inQuery) - 1; {
		case t.Is("("):
			inQuery = append(inQuery, false)
		case t.Is(")") && top > 0:
			inQuery = inQuery[:top]
		case t.Is("SELECT"):
			inQuery[top] = true
		case t.Is("JOIN"), t.Is("FROM") && inQuery[top]:
			at := i + 1
			for s.Has(at, "(") { // joins are nested
				at++
			}
			if name := s.At(at); name.Name() != "" && !name.Is("SELECT", "WITH", "VALUES", "DUAL", "TIMESTAMP") && !s.Has(at+1, "(") && !local[strings.ToLower(name.Value())] {
				found = append(found, f.qualify(s, at, Table))
			}
		case !inQuery[top] && s.At(i-1).Is("WITH", "RECURSIVE", ",") && s.At(i+1).Is("AS", "("):
			local[strings.ToLower(t.Value())] = true
		case strings.HasPrefix(t.Text, "`") && s.Has(i+1, "(") && slices.Contains(inQuery, true) && s.At(i+1).Before == "":
			if s.Has(i-1, ".") {
				i -= 2
			}
			if o := f.qualify(s, max(0, i), Function); !f.target.Plugins[o.Name] {
				found = append(found, o)
			}
		}
	}
	return found
}

// convertSequence changes a CREATE SEQUENCE to what Galera accepts: InnoDB, and a cache only with
// INCREMENT BY 0.
func (f *filter) convertSequence(s sqltext.Tokens, o Object, d *definition) {
	d.engine = setEngine(s)
	f.add(o, d)
	if s.Index("INCREMENT BY 0") >= 0 || s.Index("INCREMENT = 0") >= 0 || s.Index("NOCACHE") >= 0 {
		return
	}
	if i := s.Index("CACHE"); i >= 0 {
		s.Remove(i+1, s.Skip(i+1, "=")-i)
		s[i].Text = "nocache"
	} else { // the default is a cache; table options must come last
		at := s.Skip(kindIndex(s)+1, "IF NOT EXISTS")
		s[min(s.NameEnd(at), len(s))-1].Text += " nocache"
	}
	f.warn(warnedSequence, o.String())
}
