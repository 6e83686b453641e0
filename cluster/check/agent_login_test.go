package check_test

import (
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

// The program mariadb can log in, unless a row says otherwise.
func TestAgentLogin(t *testing.T) {
	const login, remedy = statetest.OwnerLogin, `run: mariadb -e "CREATE OR REPLACE USER mysql@localhost IDENTIFIED VIA unix_socket; GRANT ALL`
	otherOwner := func(m *machine) { m.Results[login] = state.Result{Stdout: "db-one", Stderr: "ERROR 1698", Status: 1} }
	checkRows(t, "agents", []row{
		{"plugin that the driver lacks", "", fails(login, "ERROR 1251"), "the server refuses the account mysql of the agents: ERROR 1251; " + remedy},
		{"plugin that both lack", "", all(fails(login, "ERROR 1251"), fails("SHOW GRANTS", "ERROR 2059")), remedy},
		{"other owner of the socket", "", otherOwner, "USER 'db-one'@localhost IDENTIFIED VIA unix_socket; GRANT ALL ON *.* TO 'db-one'@localhost"},
		{"owner without a name", "", fails(login, state.ErrOSUser.Error()), "add that user to /etc/passwd"},
		{"driver without a free connection", "", fails(login, "ERROR 1040"), "- the login of the agents could not be tested"},
	})
}
