//go:build mariadb

package restore

import (
	"strings"
	"testing"

	"holdfast/backup/server"
	"holdfast/tests/mariadbtest"
)

// TestIdleEvents: the event "other" has the status that Galera gives to the event of another node.
func TestIdleEvents(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, `CREATE DATABASE shop; USE shop; CREATE EVENT own ON SCHEDULE EVERY 1 DAY DO DO 1;
		CREATE EVENT off ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1; CREATE EVENT other ON SCHEDULE EVERY 1 DAY DISABLE ON SLAVE DO DO 1`)
	found, err := findIdleEvents(t.Context(), server.Client{Client: s.Client()})
	if err != nil || len(found) != 1 || !strings.Contains(found[0].Remedy, "ALTER EVENT shop.other ENABLE") {
		t.Errorf("%q, %v; want one shortfall, for the event other", found, err)
	}
}
