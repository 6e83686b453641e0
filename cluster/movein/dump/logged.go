package dump

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/eventstate"
)

// FollowDatabase has the position of a cluster that follows an old server.
const FollowDatabase = eventstate.FollowDatabase

// ErrNotRows is the error for a write that the binary log has as a statement. Its result would depend on the server.
var ErrNotRows = errors.New("the old server has logged a write as a statement instead of its rows")

// Logged is a statement in the binary log of the old server.
type Logged struct{ Text, Database, SQLMode, Invoker string }

// Translation is what the cluster runs for a logged statement.
type Translation struct {
	Statements   []string // none if it is skipped
	IsAboutTable bool     // its result can depend on the time, and on the time zone
	// Roles are granted or revoked. Without the right to do so, the statement would fail only on the node that runs it.
	Roles []string
	// DroppedTrigger must exist, or only the node that runs the statement would log it.
	DroppedTrigger Object
}

// Translate changes a logged statement as an import would. It skips events, which the switch creates, so that none runs
// on both servers. The error has no remedy, and none of the statement's text, which can have a password.
func Translate(l Logged) (Translation, error) {
	whole := sqltext.Split(l.Text, l.SQLMode)
	s := whole
	if s.StartsWith("SET STATEMENT") {
		s = s[s.Index("FOR")+1:]
	}
	kind, isDefinition := s.At(kindIndex(s)), s.StartsWith("CREATE", "ALTER", "DROP")
	f := newFilter(Target{Replace: true, AllowsOtherEngines: true, SQLMode: l.SQLMode})
	f.database, f.isOpaque = l.Database, true
	var t Translation
	var v verdict
	var err error
	switch at := s.Skip(kindIndex(s)+1, "IF EXISTS"); {
	case len(s) == 1, s.StartsWith("FLUSH", "OPTIMIZE", "REPAIR", "ANALYZE TABLE", "ANALYZE TABLES"),
		isDefinition && (kind.Is("EVENT") || s.At(kindIndex(s)-1).Is("TEMPORARY")):
		return t, nil
	case s.StartsWith("GRANT", "REVOKE", "SET PASSWORD", "SET DEFAULT ROLE", "RENAME USER"), isDefinition && kind.Is("USER", "ROLE"):
		return translateAccounts(s, l)
	case s.StartsWith("TRUNCATE"):
		v, err = f.decideChange(s, s.Skip(1, "TABLE"))
	case s.StartsWith("RENAME"):
		v, err = f.decideChange(s, s.Skip(2, "IF EXISTS"))
	case s.StartsWith("XA"):
		return t, errors.New("the old server has logged an XA transaction, which Galera does not have")
	case !isDefinition:
		return t, fmt.Errorf("%w (%s)", ErrNotRows, quoteStart(s))
	case s.StartsWith("ALTER") && kind.Is("SEQUENCE"):
		if i := s.Index("CACHE"); i >= 0 {
			s.Remove(i+1, s.Skip(i+1, "=")-i)
			s[i].Text = "nocache"
		}
		v, err = f.decideChange(s, at)
	default:
		if s.StartsWith("DROP TRIGGER") {
			t.DroppedTrigger = f.qualify(s, at, Trigger)
		}
		if s.StartsWith("ALTER") && kind.Is("TABLE") {
			f.objects[f.qualify(s, at, Table)] = &definition{hasRows: true}
		}
		if v, err = f.decideDefinition(s); err == nil {
			err = f.convertCollations(s)
		}
	}
	clear(f.objects) // only the losses of the statement count, not what a whole dump would lack
	if f.finishReport(); err == nil && len(f.report.Losses) > 0 {
		err = errors.New(f.report.Losses[0])
	}
	if err != nil {
		cause, _, _ := strings.Cut(err.Error(), "; ")
		return Translation{}, errors.New(cause)
	}
	if v == passWrite {
		t.Statements, t.IsAboutTable = []string{whole.String()}, kind.Is("TABLE", "INDEX") && s.StartsWith("CREATE", "ALTER")
	}
	return t, nil
}

// translateAccounts translates a statement about users, roles or privileges. It leaves the accounts of the cluster alone.
func translateAccounts(s sqltext.Tokens, l Logged) (t Translation, err error) {
	const root = "`root`@`localhost`"
	invoker := root
	if l.Invoker != "" {
		invoker = quoteAccount(l.Invoker)
	}
	for i := range s {
		if s[i].Is("CURRENT_USER") || s.Has(i, "USER ( )") {
			s.Remove(i+1, s.Skip(i+1, "( )")-i-1)
			s[i].Text = invoker
		}
	}
	s = sqltext.Split(s.String(), l.SQLMode)
	if s.StartsWith("CREATE") && s.At(kindIndex(s)).Is("ROLE") { // root grants the role later, so it administers it, too
		end := len(s) - 1
		if admin := s.Index("WITH ADMIN"); admin >= 0 {
			invoker, end = s[admin+2:end].String(), admin
		}
		roles, _ := s[s.Skip(kindIndex(s)+1, "IF NOT EXISTS"):end].List()
		t.Statements = []string{s[:end].String() + " WITH ADMIN " + root}
		for _, role := range roles {
			t.Statements = append(t.Statements, "GRANT "+role.String()+" TO "+invoker+" WITH ADMIN OPTION")
		}
		return t, nil
	}
	var own, others int
	for i := range s {
		if name, _ := readAccount(s, i); s.Has(i+1, "@") && IsOwnAccount(name) {
			own++
		} else if s.Has(i+1, "@") {
			others++
		}
	}
	switch {
	case own > 0 && others > 0:
		return t, errors.New("the statement changes an account of the cluster together with another one")
	case own > 0:
		return t, nil
	case s.StartsWith("GRANT", "REVOKE") && s.Index("ON") < 0 && !s.Has(1, "ALL"):
		at := s.Skip(1, "ADMIN OPTION FOR")
		end := max(at, slices.IndexFunc(s, func(t sqltext.Token) bool { return t.Is("TO", "FROM") }))
		for ; at < end; at += 2 {
			t.Roles = append(t.Roles, s[at].Value())
		}
	}
	t.Statements = []string{s.String()}
	return t, nil
}
