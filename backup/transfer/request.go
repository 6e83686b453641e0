package transfer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
)

// Request names what to restore. A name without a table stands for a whole database. All names of
// a request are of the same sort.
type Request struct {
	Names []sqltext.TableName
	As    sqltext.TableName // the new name of the only name; the zero value: none
	// patterns are the names that look like a pattern, and were not in backquotes.
	patterns []sqltext.TableName
}

// ParseTables returns the request for the arguments of "restore table". as may be empty.
func ParseTables(args []string, as string) (Request, error) {
	r, err := parseNames(args, as, sqltext.ParseTableName)
	if err != nil || as == "" {
		return r, err
	}
	if r.As, err = sqltext.ParseNewName(as); err != nil {
		return r, fmt.Errorf("--as: %w", err)
	}
	if r.As.Database == "" {
		r.As.Database = r.Names[0].Database
	}
	return r, refuseReserved(r.As)
}

// ParseDatabases returns the request for the arguments of "restore database". as may be empty.
func ParseDatabases(args []string, as string) (Request, error) {
	parse := func(text string) (sqltext.TableName, error) {
		name, err := sqltext.ParseName(text)
		return sqltext.TableName{Database: name}, err
	}
	r, err := parseNames(args, as, parse)
	if err != nil || as == "" {
		return r, err
	}
	if r.As, err = parse(as); err != nil {
		return r, fmt.Errorf("--as: %w", err)
	}
	return r, refuseReserved(r.As)
}

// parseNames returns a request with each name once.
func parseNames(args []string, as string, parse func(string) (sqltext.TableName, error)) (Request, error) {
	var r Request
	for _, text := range args {
		name, err := parse(text)
		if err == nil {
			err = refuseReserved(name)
		}
		if err != nil {
			return r, err
		}
		if !slices.Contains(r.Names, name) {
			r.Names = append(r.Names, name)
		}
		if strings.ContainsAny(text, "*%") && !strings.HasSuffix(text, "`") {
			r.patterns = append(r.patterns, name)
		}
	}
	switch {
	case len(r.Names) == 0:
		return r, errors.New("no name is given; say what to restore")
	case as != "" && len(r.Names) > 1:
		return r, fmt.Errorf("--as %q is one name, but %d names are to be restored; give one name, or omit --as", as, len(r.Names))
	}
	return r, nil
}

// refuseReserved returns an error for a name that a later transfer would delete, or that running proxies rely on.
func refuseReserved(name sqltext.TableName) error {
	if strings.EqualFold(name.Database, commitmark.Database) {
		return fmt.Errorf("the database %s belongs to holdfast-proxy, and old rows in it could repeat a commit; leave it out, and if it is missing, run holdfast-cluster setup", commitmark.Database)
	}
	if isTemporary(name.Table) {
		return fmt.Errorf("%s is the name of an incomplete table of a restore; choose a name that does not begin with %s", name, temporaryPrefix)
	}
	return nil
}

// isWhole reports whether the request is for whole databases.
func (r Request) isWhole() bool { return r.Names[0].Table == "" }

// Covers reports whether DATABASE.TABLE may be among the names of the request. The server may ignore the case.
func (r Request) Covers(table string) bool {
	return slices.ContainsFunc(r.Names, func(name sqltext.TableName) bool {
		rest, ok := strings.CutPrefix(strings.ToLower(table), strings.ToLower(name.Database)+".")
		return ok && (r.isWhole() || rest == strings.ToLower(name.Table))
	})
}

// target returns the name that a name of the request, or an object in its database, has in the cluster.
func (r Request) target(name sqltext.TableName) sqltext.TableName {
	switch {
	case r.As.Database == "":
		return name
	case r.isWhole():
		return sqltext.TableName{Database: r.As.Database, Table: name.Table}
	}
	return r.As
}

// targets returns the names in the cluster.
func (r Request) targets() []sqltext.TableName {
	if r.As.Database != "" {
		return []sqltext.TableName{r.As}
	}
	return r.Names
}

// inLowerCase returns the request as a server with lower_case_table_names stores its names.
func (r Request) inLowerCase() Request {
	lower := func(n sqltext.TableName) sqltext.TableName {
		return sqltext.TableName{Database: strings.ToLower(n.Database), Table: strings.ToLower(n.Table)}
	}
	result := Request{As: lower(r.As), patterns: r.patterns}
	for _, name := range r.Names {
		if !slices.Contains(result.Names, lower(name)) {
			result.Names = append(result.Names, lower(name))
		}
	}
	return result
}

// String describes the request for a message.
func (r Request) String() string {
	var names []string
	what := "the table"
	for _, name := range r.targets() {
		if r.isWhole() {
			what, names = "the database", append(names, sqltext.FormatName(name.Database))
		} else {
			names = append(names, name.String())
		}
	}
	if len(names) > 1 {
		what += "s"
	}
	return what + " " + strings.Join(names, ", ")
}

// databasesOf returns the databases of the names, each once.
func databasesOf(names []sqltext.TableName) []string {
	var databases []string
	for _, name := range names {
		if !slices.Contains(databases, name.Database) {
			databases = append(databases, name.Database)
		}
	}
	return databases
}
