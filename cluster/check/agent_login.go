package check

import (
	"errors"
	"strings"

	"holdfast/cluster/state"
)

// pluginNotSupported is the error for an account with a plugin that the driver lacks, such as pam or gssapi.
const pluginNotSupported = 1251

// checkAgentLogin logs in with the driver of the agents, and reports whether it can. The program mariadb has more plugins,
// so its login proves nothing. effect begins a finding.
func (c *checker) checkAgentLogin(effect string) bool {
	user, err := c.o.LogInAsAgents()
	switch refusal, _ := errors.AsType[state.QueryError](err); {
	case err == nil:
		return true
	case errors.Is(err, state.ErrOSUser):
		c.wrongf("%s the agents cannot log in: %v; add that user to /etc/passwd, and give root the capability CAP_SETUID", effect, err)
	case isAccountError(refusal) || refusal.Code == pluginNotSupported:
		remedy := createAccount
		if user != "mysql" {
			remedy = strings.ReplaceAll(remedy, "mysql@", "'"+user+"'@")
		}
		c.wrongf(`%s the server refuses the account %s of the agents: %v; run: mariadb -e "%s"`, effect, user, err, remedy)
	default:
		c.unknownf("the login of the agents could not be tested: %v", err)
	}
	return false
}
