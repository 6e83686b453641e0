package observe

import (
	"testing"
	"time"

	"holdfast/crmbridge/journalctl"
)

// TestLogMessagesKeepTheirOrder: a joiner often logs its first two views with the same time. In the
// wrong order, its next exclusion of a peer would look like an admission.
func TestLogMessagesKeepTheirOrder(t *testing.T) {
	translator := newTranslator("db1", fakeMachine{})
	eventTime := func(at time.Time, message string) time.Time {
		entry := journalctl.Entry{At: at, Identifier: "mariadbd", Message: "WSREP: " + message}
		return translator.observationEvents(observation{sourceJournal, at, entry})[0].At.Wall
	}
	alone := eventTime(noon, "New COMPONENT: primary = no, my_idx = 0, memb_num = 1")
	member := eventTime(noon, "New COMPONENT: primary = yes, my_idx = 2, memb_num = 3")
	if !alone.Equal(noon) || !member.After(alone) || member.Sub(noon) >= time.Microsecond {
		t.Errorf("views at %v and %v, want them in this order within a microsecond of %v", alone, member, noon)
	}
	earlier := noon.Add(-time.Hour)
	if got := eventTime(earlier, "Server status change joined -> synced"); !got.Equal(earlier) {
		t.Errorf("event at %v after the clock was set back, want %v", got, earlier)
	}
}
