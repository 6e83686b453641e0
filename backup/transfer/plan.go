package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
)

// plan is what a transfer writes. Its methods only decide.
type plan struct {
	Request
	rules
	node           string
	source, live   inventory
	otherDatabases []string // of the backup: those of users that are not restored
	objects        []*object
	notes          []string // for the operator, after the transfer
	// losses are known before the tables get their names. remaining shows later, or needs the restored objects for its repair.
	losses, remaining []shortfall.Shortfall
	hasLeftOut        bool
}

// notef adds a note, unless the plan has it.
func (p *plan) notef(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(p.notes, note) {
		p.notes = append(p.notes, note)
	}
}

// lossf adds a loss.
func (p *plan) lossf(format string, args ...any) {
	p.losses = append(p.losses, shortfall.Shortfall{Problem: fmt.Sprintf(format, args...)})
}

// leaveOut records that an object is not restored.
func (p *plan) leaveOut(o *object, reason string) {
	p.hasLeftOut = true
	p.lossf("%s is left out, because %s", o.entry, reason)
}

// checkNames returns an error if the cluster has an object with a name of the request. It needs no
// backup.
func (p *plan) checkNames() error {
	for _, name := range p.patterns {
		_, hasTable := p.live.find(tableKind, name)
		_, hasDatabase := p.live[name.Database]
		switch {
		case p.isWhole() && !hasDatabase:
			return fmt.Errorf("%s is a pattern; name each database, as in: holdfast-backup restore database shop blog (write a name with * or %% in backquotes)",
				sqltext.FormatName(name.Database))
		case !p.isWhole() && !hasTable:
			return fmt.Errorf("%s is a pattern; name each table, or run: holdfast-backup restore database %s (write a name with * or %% in backquotes)",
				name, sqltext.FormatName(name.Database))
		}
	}
	for _, target := range p.targets() {
		if p.isWhole() {
			if err := p.checkEmpty(target.Database); err != nil {
				return err
			}
		} else if e, exists := p.live.find(tableKind, target); exists {
			remedy := "choose another name, for example: --as " + suggestName(target.Table)
			if len(p.Names) > 1 {
				remedy = "omit it, or rename it first"
			}
			return fmt.Errorf("%s exists and is not replaced; %s", e, remedy)
		}
	}
	return nil
}

// checkEmpty returns an error unless a whole database can be written under this name.
func (p *plan) checkEmpty(name string) error {
	if p.hasTables(name) || len(p.live[name].entries) == 0 {
		return nil
	}
	for _, e := range p.live[name].entries {
		if isTemporary(e.name.Table) {
			return fmt.Errorf("another node restores into the database %s, or was interrupted, and has left %s; run the command on that node", sqltext.FormatName(name), e)
		}
	}
	return fmt.Errorf("the database %s is not empty and is not replaced: it has %s; restore single tables, or choose another name, for example: --as %s",
		sqltext.FormatName(name), p.live[name].entries[0], suggestName(name))
}

// suggestName returns another valid name for a message.
func suggestName(name string) string {
	const suffix = "_restored"
	characters := []rune(name)
	name = sqltext.FormatName(string(characters[:min(len(characters), 64-len(suffix))]) + suffix)
	if strings.HasPrefix(name, "`") { // the shell would run it
		return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
	}
	return name
}

// hasTables reports whether an interrupted transfer has written all tables of a database.
func (p *plan) hasTables(database string) bool {
	_, found := p.live.find(tableKind, sqltext.TableName{Database: database, Table: unfinishedTable})
	return found && p.isWhole()
}

// choose sets the objects to restore, without their definitions.
func (p *plan) choose() error {
	for _, name := range p.Names {
		_, hasDatabase := p.source[name.Database]
		_, hasTable := p.source.find(tableKind, name)
		switch {
		case p.isWhole() && !hasDatabase:
			return fmt.Errorf("the database %s did not exist at the restored point in time; check the name, or choose another point with --before", sqltext.FormatName(name.Database))
		case !p.isWhole() && !hasTable:
			return fmt.Errorf("the table %s did not exist at the restored point in time; check the name, or choose another point with --before", name)
		}
	}
	temporaries := map[sqltext.TableName]sqltext.TableName{}
	for _, database := range databasesOf(p.Names) {
		for _, e := range p.source[database].entries {
			if !p.isRequested(e) {
				continue
			}
			o := &object{entry: e, target: p.target(e.name)}
			if e.kind == tableKind {
				temporaries[e.name] = temporaryName(o.target.Database, p.node, len(temporaries)+1)
			}
			o.temporary = temporaries[e.owner()]
			p.objects = append(p.objects, o)
		}
	}
	return nil
}

