package alter

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// admitJob returns a requested job in the state Working, or Ended if it is refused. Before the privileges of its owner are known,
// a refusal reveals nothing about the table.
func admitJob(session ddl.Session, j schemachange.Job, cluster string) (schemachange.Job, error) {
	refuse := func(number int, text string) (schemachange.Job, error) {
		j.State, j.Failure = schemachange.Ended, schemachange.Failure{Number: number, Text: text}
		return j, nil
	}
	j.Details.Cluster = cluster
	if j.IsOwned {
		isAllowed, err := isAllowed(session, j)
		if err != nil {
			return j, err
		} else if !isAllowed {
			return refuse(mariadb.TableDenied, "not each account with this user name may change the table")
		}
	}
	if j.State = schemachange.Working; j.Kind == schemachange.Prepare {
		return j, nil
	}
	t, err := schemachange.ReadTable(session, j.Table)
	if err != nil {
		return j, err
	} else if t.Definition == "" {
		return refuse(mariadb.NoSuchTable, fmt.Sprintf("Table '%s.%s' doesn't exist", j.Table.Database, j.Table.Table))
	}
	if err := t.ReadIsParent(session, true); err != nil {
		return j, err
	}
	method := schemachange.NodeByNode
	if !j.IsLocal() {
		method = schemachange.Copy
	}
	j.Indexes, j.Details.HasRelations = t.WithNames(j.Indexes), t.HasRelations() && j.Kind != schemachange.Rebuild
	j.Details.MayReplaceKey = t.MayServeForeignKey(j.Indexes)
	j.Details.Room, err = schemachange.EstimateRoom(session, t, method, j.Indexes)
	return j, err
}

// neededPrivileges returns the sets of privileges, each of which allows a job.
func neededPrivileges(j schemachange.Job) [][]string {
	const mostIndexes = 64
	alter, optimize := []string{"ALTER"}, []string{"SELECT", "INSERT"}
	switch {
	case !utf8.ValidString(j.Table.Database + j.Table.Table + j.Owner), len(j.Indexes) > mostIndexes,
		slices.ContainsFunc(j.Indexes, func(i schemachange.Index) bool { return len(i.Parts) == 0 }):
	case j.Kind == schemachange.AddIndexes && len(j.Indexes) > 0:
		return [][]string{alter}
	case len(j.Indexes) > 0:
	case j.Kind == schemachange.Rebuild:
		return [][]string{alter, optimize}
	case j.Kind == schemachange.Prepare:
		return [][]string{alter, optimize, {"CREATE"}, {"DROP"}, {"INDEX"}, {"TRIGGER"}}
	}
	return nil
}

// isAllowed reports whether the owner of a job could make the change by itself. A procedure learns only the user name of a login,
// and not which account the server has chosen for it. So each account that could be that one must have the privileges.
func isAllowed(session ddl.Session, j schemachange.Job) (bool, error) {
	needed := neededPrivileges(j)
	if needed == nil {
		return false, nil
	}
	accounts, err := session("SELECT User, Host FROM mysql.global_priv WHERE Host <> '' AND User IN ('', " + sqltext.QuoteText(j.Owner) + ")")
	if err != nil {
		return false, err
	}
	for _, account := range accounts {
		grants, err := readGrants(session, sqltext.QuoteText(account[0])+"@"+sqltext.QuoteText(account[1]))
		isComplete := func(privileges []string) bool {
			return !slices.ContainsFunc(privileges, func(p string) bool { return !ddl.IsGranted(grants, j.Table, p) })
		}
		if err != nil || !slices.ContainsFunc(needed, isComplete) {
			return false, err
		}
	}
	return len(accounts) > 0, nil
}

// readGrants includes the grants of all accounts, and of the roles that the account can set.
func readGrants(session ddl.Session, account string) ([][]string, error) {
	grants, err := session("SHOW GRANTS FOR " + account)
	if err != nil {
		return nil, err
	}
	roles := []string{"PUBLIC"}
	for _, row := range grants {
		if line := sqltext.Split(row[0], ""); line.StartsWith("GRANT") && line.Has(2, "TO") {
			roles = append(roles, line[1].Text)
		}
	}
	for _, role := range roles {
		more, err := session("SHOW GRANTS FOR " + role)
		if err != nil {
			return nil, err
		}
		grants = append(grants, more...)
	}
	return grants, nil
}
