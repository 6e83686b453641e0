package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// writePrograms writes the routines, views and events.
func (w Writer) writePrograms(ctx context.Context, p *plan) error {
	for _, o := range p.objects {
		if !o.kind.isTable() && o.kind != triggerKind && o.kind != eventKind {
			if err := w.create(ctx, p, o); err != nil {
				return err
			}
		}
	}
	if err := w.writeViews(ctx, p); err != nil {
		return err
	}
	for _, o := range p.of(eventKind) { // last, because they can start at once
		if err := w.create(ctx, p, o); err != nil {
			return err
		}
	}
	for _, name := range databasesOf(p.Names) {
		target := p.target(sqltext.TableName{Database: name}).Database
		if p.hasTables(target) { // the interruption may have hit create
			if err := execute(ctx, w.Server, alterCollation(target, p.source[name].collation)); err != nil {
				return fmt.Errorf("set the collation of the database %s: %w", sqltext.FormatName(target), err)
			}
		}
	}
	return nil
}

// writeViews creates each view after the views that it uses. Only the server can tell whether a
// name in a view is another view, so a view that lacks something is tried again.
func (w Writer) writeViews(ctx context.Context, p *plan) error {
	views, reasons := p.of(viewKind), map[*object]error{}
	for count := -1; count != len(views); {
		count = len(views)
		var waiting []*object
		for _, o := range views {
			err := w.create(ctx, p, o)
			if err != nil && !lacksObject(err) {
				return err
			}
			if err != nil {
				waiting, reasons[o] = append(waiting, o), err
			}
		}
		views = waiting
	}
	for _, o := range views {
		if !p.hasLeftOut {
			return reasons[o]
		}
		p.remaining = append(p.remaining, shortfall.Shortfall{Problem: fmt.Sprintf("%s is left out, because it uses something that is missing: %q", o.entry, reasons[o])})
	}
	return nil
}

// leaveOutInvalidViews removes the views of a whole database that the backup itself cannot execute. No statement can create them.
func (p *plan) leaveOutInvalidViews(ctx context.Context, source server.Client) {
	p.objects = slices.DeleteFunc(p.objects, func(o *object) bool {
		if o.kind != viewKind || !p.isWhole() {
			return false
		}
		err := execute(ctx, source, "SELECT 1 FROM "+o.name.Quoted()+" LIMIT 0;")
		if !lacksObject(err) { // create reports other errors
			return false
		}
		p.lossf("%s is left out, because it was already invalid at the restored point in time", o.entry)
		return true
	})
}

// lacksObject reports whether a statement has failed because a database, table, column, function or
// sequence is missing.
func lacksObject(err error) bool {
	return slices.Contains([]int{1049, 1054, 1146, 1305, 1356, 1630, 4091}, mariadb.Number(err))
}

// alterCollation returns the statement that sets the default collation of a database.
func alterCollation(database, collation string) string {
	return "ALTER DATABASE " + sqltext.QuoteName(database) + " COLLATE " + collation
}

// create creates a trigger, a routine, a view or an event in a session like that of its original.
func (w Writer) create(ctx context.Context, p *plan, o *object) error {
	var before, after []string
	// A program keeps the collation that its database had when the program was created.
	if own := p.source[o.name.Database].collation; p.isWhole() && o.databaseCollation != "" && o.databaseCollation != own {
		before, after = []string{alterCollation(o.target.Database, o.databaseCollation)}, []string{"SET NAMES utf8mb4", alterCollation(o.target.Database, own)}
	}
	if o.timeZone != "" {
		before = append(before, "SET time_zone = "+sqltext.QuoteText(o.timeZone))
	}
	original := fmt.Sprintf("SET character_set_client = %s, collation_connection = %s, sql_mode = %s",
		sqltext.QuoteText(o.charset), sqltext.QuoteText(o.collation), sqltext.QuoteText(o.sqlMode))
	warnings, err := run(ctx, w.Server, slices.Concat(before, []string{"USE " + sqltext.QuoteName(o.target.Database), original, o.text, "SHOW WARNINGS"}, after)...)
	if err != nil {
		return fmt.Errorf("create the %s %s: %w", strings.ToLower(string(o.kind)), o.target, err)
	}
	for _, warning := range warnings {
		switch warning[1] {
		case "1449", "1446":
			s := shortfall.Shortfall{Problem: fmt.Sprintf("a restored object needs an account that the cluster does not have: %q", warning[2]), Remedy: "create this account"}
			if !slices.ContainsFunc(p.remaining, func(other shortfall.Shortfall) bool { return other.Problem == s.Problem }) {
				p.remaining = append(p.remaining, s)
			}
		case "1588":
			isAbout := func(text string) bool { return strings.Contains(text, "the event "+o.target.String()+" ") }
			p.notes = slices.DeleteFunc(p.notes, isAbout)
			p.remaining = slices.DeleteFunc(p.remaining, func(s shortfall.Shortfall) bool { return isAbout(s.Problem) })
			p.remaining = append(p.remaining, shortfall.Shortfall{Problem: o.String() + " is left out, because its time has passed"})
		}
	}
	return nil
}