// isRequested reports whether an object of the backup is to be restored.
func (p *plan) isRequested(e entry) bool {
	target := p.target(e.name)
	switch {
	case isTemporary(e.owner().Table):
		return false
	case p.hasTables(target.Database):
		_, exists := p.live.find(e.kind, target)
		return !exists && e.table == "" && e.kind != tableKind && e.kind != sequenceKind
	case p.isWhole():
		return true
	case !slices.Contains(p.Names, e.owner()):
		return false
	case e.table != "" && p.target(e.owner()) != e.owner():
		// Triggers and foreign keys have names of their own in the database, and the original table
		// may still have them.
		p.notef("note: %s has no triggers and no foreign keys, because it has a new name", p.As)
		return false
	}
	return e.kind.isTable() || e.table != ""
}

// checkObjects returns an error if the cluster would refuse one of the objects. It removes the
// foreign keys from the objects, because the definitions of their tables create them.
func (p *plan) checkObjects() error {
	var conflicts []string
	restored := map[sqltext.TableName]bool{}
	for _, o := range p.objects {
		if o.kind == tableKind {
			restored[o.name] = true
		}
	}
	for _, o := range p.objects {
		if o.needsTrust && !p.trustsFunctions {
			return fmt.Errorf("the cluster refuses %s, because it is not declared DETERMINISTIC, NO SQL or READS SQL DATA; "+
				"run on every node: SET GLOBAL log_bin_trust_function_creators = ON", o.entry)
		}
		if o.kind == tableKind && o.engine == "" {
			return fmt.Errorf("%s cannot be read in the backup; restore the other tables by their names, or choose another backup with --backup", o.entry)
		}
		if o.table == "" {
			continue
		}
		name := sqltext.TableName{Database: o.target.Database, Table: o.name.Table}
		if other, exists := p.live.find(o.kind, name); exists {
			remedy := "DROP TRIGGER " + other.name.String()
			if o.kind == constraintKind {
				remedy = "ALTER TABLE " + other.owner().String() + " DROP FOREIGN KEY " + sqltext.FormatName(other.name.Table)
			}
			conflicts = append(conflicts, fmt.Sprintf("%s needs the %s name %s, which the table %s has (to free it: %s)",
				o.owner(), strings.ToLower(string(o.kind)), sqltext.FormatName(name.Table), other.owner(), remedy))
		}
		if o.kind == constraintKind && !restored[o.parent] {
			p.notef("note: %s refers to %s, which is not restored with it; its rows were not checked against that table", p.target(o.owner()), o.parent)
		}
	}
	if conflicts != nil {
		return errors.New("the table " + strings.Join(conflicts, "; the table ") + "; or restore without triggers and foreign keys, with --as")
	}
	p.objects = slices.DeleteFunc(p.objects, func(o *object) bool { return o.kind == constraintKind })
	return nil
}

