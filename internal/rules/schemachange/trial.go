package schemachange

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/ddl"
)

// Trial is the result of a change on an empty copy of its table. The server judges the change, so no list of clauses is needed.
type Trial struct {
	IsInstant     bool
	IsRefused     bool // the server has refused to change the table itself instantly
	NeedsLock     bool // the server would not build these indexes, or rebuild this table, while clients write
	IsWhole       bool // no clause was left out
	HasTriggers   bool // of the table itself
	Before, After Shape
}

// Shape is a table with its columns.
type Shape struct {
	Table
	Columns []Column
}

// TrialTable exists on one node for a moment, so the comparison of the nodes leaves it out. The database mysql would refuse some tables.
var TrialTable = sqltext.TableName{Database: commitmark.Database, Table: "holdfast_trial"} //nolint:gochecknoglobals // a constant

// triedClauses returns the clauses that concern no other table, which the copy has no relations to.
func (c Change) triedClauses(t Table) (tried []sqltext.Tokens, isWhole bool) {
	isWhole = true
	for _, s := range c.clauses {
		_, isForeignKey := t.ForeignKeys()[s.At(len(s)-1).Value()]
		switch at := s.Index("REFERENCES"); {
		case s.Index("FOREIGN KEY") >= 0, s.StartsWith("DROP CONSTRAINT") && isForeignKey, s.StartsWith("RENAME") && isLight(s),
			s.StartsWith("EXCHANGE", "CONVERT PARTITION", "CONVERT TABLE", "DISCARD", "IMPORT"):
			isWhole = false
		case at >= 0:
			tried, isWhole = append(tried, s[:at]), false
		default: // the default of the trial's database is another one
			tried, isWhole = append(tried, s), isWhole && s.Index("CHARACTER SET DEFAULT") < 0 && s.Index("CHARSET DEFAULT") < 0
		}
	}
	return tried, isWhole
}

// Try runs a trial. exec runs a statement on one node only, and returns the server's refusal as an error. The caller drops [TrialTable].
func Try(session ddl.Session, exec func(statement string) error, c Change, t Table) (*Trial, error) {
	tried, isWhole := c.triedClauses(t)
	trial := &Trial{IsWhole: isWhole}
	create, alter := "CREATE OR REPLACE TABLE "+TrialTable.Quoted()+" LIKE "+t.Name.Quoted(), "ALTER TABLE "+TrialTable.Quoted()+" "
	if err := exec(create); err != nil {
		return nil, err
	}
	heavy := slices.DeleteFunc(slices.Clone(tried), isLight)
	isRestLight := len(heavy) == len(slices.DeleteFunc(slices.Clone(c.clauses), isLight)) && !c.AddsForeignKey()
	if len(c.Indexes) > 0 || c.isRebuild() {
		trial.NeedsLock = exec(alter+"ALGORITHM=INPLACE, LOCK=NONE, "+c.Clauses()) != nil
	} else if isRestLight && len(heavy) > 0 {
		trial.IsInstant = exec(alter+"ALGORITHM=INSTANT, "+joinClauses(heavy)) == nil
	}
	err := exec(create)
	if err == nil {
		trial.Before, err = readShape(session, TrialTable)
	}
	if err == nil {
		err = exec(alter + joinClauses(tried))
	}
	if err == nil {
		trial.After, err = readShape(session, TrialTable)
	}
	if err != nil {
		return nil, err
	}
	trial.HasTriggers, err = HasTriggers(session, t.Name, "")
	return trial, err
}

// FindReplaced returns the indexes of a table that the server would drop by itself for new ones. See [Try].
func FindReplaced(session ddl.Session, exec func(statement string) error, j Job) (names []string, err error) {
	if err := exec("CREATE OR REPLACE TABLE " + TrialTable.Quoted() + " LIKE " + j.Table.Quoted()); err != nil {
		return nil, err
	}
	before, err := ReadDefinition(session, TrialTable)
	if j.Table = TrialTable; err == nil {
		err = exec(j.BuildStatement())
	}
	if err != nil {
		return nil, err
	}
	after, err := ReadDefinition(session, TrialTable)
	for _, k := range before.keys() {
		if !after.HasIndex(k.name) {
			names = append(names, k.name)
		}
	}
	return names, err
}

// HasTriggers reports whether a table has triggers whose text does not contain a name.
func HasTriggers(session ddl.Session, table sqltext.TableName, except string) (bool, error) {
	rows, err := session(plain + "SELECT ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = " +
		literal(table.Database) + " AND EVENT_OBJECT_TABLE = " + literal(table.Table))
	return slices.ContainsFunc(rows, func(row []string) bool { return except == "" || !strings.Contains(row[0], except) }), err
}

// IsDone reports whether the table already is as the change would leave it.
func IsDone(c Change, t Table, trial *Trial) bool {
	if len(c.Indexes) > 0 {
		return !slices.ContainsFunc(c.Indexes, func(index Index) bool { return !t.HasIndexLike(index) })
	}
	return trial != nil && trial.IsWhole && trial.Before.Definition == trial.After.Definition &&
		!slices.ContainsFunc(c.clauses, func(s sqltext.Tokens) bool { return !s.StartsWith("MODIFY", "CHANGE", "CONVERT TO") })
}

