package catalog

import (
	"time"
)

// FormatTime returns a time for a message. Its zone tells the two hours apart that have the same
// name when summer time ends.
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return "unknown"
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}
