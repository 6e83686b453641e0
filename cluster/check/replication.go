package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
)

// unsafeVariable is a variable of a server whose value can lose a write, or return old data.
type unsafeVariable struct{ name, safe, effect string }

// unsafeVariables judges the variables of a running server, or those of its option files.
func (c *checker) unsafeVariables(variables map[string]string) []unsafeVariable {
	variables["wsrep_osu_method"] = cmp.Or(variables["wsrep_osu_method"], variables["wsrep_OSU_method"], "TOI") // as in --help
	const powerCut, local = "can lose acknowledged writes when all nodes lose their power", "acknowledges writes that stay on one node"
	var found []unsafeVariable
	add := func(isUnsafe bool, name, safe, effect string) {
		if _, isKnown := variables[name]; isKnown && isUnsafe {
			found = append(found, unsafeVariable{name, safe, effect})
		}
	}
	add(variables["innodb_flush_log_at_trx_commit"] != "1", "innodb_flush_log_at_trx_commit", "1", powerCut)
	add(variables["sync_binlog"] != "1" && !slices.Contains([]string{"FALSE", "OFF"}, cmp.Or(variables["log_bin"], "OFF")), "sync_binlog", "1", powerCut)
	add(!options.IsOff(variables["wsrep_dirty_reads"]), "wsrep_dirty_reads", "OFF", "answers reads with old data")
	add(variables["wsrep_osu_method"] != "TOI", "wsrep_osu_method", "TOI", local)
	return found
}

// checkWrites reads the variables of all running servers. After SET GLOBAL, they can differ from the option files.
func (c *checker) checkWrites() {
	replicas, missing := c.o.Replicas(c.Names())
	for _, reason := range missing {
		c.unknownf("%s", reason)
	}
	modes := map[string]map[string]string{}
	var lenient []string
	for _, node := range slices.Sorted(maps.Keys(replicas)) {
		variables := replicas[node].Variables
		unsafe := c.unsafeVariables(variables)
		if variables["wsrep_on"] == "OFF" {
			unsafe = append(unsafe, unsafeVariable{"wsrep_on", "ON", "acknowledges writes that stay on one node"})
		}
		for _, u := range unsafe {
			c.wrongf("the running server of %s has %s=%s, which %s; run there: mariadb -e 'SET GLOBAL %[2]s=%[5]s'", node, u.name, variables[u.name], u.effect, u.safe)
		}
		if modes[node] = map[string]string{"wsrep_mode": variables["wsrep_mode"]}; plan.LacksMode(c.Settings, variables["wsrep_mode"]) {
			lenient = append(lenient, node)
		}
	}
	if len(lenient) > 0 {
		c.wrongf("the server of %s acknowledges writes that stay on one node, because its wsrep_mode lacks a part of %s; run: holdfast-cluster migrate", strings.Join(lenient, " "), plan.Mode)
	}
	for _, d := range differences(modes) {
		c.wrongf("%s, so a statement can change the tables of only some nodes; give all servers the same value with SET GLOBAL, or run: holdfast-cluster migrate", d)
	}
	if c.AllowNonInnoDB {
		c.otherwise("ALLOW_NON_INNODB=yes allows writes that stay on one node")
	}
	c.otherwise("all servers refuse writes that would stay on one node")
}

// checkModeOption finds a later option file that takes the mode away at the next start.
func (c *checker) checkModeOption() {
	if mode := c.o.Options().Get("wsrep_mode"); mode != c.o.OwnOptions().Get("wsrep_mode") && plan.LacksMode(c.Settings, mode) {
		c.wrongf("wsrep_mode=%s in %s lets the server acknowledge writes that stay on one node; remove the option, or add %s to it", mode, c.o.FileWith("wsrep_mode"), plan.Mode)
	}
}

// checkTables finds the tables that are not replicated on all nodes. wsrep_mode is not enough, because the server judges
// only the first table of a statement, and no view. And CREATE TABLE ... SELECT still creates such a table, on one node.
func (c *checker) checkTables() {
	replicas, missing := c.o.Replicas(c.Names())
	switch local, _ := state.OtherEngines(replicas); {
	case len(local) > 0 && c.AllowNonInnoDB:
		c.okf("ALLOW_NON_INNODB=yes allows that the rows of %s exist on one node only; to replicate them, run: holdfast-cluster convert", some(local, 5))
	case len(local) > 0:
		c.wrongf("Galera does not replicate the rows of %s, so they exist on one node only; run: holdfast-cluster convert", some(local, 5))
	case len(missing) > 0:
		c.unknownf("%s", missing[0])
	}
	for _, node := range slices.Sorted(maps.Keys(replicas)) {
		if tables := slices.Sorted(maps.Keys(replicas[node].Converting)); len(tables) > 0 {
			c.wrongf("holdfast-cluster convert has not finished, so clients cannot write to %s; run: holdfast-cluster convert", some(tables, 5))
			break
		}
	}
	c.checkKeys()
	c.otherwise("all tables are replicated, and have a primary key")
}

// checkEqualData finds the effects of local writes that no server can refuse. A statement reaches the nodes one after
// another, so a difference counts only if a second observation has it too.
func (c *checker) checkEqualData() {
	databases, system := c.differentData(c.o)
	if len(databases)+len(system) > 0 {
		laterDatabases, laterSystem := c.differentData(c.newObservation())
		maps.DeleteFunc(databases, func(name, values string) bool { return laterDatabases[name] != values })
		maps.DeleteFunc(system, func(name, values string) bool { return laterSystem[name] != values })
	}
	const section = `see "Writes that stay on one node" in handbook.md`
	if len(databases) > 0 {
		c.wrongf("the nodes have different tables in the database %s; compare SHOW TABLES on the nodes, and %s", some(slices.Sorted(maps.Keys(databases)), 5), section)
	}
	if system["accounts"] != "" {
		c.wrongf("the nodes have different accounts or privileges, as after a direct change of a table of the database mysql; compare mariadb-dump --system=users on the nodes, and %s", section)
	}
	if system["time zones"] != "" {
		c.wrongf(`the nodes have different time zones; load them again, see "Time zones" in handbook.md`)
	}
	if _, missing := c.o.Replicas(c.Names()); len(missing) > 0 {
		c.unknownf("%s", missing[0])
	}
	c.otherwise("all nodes have the same tables, accounts and time zones")
}

// differentData returns the checksums that differ between the nodes, each with a text that has all its values.
func (c *checker) differentData(o *state.Observation) (databases, system map[string]string) {
	replicas, _ := o.Replicas(c.Names()) // the caller reports the other nodes
	find := func(field func(state.Replica) map[string]string) map[string]string {
		found := map[string]string{}
		for _, r := range replicas {
			for name, value := range field(r) {
				var values []string
				for _, node := range slices.Sorted(maps.Keys(replicas)) {
					values = append(values, field(replicas[node])[name])
				}
				if slices.ContainsFunc(values, func(other string) bool { return other != value }) {
					found[name] = strings.Join(values, ",")
				}
			}
		}
		return found
	}
	return find(func(r state.Replica) map[string]string { return r.Databases }), find(func(r state.Replica) map[string]string { return r.System })
}
