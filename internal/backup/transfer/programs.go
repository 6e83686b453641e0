package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/backup/server"
)

// writePrograms writes the routines, views and events.
func (w Writer) writePrograms(ctx context.Context, source server.Client, p *plan) error {
	for _, o := range p.objects {
		if !o.kind.isTable() && o.kind != triggerKind && o.kind != eventKind {
			if err := w.create(ctx, p, o); err != nil {
				return err
			}
		}
	}
	if err := w.writeViews(ctx, source, p); err != nil {
		return err
	}
	for _, o := range p.of(eventKind) { // last, because they can start at once
		if err := w.create(ctx, p, o); err != nil {
			return err
		}
	}
	for _, name := range databasesOf(p.Names) {
		target := p.target(server.TableName{Database: name}).Database
		if p.hasTables(target) { // the interruption may have hit create
			if err := execute(ctx, w.Server, alterCollation(target, p.source[name].collation)); err != nil {
				return fmt.Errorf("set the collation of the database %s: %w", server.FormatName(target), err)
			}
		}
	}
	return nil
}

// writeViews creates each view after the views that it uses. Only the server can tell whether a
// name in a view is another view, so a view that lacks something is tried again.
func (w Writer) writeViews(ctx context.Context, source server.Client, p *plan) error {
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
	mayUseLeftOut := p.hasLeftOut
	for _, o := range views {
		_, err := query(ctx, source, "SELECT 1 FROM "+o.name.Quoted()+" LIMIT 0;")
		switch {
		case err != nil && lacksObject(err) && p.isWhole():
			p.leaveOut(o, "it was already invalid at the restored point in time")
		case mayUseLeftOut:
			p.leaveOut(o, fmt.Sprintf("it uses something that is missing: %q", reasons[o]))
		default:
			return reasons[o]
		}
	}
	return nil
}

// lacksObject reports whether a statement has failed because a database, table, column, function or
// sequence is missing.
func lacksObject(err error) bool {
	return slices.ContainsFunc([]string{"1049", "1054", "1146", "1305", "1356", "1630", "4091"}, func(code string) bool {
		return strings.Contains(err.Error(), "ERROR "+code+" ")
	})
}

// alterCollation returns the statement that sets the default collation of a database.
func alterCollation(database, collation string) string {
	return "ALTER DATABASE " + server.QuoteName(database) + " COLLATE " + collation + ";\n"
}

// create creates a trigger, a routine, a view or an event in a session like that of its original.
func (w Writer) create(ctx context.Context, p *plan, o *object) error {
	before, after := "", ""
	// A program keeps the collation that its database had when the program was created.
	if own := p.source[o.name.Database].collation; p.isWhole() && o.databaseCollation != "" && o.databaseCollation != own {
		before, after = alterCollation(o.target.Database, o.databaseCollation), "SET NAMES utf8mb4;\n"+alterCollation(o.target.Database, own)
	}
	if o.timeZone != "" {
		before += "SET time_zone = " + server.QuoteText(o.timeZone) + ";\n"
	}
	delimiter := ";;"
	for i := 0; strings.Contains(o.text, delimiter); i++ {
		delimiter = fmt.Sprintf(";%d;", i)
	}
	// The newline ends a comment at the end of the text. The server does not keep the newline.
	statements := fmt.Sprintf("%sUSE %s;\nSET character_set_client = %s, collation_connection = %s, sql_mode = %s;\nDELIMITER %s\n%s\n%[6]s\nDELIMITER ;\nSHOW WARNINGS;\n%[8]s",
		before, server.QuoteName(o.target.Database), server.QuoteText(o.charset), server.QuoteText(o.collation), server.QuoteText(o.sqlMode), delimiter, o.text, after)
	warnings, err := query(ctx, w.Server, statements, "--default-character-set="+o.charset)
	if err != nil {
		return fmt.Errorf("create the %s %s: %w", strings.ToLower(string(o.kind)), o.target, err)
	}
	for _, warning := range warnings {
		switch warning[1] {
		case "1449", "1446":
			p.notef("WARNING: a restored object needs an account that the cluster does not have; create it: %q", warning[2])
		case "1588":
			p.notes = slices.DeleteFunc(p.notes, func(note string) bool { return strings.Contains(note, "the event "+o.target.String()+" ") })
			p.notef("WARNING: %s is left out, because its time has passed", o.entry)
		}
	}
	return nil
}
