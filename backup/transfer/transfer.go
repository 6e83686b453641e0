package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Writer copies data from a scratch server into the running cluster.
type Writer struct {
	Server server.Client // of this node
	Node   string
	Printf func(format string, args ...any)
	Ledger *shortfall.Ledger
}

// discardLimit is how long a transfer that has failed may take to delete its tables. The next
// transfer deletes the rest.
const discardLimit = time.Minute

// Check returns an error if the cluster refuses the request, whatever the backup has. It writes nothing.
func (w Writer) Check(ctx context.Context, r Request) error {
	_, _, err := w.check(ctx, r)
	return err
}

// check returns a plan without objects, and the leftovers of an interrupted transfer.
func (w Writer) check(ctx context.Context, r Request) (p *plan, leftovers []sqltext.TableName, err error) {
	p = &plan{Request: r, node: w.Node}
	if p.rules, err = readRules(ctx, w.Server); err != nil {
		return nil, nil, err
	}
	if p.ignoresCase {
		p.Request = r.inLowerCase()
	}
	if p.live, leftovers, err = w.readLive(ctx, databasesOf(p.targets())); err != nil {
		return nil, nil, err
	}
	return p, leftovers, p.checkNames()
}

// Transfer copies what the request names from a scratch server into the cluster, and gives the
// ledger what differs from the original. After an error or an interruption, it can be repeated.
func (w Writer) Transfer(ctx context.Context, source server.Client, r Request) error {
	p, leftovers, err := w.check(ctx, r)
	if err == nil {
		err = p.read(ctx, source)
	}
	if err == nil {
		err = w.checkSequences(ctx, p)
	}
	if err == nil {
		err = w.Ledger.Check(p.losses...)
	}
	if err == nil {
		err = w.dropTables(ctx, leftovers)
	}
	if err != nil {
		return err
	}
	if err := w.writeTables(ctx, source, p); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardLimit)
		defer cancel()
		if w.discard(ctx, p) != nil {
			return fmt.Errorf("%w; the next restore on this node deletes the incomplete tables %s*", err, temporaryPrefix)
		}
		return err
	}
	err = w.writePrograms(ctx, p)
	if err == nil || !p.isWhole() {
		var journals []sqltext.TableName
		for _, database := range databasesOf(p.targets()) {
			journals = append(journals, w.renamedJournal(p, database))
		}
		err = cmp.Or(err, w.dropTables(ctx, journals))
	}
	for _, note := range p.notes {
		w.Printf("%s", note)
	}
	w.Ledger.AddLate(p.remaining...)
	if err != nil && p.isWhole() {
		return fmt.Errorf("the tables are restored, but not all routines, views and events; remove the cause and repeat the command, which keeps the tables: %w", err)
	}
	return err
}