// newNames returns the new name of each column that the change renames, by its old name in lower case.
func (c Change) newNames() map[string]string {
	names := map[string]string{}
	for _, s := range c.clauses {
		at := s.Skip(1, "COLUMN", "IF EXISTS")
		old, name := s.At(at).Value(), s.At(s.Skip(at+1, "TO")).Value()
		if s.StartsWith("CHANGE", "RENAME COLUMN") && old != name {
			names[strings.ToLower(old)] = name
		}
	}
	return names
}

func (s Shape) column(name string) (Column, bool) {
	i := slices.IndexFunc(s.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
	if i < 0 {
		return Column{}, false
	}
	return s.Columns[i], true
}

// Losses returns a condition for each column, by name, that is true for the values which the change would round, cut or replace. In
// a strict session, the server itself refuses only some of them.
func Losses(c Change, trial *Trial) map[string]string {
	conditions, names := map[string]string{}, c.newNames()
	for _, old := range trial.Before.Columns {
		name, isRenamed := names[strings.ToLower(old.Name)]
		if !isRenamed {
			name = old.Name
		}
		if now, found := trial.After.column(name); found && !old.IsGenerated && lossCondition(old, now) != "" {
			conditions[old.Name] = lossCondition(old, now)
		}
	}
	return conditions
}

// whyNoCopy returns why pt-online-schema-change could lose or change something, or "". The tool copies with INSERT IGNORE, and its
// triggers use REPLACE. So each row of the old table must be a valid row of the new one.
func whyNoCopy(c Change, t Table, trial *Trial) string {
	before, after := trial.Before, trial.After
	_, partitions, _ := strings.Cut(before.Definition, "\n PARTITION BY")
	_, newPartitions, _ := strings.Cut(after.Definition, "\n PARTITION BY")
	switch {
	case trial.HasTriggers:
		return "the table has triggers, which a copy could miss"
	case t.IsParent:
		return "the table is the target of foreign keys, which would not follow a copy"
	case !trial.IsWhole:
		return "the statement concerns another table or name, or a foreign key"
	case len(before.primaryKey()) == 0 || !slices.Equal(before.primaryKey(), after.primaryKey()):
		return "a copy needs the same primary key before and after the change"
	case !after.isInnoDB():
		return "the engine would not be InnoDB"
	case strings.Contains(before.Definition+after.Definition, "SYSTEM VERSIONING"):
		return "a copy would lose the history of the table"
	case partitions != newPartitions || slices.ContainsFunc(c.clauses, func(s sqltext.Tokens) bool { return s.Index("PARTITION") >= 0 }):
		return "the statement concerns partitions"
	case len(before.lines("CONSTRAINT")) > 0: // the trial has no foreign keys
		return "the table has a CHECK with a name, which a copy would change"
	case len(c.newNames()) > 0:
		return "the statement also renames a column; do that with a statement of its own, which is instant"
	case strings.ContainsAny(t.Name.Database+t.Name.Table, ",=\\`.\n"):
		return "pt-online-schema-change cannot be given this name"
	}
	if reason := whyRowsMayFail(before, after); reason != "" {
		return reason
	}
	for _, s := range c.clauses { // the tool would fill the new column from the old one
		if _, found := after.column(s.At(s.Skip(1, "COLUMN", "IF EXISTS")).Name()); found && s.StartsWith("DROP") && !isLight(s) {
			return "the statement drops a column and adds one of the same name"
		}
	}
	return ""
}

func whyRowsMayFail(before, after Shape) string {
	for _, now := range after.Columns {
		old, found := before.column(now.Name)
		switch name := sqltext.FormatName(now.Name); {
		case now.IsGenerated != old.IsGenerated, now.Expression != old.Expression, now.IsCounter && !old.IsCounter:
			return "the server computes the values of the column " + name
		case !found && !now.IsNullable && !now.HasDefault:
			return "the new column " + name + " has no default"
		case found && (!isWidening(old, now) || old.IsNullable && !now.IsNullable):
			return "the column " + name + " would not hold all of its old values, which a copy cuts without an error"
		}
	}
	for _, k := range after.keys() {
		isOld := slices.ContainsFunc(before.keys(), func(old key) bool { return old.isUnique && slices.Equal(old.parts, k.parts) })
		isSameOrder := !slices.ContainsFunc(k.parts, func(p KeyPart) bool {
			old, _ := before.column(p.Column)
			now, _ := after.column(p.Column)
			return old.Collation != now.Collation
		})
		if k.isUnique && (!isOld || !isSameOrder) {
			return fmt.Sprintf("the unique key %s can find duplicates, which a copy drops without an error", sqltext.FormatName(k.name))
		}
	}
	for _, s := range after.lines() {
		if at := s.Index("CHECK ("); at >= 0 && !strings.Contains(before.Definition, strings.TrimSpace(s[at:].String())) {
			return "the statement adds a CHECK, and a copy drops the rows that fail it without an error"
		}
	}
	return ""
}
