package follow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"holdfast/cluster/movein/compare"
	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// sendLimit is the time within which a follower must send a statement that it has announced. The server then closes
// its session, so a follower that was paused cannot run a statement that another one has run.
const sendLimit = 3 * time.Second

// runStatement runs a definition once. It cannot commit together with the position, so the state first gets the fingerprint
// of what it names. A follower that finds another fingerprint knows that the statement has run. If the fingerprint is the
// same, the statement has not run, or running it again changes nothing.
func (t *Turn) runStatement(ctx context.Context, e oldserver.Event) error {
	if err := t.flush(ctx); err != nil {
		return err
	}
	if t.isLarge || len(t.open) > 0 { // a function or a trigger has mixed both formats, or the transaction is one of XA
		return stopError{error: fmt.Errorf("a transaction before %s has both rows and statements; use no XA transactions, %s", e.End, oldserver.RowFormatRemedy)}
	}
	translation, err := dump.Translate(dump.Logged{Text: e.SQL, Database: e.Database, SQLMode: e.SQLMode, Invoker: e.Invoker})
	switch {
	case t.Skips:
	case errors.Is(err, dump.ErrNotRows):
		return t.refuse(e, fmt.Errorf("%w; to prevent more of them, set binlog_format=ROW, and let all clients connect again", err))
	case err != nil:
		return t.refuse(e, err)
	case len(translation.Statements) > 0:
		if err := t.runOnce(ctx, e, translation); err != nil {
			return err
		}
	}
	t.advance(e)
	if t.Skips || len(translation.Statements) > 0 && !sqltext.SplitHead(e.SQL, e.SQLMode, 1).StartsWith("TRUNCATE") {
		t.next.Statements++
		t.sequences = nil
	}
	t.next.Before, t.next.Skips, t.isInside = "", false, false
	return cmp.Or(t.flush(ctx), t.readSequences(ctx))
}

// refuse returns the error for a statement that the cluster cannot run.
func (t *Turn) refuse(e oldserver.Event, cause error) error {
	return stopError{fmt.Errorf("the cluster cannot run the statement before %s: %w; read it with SHOW BINLOG EVENTS IN %s FROM %d LIMIT 5 on the old server, "+
		"make its change in the cluster yourself, and run holdfast-cluster follow skip", e.End, cause, sqltext.QuoteText(t.Position.File), t.Position.Offset), true}
}

// runOnce runs the translation of a statement, unless an earlier turn has.
func (t *Turn) runOnce(ctx context.Context, e oldserver.Event, translation dump.Translation) error {
	if t.Before != "" {
		// After this commit, the statement of the earlier turn has ended on this node, or it will never begin.
		if err := cmp.Or(clock.Sleep(ctx, 2*sendLimit), t.commit(ctx, t.conn, t.State)); err != nil {
			return err
		}
	}
	fingerprint, err := readFingerprint(ctx, t.conn, sqltext.Split(e.SQL, e.SQLMode), e.Database)
	if err != nil || t.Before != "" && t.Before != fingerprint {
		return err
	}
	if isNeeded, err := t.check(ctx, e, translation); err != nil || !isNeeded {
		return err
	}
	setup, prefix, err := t.readSetup(ctx, e)
	if err != nil {
		return err
	}
	if translation.IsAboutTable {
		translation.Statements[0] = prefix + translation.Statements[0]
	}
	err = withSession(ctx, t.Cluster, func(conn *mariadb.Conn) error {
		if err := conn.Exec(ctx, append(setup, fmt.Sprintf("SET wait_timeout = %.0f", sendLimit.Seconds()))...); err != nil {
			return err
		}
		t.next.Before = fingerprint
		if err := t.commit(ctx, t.conn, t.next); err != nil {
			return err
		}
		return conn.Exec(ctx, translation.Statements...)
	})
	switch {
	case isPassing(err):
		return err
	case mariadb.Number(err) == e.ErrorCode:
		return nil
	}
	t.Before = "" // the operator may now change what the statement names
	if mariadb.Number(err) == syntaxError {
		err = errors.New("its syntax is not that of the cluster's version") // the message would quote a password
	}
	return t.refuse(e, err)
}

