// Package eventstate defines the tables in which a cluster keeps what Galera does not replicate about scheduled events: whether
// the scheduler is on, and which events are enabled. agents/internal/events/DESIGN.md has the argument.
package eventstate

// The tables.
const (
	// SchedulerTable has one row. is_wanted is NULL until an operator has decided. node runs the scheduler, or is empty. The events
	// for one time up to ran_until may have run.
	SchedulerTable = "mysql.holdfast_scheduler"
	// EventsTable has the status of each event, as of the time of its last change.
	EventsTable = "mysql.holdfast_events"
)

// FollowDatabase exists while the cluster follows an old server, which runs the events itself.
const FollowDatabase = "holdfast_follow"

const comment = " ENGINE=InnoDB COMMENT='Holdfast: see Scheduled events in handbook.md'"

// Create returns the statements that create what is missing. All times are in seconds since 1970.
func Create() []string {
	return []string{
		"CREATE TABLE IF NOT EXISTS " + EventsTable + " (db VARBINARY(192), name VARBINARY(192), modified BIGINT NOT NULL," +
			" is_enabled BOOL NOT NULL, written BIGINT NOT NULL, PRIMARY KEY (db, name))" + comment,
		"CREATE TABLE IF NOT EXISTS " + SchedulerTable + " (id INT PRIMARY KEY, is_wanted BOOL, node VARBINARY(255) NOT NULL DEFAULT ''," +
			" ran_until BIGINT NOT NULL DEFAULT 0)" + comment,
		"INSERT IGNORE INTO " + SchedulerTable + " (id) VALUES (1)",
	}
}

// The statements that turn the scheduler of the cluster on and off.
const (
	TurnOn  = "UPDATE " + SchedulerTable + " SET is_wanted = TRUE"
	TurnOff = "UPDATE " + SchedulerTable + " SET is_wanted = FALSE"
)