// rewrite adapts the definitions to the cluster, and removes the objects that cannot be adapted.
func (p *plan) rewrite() {
	m := move{from: p.Names[0].Database, to: p.As.Database, ignoresCase: p.ignoresCase, objects: map[string]bool{}}
	isMoved := p.isWhole() && m.to != "" && m.to != m.from
	for _, e := range p.source[m.from].entries {
		if e.table == "" {
			m.objects[strings.ToLower(e.name.Table)] = true
		}
	}
	p.objects = slices.DeleteFunc(p.objects, func(o *object) bool {
		s := sqltext.Split(o.text, o.sqlMode)
		switch o.kind {
		case tableKind, sequenceKind:
			if !p.rewriteTable(o, s) {
				return true
			}
		case viewKind:
			if o.target.Table != o.name.Table {
				if !o.canName(o.target.Table) {
					p.leaveOut(o, "its text is in "+o.charset+"; choose a name in ASCII for --as")
					return true
				}
				rename(s, viewKind, o.target.Table)
			}
		case triggerKind:
			moveTrigger(s, o.temporary.Table)
		case eventKind:
			p.rewriteEvent(o, s, isMoved)
		default: // a routine
		}
		if isMoved {
			if !m.apply(s, o) {
				p.leaveOut(o, fmt.Sprintf("it could still use the database %s; if you need it, create it by hand", sqltext.FormatName(m.from)))
				return true
			}
			if other := namedDatabase(s, p.otherDatabases); other != "" {
				p.notef("note: the %s %s uses the database %s, as its original does", strings.ToLower(string(o.kind)), o.target, sqltext.FormatName(other))
			}
		}
		o.text = s.String()
		return false
	})
}

// rewriteTable adapts the definition of a table or a sequence. It returns false to leave it out.
func (p *plan) rewriteTable(o *object, s sqltext.Tokens) bool {
	switch {
	case !o.hasOwnRows() && (p.needsInnoDB || o.target != o.name):
		p.leaveOut(o, "its engine "+o.engine+" has no rows of its own; if you need it, create it by hand")
		return false
	case !o.hasOwnRows():
		p.notef("note: only the definition of %s is restored, because its engine %s has no rows of its own", o.target, o.engine)
	case o.engine == "InnoDB":
	case p.needsInnoDB:
		useInnoDB(s)
		p.notef("note: %s is restored as InnoDB, because the cluster refuses the engine %s", o.target, o.engine)
	case !p.replicates(o.engine):
		p.lossf("%s is filled on %s only, because Galera does not replicate the rows of %s tables; to fill all nodes, copy its rows into an InnoDB table",
			o.target, p.node, o.engine)
	}
	if o.engine == "MEMORY" {
		p.lossf("a backup does not have the rows of %s, because it is a MEMORY table", o.name)
	} else if o.hasOwnRows() && !p.replicates(o.engine) {
		p.lossf("%s has only the rows of the node that made the backup, because Galera does not replicate the rows of %s tables", o.target, o.engine)
	}
	rename(s, o.kind, cmp.Or(o.temporary.Table, o.target.Table))
	if o.kind == sequenceKind {
		return true
	}
	useExactLiterals(s, o.columns)
	if !p.isWhole() && o.target != o.name {
		removeForeignKeys(s)
	}
	if removeDirectories(s) {
		p.notef("note: %s is in the data directory of the server; its DATA DIRECTORY or INDEX DIRECTORY is not used", o.target)
	}
	if o.isVersioned && !o.hasHistoryByTime() {
		p.lossf("%s has its current rows, but not its history, which refers to transactions of one node", o.target)
	}
	return true
}

// rewriteEvent sets the status of an event. SLAVESIDE_DISABLED means that the node of the backup
// did not know whether the event is enabled.
func (p *plan) rewriteEvent(o *object, s sqltext.Tokens, isMoved bool) {
	enable := "to run it, execute: ALTER EVENT " + o.target.String() + " ENABLE"
	switch {
	case isMoved:
		disableEvent(s)
		p.notef("note: the event %s is disabled, because it is a copy; %s", o.target, enable)
	case o.status == "ENABLED":
		p.notef("note: the event %s is enabled, and runs on the node with the floating IP if the scheduler is on", o.target)
	case o.status == "SLAVESIDE_DISABLED":
		p.remaining = append(p.remaining, shortfall.IdleEvent(o.target.String()))
	}
}

// hasOwnRows reports whether the engine stores the rows of a table. Engines such as MERGE and
// FEDERATED would write them into other tables.
func (e entry) hasOwnRows() bool {
	return slices.Contains([]string{"INNODB", "MYISAM", "ARIA", "MEMORY", "CSV", "ARCHIVE", "ROCKSDB", "MROONGA"}, strings.ToUpper(e.engine))
}

// of returns the objects of a kind.
func (p *plan) of(k kind) []*object {
	return slices.DeleteFunc(slices.Clone(p.objects), func(o *object) bool { return o.kind != k })
}
