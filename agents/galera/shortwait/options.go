package shortwait

import (
	"fmt"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

const suspectOption = "evs.suspect_timeout"

// readTimers returns the present timers of the server.
func readTimers(session mariadb.Session) (options.Timers, error) {
	values, err := session.Values("SELECT 'options', @@global.wsrep_provider_options")
	if err != nil {
		return options.Timers{}, err
	}
	return options.ParseTimers(values["options"])
}

// formatPeriod returns d as a period of Galera.
func formatPeriod(d time.Duration) string { return fmt.Sprintf("PT%gS", d.Seconds()) }

// setStatement returns the statement that sets evs.suspect_timeout.
func setStatement(timeout time.Duration) string {
	return "SET GLOBAL wsrep_provider_options = '" + suspectOption + "=" + formatPeriod(timeout) + "'"
}

// lowerStatement returns one statement that lowers the timeout and restores it, so that the server restores it
// also if the agent is killed. It keeps a value that an operator sets meanwhile. It sleeps in a SET, because a
// non-primary server refuses most other statements.
func lowerStatement(d Decision, usual time.Duration) string {
	const present = "REGEXP_SUBSTR(@@global.wsrep_provider_options, '" + suspectOption + " = [^;]*')"
	return fmt.Sprintf("BEGIN NOT ATOMIC %s; SET @lowered = %s; SET @slept = SLEEP(%.3f); IF @lowered = %[2]s THEN %[4]s; END IF; END",
		setStatement(d.Timeout), present, d.Hold.Seconds(), setStatement(usual))
}
