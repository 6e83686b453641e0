package dump

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// lendDefiners creates locked accounts in the place of the missing definers of what a view reads. The server
// needs them to create the view, and mariadb-dump writes the accounts last.
func (f *filter) lendDefiners(view *definition) {
	seen := map[*definition]bool{}
	for queue := []*definition{view}; len(queue) > 0; queue = queue[1:] {
		for _, o := range queue[0].needs {
			if d := f.objects[o]; d != nil && !seen[d] && (d.word == "view" || d.word == "function") {
				seen[d], queue = true, append(queue, d)
				f.lendDefiner(d.definer)
				f.lendDefiner(view.definer)
			}
		}
	}
}

// lendDefiner creates a locked account before the current statement, if the cluster lacks the account.
func (f *filter) lendDefiner(name string) {
	if strings.Contains(name, "@") && !f.accounts[name] && !f.lentAccounts[name] {
		f.lentAccounts[name] = true
		f.before = append(f.before, "CREATE USER "+quoteAccount(name)+" ACCOUNT LOCK", "GRANT SELECT, EXECUTE ON *.* TO "+quoteAccount(name))
	}
}

// dropLentAccount drops a locked account before the current statement, which creates the real one.
func (f *filter) dropLentAccount(name string) {
	if f.lentAccounts[name] {
		delete(f.lentAccounts, name)
		f.before = append(f.before, "DROP USER IF EXISTS "+quoteAccount(name))
	}
}

// epilogue returns the statements after those of the file.
func (f *filter) epilogue() []string {
	f.before = nil
	for _, name := range slices.Sorted(maps.Keys(f.lentAccounts)) {
		f.dropLentAccount(name)
	}
	return f.before
}

// quoteAccount returns user@host for a statement.
func quoteAccount(name string) string {
	at := max(0, strings.LastIndex(name, "@"))
	return sqltext.QuoteName(name[:at]) + "@" + sqltext.QuoteName(name[at+1:])
}
