package check

import (
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/change"
	"holdfast/cluster/state"
)

// readGrants logs in on the socket, and returns the global privileges that the account lacks.
func (c *checker) readGrants(user, password string, privileges []string) (missing []string, r state.Result) {
	variables, _ := c.o.Variables() // another finding has the error
	r = c.o.Run(state.Command{Timeout: queryTime, Env: []string{"MYSQL_PWD=" + password}, Args: []string{
		"runuser", "--user", "mysql", "--", "mariadb", "--no-defaults", "--socket=" + variables["socket"], "--user=" + user, "--skip-column-names", "--batch", "--execute=SHOW GRANTS",
	}})
	granted := strings.Split(strings.Join(state.Submatches(`^GRANT (.*) ON \*\.\* TO `, r.Stdout), ", "), ", ")
	if len(state.Submatches("^GRANT (.*(?:SELECT|ALL PRIVILEGES).*) ON `mysql`\\.(?:\\*|`wsrep_cluster_members`) TO ", r.Stdout)) > 0 {
		granted = append(granted, "SELECT") // the agents read only this table
	}
	return slices.DeleteFunc(slices.Clone(privileges), func(p string) bool { return slices.Contains(granted, p) || slices.Contains(granted, "ALL PRIVILEGES") }), r
}

// isAccountError reports whether the server has refused an account, and not only this one login.
func isAccountError(err state.QueryError) bool {
	return slices.Contains([]int{1044, 1045, 1130, 1524, 1698, 1820, 1862, 4151}, err.Code)
}

// checkAgentAccount logs in as the agents do when they move a floating IP. If the server refuses them, they cannot end the
// sessions of the old node, and the floating IP can wait on the new one.
func (c *checker) checkAgentAccount() {
	privileges := []string{"SELECT", "PROCESS", "SUPER", "CONNECTION ADMIN"}
	const effect = "after a move of a floating IP, old sessions can still write, and new ones may have to wait, because"
	if c.SingleWriter {
		privileges = append(privileges, "READ_ONLY ADMIN")
	}
	if events := c.o.Reports(state.Configuration)[c.o.Node].Events; events != nil && len(events.ByName) > 0 {
		privileges = append(privileges, "CREATE", "INSERT", "UPDATE", "DELETE", "EVENT", "SET USER", "BINLOG ADMIN")
	}
	if !c.hasServer() {
		return
	}
	if !c.o.IsRoot {
		c.unknownf("only root can log in as the account of the agents")
		return
	}
	if !c.checkAgentLogin(effect) {
		return
	}
	missing, r := c.readGrants("mysql", "", privileges)
	switch err := state.NewQueryError(r); {
	case r.OK() && len(missing) == 0:
		c.okf("the agents can end sessions and make them wait: the account mysql has all necessary privileges")
	case r.OK():
		c.wrongf(`%s the account mysql of the agents lacks %s; run: mariadb -e "GRANT %[2]s ON *.* TO mysql@localhost"`, effect, strings.Join(missing, ", "))
	case isAccountError(err):
		c.wrongf(`%s the server refuses the account mysql of the agents: %v; run: mariadb -e "%s"`, effect, err, createAccount)
	default:
		c.unknownf("the account mysql of the agents could not be tested: %v", err)
	}
}

// createAccount restores the account as MariaDB's installation creates it.
const createAccount = "CREATE OR REPLACE USER mysql@localhost IDENTIFIED VIA unix_socket; GRANT ALL ON *.* TO mysql@localhost"

// checkTransferAccount logs in as mariabackup does on a donor. Without this check, a missing account is noticed only when
// a node needs a state transfer (SST).
func (c *checker) checkTransferAccount() {
	privileges := []string{"RELOAD", "PROCESS", "LOCK TABLES", "BINLOG MONITOR"} // see the documentation of mariabackup
	const refused = "this node cannot be the donor of a state transfer (SST), because"
	variables, _ := c.o.Variables() // another finding has the error
	if variables["wsrep_sst_method"] != "mariabackup" || !c.hasServer() {
		return
	}
	if !c.o.IsRoot {
		c.unknownf("only root can log in as the account for state transfers")
		return
	}
	user, password, _ := strings.Cut(c.o.Options().Get("wsrep_sst_auth"), ":")
	missing, r := c.readGrants(user, password, privileges)
	switch err := state.NewQueryError(r); {
	case r.OK() && len(missing) == 0:
		c.okf("this node can be the donor of a state transfer (SST): the account %s has all necessary privileges", user)
	case r.OK():
		c.wrongf(`%s the account %s of wsrep_sst_auth lacks %s; run: mariadb -e "GRANT %[3]s ON *.* TO %[2]s@localhost"`, refused, user, strings.Join(missing, ", "))
	case err.Code == state.TooManyConnections:
		c.wrongf("%s the server has no free connection; find out why clients use all of them (see holdfast-cluster status), or raise max_connections", refused)
	case !isAccountError(err):
		c.unknownf("the account %s of wsrep_sst_auth could not be tested: %v", user, err)
	case user == "mysql":
		c.wrongf(`%s the server refuses the account mysql of wsrep_sst_auth: %v; run: mariadb -e "%s"`, refused, err, createAccount)
	default:
		c.wrongf("%s the server refuses the account %s of wsrep_sst_auth: %v; create the account, or correct wsrep_sst_auth in %s", refused, user, err, c.o.FileWith("wsrep_sst_auth"))
	}
}