// check reports whether a statement is needed, and refuses one that would make the nodes differ.
func (t *Turn) check(ctx context.Context, e oldserver.Event, translation dump.Translation) (isNeeded bool, err error) {
	for _, role := range translation.Roles {
		rows, err := t.conn.Query(ctx, "SELECT 1 FROM mysql.roles_mapping WHERE CONCAT(user, '@', host) = CURRENT_USER() AND admin_option = 'Y' AND role = "+sqltext.QuoteText(role))
		if err != nil {
			return false, err
		} else if len(rows) == 0 {
			return false, t.refuse(e, fmt.Errorf("root is not an administrator of the role %s", sqltext.FormatName(role)))
		}
	}
	if o := translation.DroppedTrigger; o.Name != "" {
		rows, err := t.conn.Query(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.triggers WHERE trigger_schema = %s AND BINARY trigger_name = %s",
			sqltext.QuoteText(o.Database), sqltext.QuoteText(o.Name)))
		return len(rows) > 0 || strings.ContainsFunc(o.Name, isForeign), err
	}
	return true, nil
}

// isForeign reports whether a character depends on the character set of the statement.
func isForeign(r rune) bool { return r > unicode.MaxASCII }

// readSetup returns the statements that make a session like that of a statement. The log leaves out what a replica
// is expected to have in common with its primary. Galera does not pass the variables of the prefix to the other nodes,
// unless they are in the text of the statement.
func (t *Turn) readSetup(ctx context.Context, e oldserver.Event) (setup []string, prefix string, err error) {
	old, err := t.Old.Connect(ctx)
	if err != nil {
		return nil, "", err
	}
	defer old.Close()
	const query = "SHOW GLOBAL VARIABLES LIKE 'character_set_collations'"
	theirs, err := old.Values(ctx, query)
	zone, _, zoneError := oldserver.TranslateZone(ctx, old, t.conn, cmp.Or(e.TimeZone, "SYSTEM"), e.Time)
	if err := cmp.Or(err, zoneError); err != nil {
		return nil, "", fmt.Errorf("read the settings for a statement: %v", err) //nolint:errorlint // it is no refusal of the statement
	}
	ours, err := t.conn.Values(ctx, query, "SELECT 'database', schema_name FROM information_schema.schemata WHERE schema_name = "+sqltext.QuoteText(e.Database))
	prefix = fmt.Sprintf("SET STATEMENT system_versioning_alter_history = KEEP, time_zone = %s, timestamp = %d.%06d FOR ",
		sqltext.QuoteText(zone), e.Time.Unix(), e.Time.Nanosecond()/1000)
	if _, has := ours["character_set_collations"]; has {
		setup = append(setup, "SET character_set_collations = "+sqltext.QuoteText(theirs["character_set_collations"]))
	}
	if ours["database"] != "" { // CREATE DATABASE has the new one
		setup = append(setup, "USE "+sqltext.QuoteName(e.Database))
	}
	return append(setup, "SET "+strings.Join(e.Settings, ", ")), prefix, err
}

// counter matches what differs between the nodes in the definition of a table.
var counter = regexp.MustCompile(`(\n\) ENGINE=\w+) AUTO_INCREMENT=\d+`)

// readFingerprint returns a hash of all that a statement can change so that it must not run again.
func readFingerprint(ctx context.Context, conn *mariadb.Conn, s sqltext.Tokens, database string) (string, error) {
	names := []string{database}
	for _, token := range s {
		if token.Name() != "" {
			names = append(names, token.Name())
		}
	}
	if strings.ContainsFunc(strings.Join(names, ""), isForeign) {
		names = nil
	}
	definitions, err := compare.ReadDefinitions(ctx, conn, names)
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	pairs, _ := s.List()
	// Tables with the same definition can change places.
	swaps := s.Index("EXCHANGE PARTITION") >= 0 || s.Index("RENAME") >= 0 && s.Index("ALTER") < 0 && len(pairs) >= 3
	for _, d := range definitions.Sorted() {
		fmt.Fprintf(hash, "%q\n", []string{d.Kind, d.Database, d.Name, d.Detail})
		if d.Kind != "table" || d.Detail == "VIEW" {
			continue
		}
		name := sqltext.TableName{Database: d.Database, Table: d.Name}
		rows, err := conn.Query(ctx, "SHOW CREATE TABLE "+name.Quoted())
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, counter.ReplaceAllString(rows[0][1], "$1"))
		if swaps && d.Detail != "SEQUENCE" {
			if rows, err = conn.Query(ctx, "CHECKSUM TABLE "+name.Quoted()); err != nil {
				return "", err
			}
			fmt.Fprintln(hash, rows)
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}