// read completes the plan with the objects of the backup.
func (p *plan) read(ctx context.Context, source server.Client) (err error) {
	if p.source, err = readInventory(ctx, source, databasesOf(p.Names)); err != nil {
		return err
	}
	rows, err := query(ctx, source, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');")
	if err != nil {
		return fmt.Errorf("list the databases in the backup: %w", err)
	}
	for _, row := range rows {
		if _, isRestored := p.source[row[0]]; !isRestored && row[0] != p.As.Database {
			p.otherDatabases = append(p.otherDatabases, row[0])
		}
	}
	if err := p.choose(); err != nil {
		return err
	}
	if err := p.checkObjects(); err != nil {
		return err
	}
	p.leaveOutInvalidViews(ctx, source)
	if err := readDefinitions(ctx, source, p.objects); err != nil {
		return err
	}
	if p.rewrite(); len(p.objects) == 0 && !p.isWhole() {
		return errors.New(p.losses[len(p.losses)-1].Problem)
	}
	return nil
}

// checkSequences returns an error if the default of a column uses a sequence that the cluster will lack.
func (w Writer) checkSequences(ctx context.Context, p *plan) error {
	sequences := p.of(sequenceKind)
	for _, o := range p.of(tableKind) {
		for _, name := range usedSequences(sqltext.Split(o.text, ""), o.target.Database) {
			if slices.ContainsFunc(sequences, func(s *object) bool { return s.target == name }) {
				continue
			}
			live, _, err := w.readLive(ctx, []string{name.Database})
			if err != nil {
				return err
			}
			if _, exists := live.find(sequenceKind, name); !exists {
				return fmt.Errorf("%s uses the sequence %s, which the cluster does not have; first run: holdfast-backup restore table %[2]s", o.entry, name)
			}
		}
	}
	return nil
}

// writeTables writes the databases, sequences, tables and triggers.
func (w Writer) writeTables(ctx context.Context, source server.Client, p *plan) error {
	var renames []string
	for _, name := range databasesOf(p.Names) {
		target := p.target(sqltext.TableName{Database: name}).Database
		if p.hasTables(target) {
			w.Printf("an interrupted restore has written the tables of %s; they are kept, and the missing routines, views and events are added", sqltext.FormatName(target))
			continue
		}
		options := "COLLATE " + p.source[name].collation + " COMMENT " + sqltext.QuoteText(p.source[name].comment)
		statements := "CREATE DATABASE IF NOT EXISTS " + sqltext.QuoteName(target) + " " + options + ";\n"
		if _, exists := p.live[target]; exists && p.isWhole() { // it is empty
			statements = "ALTER DATABASE " + sqltext.QuoteName(target) + " " + options + ";\n"
		}
		journal := temporaryName(target, w.Node, 0).Quoted()
		if err := execute(ctx, w.Server, statements+"CREATE TABLE "+journal+" (name VARBINARY(192) PRIMARY KEY) ENGINE=InnoDB;"); err != nil {
			return fmt.Errorf("prepare the database %s: %w", sqltext.FormatName(target), err)
		}
		renames = append(renames, journal+" TO "+w.renamedJournal(p, target).Quoted())
	}
	for _, o := range p.of(sequenceKind) {
		if err := ctx.Err(); err != nil {
			return err
		}
		// An interruption must not leave a sequence that the journal lacks.
		if err := execute(context.WithoutCancel(ctx), w.Server, fmt.Sprintf("USE %s;\n%s;\nINSERT INTO %s VALUES (%s); DO SETVAL(%s, %s, 0, %s);", sqltext.QuoteName(o.target.Database), o.text,
			temporaryName(o.target.Database, w.Node, 0).Quoted(), sqltext.QuoteText(o.target.Table), o.target.Quoted(), o.position[0], o.position[1])); err != nil {
			return fmt.Errorf("create the sequence %s: %w", o.target, err)
		}
	}
	if err := w.fillTables(ctx, source, p); err != nil {
		return err
	}
	for _, o := range p.of(triggerKind) {
		if err := w.create(ctx, p, o); err != nil {
			return err
		}
	}
	for _, o := range p.of(tableKind) {
		renames = append(renames, o.temporary.Quoted()+" TO "+o.target.Quoted())
	}
	if renames == nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// The server would complete this statement after an interruption, while discard drops the sequences.
	if err := execute(context.WithoutCancel(ctx), w.Server, "RENAME TABLE "+strings.Join(renames, ", ")+";"); err != nil {
		return fmt.Errorf("give the restored tables their names: %w", err)
	}
	return nil
}

// renamedJournal returns the name that the journal of a database has after the RENAME TABLE.
func (w Writer) renamedJournal(p *plan, database string) sqltext.TableName {
	if p.isWhole() {
		return sqltext.TableName{Database: database, Table: unfinishedTable}
	}
	return temporaryName(database, w.Node, len(p.Names)+1) // no table has this number
}

// fillTables creates the tables under their temporary names, and copies their rows.
func (w Writer) fillTables(ctx context.Context, source server.Client, p *plan) error {
	tables := p.of(tableKind)
	if len(tables) == 0 {
		return nil
	}
	w.Printf("writing %s into the cluster", p.Request)
	return withProgress(ctx, w.Printf, func(ctx context.Context, progress *progress) error {
		var rows int64
		for i, o := range tables {
			progress.begin(i+1, len(tables), o)
			if err := w.fillTable(ctx, source, p, o, progress); err != nil {
				return fmt.Errorf("write the table %s into the cluster: %w", o.target, err)
			}
			rows += progress.rows.Load()
		}
		p.notes = slices.Insert(p.notes, 0, fmt.Sprintf("wrote and verified %d of %d tables: %d rows", len(tables), len(tables), rows))
		return nil
	})
}

// fillTable creates a table under its temporary name, and copies its rows.
func (w Writer) fillTable(ctx context.Context, source server.Client, p *plan, o *object, progress *progress) error {
	_, err := run(ctx, w.Server, "USE "+sqltext.QuoteName(o.target.Database), o.text)
	if mariadb.Number(err) == 1118 { // the rows may be too large
		return fmt.Errorf("%w; for the time of the restore, run on every node: SET GLOBAL innodb_strict_mode = OFF", err)
	}
	if err != nil || !o.hasOwnRows() {
		return err
	}
	want, got, err := w.copyRows(ctx, source, o, p.rules, progress)
	switch {
	case err != nil:
		return err
	case got.rows != want.rows || got.written != want.written:
		return fmt.Errorf("the %d rows in the cluster differ from the %d rows in the backup; to get the table as a file, run: holdfast-backup restore files", got.rows, want.rows)
	case got.computed != want.computed:
		return w.Ledger.Check(shortfall.Shortfall{Problem: fmt.Sprintf(
			"a stored generated column of %s has other values than in the backup, because the server computes it again, in its own time zone", o.target)})
	}
	return nil
}