// KeysQuery returns each InnoDB table, and then each table with a primary key and "PRI". InnoDB also uses a unique key
// without NULL as one, and COLUMN_KEY says so. A join of these views would take minutes with many tables.
// The views compare names without regard to case, although Users and users are two tables.
const KeysQuery = `SET SESSION lock_wait_timeout=5;
SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), ENGINE FROM information_schema.TABLES WHERE ` + state.IsUserTable + ` AND ENGINE = 'InnoDB' AND TABLE_TYPE <> 'SEQUENCE';
SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), 'PRI' FROM information_schema.COLUMNS
WHERE ` + state.IsUserDatabase + ` AND COLUMN_KEY = 'PRI' GROUP BY BINARY TABLE_SCHEMA, BINARY TABLE_NAME`

func (c *checker) checkKeys() {
	if !c.hasServer() {
		return
	}
	rows, err := c.o.Query(KeysQuery, state.ListTime)
	if err != nil {
		c.unknownf("the server did not list its tables: %v", err)
		return
	}
	lacksKey := map[string]int{} // names with a dot can coincide
	for _, row := range rows {
		if row[len(row)-1] == "PRI" {
			lacksKey[row[0]]--
		} else {
			lacksKey[row[0]]++
		}
	}
	maps.DeleteFunc(lacksKey, func(_ string, count int) bool { return count <= 0 })
	if len(lacksKey) > 0 {
		c.wrongf("there is no primary key in %s, so a large UPDATE or DELETE stops the writes of all nodes; make columns of the table its key with ALTER TABLE ... ADD PRIMARY KEY, or see \"Adding a primary key\" in handbook.md", some(slices.Sorted(maps.Keys(lacksKey)), 5))
	}
}

// checkEvents finds the scheduled events that run on no node, or on several. holdfast-takeover.service prevents both, so
// this judges its effect. An event with a row that lets only one node work may run on several nodes of an earlier release.
func (c *checker) checkEvents() {
	const remedy = `see "Scheduled events" in handbook.md`
	reports := c.o.Reports(state.Configuration)
	runsOn, isGuarded, isDisabled := map[string][]string{}, map[string]bool{}, map[string]bool{}
	for _, node := range c.Names() {
		events := reports[node].Events
		if events == nil {
			c.unknownf("%s does not report the events of its server; see holdfast-cluster status", node)
			return
		}
		for name, event := range events.ByName {
			if event.State == "ENABLED" && events.IsSchedulerOn {
				runsOn[name] = append(runsOn[name], node)
			} else if event.State == "DISABLED" { // by an operator; the nodes that apply this have SLAVESIDE_DISABLED
				isDisabled[name] = true
			}
			isGuarded[name] = event.IsGuarded
		}
	}
	var nowhere, several []string
	for _, name := range slices.Sorted(maps.Keys(isGuarded)) {
		if nodes := runsOn[name]; len(nodes) == 0 && !isDisabled[name] {
			nowhere = append(nowhere, name)
		} else if len(nodes) > 1 && !isGuarded[name] {
			several = append(several, name+" ("+strings.Join(nodes, ", ")+")")
		}
	}
	if len(nowhere) > 0 {
		c.wrongf("no node runs the event %s; on the node with the floating IP, run SET GLOBAL event_scheduler=ON "+
			"and ALTER EVENT ... ENABLE, or disable the event; %s", some(nowhere, 5), remedy)
	}
	if len(several) > 0 {
		c.wrongf("several nodes run the event %s, so its work is done more than once; see systemctl status holdfast-takeover there, and %s",
			some(several, 5), strings.TrimPrefix(remedy, "see "))
	}
	c.otherwise("no scheduled event is missed or repeated")
}

// checkCaches compares the cache of each server with the writes of half an hour, at the average rate since the start of
// a server. A shorter run counts as half an hour, so that one import is not extrapolated.
func (c *checker) checkCaches() {
	seconds := int64(change.Absence.Seconds())
	var needed int64
	var small []string
	reports := c.o.Reports(state.Configuration)
	for _, r := range reports {
		if r.Server != nil {
			needed = max(needed, int64(float64(r.Server.Written)*float64(seconds)/float64(max(r.Server.Uptime, seconds))))
		}
	}
	for _, node := range c.Names() {
		if server := reports[node].Server; server != nil && server.CacheSize < needed {
			small = append(small, node)
		}
	}
	if silent := slices.DeleteFunc(c.Names(), func(node string) bool { return reports[node].Server != nil }); len(silent) > 0 {
		c.unknownf("%s does not report the state of its server; see holdfast-cluster status", strings.Join(silent, " "))
	}
	if len(small) > 0 {
		c.wrongf("the cluster writes %d MB in half an hour, which is more than the gcache of %s holds, "+
			"so a node that is away for this long needs a full state transfer (SST); "+
			"set GCACHE_SIZE=%dM or more on one node, and run there: holdfast-cluster migrate",
			needed>>20, strings.Join(small, " "), needed>>20+1)
	}
	c.otherwise("the gcache holds the writes of half an hour (%d MB)", needed>>20)
}
