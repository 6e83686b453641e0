package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/definition"
	"holdfast/internal/rules/equality"
	"holdfast/internal/system/mariadb"
)

// grant gives an account a role, or the right to be the proxy of another one. The server checks these only after it has
// replicated them. The zero value is a grant that does not exist.
type grant struct {
	user, host       string
	name, nameHost   string // of the role or the other account
	isProxy, isAdmin bool
}

const grantDenied = 1698

func readGrants(ctx context.Context, conn *mariadb.Conn) (map[equality.Object]grant, error) {
	rows, err := conn.Query(ctx, "SELECT User, Host, Role, '', 0, Admin_option = 'Y' FROM mysql.roles_mapping",
		"SELECT User, Host, Proxied_user, Proxied_host, 1, With_grant FROM mysql.proxies_priv")
	grants := map[equality.Object]grant{}
	for _, row := range rows {
		g := grant{row[0], row[1], row[2], row[3], row[4] == "1", row[5] == "1"}
		grants[equality.Object{Kind: "grant", Name: g.describe("TO")}] = g
	}
	return grants, err
}

func (g grant) describe(preposition string) string {
	return map[bool]string{true: "PROXY ON "}[g.isProxy] + definition.AccountName(g.name, g.nameHost) + " " + preposition + " " +
		definition.AccountName(g.user, g.host)
}

// statements returns the replicated statement that adds or removes the grant, and one with the same effect on its table.
func (g grant) statements(adds bool) (replicated, local string) {
	q := sqltext.QuoteText
	table, option, flag := "mysql.roles_mapping", " WITH ADMIN OPTION", "Admin_option = 'Y'"
	key := []string{"User = " + q(g.user), "Host = " + q(g.host), "Role = " + q(g.name)}
	if g.isProxy {
		table, option, flag = "mysql.proxies_priv", " WITH GRANT OPTION", "With_grant = 1"
		key = append(key[:2], "Proxied_user = "+q(g.name), "Proxied_host = "+q(g.nameHost))
	}
	switch {
	case !adds:
		return "REVOKE " + g.describe("FROM"), "DELETE FROM " + table + " WHERE " + strings.Join(key, " AND ")
	case g.isAdmin:
		key = append(key, flag)
	default:
		option = ""
	}
	return "GRANT " + g.describe("TO") + option, "REPLACE INTO " + table + " SET " + strings.Join(key, ", ")
}

// takeBackGrants undoes the recent changes of those grants that a statement names; without a statement, of the only one.
// The caller has the lock of the catalog, and the vote is off.
func (n *Node) takeBackGrants(ctx context.Context, conn *mariadb.Conn, statement string) (string, error) {
	c, tokens := &n.catalog, sqltext.Split(statement, "")
	names := func(name string) bool {
		return statement == "" ||
			slices.ContainsFunc(tokens, func(t sqltext.Token) bool { return t.Value() == name || t.Is("CURRENT_USER") })
	}
	var objects []equality.Object
	for o, former := range c.former {
		if g := cmp.Or(c.grants[o], former); time.Since(c.changed[o]) < recent && names(g.name) && names(g.user) {
			objects = append(objects, o)
		}
	}
	if len(objects) == 0 {
		return "", nil
	} else if statement == "" && len(objects) > 1 {
		return "", errors.New("several grants have changed")
	}
	for _, o := range objects {
		if err := cmp.Or(n.changeGrant(ctx, conn, c.grants[o], false), n.changeGrant(ctx, conn, c.former[o], true)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("undone the change of %s (grants: %d)", objects[0], len(objects)), nil
}

// changeGrant also works if the owner of the server does not administer the role: the other nodes obey all the same.
func (n *Node) changeGrant(ctx context.Context, conn *mariadb.Conn, g grant, adds bool) error {
	if g == (grant{}) {
		return nil
	}
	replicated, local := g.statements(adds)
	if err := conn.Exec(ctx, replicated); mariadb.Number(err) != grantDenied {
		return err
	}
	return n.withSession(ctx, func(conn *mariadb.Conn) error {
		return conn.Exec(ctx, "SET wsrep_on = 0, sql_log_bin = 0", local, "FLUSH PRIVILEGES")
	})
}
