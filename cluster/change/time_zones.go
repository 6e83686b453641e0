package change

import (
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/commitmark"
)

// timeZoneQuery returns the tables of the time zones that Galera does not replicate.
const timeZoneQuery = `SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND ENGINE <> 'InnoDB'
AND TABLE_NAME IN ('time_zone', 'time_zone_name', 'time_zone_transition', 'time_zone_transition_type')`

// replicateTimeZones lets the usual command load time zones on all nodes. With tables of Aria, the output of
// mariadb-tzinfo-to-sql ends with a change back to Aria, which wsrep_mode refuses.
func (t Task) replicateTimeZones() step.Plan {
	return step.If(!t.AllowNonInnoDB, step.Decide(func(o *state.Observation) step.Plan {
		rows, _ := o.Query(timeZoneQuery, time.Minute) // the findings of setup have the error
		var statements strings.Builder
		for _, row := range rows {
			statements.WriteString("ALTER TABLE mysql." + row[0] + " ENGINE=InnoDB; ")
		}
		if statements.String() == "" {
			return nil
		}
		return step.Change("the tables of the time zones converted to InnoDB", o.Statement(statements.String())...)
	}))
}

// unloadedZonesQuery returns a row if there is no time zone. Its value is 1 if an application has tables.
const unloadedZonesQuery = `SELECT EXISTS (SELECT 1 FROM information_schema.TABLES
 WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', '` + commitmark.Database + `'))
FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM mysql.time_zone_name)`

// loadTimeZones loads those of this machine on all nodes, in one transaction. That holds all writes up for a moment, so
// a cluster that may have clients is left to the operator, whom check reminds.
func (t Task) loadTimeZones(isNew bool) step.Plan {
	return t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
		if rows, _ := o.Query(unloadedZonesQuery, state.ListTime); len(rows) == 0 || rows[0][0] == "1" && !isNew { // the findings of setup have the error
			return nil
		}
		zones := o.Output("mariadb-tzinfo-to-sql", "/usr/share/zoneinfo")
		if !zones.OK() {
			return step.Failf("mariadb-tzinfo-to-sql could not read the time zones: %s; install the package tzdata, and repeat this command", state.Result{Stderr: zones.Stderr}.Tail(3))
		}
		return step.One(step.Step{Command: state.Command{Args: append(o.Client(), "mysql"), Stdin: zones.Stdout}, IsChange: true, Message: "time zones loaded"})
	}))
}
