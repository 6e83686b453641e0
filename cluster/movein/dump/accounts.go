package dump

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
)

// importRole is the role with which a dump grants its other roles. The dump drops it at the end.
const importRole = "mariadb_dump_import_role"

// accountName returns user@host, or only the name of a role.
func accountName(user, host string, hasHost bool) string {
	if !hasHost {
		return strings.Clone(user)
	}
	return user + "@" + strings.ToLower(cmp.Or(host, "%"))
}

// readAccount returns the name of the account at an index, and the index after it.
func readAccount(s sqltext.Tokens, at int) (name string, end int) {
	if !s.Has(at+1, "@") {
		return accountName(s.At(at).Value(), "", false), s.Skip(at+1, "( )")
	}
	var host strings.Builder
	host.WriteString(s.At(at + 2).Value())
	for end = at + 3; s.At(end).Before == "" && (s.At(end).Is(".") || s.At(end-1).Is(".")); end++ { // without quotes
		host.WriteString(s.At(end).Text)
	}
	return accountName(s.At(at).Value(), host.String(), true), end
}

// resolve returns the account that a name without a host means: a role, or else a user at any host.
func (c *catalog) resolve(name string) string {
	if strings.Contains(name, "@") || c.accounts[name] || c.skippedAccounts[name] || strings.EqualFold(name, "PUBLIC") {
		return name
	}
	return name + "@%"
}

// IsOwnAccount reports whether an account belongs to the server. The agents and the state transfers log in
// with these accounts, and the packages maintain them.
func IsOwnAccount(name string) bool {
	user, isLocal := strings.CutSuffix(name, "@localhost")
	return strings.HasPrefix(name, "debian-sys-maint@") ||
		isLocal && slices.Contains([]string{"root", "mysql", "mariadb.sys", commitmark.Database, "mysql.sys", "mysql.session", "mysql.infoschema"}, user)
}

// decideAccounts decides on CREATE, ALTER and DROP of the users or roles whose names begin at an index.
func (f *filter) decideAccounts(s sqltext.Tokens, at int, isRole bool) (verdict, error) {
	if admin := s.Index("WITH ADMIN"); admin >= 0 {
		f.nameImporter(s, admin+2)
	} else if isRole && s.StartsWith("CREATE") {
		s[len(s)-2].Text += " WITH ADMIN " + f.importer()
	}
	items, _ := sqltext.Split(s[min(at, len(s)):].String(), f.sqlMode).List()
	result := verdict("")
	for _, item := range items {
		name, _ := readAccount(item, 0)
		if !isRole && !strings.Contains(name, "@") {
			name += "@%"
		}
		v, err := f.decideAccount(s, name, item)
		if err != nil {
			return "", err
		}
		if result != "" && v != result {
			return "", fmt.Errorf("the statement has the account %s together with one that is not imported; give each account a statement of its own", name)
		}
		result = v
	}
	return result, nil
}

// decideAccount decides on one account of a statement.
func (f *filter) decideAccount(s sqltext.Tokens, name string, item sqltext.Tokens) (verdict, error) {
	isOld := f.target.Accounts[name] && !f.createdAccounts[name]
	switch {
	case name == importRole:
		f.accounts[name] = true
		return passWrite, nil
	case IsOwnAccount(name), item.StartsWith("CURRENT_USER", "USER ("):
		return skippedOwnAccount, nil
	case isOld && !f.target.Replace:
		return "", fmt.Errorf("the account %s already exists in the cluster; to overwrite it with that of the dump, add --replace", name)
	case !s.StartsWith("CREATE") && f.skippedAccounts[name]:
		return skippedLocal, nil
	case s.StartsWith("DROP"):
		delete(f.accounts, name)
		return passWrite, nil
	}
	if plugin := f.findMissingPlugin(item); plugin != "" {
		f.lose(lostPlugin, fmt.Sprintf("%s (%s)", name, plugin))
		f.skippedAccounts[name] = true
		return skippedLocal, nil
	}
	if s.StartsWith("ALTER") {
		return passWrite, nil
	}
	if !isOld && f.accounts[name] && s.At(kindIndex(s)).Is("ROLE") { // mariadb-dump creates a role once for each administrator
		return skippedNeedless, nil
	}
	if isOld && f.accounts[name] && s[0].Is("CREATE") && !s.Has(1, "OR REPLACE") && !s.Has(2, "IF NOT EXISTS") {
		s[0].Text = "CREATE OR REPLACE"
	}
	f.addAccount(name)
	return passWrite, nil
}

// addAccount adds an account that the dump creates.
func (f *filter) addAccount(name string) {
	f.dropLentAccount(name)
	if !f.createdAccounts[name] {
		f.report.Accounts = append(f.report.Accounts, name)
	}
	f.accounts[name], f.createdAccounts[name] = true, true
	at := strings.LastIndex(name, "@")
	if host := name[at+1:]; at >= 0 && !f.target.ResolvesNames && host != "localhost" && !strings.Contains(host, ":") && strings.Trim(host, "0123456789./%_") != "" {
		f.lose(lostHost, name)
	}
}

