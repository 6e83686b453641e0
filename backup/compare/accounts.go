package compare

import (
	"context"

	"holdfast/backup/server"
	"holdfast/internal/rules/definition"
)

// readAccounts adds the users and roles to definitions.
func readAccounts(ctx context.Context, c server.Client, definitions map[object]reading) error {
	rows, err := c.QueryLong(ctx, definition.AccountsQuery)
	if err != nil {
		return err
	}
	for name, text := range definition.Accounts(rows) {
		definitions[object{kind: kindAccount, name: name}] = reading{digest: digest(text)}
	}
	return nil
}

// newAccount returns the object of a user, or of a role, which has no host.
func newAccount(user, host string) object {
	return object{kind: kindAccount, name: definition.AccountName(user, host)}
}

// roleGrant means that an account has a role.
type roleGrant struct {
	account object
	role    string
}

// readRoleGrants returns all grants of roles, and whether each has the ADMIN OPTION.
func readRoleGrants(ctx context.Context, c server.Client) (map[roleGrant]bool, error) {
	rows, err := c.QueryLong(ctx, "SELECT User, Host, Role, Admin_option FROM mysql.roles_mapping;")
	grants := map[roleGrant]bool{}
	for _, row := range rows {
		grants[roleGrant{newAccount(row[0], row[1]), row[2]}] = row[3] == "Y"
	}
	return grants, err
}

// accountsWithOtherRoles returns the accounts that have a role on only one of two servers. A role with
// the ADMIN OPTION does not count, because CREATE ROLE grants that to its user.
func accountsWithOtherRoles(a, b map[roleGrant]bool) map[object]bool {
	accounts := map[object]bool{}
	for _, pair := range [][2]map[roleGrant]bool{{a, b}, {b, a}} {
		for grant, isAdmin := range pair[0] {
			if _, isInBoth := pair[1][grant]; !isInBoth && !isAdmin {
				accounts[grant.account] = true
			}
		}
	}
	return accounts
}