// findMissingPlugin returns the plugin that an account logs in with, if the cluster lacks it.
func (f *filter) findMissingPlugin(s sqltext.Tokens) string {
	start := s.Index("IDENTIFIED")
	for i := start; start >= 0 && i < len(s); i++ {
		plugin := strings.ToLower(s.At(i + 1).Value())
		if (s[i].Is("VIA", "OR") || s[i].Is("WITH") && s.Has(i-1, "IDENTIFIED")) && !f.target.Plugins[plugin] &&
			!slices.Contains([]string{"mysql_native_password", "mysql_old_password", "unix_socket"}, plugin) {
			return plugin
		}
	}
	return ""
}

// importer returns the account of the session for a statement. The other nodes apply a statement
// without an account: there, a GRANT to CURRENT_USER() creates an anonymous account without a password.
func (f *filter) importer() string {
	return quoteAccount(cmp.Or(f.target.Importer, "root@localhost"))
}

// nameImporter replaces CURRENT_USER at an index, and reports whether it was there.
func (f *filter) nameImporter(s sqltext.Tokens, at int) bool {
	if !s.Has(at, "CURRENT_USER") {
		return false
	}
	s.Remove(at+1, s.Skip(at+1, "( )")-at-1)
	s[at].Text = f.importer()
	return true
}

// decideGrant decides on GRANT, REVOKE, SET DEFAULT ROLE and SET PASSWORD.
func (f *filter) decideGrant(s sqltext.Tokens) verdict {
	at := max(s.Index("TO"), s.Index("FOR"), s.Index("FROM")) + 1
	if at == 0 { // SET DEFAULT ROLE for the account that imports
		return skippedOwnAccount
	}
	if s.Has(at, "CURRENT_USER") {
		if s.At(1).Value() != importRole {
			return skippedOwnAccount
		}
		f.nameImporter(s, at)
		return passWrite
	}
	if on := s.Index("ON"); on >= 0 && s.At(s.Skip(on+1, Table, Procedure, Function)).Value() == commitmark.Database {
		return skippedSystem
	}
	grantees, _ := s[at:].List()
	for _, grantee := range grantees {
		name, _ := readAccount(grantee, 0)
		if v := f.decideGrantee(s, f.resolve(name)); v != passWrite {
			return v
		}
	}
	if missing := f.findMissingSubject(s); missing != "" {
		name, _ := readAccount(s, at)
		f.lose(lostDependent, fmt.Sprintf("a grant to %s (needs %s)", name, missing))
		return skippedLocal
	}
	return passWrite
}

// decideGrantee decides on a statement that changes the privileges of an account.
func (f *filter) decideGrantee(s sqltext.Tokens, name string) verdict {
	switch {
	case name == "root@localhost" && s.Has(len(s)-4, "WITH ADMIN OPTION"):
		// Only an administrator of a role can grant it, and usually root is the only one. Without this
		// statement, the role could never be granted again.
	case IsOwnAccount(name):
		return skippedOwnAccount
	case f.skippedAccounts[name]:
		return skippedLocal
	case strings.EqualFold(name, "PUBLIC"):
		f.createdAccounts["PUBLIC"] = true
	case s.StartsWith("SET DEFAULT ROLE NONE") && f.createdAccounts[name]:
		// It changes nothing, and the server writes a quote in the name unescaped into the binary log.
		return skippedNeedless
	case f.isDump && f.createdAccounts[name] && s.Index("IDENTIFIED") >= 0:
		// The grant repeats the password of CREATE USER, which would then no longer be expired.
		for i := s.Index("IDENTIFIED"); i < len(s) && !s[i].Is("REQUIRE", "WITH"); i++ {
			s.Remove(i, 1)
		}
	case f.accounts[name]:
	case s.Index("IDENTIFIED") >= 0:
		f.addAccount(name)
	default:
		f.lose(lostGrantee, name)
		return skippedLocal
	}
	return passWrite
}

// findMissingSubject returns the table, routine or role of a grant, if the cluster lacks it.
func (f *filter) findMissingSubject(s sqltext.Tokens) string {
	on := s.Index("ON")
	if on < 0 {
		role := s.At(s.Skip(1, "DEFAULT ROLE"))
		if s.StartsWith("GRANT", "SET DEFAULT ROLE") && !role.Is("NONE") && !f.accounts[role.Value()] {
			return "the role " + role.Value()
		}
		return ""
	}
	kind, at := Table, s.Skip(on+1, "TABLE")
	if s.At(at).Is(Procedure, Function, "PACKAGE") {
		kind, at = s[at].Text, at+1
		if s.Has(at, "BODY") {
			kind, at = kind+" BODY", at+1
		}
	}
	if s.Has(1, "PROXY") || s.At(s.NameEnd(at)-1).Is("*") {
		return ""
	}
	// A privilege to create a table can be granted before the table exists.
	if o := f.qualify(s, at, kind); f.isMissing(o) && (kind != Table || !s.Has(1, "ALL") && s[:on].Index("CREATE") < 0) {
		return o.String()
	}
	return ""
}
